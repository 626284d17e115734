# The suites that need root and cgroup v1 are not here: see .ci/run.
name: test
on:
  pull_request:
  push:
    branches: [main]
  workflow_call:
permissions:
  contents: read
jobs:
  linux:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
    - uses: actions/checkout@v7
      with: {fetch-depth: 0, persist-credentials: false}
    - uses: actions/setup-go@v7
      with: {go-version: "1.27", check-latest: true}
    - name: Allow rootless pods
      run: sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0
    # The runner lacks some of the programs that .ci/run installs. With CI set, their tests would fail.
    - run: env -u CI make test SUITES=quick,slow
    - run: make lint typecheck
  client:
    strategy:
      fail-fast: false
      matrix:
        os: [macos-latest, windows-latest]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 60
    defaults:
      run: {shell: bash}
    steps:
    - uses: actions/checkout@v7
      with: {persist-credentials: false}
    - uses: actions/setup-go@v7
      with: {go-version: "1.27", check-latest: true}
    - run: env -u CI WRIT_SUITES=quick,slow xargs go test -vet=off -timeout 40m < .ci/client-packages.txt
