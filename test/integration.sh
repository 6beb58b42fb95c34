#!/usr/bin/env bash
# Usage: [ONLY=REGEXP] test/integration.sh 'go test -tags integration FLAGS...' DIR...
# Runs CI's tests below each DIR: those in files tagged `integration` that test/long-only.txt does
# not list, and whose names match ONLY. A plain `go test -tags integration` would run the listed
# ones, and repeat all of `make test` as well.
set -euo pipefail
read -ra command <<<"$1"
shift
selected=$(grep -rlx --include='*_test.go' '//go:build integration' "${@#./}" |
	xargs grep -HoP '^func \K(Test|Fuzz)\w+' | sed 's|/[^/]*:|.|' |
	grep -vxFf <(awk '/^[^#]/ { print $1 }' test/long-only.txt) |
	awk -F. -v only="${ONLY:-}" '$2 ~ only')
tests=$(cut -d. -f2 <<<"$selected" | sort -u | paste -sd '|')
mapfile -t packages < <(awk -F. '!seen[$1]++ { print "./" $1 }' <<<"$selected")
exec "${command[@]}" -run "^($tests)\$" "${packages[@]}"
