#!/bin/sh
# Usage: packaging/compile.sh GO PACKAGE
# Fills the build cache with a package and its dependencies, and shows the progress.
# It leaves compiler errors to the build that follows.
set -eu
packages=$($1 list -deps "$2")
total=$(echo "$packages" | wc -l)
n=0
$1 build -v "$2" 2>&1 | while read -r _; do
	n=$((n + 1))
	if [ $((n % 50)) = 0 ]; then
		echo "compiling package $n of at most $((total))"
	fi
done
