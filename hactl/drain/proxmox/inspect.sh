# Prints the state of a node for a drain, and changes nothing. The arguments are systemd units.
# The output is for the package sections. A section is missing if its content is unknown.
export LC_ALL=C PATH="$PATH:/usr/sbin:/sbin"
tasks=/var/log/pve/tasks
exec 2>/dev/null
section() { printf '\n@@ %s\n' "$1" && sed 's/^/ /'; }

# A task that ends in between is in both lists.
active=$(cat $tasks/active)
printf '%s\n' "$active" | section active-tasks
cat $tasks/index.1 $tasks/index | tail -n 1000 | section past-tasks
replication=$(cat /var/lib/pve-manager/pve-replication-state.json)
printf '%s\n' "$replication" | section replication
unfinished() { printf '%s\n' "$active" | sed -n 's/^\(UPID:[^ ]*\) [01]$/\1/p'; }

# The ID and the start time of the processes of those tasks and replications. The name before the time can be any text.
for pid in $(unfinished | cut -d : -f 3 | sed 's/^/0x/') $(printf '%s\n' "$replication" | grep -ao '"pid":"*[0-9]*' | tr -d '"pid:'); do
    stat=$(cat /proc/$((pid))/stat) && echo "$((pid)) $(echo "${stat##*) }" | cut -d ' ' -f 20)"
done | section processes

# The last line of the log of each task that has no status yet. A command line says less than the line before it.
unfinished | while read -r upid; do
    printf '%s %s\n' "$upid" "$(tail -c 1000 $tasks/?/"$upid" | tr '\r' '\n' | grep -av ' # /' | tail -n 1)"
done | section task-logs

{
    for file in /var/run/qemu-server/*.pid; do
        id=${file##*/}
        id=${id%.pid}
        read -r pid <"$file" && grep -qa "/$id\.pid" "/proc/$pid/cmdline" && echo "vm:$id"
    done
    sed -n 's,.* @/var/lib/lxc/\([0-9]*\)/command$,ct:\1,p' /proc/net/unix
} | section guests

interfaces=$(ip -json -details address show) && printf '%s\n' "$interfaces" | section interfaces

# The kernel's own multipathing for NVMe has a hidden disk for each path.
paths() {
    for path in /sys/block/nvme*c*n*; do
        read -r wwid <"$path/wwid" && read -r state <"$path/device/state" && echo "$wwid: controller $state"
    done
    if grep -qs '^mpath-' /sys/block/dm-*/dm/uuid; then
        dmsetup status --noflush --target multipath
    fi
}
paths=$(paths) && printf '%s\n' "$paths" | section multipath
systemctl is-active "$@" | section units
systemctl --no-legend list-jobs | section jobs

# An inode number is unique only in its file system, so the holder must also have the file open.
for file in /var/lib/dpkg/lock /var/lib/dpkg/lock-frontend; do
    for pid in $(sed -n "s/.* POSIX .* WRITE \([0-9]*\) .*:$(stat -c %i $file) 0 EOF/\1/p" /proc/locks); do
        readlink /proc/"$pid"/fd/* | grep -Fx "$(readlink -f $file)"
    done
done | section dpkg-locks
dpkg-query --show --showformat '${db:Status-Status} ${Package}\n' | sed -En 's/^(unpacked|half-[a-z]+|triggers-[a-z]+) //p' |
    section unconfigured

ls /usr/libexec/qemu-server/dbus-vmstate | section conntrack
echo "$(cat /proc/sys/kernel/random/boot_id) $(systemctl is-system-running)" | section boot
section end </dev/null
