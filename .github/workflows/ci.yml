# Runs the two parts of .ci/run on a machine each. See "Hosted workflows" in RELEASING.md.
name: CI
on:
  push:
    branches: [main]
  pull_request:
  workflow_call:
permissions:
  contents: read
concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}
jobs:
  ci:
    runs-on: ubuntu-latest
    container:
      image: golang:1.27-bookworm
      options: --privileged --init # for mounts, network namespaces and systemd
      volumes: [/tmp, /root/.cache] # overlays cannot be mounted on the container's own
    timeout-minutes: 120
    strategy:
      fail-fast: false
      matrix:
        part: [1, 2]
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # the tests build earlier releases
          persist-credentials: false
      - uses: ./.github/actions/prepare
      - run: .ci/run ${{ matrix.part }}
