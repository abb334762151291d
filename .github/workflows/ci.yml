# Calls what any machine can call: .ci/run, and govulncheck, which needs the Go vulnerability database.
name: ci
on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: '17 5 * * 1' # advisories appear without a commit
permissions:
  contents: read
concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true
jobs:
  run:
    runs-on: ubuntu-latest
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
      - uses: actions/setup-go@v5
        with:
          go-version-file: go.mod
      - run: .ci/run
  advisories:
    runs-on: ubuntu-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v4
      - id: image
        run: sed -n 's/^ARG GO_VERSION=/go=/p' Dockerfile >>"$GITHUB_OUTPUT"
      - uses: actions/setup-go@v5
        with:
          go-version: ${{ steps.image.outputs.go }} # the standard library that the image ships
      - run: go run golang.org/x/vuln/cmd/govulncheck@v1.11.0 ./cluster-service ./cluster-ctl
