# Runs each validation experiment on its own machine. The tables are in the job summaries.
# A job fails after an error, or a miss that internal/lab/known.go does not list.
name: validate
on:
  schedule:
    - cron: "23 2 * * 0"
  workflow_dispatch:
    inputs:
      runs:
        description: Number of runs per case
        default: "1"
permissions:
  contents: read
jobs:
  benchmarks:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-go@v6
        with:
          go-version: "1.26"
          check-latest: true
      - run: make bench
  validate:
    name: ${{ matrix.experiment }}
    runs-on: ubuntu-latest
    timeout-minutes: 360
    strategy:
      fail-fast: false
      matrix:
        include:
          - { experiment: fio, packages: fio strace }
          - { experiment: bench, packages: fuse3, flags: --save output }
          - { experiment: gate, packages: fuse3, flags: --save output }
          - { experiment: nights, packages: fio, flags: --save output }
          - { experiment: verdicts, packages: fuse3 xfsprogs btrfs-progs, flags: --save output }
          - experiment: stacks
            packages: fuse3 s3fs rclone glusterfs-server sshfs socat openssh-sftp-server gocryptfs mergerfs
            flags: --save output
          # As with demand, all cases together exceed the timeout.
          - { experiment: cells, packages: fio fuse3 xfsprogs btrfs-progs, flags: "--save output --case '^([1-9]|1[0-2]):'" }
          - { experiment: cells, packages: fio fuse3 xfsprogs btrfs-progs, flags: "--save output --case '^(1[3-9]|2.):'" }
          - { experiment: what-if, packages: fuse3, flags: --save output }
          - { experiment: startup, packages: fuse3 }
          # All cases of demand together exceed the timeout.
          - { experiment: demand, packages: fuse3 xfsprogs, flags: --case ^R1 }
          - { experiment: demand, packages: fuse3 xfsprogs, flags: --case ^R3 }
          - { experiment: random-reads, packages: fuse3, flags: --save output }
          - { experiment: orders, packages: fuse3, flags: --save output }
          - { experiment: cluster, packages: fuse3 }
          - { experiment: running, packages: fuse3 iproute2 openssl, flags: --keep output }
          - { experiment: doctor, packages: fuse3, flags: --record output }
          - { experiment: powercut, packages: fuse3 qemu-system-x86, flags: --kernel vmlinuz }
          - { experiment: fuzz, flags: --time 2m }
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-go@v6
        with:
          go-version: "1.26"
          check-latest: true
      # Several experiments expect a pass on the runner's own disk, which is mounted with nobarrier.
      - name: turn on cache flushes
        run: sudo mount -o remount,barrier /
      - name: install packages
        if: matrix.packages
        run: sudo apt-get update -q && sudo apt-get install -q -y --no-install-recommends ${{ matrix.packages }}
      - uses: mamba-org/setup-micromamba@v3
        if: matrix.experiment == 'stacks'
      - name: install SeaweedFS
        if: matrix.experiment == 'stacks'
        run: |
          micromamba create -q -y -p "$RUNNER_TEMP/seaweedfs" --override-channels -c conda-forge seaweedfs
          sudo ln -s "$RUNNER_TEMP/seaweedfs/bin/weed" /usr/local/bin/
      - name: get Debian's cloud kernel, which needs no modules
        if: matrix.experiment == 'powercut'
        run: |
          docker run --rm --volume "$PWD:/out" debian:12 sh -ec \
            'apt-get update -q && apt-get install -q -y --no-install-recommends linux-image-cloud-amd64 && cp /boot/vmlinuz-* /out/vmlinuz'
      - name: run the experiment
        shell: bash # with pipefail
        env:
          RUNS: ${{ inputs.runs || 1 }}
        run: |
          sudo env "PATH=$PATH" go run ./internal/lab ${{ matrix.experiment }} --runs "$RUNS" ${{ matrix.flags }} |
            tee -a "$GITHUB_STEP_SUMMARY"
      - name: keep result files, logs and failing fuzz inputs
        if: failure()
        uses: actions/upload-artifact@v6
        with:
          name: ${{ matrix.experiment }}
          path: |
            output
            **/testdata/fuzz
