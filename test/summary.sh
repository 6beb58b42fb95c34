#!/usr/bin/env bash
# Usage: test/summary.sh COMMAND...
# Runs the stages of COMMAND as one run, in which they count their flaky tests together. At the end it
# prints the flaky and the slowest tests, each stage's time, and the failures without the agents' logs.
set -uo pipefail
if [ -n "${QUORATE_TEST_RESULTS:-}" ]; then # a part of a larger run
	exec "$@"
fi
work=$(mktemp -d) || exit
trap 'rm -rf "$work"' EXIT
export QUORATE_TEST_RESULTS=$work QUORATE_STAGE_TIMES=$work/stages
touch "$work/stages" "$work/flaky"
SECONDS=0
"$@" 2>&1 | tee "$work/log"
code=$?

cat "$work/flaky"
echo "== the slowest tests:"
grep -a '^passed in ' "$work/log" | sort -rnk3 | sed -n 's/^passed in //; 1,15p'
grep -shoE 'Test[[:alnum:]/._]+ took [0-9]+ of at most [0-9]+ rolls' "$work"/*.json
echo "== stages:"
cat "$work/stages"
echo "== total: $SECONDS s; flaky tests: $(grep -ac '^== FLAKY: ' "$work/flaky")"
if [ $code -ne 0 ]; then
	echo "== what has failed:"
	awk '
		/_test\.go:[0-9]+: (agent|etcd) of / || /_test\.go:[0-9]+: (agent|etcd) [a-z0-9]+:$/ { more = 0; next }
		/^ *--- FAIL|^FAIL.|^panic: |WARNING: DATA RACE|^[^ ]+\.go:[0-9]+:[0-9]+: / { more = 0; print; next }
		/^ +[a-z0-9_]+_test\.go:[0-9]+: / { more = 4; print; next }
		more > 0 && /^        / && !/^ +(time=|\{"level")/ { more--; print; next }
		{ more = 0 }' "$work/log" | cut -c1-500 | tail -100
	grep -aE '^== .*FAILED|^make.*: \*\*\* ' "$work/log"
fi
exit $code
