name: vulnerabilities
on:
  pull_request:
    paths: [go.mod, go.sum]
  schedule:
  - cron: "17 5 * * 1"
  workflow_call:
permissions:
  contents: read
jobs:
  govulncheck:
    runs-on: ubuntu-latest
    timeout-minutes: 30
    steps:
    - uses: actions/checkout@v7
      with: {persist-credentials: false}
    - uses: actions/setup-go@v7
      with: {go-version: "1.27", check-latest: true}
    - run: make vuln
