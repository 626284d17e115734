name: release
on:
  push:
    tags: ["v[0-9]+.[0-9]+.[0-9]+*"]
permissions:
  contents: read
jobs:
  test:
    uses: ./.github/workflows/test.yaml
  vulnerabilities:
    uses: ./.github/workflows/vulnerabilities.yaml
  release:
    needs: [test, vulnerabilities]
    runs-on: ubuntu-latest
    timeout-minutes: 90
    permissions:
      contents: write
    steps:
    - uses: actions/checkout@v7
      with: {fetch-depth: 0, persist-credentials: false}
    - uses: actions/setup-go@v7
      with: {go-version: "1.27", check-latest: true, cache: false}
    - uses: mamba-org/setup-micromamba@v3
      with: {init-shell: none}
    - run: |
        sudo apt-get -qq update
        sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0
    - run: make dist
    - run: .ci/test-install.sh "$PWD/bin/dist"
    - name: Create a draft release
      env:
        GH_TOKEN: ${{ github.token }}
      run: gh release create "$GITHUB_REF_NAME" bin/dist/* --draft --verify-tag --generate-notes
