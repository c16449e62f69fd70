package switchover

import (
	"fmt"

	"pveha/hactl/doctor"
)

// Status prints which stack is installed and which one runs. It returns true if all
// files and daemons belong to the same stack. The watchdog multiplexer does not count,
// because it changes only with the next boot.
func (n *Node) Status() (bool, error) {
	have, err := n.Installed()
	if err != nil {
		return false, err
	}
	n.say("%-20s %s", "files", have)
	if have != Perl {
		for _, text := range n.newerPerlWarning() {
			n.say("%-20s %s", "package", text)
		}
	}
	whole := have != Mixed
	if !n.booted() {
		return whole, nil
	}
	for _, name := range units {
		u, err := n.unit(name)
		if err != nil {
			return false, err
		}
		text, same := n.describe(name, u, have)
		n.say("%-20s %s", name, text)
		whole = whole && same
	}
	left, err := n.remembered()
	if err == nil && (len(left) > 0 || have == Mixed) {
		n.say("a switch of the stack was interrupted: complete it with pve-ha-switch %s, or %s", Go, Perl)
		whole = false
	}
	return whole, err
}

func (n *Node) describe(name string, u doctor.Unit, have Stack) (text string, same bool) {
	if name == unitMux { // compare with the multiplexer that is installed for the next boot
		have = Perl
		if n.linked(programs+"watchdog-mux", "/usr/sbin/watchdog-mux") {
			have = Go
		}
	}
	if !u.Running() {
		return u.Active, true
	}
	stack := Perl
	if u.GoStack {
		stack = Go
	}
	text = fmt.Sprintf("%s, %s (PID %d)", u.Active, stack, u.PID)
	switch {
	case u.GoStack && u.Replaced:
		return text + ", of a version that was replaced", name == unitMux
	case stack != have && name == unitMux:
		return text + fmt.Sprintf(", %s after the next boot", have), true
	case stack != have:
		return text, false
	}
	return text, true
}
