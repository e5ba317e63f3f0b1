# A GitHub Action for Linux that checks a volume, and fails if it misses a threshold or has regressed:
#
#   - uses: OWNER/storebench@v1.2.3
#     with:
#       directory: /mnt/data
#       history: /var/lib/storebench/history
#
# See docs/ci.md for the rule, and for how to keep a history on a runner that is deleted after each job.
name: storebench
description: Check whether a volume sustains NATS JetStream, and whether it has regressed
inputs:
  directory:
    description: A directory on the volume to check, such as the store_dir of nats-server
    required: true
  profile:
    description: A built-in profile (quick takes 30 seconds, raft 75) or a profile file
    default: raft
  volume-type:
    description: >-
      The cloud volume type, such as gp3, or other. On AWS and Azure, a check without it is inconclusive if the volume may
      rely on burst credits
    default: ""
  instance-type:
    description: >-
      The runner's instance type, such as Standard_D4s_v5, or other. On Azure, a check without it is inconclusive if the
      machine may rely on burst credits
    default: ""
  history:
    description: A directory of earlier runs, to compare the run with and to add it to. It is created if it is missing
    default: ""
  fail-on-regression:
    description: >-
      With a history, the percentage by which fsync p50, write IOPS, write throughput or read throughput may be worse
      than the baseline, such as 20%. By default, a value fails if it is twice as bad and matters to the workload
    default: ""
  fail-on:
    description: The lowest level that fails the step, fail or warn; with never, no verdict fails it
    default: fail
  args:
    description: Additional flags for storebench check, one per line and with an equals sign, such as --rate=5k
    default: ""
  image:
    description: A container image to copy the binary from, instead of downloading a release or building from source
    default: ""
outputs:
  run:
    description: Path of the result file, for storebench report
    value: ${{ steps.check.outputs.run }}
  junit:
    description: Path of the JUnit report, with one test per threshold
    value: ${{ steps.check.outputs.junit }}
  report:
    description: Path of the self-contained HTML report
    value: ${{ steps.check.outputs.report }}
  trend:
    description: Path of the HTML page with the trend of the history, if there is one
    value: ${{ steps.check.outputs.trend }}
runs:
  using: composite
  steps:
    # A ref such as v1.2.3 downloads that release; any other ref is built from source.
    - name: get storebench
      id: get
      shell: bash
      env:
        GH_TOKEN: ${{ github.token }}
        REPOSITORY: ${{ github.action_repository }}
        REF: ${{ github.action_ref }}
        IMAGE: ${{ inputs.image }}
      run: |
        dir=$RUNNER_TEMP/storebench
        mkdir -p "$dir"
        if [ -n "$IMAGE" ]; then
          container=$(docker create "$IMAGE")
          docker cp "$container:/storebench" "$dir/storebench"
          docker rm "$container" >/dev/null
          exit
        fi
        case $RUNNER_OS-$RUNNER_ARCH in
          Linux-X64) system=linux_amd64 ;;
          Linux-ARM64) system=linux_arm64 ;;
          *) system= ;;
        esac
        archive=storebench_$system.tar.xz
        if [ -n "$system" ] && [[ $REF =~ ^v[0-9]+\.[0-9]+\.[0-9]+ ]] &&
          gh release download "$REF" --repo "$REPOSITORY" --dir "$dir" --clobber --pattern "$archive" --pattern SHA256SUMS; then
          cd "$dir"
          grep " $archive\$" SHA256SUMS | sha256sum -c -
          tar -xf "$archive" storebench
          exit
        fi
        echo "no release binary for this ref and platform: building from source"
        echo "source=true" >>"$GITHUB_OUTPUT"
    - if: steps.get.outputs.source == 'true'
      uses: actions/setup-go@v6
      with:
        go-version: "1.26" # go.mod names the oldest release, which lacks the security fixes
        check-latest: true
        cache: false
    - name: build storebench
      if: steps.get.outputs.source == 'true'
      shell: bash
      env:
        SOURCE: ${{ github.action_path }}
      run: cd "$SOURCE" && go build -o "$RUNNER_TEMP/storebench/storebench" ./cmd/storebench
    - name: check the volume
      id: check
      shell: bash
      env:
        DIRECTORY: ${{ inputs.directory }}
        PROFILE: ${{ inputs.profile }}
        VOLUME_TYPE: ${{ inputs.volume-type }}
        INSTANCE_TYPE: ${{ inputs.instance-type }}
        HISTORY: ${{ inputs.history }}
        FAIL_ON_REGRESSION: ${{ inputs.fail-on-regression }}
        FAIL_ON: ${{ inputs.fail-on }}
        ARGS: ${{ inputs.args }}
      run: |
        dir=$(mktemp -d "$RUNNER_TEMP/storebench/run.XXXXXX")
        flags=(--profile "$PROFILE" --fail-on "$FAIL_ON")
        if [ -n "$VOLUME_TYPE" ]; then
          flags+=(--volume-type "$VOLUME_TYPE")
        fi
        if [ -n "$INSTANCE_TYPE" ]; then
          flags+=(--instance-type "$INSTANCE_TYPE")
        fi
        if [ -n "$HISTORY" ]; then
          flags+=(--history "$HISTORY")
        fi
        if [ -n "$FAIL_ON_REGRESSION" ]; then
          flags+=(--fail-on-regression "$FAIL_ON_REGRESSION")
        fi
        while IFS= read -r flag; do
          if [ -n "$flag" ]; then
            flags+=("$flag")
          fi
        done <<<"$ARGS"
        code=0
        "$RUNNER_TEMP/storebench/storebench" check "${flags[@]}" -o text -o markdown="$dir/summary.md" \
          -o json="$dir/run.json.zst" -o junit="$dir/junit.xml" -o html="$dir/report.html" -- "$DIRECTORY" || code=$?
        if [ -e "$dir/run.json.zst" ]; then
          cat "$dir/summary.md" >>"$GITHUB_STEP_SUMMARY"
          printf '%s\n' "run=$dir/run.json.zst" "junit=$dir/junit.xml" "report=$dir/report.html" >>"$GITHUB_OUTPUT"
          if [ -n "$HISTORY" ] && "$RUNNER_TEMP/storebench/storebench" compare "$HISTORY" -o html >"$dir/trend.html"; then
            echo "trend=$dir/trend.html" >>"$GITHUB_OUTPUT"
          fi
        fi
        exit "$code"
