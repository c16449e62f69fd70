package switchover

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"pveha/internal/ha"
	"pveha/internal/store"
)

// Stack is one of the two HA stacks.
type Stack string

// The two stacks. Mixed describes a node that has files of both.
const (
	Go    Stack = "go"
	Perl  Stack = "perl"
	Mixed Stack = "mixed"
)

// ErrRefused is returned when the switch was not started.
var ErrRefused = errors.New("nothing was changed")

// wanted is the file with the stack that the administrator chose. Upgrades of the
// package keep this choice. The default is [Go].
const wanted = "/var/lib/pve-ha-go/stack"

// Wanted returns the stack that the administrator chose last.
func (n *Node) Wanted() Stack {
	data, err := os.ReadFile(n.at(wanted))
	if err == nil && strings.TrimSpace(string(data)) == string(Perl) {
		return Perl
	}
	return Go
}

// choose records the administrator's choice.
func (n *Node) choose(s Stack) error {
	if s == Go {
		return n.remove(wanted)
	}
	if err := os.MkdirAll(filepath.Dir(n.at(wanted)), 0o755); err != nil {
		return err
	}
	return os.WriteFile(n.at(wanted), []byte(string(s)+"\n"), 0o644)
}

// Installed returns the stack whose files are installed.
func (n *Node) Installed() (Stack, error) {
	counts := map[fileState]int{}
	for _, r := range replacements {
		state, err := n.files().inspect(r)
		if err != nil {
			return Mixed, err
		}
		counts[state]++
	}
	links := 0
	for _, name := range units {
		if n.linked(dropIn(name)) {
			links++
		}
	}
	switch {
	case counts[stateNative] == len(replacements) && links == len(units):
		return Go, nil
	case counts[stateTheirs] == len(replacements) && links == 0:
		return Perl, nil
	}
	return Mixed, nil
}

// Switch switches the node to a stack. If the node already runs it, Switch does
// nothing; if an earlier switch was interrupted, it is completed. The error is
// [ErrRefused] if the switch was not started. choice means that an administrator asked
// for it, so upgrades keep this stack.
func (n *Node) Switch(ctx context.Context, to Stack, choice bool) error {
	needed, err := n.needed(to)
	if err != nil {
		return fmt.Errorf("%w: %w", ErrRefused, err)
	}
	if needed && !n.checkFor(ctx, to) {
		return ErrRefused
	}
	if choice {
		if err := n.choose(to); err != nil {
			return fmt.Errorf("%w: %w", ErrRefused, err)
		}
	}
	if to == Perl {
		if err := n.guardMultiplexer(needed); err != nil {
			return fmt.Errorf("cannot keep the multiplexer from being restarted: %w", err)
		}
	}
	if !needed {
		n.say("the %s stack runs on this node already", to)
		return nil
	}
	return n.change(ctx, to)
}

// Restart restarts both daemons of pve-ha-go as an upgrade does, for one that has asked for it after a reload. dpkg's
// trigger reloads them too, and has to leave them running: the scripts of the packages restart them when it is time.
func (n *Node) Restart(ctx context.Context) error {
	if n.machine().Installing() {
		return fmt.Errorf("%w: packages are being installed", ErrRefused)
	}
	if have, _ := n.Installed(); have != Go { // an error makes it Mixed
		return fmt.Errorf("%w: the files of pve-ha-go are not in place", ErrRefused)
	}
	if !n.checkFor(ctx, Go) {
		return ErrRefused
	}
	return n.change(ctx, Go)
}

// change stops the daemons, and starts those of a stack.
func (n *Node) change(ctx context.Context, to Stack) error {
	if !n.booted() {
		return n.swap(to)
	}
	begun := n.Now()
	if err := n.halt(); err != nil {
		return n.rescue(err)
	}
	if to == Perl {
		if err := n.requireSignOff(); err != nil {
			return n.rescue(err)
		}
	}
	if err := n.swap(to); err != nil {
		return n.rescue(err)
	}
	n.say("starting the daemons of the %s stack", to)
	if err := n.Recover(); err != nil {
		return err
	}
	if err := n.settle(ctx, begun); err != nil {
		return err
	}
	n.say("the %s stack runs on this node", to)
	return nil
}

// checkFor reports whether the switch may start. Completing an interrupted switch requires only
// that the LRM can stop safely, because the node would otherwise be stuck between the stacks.
func (n *Node) checkFor(ctx context.Context, to Stack) bool {
	have, err := n.Installed()
	if err != nil {
		n.say("no: %v", err)
		return false
	}
	switch {
	case !n.booted():
		return to == Perl || n.report([]finding{n.checkPackage(), n.checkFiles()})
	case to == Go && have == Perl:
		return n.Check(ctx)
	}
	e := n.examine(ctx, false)
	all := n.handoverFindings(ctx, e)
	if to == Go {
		for _, text := range n.newerPerlWarning() {
			all = append(all, found(careful, "package", "%s", text))
		}
		all = append(all, e.choices()...)
	} else {
		all = append(all, n.checkPlaces()...)
		all = append(all, e.drain()...)
		all = append(all, e.policies()...)
	}
	return n.report(all)
}

// rescue restarts the stopped daemons.
func (n *Node) rescue(cause error) error {
	n.say("%v", cause)
	n.say("starting the daemons again; run the command again to complete the switch")
	return errors.Join(cause, n.Recover())
}

// needed reports whether there is anything to do.
func (n *Node) needed(to Stack) (bool, error) {
	have, err := n.Installed()
	if err != nil || have != to || !n.booted() {
		return have != to, err
	}
	left, err := n.remembered()
	if err != nil || len(left) > 0 {
		return true, err
	}
	for _, name := range []string{unitCRM, unitLRM} {
		u, err := n.unit(name)
		if err != nil {
			return true, err
		}
		if u.Running() && (u.GoStack != (to == Go) || u.GoStack && u.Replaced) {
			return true, nil
		}
	}
	return false, nil
}

// swap installs the files of a stack. The systemd drop-ins exist only while the programs are those of
// pve-ha-go.
func (n *Node) swap(to Stack) error {
	if to == Perl {
		if err := n.removeDropIns(); err != nil {
			return err
		}
		for _, r := range replacements {
			if err := n.files().restore(r); err != nil {
				return err
			}
		}
		return nil
	}
	for _, r := range replacements {
		if err := n.files().replace(r); err != nil {
			return err
		}
	}
	return n.addDropIns()
}

// settleTime is how long services may stay frozen after a switch. The master needs a
// round to see the LRM, and then the LRM needs one.
const settleTime = 2 * time.Minute

// settle waits until the LRM manages the services of the node again. Then the next node
// can switch.
func (n *Node) settle(ctx context.Context, begun time.Time) error {
	if u, err := n.unit(unitLRM); err != nil || !u.Running() {
		return err
	}
	frozen := 0
	for end := n.Now().Add(settleTime); n.Now().Before(end); n.Sleep(time.Second) {
		ms, lrm, err := n.statuses(ctx)
		if err != nil || lrm == nil || int64(lrm.Timestamp) < begun.Unix() || lrm.Mode == ha.ModeRestart {
			continue
		}
		frozen = countFrozen(ms, n.Name)
		if frozen == 0 && (lrm.State != ha.LRMWaitForAgentLock || !needsLock(ms, n.Name)) {
			return nil
		}
	}
	if frozen > 0 {
		return fmt.Errorf("the daemons run, but %d services of this node are still frozen: see ha-manager status", frozen)
	}
	return fmt.Errorf("the daemons run, but the LRM has not taken its services over: see journalctl -u %s", unitLRM)
}

// needsLock reports whether the node runs services that its LRM has to protect.
func needsLock(ms *ha.ManagerStatus, node string) bool {
	return ms != nil && ms.Disarm == nil && ha.CountActiveServices(ms.ServiceStatus, node) > 0
}

// countFrozen counts the services of a node that wait for its LRM. While the stack is
// disarmed, services are frozen until the administrator arms it, so they do not count.
func countFrozen(ms *ha.ManagerStatus, node string) int {
	count := 0
	if ms == nil || ms.Disarm != nil {
		return 0
	}
	for _, s := range ms.ServiceStatus {
		if s.Node == node && s.State == ha.Freeze {
			count++
		}
	}
	return count
}

// statuses reads the status of the manager and of the local LRM. A status that was
// never written is nil.
func (n *Node) statuses(ctx context.Context) (*ha.ManagerStatus, *ha.LRMStatus, error) {
	var ms *ha.ManagerStatus
	var lrm *ha.LRMStatus
	data, err := n.read(ctx, store.ManagerStatusFile)
	if err == nil && len(data) > 0 {
		ms, err = ha.ParseManagerStatus(store.ManagerStatusFile, data)
	}
	if err != nil {
		return nil, nil, err
	}
	file := store.LRMStatusFile(n.Name)
	data, err = n.read(ctx, file)
	if err == nil && len(data) > 0 {
		lrm, err = ha.ParseLRMStatus(file, data)
	}
	return ms, lrm, err
}

// read returns nil for a file that does not exist.
func (n *Node) read(ctx context.Context, name string) ([]byte, error) {
	data, err := n.Cluster.Read(ctx, name)
	if errors.Is(err, store.ErrAbsent) {
		return nil, nil
	}
	return data, err
}
