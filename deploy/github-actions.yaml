# A GitHub Actions workflow that checks storage classes every night. It fails if a class fails, has no result, or has
# regressed from its own earlier runs. Copy it to .github/workflows/ and set the image, the classes and the cluster
# access. See docs/ci.md for the rule.
name: storage classes
on:
  workflow_dispatch:
    inputs:
      accept:
        description: One class whose present performance becomes its new baseline
        default: ""
  schedule:
    - cron: "17 3 * * *"
permissions:
  actions: read # for the last artifact
concurrency: storebench # two jobs would disturb each other, and one would drop the other's runs from the history
env:
  STOREBENCH_IMAGE: storebench:1.0 # the name that you gave to make push
  CLASSES: gp3,premium
jobs:
  check:
    runs-on: ubuntu-latest
    steps:
      # If the registry is private, add a step that logs in to it here.
      - name: Extract storebench from the image
        run: docker cp "$(docker create "$STOREBENCH_IMAGE"):/storebench" "$RUNNER_TEMP/storebench"
      # Add a step that writes a kubeconfig here.

      # A cache cannot be changed, so each night restores the latest and saves a new one.
      - name: Restore the history
        uses: actions/cache/restore@v5
        with:
          path: history
          key: storebench-history-${{ github.run_id }}-${{ github.run_attempt }}
          restore-keys: storebench-history-
      # GitHub deletes a cache that is unused for 7 days. The first night has no artifact either.
      - name: Recover the history from the last artifact
        if: hashFiles('history/**') == ''
        continue-on-error: true
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
        run: |
          last=$(gh run list --workflow "$GITHUB_WORKFLOW" --event schedule --status completed --limit 1 \
            --json databaseId --jq '.[].databaseId')
          if [ -n "$last" ]; then
            gh run download "$last" --name storebench --dir last
            mv last/history history
          fi
      - name: Accept a new level
        if: inputs.accept != ''
        env:
          CLASS: ${{ inputs.accept }}
        run: |
          mkdir -p history/former
          mv "history/$CLASS"-????????T??????Z-????.json.zst history/former/
      # Append the flags of your workload after --, such as: -- --rate 5k --memory-limit 8GiB --gomemlimit 6GiB
      - name: Check the classes
        run: |
          "$RUNNER_TEMP/storebench" k8s check --storage-class "$CLASSES" --size 100Gi --history history \
            -o classes.json -o classes.xml -o classes.md
      - name: Save the history
        if: always() && hashFiles('history/**') != ''
        uses: actions/cache/save@v5
        with:
          path: history
          key: storebench-history-${{ github.run_id }}-${{ github.run_attempt }}
      - name: Publish the summary
        if: always() && hashFiles('classes.md') != ''
        run: cat classes.md >>"$GITHUB_STEP_SUMMARY"
      - name: Chart the trend
        if: always() && hashFiles('history/**') != ''
        run: |
          "$RUNNER_TEMP/storebench" compare history -o trend.html
      - uses: actions/upload-artifact@v6
        if: always()
        with:
          name: storebench
          path: |
            history
            classes.*
            trend.html
