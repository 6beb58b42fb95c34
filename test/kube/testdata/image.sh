#!/bin/bash
# Usage: image.sh NAME:TAG PROGRAM
# Imports localhost/NAME:TAG, an image with the program as /usr/bin/NAME. Run it in an empty directory.
set -euo pipefail
install -D "$2" "layer/usr/bin/${1%:*}"
for library in $(ldd "$2" 2>/dev/null | grep -o '/[^ ]*'); do cp --parents --dereference "$library" layer; done
tar -C layer -cf layer.tar .
printf '{"os": "linux", "architecture": "%s", "config": {"Env": ["PATH=/usr/bin"], "Entrypoint": ["%s"]}, "rootfs": {"type": "layers", "diff_ids": ["sha256:%s"]}}' \
  "$(dpkg --print-architecture)" "${1%:*}" "$(sha256sum layer.tar | cut -d' ' -f1)" >image-config
printf '[{"Config": "image-config", "RepoTags": ["localhost/%s"], "Layers": ["layer.tar"]}]' "$1" >manifest.json
tar -c manifest.json image-config layer.tar | ctr -n k8s.io images import -
rm -r layer layer.tar
