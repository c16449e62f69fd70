#!/usr/bin/env bash
# guest.sh DIR: makes DIR/agent.cpio, the file system of a guest with Debian's qemu-guest-agent, from
# the modules in DIR. The agent's libraries are those of this machine, which has them for QEMU.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
cd "$1"
if [ ! -e agent/usr/sbin/qemu-ga ] || [ ! -e agent/busybox ]; then
    rm -rf agent
    mkdir agent
    (cd agent && apt-get download -q qemu-guest-agent busybox-static && for deb in *.deb; do dpkg-deb -x "$deb" .; done)
    cp "$(find agent -path '*bin/busybox')" agent/busybox
fi
rm -rf root
mkdir -p root/{bin,dev,mnt,modules,proc,run,sys}
cp agent/busybox agent/usr/sbin/qemu-ga root/bin/
cp "$here/init" root/
ldd root/bin/qemu-ga | grep -o '/[^ ]*' | xargs cp -L --parents -t root
cp virtio*.ko scsi_*.ko sd_mod.ko pvpanic*.ko ext4.ko jbd2.ko mbcache.ko crc*.ko root/modules/
[ ! -e t10-pi.ko ] || cp t10-pi.ko root/modules/ # newer kernels have it built in
(cd root && find . | ../agent/busybox cpio -o -H newc) >agent.cpio
rm -r root
