#!/usr/bin/env bash
# Usage: [SHARE=N|all] [APART=REGEXP] test/share.sh 'go test -tags integration FLAGS...'
# Runs one share of the tests in test/long-only.txt. Without SHARE, the commit chooses it.
# The tests whose names match APART run first, without the others.
set -euo pipefail
shares=25
read -ra command <<<"$1"
if [ -z "${SHARE:-}" ]; then
	commit=$(git rev-parse HEAD)
	SHARE=$((16#${commit:0:7} % shares + 1))
fi
if [ "$SHARE" != all ] && ! grep -qxF -- "$SHARE" < <(seq $shares); then
	echo "SHARE=$SHARE: want a number from 1 to $shares, or all" >&2
	exit 2
fi
selected=$(awk -v share="$SHARE" -v shares=$shares '/^[^#]/ && (n++ % shares + 1 == share || share == "all") { print $1 }' test/long-only.txt)
tests=$(cut -d. -f2 <<<"$selected" | paste -sd '|')
mapfile -t packages < <(awk -F. '!seen[$1]++ { print "./" $1 }' <<<"$selected")
echo "== share $SHARE of $shares: ${tests//|/ }; to repeat it: make test-share SHARE=$SHARE" | tee -a "${QUORATE_STAGE_TIMES:-/dev/null}"
code=0
for invert in '' -v; do
	if group=$(tr '|' '\n' <<<"$tests" | grep -E $invert "${APART:-^$}" | paste -sd '|'); then
		"${command[@]}" -run "^($group)\$" "${packages[@]}" || code=$?
	fi
done
exit $code
