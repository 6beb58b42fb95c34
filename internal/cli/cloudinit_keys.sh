#!/bin/bash
# await-keys ETCD_DIR DIR FILE...: runs as root before each start of the agent, which
# reads the directory only once. It fails after 20 s so that the boot goes on, and
# systemd runs it again. The agent itself refuses a file that is half written.
set -euo pipefail
etcd_dir=$1 dir=$2
shift 2

said=
while :; do
  missing=
  for file; do [ -s "$dir/$file" ] || missing+=" $file"; done
  [ -n "$missing" ] || break
  [ "$missing" = "$said" ] || echo "waiting for the keys: $dir lacks$missing; copy them there from the directory that quorate keygen made"
  said=$missing
  if [ $SECONDS -ge 20 ]; then
    [ -d "$etcd_dir/member" ] || exit 1
    break # a member can serve without its backup keys
  fi
  sleep 1
done

# Root may have copied the keys before the service's user existed. On a read-only
# mount this fails, and the agent says what it cannot read.
find "$dir/" "${@/#/$dir/}" -maxdepth 0 -user root ! -perm -o=r -exec chown -h quorate {} + || true
