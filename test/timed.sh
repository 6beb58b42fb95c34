#!/usr/bin/env bash
# Usage: test/timed.sh NAME COMMAND...
# Runs COMMAND, then prints how long it took and how busy the machine's processors were.
# The line is also appended to the file $QUORATE_STAGE_TIMES, if that is set.
set -uo pipefail
name=$1
shift
ticks() { awk '/^cpu / { print $2 + $3 + $4 + $7 + $8, $5 + $6 }' /proc/stat; }
read -r busy0 idle0 < <(ticks)
SECONDS=0
"$@"
code=$?
read -r busy1 idle1 < <(ticks)
busy=$((busy1 - busy0)) idle=$((idle1 - idle0))
result=ok
[ $code -eq 0 ] || result=FAILED
printf '== %-22s %5d s, machine %3d%% busy, %s\n' "$name" $SECONDS $((100 * busy / (busy + idle + 1))) $result |
	tee -a "${QUORATE_STAGE_TIMES:-/dev/null}"
exit $code
