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
    steps:
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0
      - uses: actions/setup-go@v6
        with:
          go-version: "1.26"
          check-latest: true
      - uses: goreleaser/goreleaser-action@v6
        with:
          version: v2.11.2
          args: release --clean
        env:
          GITHUB_TOKEN: ${{ github.token }}
      - name: check the version stamp
        run: dist/storebench_linux_amd64_*/storebench version | grep -F "storebench $GITHUB_REF_NAME ("
      # The released binaries replace the build stage of the Containerfile.
      - name: build the image
        run: |
          for arch in amd64 arm64; do
            buildah build --platform "linux/$arch" --manifest storebench --timestamp "$(git log -1 --format=%ct)" \
              --build-context "build=$(echo dist/storebench_linux_"$arch"_*)" --file deploy/Containerfile .
          done
          buildah manifest push --all storebench "oci-archive:dist/storebench_image.tar:storebench:$GITHUB_REF_NAME"
      - name: attach the image to the release
        env:
          GH_TOKEN: ${{ github.token }}
        working-directory: dist
        run: |
          sha256sum storebench_image.tar >>SHA256SUMS
          gh release upload "$GITHUB_REF_NAME" --clobber storebench_image.tar SHA256SUMS
      # The repository variable IMAGE_REGISTRY is the host name of a registry that accepts the workflow's token.
      - name: push the image
        if: vars.IMAGE_REGISTRY != ''
        env:
          REGISTRY: ${{ vars.IMAGE_REGISTRY }}
          TOKEN: ${{ github.token }}
        run: |
          buildah login --username "$GITHUB_ACTOR" --password-stdin "$REGISTRY" <<<"$TOKEN"
          buildah manifest push --all storebench "docker://$REGISTRY/${GITHUB_REPOSITORY,,}:$GITHUB_REF_NAME"
