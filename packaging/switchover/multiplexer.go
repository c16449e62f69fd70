package switchover

import (
	"fmt"
	"os"
	"path/filepath"
	"time"

	"pveha/internal/ownfile"
	"pveha/watchdogmux/succession"
)

// The multiplexer is not restarted by a switch, and outlives the stack that it has served.

// guardFile keeps the unit of the multiplexer from being restarted by hand until the next boot. postrm writes it too.
//
// The program of a multiplexer that has run through a switch shows as deleted. needrestart then offers to restart it,
// which resets a node that has HA guests.
const guardFile = "/run/systemd/system/" + unitMux + ".d/pve-ha-go-guard.conf"

const guardText = "# Left by pve-ha-go until the next boot: a stop resets the node while a daemon is its client.\n" +
	"[Unit]\nRefuseManualStop=yes\n"

// guardMultiplexer writes guardFile on the way back to the Perl stack. isLeaving is false if that stack runs already.
func (n *Node) guardMultiplexer(isLeaving bool) error {
	if !n.booted() || n.there(guardFile) {
		return nil
	}
	u, err := n.unit(unitMux)
	isAtRisk := isLeaving || u.GoStack || u.Replaced
	if err != nil || !u.Running() || !isAtRisk {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(n.at(guardFile)), 0o755); err != nil {
		return err
	}
	if err := ownfile.Replace(n.at(guardFile), n.at(guardFile)+".new", []byte(guardText), 0o644); err != nil {
		return err
	}
	return n.reload()
}

// vacantPlace returns the unit of a daemon that has died with an open watchdog and does not run, or "". Only a daemon of
// pve-ha-go can take its place over. Without one, the multiplexer resets the node.
func (n *Node) vacantPlace() (string, error) {
	if mux, err := n.unit(unitMux); err != nil || !mux.Running() {
		return "", err
	}
	for _, role := range []succession.Role{succession.LRM, succession.CRM} {
		name := role.Program() + ".service"
		if !n.there(role.Marker(muxSocket)) {
			continue
		}
		if u, err := n.unit(name); err != nil || !u.Running() {
			return name, err
		}
	}
	return "", nil
}

// signOffTries is for how many seconds the multiplexer may take to notice that a stopped daemon has signed off.
const signOffTries = 3

// requireSignOff returns an error unless the stopped daemons have closed their watchdogs. One that crashes while it is
// being stopped has not, and systemd does not restart it.
func (n *Node) requireSignOff() error {
	name, err := n.vacantPlace()
	for try := 0; name != "" && try < signOffTries; try++ {
		n.Sleep(time.Second)
		name, err = n.vacantPlace()
	}
	if err != nil || name == "" {
		return err
	}
	return fmt.Errorf("%s has ended without closing its watchdog, so this node would be reset with the Perl stack."+
		" If that happens again, move the HA guests to other nodes first", name)
}

func (n *Node) checkPlaces() (all []finding) {
	const subject = "watchdog"
	switch name, err := n.vacantPlace(); {
	case err != nil:
		return []finding{found(harmful, subject, "%v", err)}
	case name != "":
		return []finding{found(harmful, subject, "%[1]s has died with an open watchdog, so this node is about to be reset: run 'systemctl start %[1]s' at once", name)}
	}
	return nil
}
