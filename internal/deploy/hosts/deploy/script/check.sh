# check: prints the version, the faults and the survey, as JSON. It makes the start-up checks of BINARY with a copy of the release in DIR, as
# the service's user and with its variables. The function files stands before this script.
set -eu
umask 077

# account is the service's user, or the IDs that install would give it. If they
# are taken, the new user will own nothing either.
account() {
  if id -u quorate >/dev/null 2>&1; then
    echo quorate
  elif getent passwd 2379 >/dev/null || getent group 2379 >/dev/null; then
    echo 65534:65534
  else
    echo 2379:2379
  fi
}

main() {
  user=$(account)
  rm -rf "$DIR"
  trap 'rm -rf "$DIR"' EXIT
  trap 'exit 1' HUP INT TERM
  mkdir "$DIR" "$DIR/files" "$DIR/data"
  files "$DIR"
  chown -R "$user" "$DIR/files" "$DIR/data" "$DIR/config.yaml"
  if [ -e "$DIR/peers.yaml" ]; then chmod 0644 "$DIR/peers.yaml"; fi
  chmod 0755 "$DIR"
  cd /
  "/opt/quorate/bin/$BINARY" version | sed -n 's/^quorate \(.*\)/"\1"/p'
  # shellcheck disable=SC2016
  env -i SSH_DEPLOY_SURVEY=true PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin sh -c 'set -a; . "$0/environment"; exec "$@"' "$DIR" \
    "/opt/quorate/bin/$BINARY" ssh check --config="$DIR/config.yaml" --user="$user" --stand-in="$DIR/data"
}
