#!/bin/sh
# The data directory and its owner stay, even after a purge.
set -e

# The unit is gone by now, so systemctl cannot disable it. A link that still leads
# somewhere belongs to another installation.
link=/etc/systemd/system/multi-user.target.wants/quorate.service
if [ "$1" = purge ] && [ ! -e $link ]; then
  rm -f $link
fi

if [ -d /run/systemd/system ]; then
  systemctl daemon-reload || true
fi
