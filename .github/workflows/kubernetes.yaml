# Runs k8s check on a real cluster. The runner's image has kind and kubectl.
name: kubernetes
on:
  pull_request:
  push:
    branches: [main]
  workflow_dispatch:
permissions:
  contents: read
concurrency:
  group: kubernetes-${{ github.ref }}
  cancel-in-progress: true
jobs:
  kind:
    runs-on: ubuntu-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-go@v6
        with:
          go-version: "1.26"
          check-latest: true
      - run: make image
      # The disk and the pool have their own file systems, so that the runner's mount options do not decide the verdict.
      - name: Mount the volumes
        run: |
          sudo mkdir -p /mnt/storebench/{disk,pool,tmpfs}
          for name in disk pool; do
            truncate -s 16G "$RUNNER_TEMP/$name.img"
            mkfs.ext4 -q -E lazy_itable_init=0,lazy_journal_init=0 "$RUNNER_TEMP/$name.img"
            sudo mount "$(sudo losetup --find --show --direct-io=on "$RUNNER_TEMP/$name.img")" "/mnt/storebench/$name"
          done
          sudo mkdir /mnt/storebench/pool/{1,2,3}
          sudo mount -t tmpfs -o size=4g tmpfs /mnt/storebench/tmpfs
      - name: Create the cluster
        run: |
          kind create cluster --name storebench --config internal/e2e/kubernetes/testdata/kind.yaml --wait 5m
          kind load image-archive --name storebench dist/storebench_image_amd64.tar
      - run: go test -tags e2e -count 1 -v ./internal/e2e/kubernetes
        env:
          STOREBENCH_TEST_CONTEXT: kind-storebench
          STOREBENCH_IMAGE: storebench:dev
      - name: Verify that the volumes are empty
        run: |
          left=$(sudo find /mnt/storebench -mindepth 2 ! -name lost+found ! -path '/mnt/storebench/pool/?')
          echo "$left"
          test -z "$left"
