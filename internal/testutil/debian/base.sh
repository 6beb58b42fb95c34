# Builds a Debian root in $1 with systemd, sshd, cloud-init and the sudo user "op".
set -eu
R=$1
# An interrupted build starts again, so dpkg need not sync each file.
mkdir -p "$R/etc/dpkg/dpkg.cfg.d"
echo force-unsafe-io >"$R/etc/dpkg/dpkg.cfg.d/test"
debootstrap --variant=minbase \
  --include=systemd,systemd-sysv,udev,dbus,openssh-server,sudo,iproute2,procps,curl,ca-certificates,ifupdown bookworm "$R"
printf '#!/bin/sh\nexit 101\n' >"$R/usr/sbin/policy-rc.d"
chmod +x "$R/usr/sbin/policy-rc.d"
cp /etc/resolv.conf /etc/hosts "$R/etc/"
# debootstrap cannot resolve the dependencies of these.
unshare -m sh -ec 'mount -t proc proc "$0/proc"; mount --rbind /dev "$0/dev"
  DEBIAN_FRONTEND=noninteractive chroot "$0" sh -ec "apt-get update -q
    apt-get install -qy --no-install-recommends -o Acquire::Retries=3 cloud-init jq libpam-systemd; apt-get clean"' "$R"
rm "$R/usr/sbin/policy-rc.d"

chroot "$R" useradd -m -s /bin/bash -p '*' op
echo 'op ALL=(ALL) NOPASSWD:ALL' >"$R/etc/sudoers.d/op"
: >"$R/etc/machine-id"
: >"$R/etc/resolv.conf"
: >"$R/etc/fstab"
rm -f "$R/etc/hostname" "$R/var/lib/dbus/machine-id"

# ifupdown takes the address away at shutdown, so a wrong order of units shows.
cat >"$R/etc/network/interfaces" <<'END'
auto lo
iface lo inet loopback
auto host0
iface host0 inet manual
  up ip addr add $(getent hosts $(hostname) | cut -d' ' -f1)/24 dev host0
  down ip addr flush dev host0
END

# Neither an SDK nor cloud-init may look for a metadata service.
mkdir -p "$R/etc/systemd/system.conf.d" "$R/var/log/journal"
printf '[Manager]\nDefaultEnvironment=AWS_EC2_METADATA_DISABLED=true\n' >"$R/etc/systemd/system.conf.d/test.conf"
echo AWS_EC2_METADATA_DISABLED=true >"$R/etc/environment"
echo 'Defaults env_keep += "AWS_EC2_METADATA_DISABLED"' >"$R/etc/sudoers.d/test"
cat >"$R/etc/cloud/cloud.cfg.d/99-test.cfg" <<'END'
datasource_list: [NoCloud]
network: {config: disabled}
preserve_hostname: true
ssh_deletekeys: false
ssh_genkeytypes: []
disable_root: false
locale: false
END
chroot "$R" systemctl mask -q apt-daily.timer apt-daily-upgrade.timer e2scrub_all.timer e2scrub_reap.service fstrim.timer \
  dpkg-db-backup.timer getty@tty1.service console-getty.service serial-getty@ttyS0.service
