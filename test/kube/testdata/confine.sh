#!/bin/bash
# Usage: confine.sh DIR COMMAND...
# Runs as PID 1 of new namespaces. It leaves only DIR writable, because the kubelet changes
# sysctls and cgroups, and gives the command a network without a default route.
set -euo pipefail
[ $$ = 1 ] || { echo "confine.sh must be PID 1 of its own namespaces" >&2 && exit 2; }
dir=$1
shift
protect() { mount -o remount,bind,ro "$1"; }

mount --bind "$dir" "$dir"
mkdir "$dir"/{lib,log,etc,etc-work,sysctl,tmp}
mount --bind "$dir/lib" /var/lib
mount --bind "$dir/log" /var/log
mount -t tmpfs tmpfs /run
mount -t tmpfs tmpfs /dev/shm
mount -t overlay -o "lowerdir=/etc,upperdir=$dir/etc,workdir=$dir/etc-work" overlay /etc
rm -f /etc/resolv.conf /etc/hosts /etc/machine-id
echo 'nameserver 10.88.0.1' >/etc/resolv.conf
echo '127.0.0.1 localhost' >/etc/hosts
printf '%032d\n' 1 >/etc/machine-id

# Only this network's sysctls stay writable. Files stand in for those that the kubelet checks.
mount --bind /proc/sys /proc/sys
mount --bind /proc/sys/net /proc/sys/net
protect /proc/sys
while read -r name value; do
  echo "$value" >"$dir/sysctl/${name##*/}"
  mount --bind "$dir/sysctl/${name##*/}" "/proc/sys/$name"
done <<END
vm/overcommit_memory 1
vm/panic_on_oom 0
kernel/panic 10
kernel/panic_on_oops 1
kernel/keys/root_maxkeys 1000000
kernel/keys/root_maxbytes 25000000
END
mount --bind /dev/null /dev/kmsg

cgroups=$(stat -f -c %T /sys/fs/cgroup)
umount -R /sys
mount -t sysfs sysfs /sys
if [ "$cgroups" = cgroup2fs ]; then
  mount -t cgroup2 cgroup2 /sys/fs/cgroup
else
  mount -t tmpfs tmpfs /sys/fs/cgroup
  for controller in blkio cpu cpuacct cpuset devices freezer memory pids; do
    mkdir /sys/fs/cgroup/$controller
    mount -t cgroup -o $controller cgroup /sys/fs/cgroup/$controller
    protect /sys/fs/cgroup/$controller
  done
fi
protect /sys/fs/cgroup
protect /sys
protect /

hostname node1
ip link set lo up
ip address add 10.96.0.1/32 dev lo # the Service "kubernetes"
ip link add cni0 address 02:00:00:00:00:01 type bridge
ip address add 10.88.0.1/24 dev cni0
ip link set cni0 up

# The shell stays, because it reaps orphaned processes.
"$@"
exit
