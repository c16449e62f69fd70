package storm

import "pveha/testbed/storm/invariants"

const barrierCore = "node/barrier/guarantees.go"

// replicaMutations are the rules for files that are a copy on each node.
var replicaMutations = []mutation{
	{
		name: "files need no sync barrier", scenario: "confirmed-node-boots-with-quorum-of-its-own", breaks: []string{invariants.NotTwice},
		rule: "After a start or a loss of quorum no daemon acts until it has proof that its files are current.",
		edit: edit{barrierCore, "if b.members.alwaysConsistent() {", "if true {"},
	},
	{
		name: "unseen node is not awaited", scenario: "stale-copy-wins-while-the-host-is-cut-off", breaks: []string{invariants.NotTwice},
		rule: "After a boot, starts wait until an absent node has had the time to fence itself.",
		edit: edit{"node/barrier/lists.go", "v.isOnline(node) || !v.alwaysConsistent()", "v.isOnline(node)"},
	},
	{
		name: "Perl node is not awaited", scenario: "our-lrm-starts-second-beside-a-perl-node", breaks: []string{invariants.NotTwice},
		rule: "Beside a Perl node, our LRM starts no guest sooner than the Perl LRM would.",
		edit: edit{"node/barrier/lists.go", "return l.awaitsPerlLike(v, r, node)", "return false"},
	},
	{
		name: "node without a status is not awaited", scenario: "rollback-removes-the-first-status-of-a-node", breaks: []string{invariants.NotTwice},
		rule: "A node that has issued a guest report has to answer, even if its status has no guest list.",
		edit: edit{"node/barrier/report.go", "return isLater || !r.haveArrived(m)", "return isLater && false"},
	},
	{
		name: "reports are not published", scenario: "stopped-lrm-and-returning-files-run-a-guest-twice", breaks: []string{invariants.NotTwice},
		rule: "An LRM reports the guests over which it closes its watchdog.",
		edit: edit{"node/barrier/claims.go", "x.unprotected = slices.Clone(guests)", "x.unprotected = nil"},
	},
	{
		name: "reports are not saved", scenario: "stale-copy-loses-a-recovery-and-a-freeze", breaks: []string{invariants.NotTwice},
		rule: "Each node keeps the reports of the others across a boot.",
		edit: edit{"node/barrier/exchange.go", "x.env.SaveLocal(reportFile(x.daemon), text)", ""},
	},
	{
		name: "master ignores reports", scenario: "stale-copy-loses-a-freeze", breaks: []string{invariants.Protected, invariants.NotTwice},
		rule: "A guest in a report that the files have lost is not guarded.",
		edit: edit{"crm/decide/round.go", "safety.RevokeProtection(r.status, r.in.Unprotected)", ""},
	},
	{
		name: "unwritten list is not published", scenario: "stale-copy-wins-beside-an-lrm-that-cannot-write", breaks: []string{invariants.NotTwice},
		rule: "An LRM that cannot write its status publishes its list in the status store.",
		edit: edit{"node/barrier/exchange.go", ", Unwritten: x.unwritten", ""},
	},
	{
		name: "stale list is evidence", scenario: "stale-list-has-a-recovered-guest", breaks: []string{invariants.JustifiedKill},
		rule: "A copy is killed only on a current answer of the other node.",
		edit: edit{lrmJudge, "takesPrecedence && l.Current", "takesPrecedence"},
	},
	{
		name: "paused VM is a leftover", scenario: "paused-vm-loses-its-configuration", breaks: []string{invariants.JustifiedKill},
		rule: "A paused VM is a leftover only if a migration has brought it.",
		edit: edit{"lrm/internal/inventory/scan.go", " && from == received", ""},
	},
	{
		name: "move hides a stray", scenario: "stray-is-ordered-to-move-to-a-perl-node", breaks: []string{invariants.NoWorse},
		rule: "A guest that runs without its configuration is a stray, even if it has been ordered to move.",
		edit: edit{"lrm/internal/inventory/scan.go", " && p.State != ha.RunStateRunning:", ":"},
	},
	{
		name: "failback hides a second instance", scenario: "failback-to-a-second-instance", breaks: []string{invariants.Runs},
		rule: "A guest that keeps running without its configuration is a stray, even if a migration to its node has been ordered.",
		edit: edit{"lrm/internal/inventory/scan.go", "inv.origins[sid] == resident", "false"},
	},
	{
		name: "rollback out of HA hides a stray", scenario: "rollback-takes-a-running-guest-out-of-ha", breaks: []string{invariants.NotTwice},
		rule: "A running guest that loses its configuration is a stray, even if it leaves HA at the same moment.",
		edit: edit{"lrm/internal/inventory/scan.go", "case leftHAInARollback &&", "case false && leftHAInARollback &&"},
	},
	{
		name: "restarted LRM forgets its managed guests", scenario: "rollback-out-of-ha-beside-a-restarting-lrm", breaks: []string{invariants.NotTwice},
		rule: "An LRM passes on to its successor which guests were managed, because a join can erase that from the cluster files.",
		edit: edit{"lrm/internal/inventory/lastmanaged.go", "if saved.Boot != m.boot {", "if true {"},
	},
	{
		name: "lock stays lost after a join", scenario: "old-copy-of-a-perl-node-wins", breaks: []string{invariants.Survives},
		rule: "An LRM takes back a lock that a join has given to another node.",
		edit: edit{lrmStates, "l.lock.TakeBackAfterJoin()", "false"},
	},
	{
		name: "ending LRM ignores arm", scenario: "node-shuts-down-while-ha-is-armed-again", breaks: []string{invariants.Watched},
		rule: "An LRM that stops its guests during a disarm notices when HA is armed.",
		edit: edit{"lrm/daemon.go", " || l.queue.HasStops()", ""},
	},
	{
		name: "LRM stays disarmed", scenario: "quorate-node-learns-late-that-ha-is-armed", breaks: []string{invariants.Watched},
		rule: "An LRM opens its watchdog when a join brings a status in which HA is armed again.",
		edit: edit{"lrm/internal/view/round.go", "case ms.Disarm != nil:", "case ms.Disarm != nil || r.Mode == ha.ModeDisarm:"},
	},
}
