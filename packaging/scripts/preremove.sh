#!/bin/sh
# Stops the agent when the package is removed (dpkg passes "remove", rpm 0), but not
# when it is upgraded. A deb's service stays enabled until the purge, for a reinstall.
set -e
case "$1" in
remove) set -- stop ;;
0) set -- disable --now ;;
*) exit 0 ;;
esac
[ -d /run/systemd/system ] || exit 0

# A service of the same name that runs another binary, as `quorate ssh deploy`
# installs it, is not this package's to stop.
case "$(systemctl show --property=ExecStart quorate.service)" in
*"path=/usr/bin/quorate "*) systemctl "$@" quorate.service ;;
esac
