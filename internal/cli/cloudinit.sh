#!/bin/bash
# setup: what a new machine does before its agent starts. When it fails,
# cloud-init says so and the agent does not start.
set -euo pipefail
. /etc/quorate/setup.conf

# The same ID on every machine lets them share a directory store.
ids=(--uid 2379 -K SYS_UID_MAX=2379 -K SYS_GID_MIN=2379 -K SYS_GID_MAX=2379)
if getent passwd 2379 >/dev/null || getent group 2379 >/dev/null; then ids=(); fi
id -u quorate >/dev/null 2>&1 || useradd "${ids[@]}" --system --user-group --no-create-home --home-dir "$DATA_DIR" --shell /usr/sbin/nologin quorate
mkdir -p "$DATA_DIR"
chown quorate: "$DATA_DIR"
chmod 0700 "$DATA_DIR"
if [ -n "$URL" ]; then
  mkdir -p "${PROGRAM%/*}"
  /usr/local/lib/quorate/fetch "$URL" "$SHA256" "$PROGRAM"
elif [ ! -x "$PROGRAM" ]; then
  echo "quorate: $PROGRAM is missing: put it in the image, or generate the user data with --url" >&2
  exit 1
fi
systemctl daemon-reload
systemctl enable quorate.service
systemctl start --no-block quorate.service # a later boot step may bring its keys
