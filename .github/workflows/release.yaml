# Pushing a tag such as v1.2.3 publishes the archives of .goreleaser.yaml and the container image.
name: release
on:
  push:
    tags: ["v*"]
permissions:
  contents: read
jobs:
  release:
    runs-on: ubuntu-latest
    permissions:
      contents: write # creates the release
      packages: write # pushes the image
      id-token: write # signs the attestation
      attestations: write # stores it
    steps:
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0
      - uses: actions/setup-go@v6
        with:
          go-version: "1.26"
          check-latest: true
      - uses: goreleaser/goreleaser-action@v7
        with:
          version: v2.11.2
          args: release --clean
        env:
          GITHUB_TOKEN: ${{ github.token }}
      - name: check the version stamp
        run: |
          binary=$(echo dist/storebench_linux_amd64_*/storebench)
          "$binary" version | grep -F "storebench $GITHUB_REF_NAME ("
      - name: attach the images to the release
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          for arch in amd64 arm64; do
            make image IMAGE="storebench:$GITHUB_REF_NAME" ARCH="$arch"
          done
          cd dist
          sha256sum storebench_image_*.tar >>SHA256SUMS
          gh release upload "$GITHUB_REF_NAME" --clobber storebench_image_*.tar SHA256SUMS
      - name: attest the archives and the image files
        uses: actions/attest-build-provenance@v4
        with:
          subject-checksums: dist/SHA256SUMS
      # The repository variable IMAGE_REGISTRY is the host name of a registry that accepts the workflow's token.
      - name: push the image
        if: vars.IMAGE_REGISTRY != ''
        env:
          REGISTRY: ${{ vars.IMAGE_REGISTRY }}
          TOKEN: ${{ github.token }}
        run: |
          crane() { go run "$(grep -o 'github.com/.*/crane@.*' Makefile)" "$@"; }
          image=$REGISTRY/${GITHUB_REPOSITORY,,}:$GITHUB_REF_NAME
          crane auth login --username "$GITHUB_ACTOR" --password-stdin "$REGISTRY" <<<"$TOKEN"
          for arch in amd64 arm64; do
            crane push "dist/storebench_image_$arch.tar" "$image-$arch"
          done
          crane index append --docker-empty-base --tag "$image" --manifest "$image-amd64" --manifest "$image-arm64"
