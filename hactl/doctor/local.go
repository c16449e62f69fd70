package doctor

import (
	"errors"
	"slices"
	"strings"

	"pveha/hactl/snapshot"
	"pveha/internal/platform"
)

// The checks of this node's daemons, and of what could not be found out.

func daemonsDown(x *checkRun) {
	for _, name := range daemons {
		if u := x.local.units[name]; u.isDown() && !slices.Contains(x.local.unattended, name) {
			x.addFinding("%s does not run on this node: its unit is %s", name, u.Active).onNodes(x.Node).
				withAdvice("See 'journalctl -u " + name + "', then run 'systemctl start " + name + "'")
		}
	}
}

// daemonsDisabled leaves out the multiplexer, which the others start.
func daemonsDisabled(x *checkRun) {
	for _, name := range []string{crmDaemon, lrmDaemon} {
		if state := x.local.units[name].Enabled; state == "disabled" || strings.HasPrefix(state, "masked") {
			x.addFinding("%s is %s, so it does not start when this node boots", name, state).onNodes(x.Node).
				withAdvice("Run 'systemctl unmask " + name + "; systemctl enable " + name + "'")
		}
	}
}

// outdated says how a daemon that runs differs from the installed one, or returns "".
func (f *Facts) outdated(name string) string {
	switch u := f.local.units[name]; {
	case !u.Running():
	case u.GoStack && u.Replaced:
		return "of a build that was replaced"
	case !u.GoStack && f.local.switched[name]:
		return "of the Perl stack, although pve-ha-go is installed"
	}
	return ""
}

func oldDaemons(x *checkRun) {
	for _, name := range []string{crmDaemon, lrmDaemon} {
		if how := x.outdated(name); how != "" {
			x.addFinding("the %s that runs on this node is %s", name, how).onNodes(x.Node)
		}
	}
}

func oldMultiplexer(x *checkRun) {
	if how := x.outdated(muxDaemon); how != "" {
		x.addFinding("the %s that runs on this node is %s", muxDaemon, how).onNodes(x.Node)
	}
}

func unreadable(x *checkRun) {
	if x.hangsLocally() {
		return
	}
	for _, u := range x.Unread {
		if isExplained := u.Name == snapshot.MemberList && x.LacksMembers(); !isExplained {
			x.addFinding("%v; the checks that need it were left out", u.Err)
		}
	}
}

func unknown(x *checkRun) {
	for _, u := range x.local.unanswered {
		if !u.expected() {
			x.addFinding("it is not known %s: %v", u.what, u.err)
		}
	}
	if x.UsageErr != nil {
		x.addFinding("it is not known which storages are active or full: %v", x.UsageErr)
	}
	if x.ConfigLockErr != nil {
		x.addFinding("it is not known whether the lock of the configuration is stuck: %v", x.ConfigLockErr)
	}
	if x.incidentsErr != nil {
		x.addFinding("it is not known whether this node was reset, or came close to it: %v", x.incidentsErr)
	}
	if x.lossesErr != nil {
		x.addFinding("it is not known what the loss of a node would cause: %v", x.lossesErr)
	}
}

func notChecked(x *checkRun) {
	for _, u := range x.local.unanswered {
		if u.expected() {
			x.addFinding(notKnown+"%s: %v", u.what, u.err)
		}
	}
	if x.StoreFaultsErr != nil {
		x.addFinding(notKnown+"%s: %v", platform.Text("whether {pmxcfs} hangs on another node"), x.StoreFaultsErr)
	}
	unknownFaults(x)
}

// expected reports whether this node cannot have the answer.
func (u unanswered) expected() bool {
	return errors.Is(u.err, errMissing)
}
