package bed

import "errors"

const repairMembersUnit = `[Unit]
Description=Restart of a pmxcfs that lists every node as offline
After=corosync.service
[Service]
ExecStart=/usr/local/sbin/repair-members
`

// pmxcfs connects to corosync every 6 seconds, so a list that is incomplete twice in a row stays that way.
const repairMembersScript = `#!/bin/sh
incomplete=0
while sleep 7; do
	case $(cat /etc/pve/.members 2>/dev/null) in
	*'"online": 1'*) exit 0 ;;
	*'"online": 0'*) incomplete=$((incomplete + 1)) ;;
	*) incomplete=0 ;;
	esac
	if [ $incomplete = 2 ]; then
		echo "pmxcfs has started with an incomplete list of members, and is restarted"
		systemctl restart pve-cluster
		incomplete=0
	fi
done
`

// RepairMembers makes each node do after its boot what docs/limits.md asks of the administrator: it restarts a pmxcfs
// that lists every node as offline. The real pmxcfs gets into that state if it connects while corosync forms its first
// membership, which was seen in about one of a hundred boots on a busy machine. A test would wait for its guests in vain.
func (l *Layer) RepairMembers() error {
	return errors.Join(
		l.Write("usr/local/sbin/repair-members", repairMembersScript, 0o755),
		l.Write("usr/lib/systemd/system/repair-members.service", repairMembersUnit, 0o644),
		l.enable("repair-members"),
	)
}
