# Prints the state of a node for a drain, and changes nothing. The arguments are systemd units.
# Each section begins with "@@ NAME". It ends with "@@ failed" if its content is unknown.
export LC_ALL=C PATH="$PATH:/usr/sbin:/sbin"
tasks=/var/log/pve/tasks
exec 2>/dev/null
section() { printf '\n@@ %s\n' "$1"; }

# A task that ends in between is in both lists.
active=$(cat $tasks/active)
section active-tasks
printf '%s\n' "$active"
section past-tasks
cat $tasks/index.1 $tasks/index | tail -n 1000
section replication
cat /var/lib/pve-manager/pve-replication-state.json

# The ID and the start time of each process.
section processes
cat /proc/[0-9]*/stat | sed 's/ (.*) / /' | cut -d ' ' -f 1,21

# The last line of the log of each task that has no status yet. A command line says less than the line before it.
section task-logs
printf '%s\n' "$active" | while read -r upid _ ended; do
    [ -n "$ended" ] || printf '%s %s\n' "$upid" "$(tail -c 1000 $tasks/?/"$upid" | tr '\r' '\n' | grep -av ' # /' | tail -n 1)"
done

section guests
for file in /var/run/qemu-server/*.pid; do
    id=${file##*/}
    id=${id%.pid}
    read -r pid <"$file" && grep -qa "/$id\.pid" "/proc/$pid/cmdline" && echo "vm:$id"
done
sed -n 's,.* @/var/lib/lxc/\([0-9]*\)/command$,ct:\1,p' /proc/net/unix

section interfaces
ip -json -details address show || section failed
section multipath
if grep -qs '^mpath-' /sys/block/dm-*/dm/uuid; then
    dmsetup status --noflush --target multipath || section failed
fi
section units
systemctl is-active "$@"
section jobs
systemctl --no-legend list-jobs

# An inode number is unique only in its file system, so the holder must also have the file open.
section dpkg-locks
for file in /var/lib/dpkg/lock /var/lib/dpkg/lock-frontend; do
    for pid in $(sed -n "s/.* POSIX .* WRITE \([0-9]*\) .*:$(stat -c %i $file) 0 EOF/\1/p" /proc/locks); do
        readlink /proc/"$pid"/fd/* | grep -Fx "$(readlink -f $file)"
    done
done
section unconfigured
dpkg-query --show --showformat '${db:Status-Status} ${Package}\n' | sed -En 's/^(unpacked|half-[a-z]+|triggers-[a-z]+) //p'

section conntrack
ls /usr/libexec/qemu-server/dbus-vmstate
section end
