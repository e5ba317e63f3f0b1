# A GitHub Actions workflow that checks storage classes every night. It fails if a class fails,
# has no result, or has regressed from its baseline. Copy it to .github/workflows/ and set the
# image, the classes and the cluster access. To add a baseline, commit a run from the artifacts as
# baselines/CLASS.json.zst.
name: storage classes
on:
  workflow_dispatch:
  schedule:
    - cron: "17 3 * * *"
permissions:
  contents: read
env:
  STOREBENCH_IMAGE: storebench:1.0 # the name that you gave to make push
  CLASSES: gp3,premium
jobs:
  check:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v6 # for the baselines
      - name: Extract storebench from the image
        run: docker cp "$(docker create "$STOREBENCH_IMAGE"):/storebench" "$RUNNER_TEMP/storebench"
      # Add a step that writes a kubeconfig here.
      - name: Check the classes
        run: |
          "$RUNNER_TEMP/storebench" k8s check --storage-class "$CLASSES" --size 20Gi --dir runs \
            -o classes.json -o classes.xml -o classes.md
      - name: Test for regressions
        run: |
          jq -r '.candidates[] | "\(.name) \(.runs[0].file)"' classes.json | while read -r class run; do
            if [ -e "baselines/$class.json.zst" ]; then
              "$RUNNER_TEMP/storebench" compare "baselines/$class.json.zst" "$run" --fail-on-regression 20%
            fi
          done
      - name: Publish the summary
        if: always() && hashFiles('classes.md') != ''
        run: cat classes.md >>"$GITHUB_STEP_SUMMARY"
      - uses: actions/upload-artifact@v6
        if: always()
        with:
          name: storebench
          path: |
            runs
            classes.*
