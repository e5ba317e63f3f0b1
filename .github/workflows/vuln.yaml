# Runs govulncheck. It is not part of ci, because a new advisory must not block unrelated changes or a release.
name: vulnerabilities
on:
  schedule:
    - cron: "52 5 * * *"
  pull_request:
    paths: [go.mod]
  workflow_dispatch:
permissions:
  contents: read
jobs:
  govulncheck:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-go@v6
        with:
          go-version: "1.26" # as in the release
          check-latest: true
      - run: make vuln
