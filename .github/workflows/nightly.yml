# Runs each part of the sweep, each long target and the chaos seeds on a machine of its own.
name: Nightly
on:
  schedule:
    - cron: '17 2 * * *'
  workflow_dispatch:
  workflow_call:
    inputs:
      release:
        description: Run the whole enumeration, not a tenth.
        type: boolean
        default: false
permissions:
  contents: read
jobs:
  sweep:
    runs-on: ubuntu-latest
    container:
      image: golang:1.27-bookworm
      options: --privileged --init # for mounts, network namespaces and systemd
      volumes: [/tmp, /root/.cache] # overlays cannot be mounted on the container's own
    timeout-minutes: 90 # a first run also installs and compiles everything
    strategy:
      fail-fast: false
      matrix:
        part: [1, 2, 3, 4, 5, 6, 7, 8]
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: ./.github/actions/prepare
        with:
          cache: ${{ matrix.part == 2 && 'race' || 'tests' }}
      - run: make sweep PART=${{ matrix.part }}
  list:
    runs-on: ubuntu-latest
    outputs:
      targets: ${{ steps.list.outputs.targets }}
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - id: list
        run: echo "targets=$(make -s long-list | jq -Rnc '[inputs, "chaos", "vulnerabilities"]')" >> "$GITHUB_OUTPUT"
        env:
          QUORATE_RELEASE: ${{ inputs.release && '1' || '' }}
  long:
    needs: list
    runs-on: ubuntu-latest
    container:
      image: golang:1.27-bookworm
      options: --privileged --init # for mounts, network namespaces and systemd
      volumes: [/tmp, /root/.cache] # overlays cannot be mounted on the container's own
    timeout-minutes: 120
    strategy:
      fail-fast: false
      matrix:
        target: ${{ fromJSON(needs.list.outputs.targets) }}
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: ./.github/actions/prepare
      - run: make "$TARGET"
        env:
          TARGET: ${{ matrix.target }}
