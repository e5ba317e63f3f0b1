# Release archives. action.yml depends on their names and on SHA256SUMS.
version: 2
project_name: storebench

before:
  hooks:
    - make licenses

builds:
  - main: ./cmd/storebench
    env: [CGO_ENABLED=0]
    goos: [linux, darwin, windows]
    goarch: [amd64, arm64]
    # Go stamps the version from the git tag; storebench version prints it.
    flags: [-trimpath, -buildvcs=true]
    ldflags: [-s -w]
    mod_timestamp: "{{ .CommitTimestamp }}"

archives:
  - name_template: "storebench_{{ .Os }}_{{ .Arch }}"
    formats: [tar.xz]
    format_overrides:
      - goos: windows
        formats: [zip]
    files:
      - &file
        src: LICENSE
        info:
          mtime: "{{ .CommitDate }}"
      - { <<: *file, src: THIRD_PARTY_LICENSES }
      # The help and the messages refer to docs/, and the pages link to the others.
      - { <<: *file, src: "*.md" }
      - { <<: *file, src: docs }
      - { <<: *file, src: internal/lab/README.md }
      - { <<: *file, src: internal/lab/results }
      - { <<: *file, src: internal/results/volumetype/instances.csv }
      - { <<: *file, src: internal/results/volumetype/types.yaml }
      - { <<: *file, src: deploy }
      - { <<: *file, src: action.yml }

checksum:
  name_template: SHA256SUMS

changelog:
  use: github-native

release:
  prerelease: auto # v1.2.3-rc.1 is not the latest release
