#!/bin/bash
# Imports localhost/rm:1, an image with this machine's rm, which stands for busybox. Run it in an empty directory.
set -euo pipefail
tar -chf layer.tar /usr/bin/rm $(ldd /usr/bin/rm | grep -o '/[^ ]*')
printf '{"os": "linux", "architecture": "%s", "config": {"Env": ["PATH=/usr/bin"]}, "rootfs": {"type": "layers", "diff_ids": ["sha256:%s"]}}' \
  "$(dpkg --print-architecture)" "$(sha256sum layer.tar | cut -d' ' -f1)" >image-config
echo '[{"Config": "image-config", "RepoTags": ["localhost/rm:1"], "Layers": ["layer.tar"]}]' >manifest.json
tar -cf rm.tar manifest.json image-config layer.tar
ctr -n k8s.io images import rm.tar
