#!/bin/bash
# Writes pause.tar, the image that holds a pod's namespaces, to the current directory.
set -euo pipefail
printf '#include <signal.h>\n#include <unistd.h>\nint main(void) { signal(SIGTERM, _exit); for (;;) pause(); }\n' | gcc -static -x c -o pause -
tar -cf layer.tar pause
printf '{"os": "linux", "architecture": "%s", "config": {"User": "65535", "Entrypoint": ["/pause"]}, "rootfs": {"type": "layers", "diff_ids": ["sha256:%s"]}}' \
  "$(dpkg --print-architecture)" "$(sha256sum layer.tar | cut -d' ' -f1)" >image-config
echo '[{"Config": "image-config", "RepoTags": ["localhost/pause:1"], "Layers": ["layer.tar"]}]' >manifest.json
tar -cf pause.tar manifest.json image-config layer.tar
