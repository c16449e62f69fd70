package cluster

import (
	"errors"
	"fmt"
	"io/fs"
	"regexp"

	"pveha/internal/guest"
	"pveha/internal/ha"
	"pveha/testbed/storm/scenario"
)

var lockLine = regexp.MustCompile(`(?m)^lock: (.*)\n`)

// LockIn returns the lock in the configuration of a guest, or "".
func LockIn(config []byte) string {
	if match := lockLine.FindSubmatch(config); match != nil {
		return string(match[1])
	}
	return ""
}

// lockOfGuest returns the lock of a guest whose configuration is on the node, by its own copy of the files.
func (n *Node) lockOfGuest(sid ha.SID) string {
	name, _ := guest.ConfigName(sid, n.Name) // it is a guest
	return LockIn(n.Emu.Disk().File(name))
}

// WriteLock changes the lock in the configuration on this node. "" removes it.
func (a Agent) WriteLock(sid ha.SID, lock string) error {
	name, text, err := a.config(sid)
	if err != nil {
		return err
	}
	if held := LockIn(text); held != "" && lock != "" {
		return fmt.Errorf("VM is locked (%s)", held)
	}
	text = lockLine.ReplaceAll(text, nil)
	if lock != "" {
		text = fmt.Appendf(text, "lock: %s\n", lock)
	}
	err = mount(a).Create(name+".tmp", text)
	if errors.Is(err, fs.ErrExist) { // left by a loss of power; file_set_contents of pve-common removes it too
		err = errors.Join(mount(a).Unlink(name+".tmp"), mount(a).Create(name+".tmp", text))
	}
	if err != nil {
		return err
	}
	return mount(a).Rename(name+".tmp", name)
}

// unlocked returns an error if the guest is locked, as the Proxmox VE API does before an action.
func (a Agent) unlocked(sid ha.SID) error {
	_, text, err := a.config(sid)
	if lock := LockIn(text); lock != "" {
		if a.Host.Cluster.ForeignMigration[sid] || a.Host.Stacks[NameLRM] == scenario.Perl { // the Perl LRM does not wait for a lock
			a.Host.Cluster.MayFail[sid] = false
		}
		return fmt.Errorf("VM is locked (%s)", lock)
	}
	return err
}
