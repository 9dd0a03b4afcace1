#!/bin/sh
# The first process of the guest. It mounts the disks, and starts the agent under systemd. With
# `bare=1` on the kernel's command line, the agent runs without systemd.
set -e
mount -t devtmpfs dev /dev
while read -r module; do insmod "/$module"; done </modules
mount -t ext4 /dev/vda /mnt
mount -t ext4 -o ro /dev/vdb /mnt/payload
mount -t devtmpfs dev /mnt/dev
mount -t proc proc /mnt/proc
mount -t sysfs sys /mnt/sys
mount -t tmpfs -o mode=755 run /mnt/run

cat /agent.sh >/mnt/run/agent.sh
[ -z "${bare:-}" ] || exec run-init /mnt /bin/bash /run/agent.sh

units=/mnt/run/systemd/system
mkdir -p $units/multi-user.target.wants
printf '[Service]\nExecStart=/bin/bash /run/agent.sh\nOOMPolicy=continue\n' >$units/agent.service
ln -s ../agent.service $units/multi-user.target.wants/agent.service
exec run-init /mnt /sbin/init
