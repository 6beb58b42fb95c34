# Builds an overlay layer in $1 that adds Docker and Compose to the root $2.
set -eu
T=$1.build R=$1.build/merged
rm -rf --one-file-system "$T"
mkdir -p "$1" "$T/work" "$R"
mount -t overlay overlay -o "lowerdir=$2,upperdir=$1,workdir=$T/work" "$R"
printf '#!/bin/sh\nexit 101\n' >"$R/usr/sbin/policy-rc.d"
chmod +x "$R/usr/sbin/policy-rc.d"
cp /etc/resolv.conf /etc/hosts "$R/etc/"
unshare -m sh -ec 'mount -t proc proc "$0/proc"; mount --rbind /dev "$0/dev"
  DEBIAN_FRONTEND=noninteractive chroot "$0" sh -ec "apt-get update -q
    apt-get install -qy --no-install-recommends -o Dpkg::Options::=--force-unsafe-io docker.io; apt-get clean"' "$R"
rm "$R/usr/sbin/policy-rc.d"
: >"$R/etc/resolv.conf"

# Debian 12 has only the old Compose, which is no docker command.
micromamba create --quiet --yes --prefix "$T/conda" --override-channels --channel conda-forge docker-compose=2.40.1
install -D "$(find -L "$T/conda" -type f -name docker-compose | head -1)" "$R/usr/local/lib/docker/cli-plugins/docker-compose"

# overlayfs does not stack here. Without "dns", Docker falls back to a public resolver.
echo '{"storage-driver": "vfs", "dns": ["127.0.0.1"]}' >"$R/etc/docker/daemon.json"
umount "$R"
rm -rf --one-file-system "$T"
