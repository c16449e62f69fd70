package switchover

import (
	"context"
	"fmt"
	"strings"

	"pveha/hactl/doctor"
)

// verdict is the result of a check.
type verdict string

const (
	fine    verdict = "ok"
	careful verdict = "warn" // a warning, which does not prevent the switch
	harmful verdict = "no"   // the switch must not start
)

// finding is a result with its explanation.
type finding struct {
	verdict verdict
	subject string
	text    string
}

func found(v verdict, subject, format string, args ...any) finding {
	return finding{v, subject, fmt.Sprintf(format, args...)}
}

// Check checks whether the node may switch to pve-ha-go, and prints the findings. It
// returns false if the node must not switch.
func (n *Node) Check(ctx context.Context) bool {
	all := []finding{n.checkPackage(), n.checkFiles()}
	if !n.booted() {
		all = append(all, found(harmful, "systemd", "does not run this machine"))
		return n.report(all)
	}
	e := n.examine(ctx, true)
	all = append(all, n.handoverFindings(ctx, e)...)
	all = append(all, e.nodes()...)
	all = append(all, e.links(), e.formats())
	all = append(all, e.choices()...)
	return n.report(all)
}

func (n *Node) report(all []finding) bool {
	may := true
	for _, f := range all {
		n.say("%-5s %-12s %s", f.verdict, f.subject, f.text)
		may = may && f.verdict != harmful
	}
	return may
}

func (n *Node) checkFiles() finding {
	const subject = "files"
	for _, r := range replacements {
		state, err := n.files().inspect(r)
		switch {
		case err != nil:
			return found(harmful, subject, "%v", err)
		case state == stateForeign:
			return found(harmful, subject, "%s is diverted by another package", r.path)
		case !n.Ahead && !n.there(r.native) && strings.HasPrefix(r.native, programs):
			return found(harmful, subject, "%s is missing: reinstall %s", r.native, packageName)
		}
	}
	return found(fine, subject, "all there")
}

// handoverFindings checks whether the LRM can stop without harm.
func (n *Node) handoverFindings(ctx context.Context, e examination) []finding {
	all := []finding{n.checkUnits(), n.checkWatchdog()}
	if err := n.Cluster.Mounted(ctx); err != nil {
		return append(all, found(harmful, "cluster", "%v", err))
	}
	all = append(all, e.quorum())
	if !e.Quorate {
		return all
	}
	if err := e.statusErr(); err != nil {
		return append(all, found(harmful, "status", "%v", err))
	}
	return append(all, e.master(), e.lrm())
}

func (n *Node) checkUnits() finding {
	const subject = "units"
	for _, name := range units {
		u, err := n.unit(name)
		switch {
		case err != nil:
			return found(harmful, subject, "%v", err)
		case u.Active == "failed":
			return found(harmful, subject, "%s has failed: see systemctl status, and start it first", name)
		case u.Active != "active" && u.Active != "inactive" && u.Active != "reloading":
			return found(harmful, subject, "%s is %s: wait until that is over", name, u.Active)
		}
	}
	return found(fine, subject, "none has failed")
}

// Paths of the watchdog multiplexer.
const (
	muxMarker = "/run/watchdog-mux.active"
	muxSocket = "/run/watchdog-mux.sock"
)

// checkWatchdog does not connect to the multiplexer, because a client that disconnects
// without signing off causes a reset.
func (n *Node) checkWatchdog() finding {
	const subject = "watchdog"
	u, err := n.unit(unitMux)
	switch {
	case err != nil:
		return found(harmful, subject, "%v", err)
	case !u.Running() && n.there(muxMarker):
		return found(harmful, subject, "the multiplexer does not run, and %s says that it protects something: reboot this node", muxMarker)
	case !u.Running():
		return found(careful, subject, "the multiplexer does not run; the daemons start it")
	case !n.there(muxSocket):
		return found(harmful, subject, "%s is missing: reboot this node", muxSocket)
	}
	switch name := n.machine().Driver(); name {
	case "":
		return found(fine, subject, "the multiplexer runs")
	case doctor.SoftdogIdentity:
		return found(fine, subject, "the multiplexer runs with softdog: a node whose kernel hangs is not reset by it")
	default:
		return found(fine, subject, "the multiplexer runs with '%s'", name)
	}
}
