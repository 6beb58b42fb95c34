# Runs etcd's and Kubernetes' own tests when etcd's version, or the code around the built-in etcd, may have changed.
name: Conformance
on:
  pull_request:
    paths: [go.mod, 'internal/etcd/**', 'internal/proxy/**', 'test/conformance/**']
  push:
    branches: [main]
    paths: [go.mod]
permissions:
  contents: read
jobs:
  conformance:
    runs-on: ubuntu-latest
    container:
      image: golang:1.27-bookworm
      options: --privileged --init # for mounts and network namespaces
      volumes: [/tmp, /root/.cache]
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: ./.github/actions/prepare
      - run: make conformance
