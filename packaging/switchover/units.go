package switchover

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"pveha/hactl/doctor"
	"pveha/internal/ownfile"
)

// Names of the units, the same as in the Perl package.
const (
	unitCRM = "pve-ha-crm.service"
	unitLRM = "pve-ha-lrm.service"
	unitMux = "watchdog-mux.service"
)

// units are all units, in the order in which they are started.
var units = []string{unitMux, unitCRM, unitLRM}

// dropIn returns the path of a unit's drop-in, and the target of the link there.
func dropIn(unit string) (target, path string) {
	return shared + "units/" + unit + ".conf", "/usr/lib/systemd/system/" + unit + ".d/pve-ha-go.conf"
}

func (n *Node) machine() *doctor.Machine { return &doctor.Machine{Root: string(n.Root), Run: n.Run} }

func (n *Node) unit(name string) (doctor.Unit, error) { return n.machine().Unit(name) }

// waiting is the file that lists the units to start again.
const waiting = "/run/pve-ha-switch/start"

// remember records units that must be started again.
func (n *Node) remember(names []string) error {
	all, err := n.remembered()
	if err != nil {
		return err
	}
	for _, name := range names {
		if !slices.Contains(all, name) {
			all = append(all, name)
		}
	}
	if len(all) == 0 {
		return nil
	}
	if err := os.MkdirAll(filepath.Dir(n.at(waiting)), 0o755); err != nil {
		return err
	}
	text := strings.Join(all, "\n") + "\n"
	return ownfile.Replace(n.at(waiting), n.at(waiting)+".new", []byte(text), 0o644)
}

func (n *Node) remembered() ([]string, error) {
	data, err := os.ReadFile(n.at(waiting))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return strings.Fields(string(data)), err
}

// halt stops the running daemons. The LRM comes first, because it needs a master to
// freeze its services.
func (n *Node) halt() error {
	var running []string
	for _, name := range []string{unitLRM, unitCRM} {
		u, err := n.unit(name)
		if err != nil {
			return err
		}
		if u.Active != "inactive" && u.Active != "failed" {
			running = append(running, name)
		}
	}
	if err := n.remember(running); err != nil {
		return fmt.Errorf("cannot note which units run: %w", err)
	}
	for _, name := range running {
		if name == unitLRM {
			n.say("waiting for the LRM to stop; the master has to freeze its services first")
		}
		if _, err := n.Run("systemctl", "stop", name); err != nil {
			return fmt.Errorf("cannot stop %s: %w", name, err)
		}
	}
	return nil
}

// Recover starts the units that an interrupted run has stopped. Whatever files are
// installed by now, the daemons work together.
func (n *Node) Recover() error {
	names, err := n.remembered()
	if err != nil {
		return err
	}
	slices.SortFunc(names, func(a, b string) int { return slices.Index(units, a) - slices.Index(units, b) })
	var problems []error
	for _, name := range names {
		if _, err := n.Run("systemctl", "start", name); err != nil {
			problems = append(problems, fmt.Errorf("cannot start %s: %w", name, err))
		}
	}
	if err := errors.Join(problems...); err != nil {
		return err
	}
	return n.remove(waiting)
}

// addDropIns installs drop-ins that tell systemd how the pve-ha-go daemons report their
// readiness.
func (n *Node) addDropIns() error {
	for _, name := range units {
		if err := n.link(dropIn(name)); err != nil {
			return fmt.Errorf("cannot add the drop-in of %s: %w", name, err)
		}
	}
	if err := n.remove(guardFile); err != nil { // the drop-in has that setting
		return err
	}
	return n.reload()
}

func (n *Node) removeDropIns() error {
	for _, name := range units {
		if err := n.unlink(dropIn(name)); err != nil {
			return fmt.Errorf("cannot remove the drop-in of %s: %w", name, err)
		}
	}
	return n.reload()
}

func (n *Node) reload() error {
	if !n.booted() {
		return nil
	}
	_, err := n.Run("systemctl", "daemon-reload")
	return err
}
