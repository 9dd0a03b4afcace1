#!/bin/bash
# Runs the host's scripts in the guest, one at a time. A request is a line on a serial port, with a
# mark and an escaped script. The response is the output between two lines with that mark.
export HOME=~root PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin SYSTEMD_PAGER=
cd || exit
# QEMU forwards ports to this address.
ip -batch - <<COMMANDS
link set lo up
link set eth0 up
address add 10.0.2.15/24 dev eth0
COMMANDS

ports=(/dev/vport*p1)
exec 3<>"${ports[0]}"
# The loop ends with the guest. A read fails while the host is not connected.
while :; do
    read -r mark escaped <&3 || { sleep 0.5; continue; }
    printf %b "$escaped" >"/run/script.$mark"
    bash -e -o pipefail "/run/script.$mark" >"/run/output.$mark" 2>&1 </dev/null 3>&-
    status=$?
    printf 'begin %s\n' "$mark" >&3
    cat "/run/output.$mark" >&3
    printf 'end %s %d\n' "$mark" $status >&3
done
