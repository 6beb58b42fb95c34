# look: what this host is, and what of ours is on it. It changes nothing.
base=/opt/quorate
unit=/etc/systemd/system/quorate.service

say() { printf '%s=%s\n' "$1" "$2"; }
yes_if() { if "$@" >/dev/null 2>&1; then echo yes; else echo no; fi; }
sum() { if [ -f "$1" ]; then sha256sum <"$1" | cut -d' ' -f1; fi; }
encoded() { if [ -f "$1" ]; then base64 <"$1" | tr -d '\n'; fi; }

binaries() {
  for f in "$base"/bin/*; do
    if [ -f "$f" ]; then printf '%s ' "${f##*/}"; fi
  done
}

others() {
  for s in etcd etcd-member; do
    if systemctl is-active --quiet "$s.service" 2>/dev/null; then printf '%s.service ' "$s"; fi
  done
}

setting() { sed -n "s/^$1: *//p" "$base/current/config.yaml" 2>/dev/null | tr -d "\"'"; }

# variables and uploads are NAME:SHA256: what they hold is secret.
variables() {
  grep -v '^QUORATE_SSH_START=' "$base/current/environment" 2>/dev/null |
    while IFS= read -r line; do printf '%s:%s ' "${line%%=*}" "$(printf '%s\n' "$line" | sha256sum | cut -d' ' -f1)"; done
}
uploads() {
  for f in "$base"/current/files/*; do
    if [ -f "$f" ]; then printf '%s:%s ' "${f##*/}" "$(sum "$f")"; fi
  done
}

# certificate is the one that the setting $1 names, or else the node's own $2, without its key.
certificate() {
  file=$(setting "$1")
  if [ ! -e "$base/current" ] || setting tls-dir | grep -q ^/; then file=$DATA_DIR/tls/$2; fi
  sed -n '/BEGIN CERTIFICATE/,/END CERTIFICATE/p' "$file" 2>/dev/null | base64 | tr -d '\n'
}

# started is what the service's process was started from, by its own
# environment: the link in force may lead elsewhere since. Nothing: none runs.
started() {
  pid=$(systemctl show --property=MainPID --value quorate.service 2>/dev/null)
  if [ "${pid:-0}" = 0 ] || [ ! -e "/proc/$pid" ]; then return; fi
  value=$(tr '\0' '\n' 2>/dev/null <"/proc/$pid/environ" | sed -n 's/^QUORATE_SSH_START=//p')
  printf %s "${value:-unknown}"
}

# active is the service's state. It spends the pause before a restart in ExecStopPost.
active() {
  state=$(systemctl is-active quorate.service 2>/dev/null)
  if [ "$state" = deactivating ] && ! systemctl list-jobs quorate.service | grep -q ' stop '; then state=activating; fi
  printf %s "$state"
}

# backups are the directories that the agent keeps backups in, wherever links lead.
backups() {
  sed -n "s/[\"']//g; s,^store: *file://[^/]*\(/[^?]*\).*,\1,p; s,^backup-copy: *file://[^/]*\(/[^?]*\).*,\1,p" "$base/current/config.yaml" 2>/dev/null |
    while read -r dir; do printf '%s ' "$(readlink -f "$dir")"; done
}

# left is where a removal has left data: its user's home, which nothing else tells
# any more.
left() {
  home=$(getent passwd quorate | cut -d: -f6)
  if [ -n "$(ls -A "$home" 2>/dev/null)" ]; then printf %s "$home"; fi
}

main() {
  say kernel "$(uname -s)"
  say arch "$(uname -m)"
  say root "$(yes_if test "$(id -u)" = 0)"
  say systemd "$(yes_if test -d /run/systemd/system)"
  say free_kib "$(df -Pk "$(if [ -d /opt ]; then echo /opt; else echo /; fi)" | awk 'END { print $4 }')"
  say installed "$(yes_if test -d "$base")"
  release=$(readlink "$base/current" 2>/dev/null)
  say release "${release##*/}"
  say manifest "$(encoded "$base/current/manifest")"
  say peers "$(encoded "$base/current/peers.yaml")"
  say config "$(encoded "$base/current/config.yaml")"
  say variables "$(variables)"
  say files "$(uploads)"
  say verify "$(encoded "$base/current/files/verify.pem")"
  say cert "$(certificate cert-file node.pem)"
  say peer_cert "$(certificate peer-cert-file peer.pem)"
  say version "$("$base/current/quorate" version 2>/dev/null | sed -n 's/^quorate //p')"
  say backups "$(backups)"
  say data_at "$(readlink -f "$(sed -n 's/^data_dir=//p' "$base/current/manifest" 2>/dev/null)")"
  say dns_ttl "$(sed -n 's/^dns: .*[?&]ttl=\([0-9a-z]*\).*/\1/p' "$base/current/config.yaml" 2>/dev/null)"
  say unit "$(sum "$unit")"
  say unit_ours "$(yes_if grep -q '^# written by quorate ssh deploy' "$unit")"
  say active "$(active)"
  say started "$(started)"
  say enabled "$(systemctl is-enabled quorate.service 2>/dev/null)"
  say binaries "$(binaries)"
  say user "$(yes_if id -u quorate)"
  say data_dir "$(yes_if test -d "$DATA_DIR")"
  say leaving "$(yes_if test -e "$DATA_DIR/leaving")"
  say left "$(left)"
  say others "$(others)"
  say end yes
}
