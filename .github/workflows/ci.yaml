name: ci
on:
  pull_request:
  push:
    branches: [main]
permissions:
  contents: read
concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: true
jobs:
  linux:
    strategy:
      fail-fast: false
      matrix:
        parts: [lint test, race, "e2e:1/3", "e2e:2/3", "e2e:3/3"]
    runs-on: ubuntu-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-go@v6
        with:
          go-version: "1.26"
          check-latest: true
      - run: bash .ci/run ${{ matrix.parts }}
  image:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-go@v6
        with:
          go-version: "1.26"
          check-latest: true
      - run: make image
      - run: docker load --input dist/storebench_image_amd64.tar && docker run --rm --read-only storebench:dev version
      # The runner's disk has nobarrier, so the verdict is FAIL. The steps must still run.
      - run: docker run --rm -u 0 -v nats-data:/data storebench:dev check /data --fail-fast=false --fail-on never
  # These systems get the latencies and no verdict, which is exit code 4.
  other-systems:
    strategy:
      matrix:
        os: [macos-latest, windows-latest]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 30
    defaults:
      run:
        shell: bash
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-go@v6
        with:
          go-version: "1.26"
          check-latest: true
      - run: go vet ./...
      - run: go build ./cmd/storebench
      - run: |
          status=0
          ./storebench check "$RUNNER_TEMP" --profile quick -o report.txt || status=$?
          test "$status" -eq 4
          grep '^INCONCLUSIVE .*needs Linux' report.txt
          test -z "$(find "$RUNNER_TEMP" -maxdepth 1 -name 'storebench-*')"
