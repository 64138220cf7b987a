#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# boot.sh DIR CGROUP: the host's systemd in new namespaces, with no unit but the journal.
# CGROUP is an empty cgroup v2 directory. Prints systemd's pid, and changes nothing outside the two.
set -eu
umask 022
dir=$1

if [ $$ != 1 ]; then
    echo $$ >"$2/cgroup.procs"
    exec unshare --net --mount --uts --ipc --cgroup --pid --kill-child "$0" "$@"
fi

read -r pid _ </proc/self/stat
mount -t proc proc /proc
mount --bind -o ro /proc/sys /proc/sys
mount -t sysfs -o ro sysfs /sys
mount -t cgroup2 cgroup2 /sys/fs/cgroup
cd "$dir"
mkdir -p dev units var/{lib,log,tmp} root srv
cp /lib/systemd/system/systemd-journald{.service,.socket} units
for name in default basic sysinit multi-user; do
    printf '[Unit]\nWants=systemd-journald.service\n' >units/$name.target
done
for path in /etc /usr; do
    mkdir -p "$dir$path" "$dir/work$path"
    mount -t overlay overlay -o "lowerdir=$path,upperdir=$dir$path,workdir=$dir/work$path" $path
done
rm -rf /etc/{reckon,systemd,fstab,machine-id} /usr/{,local/}lib/systemd/system{,-*generators} \
    /usr/share/reckon
mkdir -p /etc/systemd/system
cp -r units /usr/lib/systemd/system
mount -t tmpfs -o mode=755 tmpfs dev
cp -a /dev/{null,zero,full,random,urandom,tty} dev
mkdir dev/{pts,shm}
mount -t devpts devpts dev/pts
ln -s pts/ptmx dev/ptmx
ln -s /proc/self/fd/0 dev/stdin
mount --no-canonicalize --move dev /dev
chmod 700 root
for path in root srv var; do mount --no-canonicalize --bind $path /$path; done
mount -t tmpfs -o mode=755 tmpfs /run
mount -t tmpfs tmpfs /tmp
cd /
mount --make-rshared /
ip link set lo up
ip link add lan up type bridge
ip address add 10.0.0.1/24 dev lan
ip route add default via 10.0.0.254

# LeakSanitizer needs ptrace(), which the server's system call filter refuses.
printf '[Manager]\nDefaultEnvironment=ASAN_OPTIONS=detect_leaks=0\n' >/etc/systemd/system.conf
printf '[Journal]\nReadKMsg=no\nAudit=\n' >/etc/systemd/journald.conf
echo "$pid"
exec env -i container=other setpriv --bounding-set -sys_boot,-sys_module,-sys_time \
    /lib/systemd/systemd --system --log-target=journal >/dev/null
