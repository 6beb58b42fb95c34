#!/bin/sh
# Runs after an install or upgrade of the deb or rpm. It never starts or restarts the
# agent: an upgrade of all nodes at once would take the cluster down.
set -e

# The same ID on every machine lets them share a directory store.
if ! getent group quorate >/dev/null; then
  if getent group 2379 >/dev/null; then set --; else set -- --gid 2379; fi
  groupadd --system "$@" quorate
fi
if ! getent passwd quorate >/dev/null; then
  set -- --uid 2379 -K SYS_UID_MAX=2379
  if getent passwd 2379 >/dev/null; then
    echo "quorate: user ID 2379 is taken, so the user quorate gets another. A shared directory store needs the same ID on every node." >&2
    set --
  fi
  useradd --system "$@" --gid quorate --no-create-home --home-dir /var/lib/quorate --shell /usr/sbin/nologin quorate
fi

# The package does not own the data directory, so that removing the package leaves it.
# A directory that already holds data keeps its owner and mode.
mkdir -p /var/lib/quorate
if [ -z "$(find /var/lib/quorate/ -mindepth 1 -maxdepth 1 ! -name lost+found)" ]; then
  chown quorate:quorate /var/lib/quorate
  chmod 0700 /var/lib/quorate
  # Root may have made the service's keys before its user existed.
  for keys in /etc/quorate/keys /etc/quorate/tls; do
    if [ -d "$keys" ] && [ "$(stat -c %u:%g "$keys")" = 0:0 ]; then
      chown -R quorate:quorate "$keys" || true
    fi
  done
fi

if [ -d /run/systemd/system ]; then
  systemctl daemon-reload || true
fi
