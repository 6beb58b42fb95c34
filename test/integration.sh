#!/usr/bin/env bash
# Usage: test/integration.sh 'go test -tags integration FLAGS...' DIR...
# Runs the tests below each DIR that are in files tagged `integration`. A plain
# `go test -tags integration` would repeat all of `make test` as well.
set -euo pipefail
read -ra command <<<"$1"
shift
files=$(grep -rlx --include='*_test.go' '//go:build integration' "$@")
tests=$(xargs grep -hoP '^func \K(Test|Fuzz)\w+' <<<"$files" | sort -u | paste -sd '|')
mapfile -t packages < <(xargs dirname <<<"$files" | awk '!seen[$0]++')
exec "${command[@]}" -run "^($tests)\$" "${packages[@]}"
