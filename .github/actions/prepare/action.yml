name: Prepare
description: Adds what `make test-deps` expects of a Debian machine with Go, and restores the build cache.
inputs:
  cache:
    description: The name of the build cache. Jobs that compile the same packages share one.
    default: tests
runs:
  using: composite
  steps:
    - id: machine
      shell: bash
      run: |
        git config --global --add safe.directory "$GITHUB_WORKSPACE"
        apt-get update
        apt-get install --yes --no-install-recommends npm zstd
        {
          echo "go=$(go env GOVERSION)"
          echo "build=$(go env GOCACHE)"
          echo "modules=$(go env GOMODCACHE)"
        } >> "$GITHUB_OUTPUT"
    - uses: actions/cache@v5
      with:
        path: |
          ${{ steps.machine.outputs.build }}
          ${{ steps.machine.outputs.modules }}
          ~/.cache/quorate/released
          ~/.cache/quorate-test-etcd
        key: ${{ github.job }}-${{ inputs.cache }}-${{ steps.machine.outputs.go }}-${{ hashFiles('**/go.sum', 'Makefile', 'internal/testutil/*bin/*.go') }}
        restore-keys: ${{ github.job }}-${{ inputs.cache }}-${{ steps.machine.outputs.go }}-
    - uses: mamba-org/setup-micromamba@v3
      with:
        micromamba-binary-path: /usr/local/bin/micromamba
        init-shell: none
    - shell: bash
      run: |
        micromamba create --yes --prefix /opt/python --channel conda-forge "python=$(cat .python-version)"
        echo /opt/python/bin >> "$GITHUB_PATH"
