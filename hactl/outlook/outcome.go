package outlook

import (
	"slices"

	"pveha/hactl/whatif"
	"pveha/internal/ha"
	"pveha/internal/platform"
	"pveha/internal/remedy"
)

// serviceOutcome is what will happen to one service. Its text fits any number of services.
type serviceOutcome struct {
	result      Result
	reason      ha.WaitKind
	admin       bool
	text        string
	remedy      remedy.Remedy // that of an automatic result depends on the other fates
	at, latest  ha.Epoch
	latestIf    string
	needsDevice bool // nothing else can end the wait by itself
}

var (
	nothingToDo = remedy.New("Nothing to do")
	seeMaster   = remedy.New("See 'journalctl -u pve-ha-crm' on the master")
)

// passing are the waits of a failover that may well end with a recovery. A prediction shows whether it does.
var passing = []ha.WaitKind{"", ha.WaitFencing, ha.WaitFrozen, ha.WaitRecoveryNode, ha.WaitTask}

// isPassing reports whether a wait says nothing yet about the outcome.
func (c *cluster) isPassing(wait ha.Wait) bool {
	awaitsTakeover := wait.For == ha.WaitMaster && c.isMasterLost()
	deviceMayConfirm := wait.For == ha.WaitConfirmation && !wait.Admin
	return awaitsTakeover || deviceMayConfirm || slices.Contains(passing, wait.For)
}

func (c *cluster) outcomeOf(sid ha.SID, node string, plan schedule) serviceOutcome {
	wait := c.WaitOf(sid, node)
	change, isPredicted := c.changes[sid]
	switch {
	case wait.For == ha.WaitQuorum:
		return c.withoutQuorum()
	case len(c.HungMembers()) > 0:
		return c.whileHung("cannot be recovered")
	case wait.For == ha.WaitDisarmed:
		return c.whileDisarmed(sid, node)
	case !c.isPassing(wait):
		return waiting(wait, node)
	case !isPredicted:
		return serviceOutcome{result: Unknown, text: "may be recovered, but that could not be checked", remedy: remedy.New("See {'ha-manager doctor'}")}
	case c.lacksSuccessor:
		return c.withoutSuccessor(sid, plan)
	case change.Lost:
		return c.stranded(change, plan)
	}
	return c.recovered(sid, plan)
}

// withoutSuccessor does not promise a recovery while it is not yet overdue.
func (c *cluster) withoutSuccessor(sid ha.SID, plan schedule) serviceOutcome {
	if f := c.recovered(sid, plan); f.result == Overdue {
		return f
	}
	return serviceOutcome{
		result: Waits, reason: ha.WaitMaster, admin: true,
		text: "cannot be recovered, because no remaining node can become master", remedy: ha.WaitMaster.UntilEvent().Remedy(c.Node),
	}
}

func waiting(wait ha.Wait, node string) serviceOutcome {
	isOverdue := wait.For == ha.WaitFenceLock || wait.For == ha.WaitFenceDevice
	f := serviceOutcome{result: Waits, reason: wait.For, admin: wait.Admin, text: "must wait " + wait.String(), remedy: wait.Remedy(node)}
	if isOverdue {
		f.result = Overdue
	}
	if wait.Deadline != 0 {
		f.text, f.at = f.text+"; that wait ends", wait.Deadline
	}
	return f
}

func (c *cluster) withoutQuorum() serviceOutcome {
	return serviceOutcome{
		result: Waits, reason: ha.WaitQuorum, admin: true,
		text:   "cannot be recovered from here, because " + c.Node + " has no quorum",
		remedy: remedy.New("Ask on a node that has quorum. If none has, bring more nodes online; see '{pvecm status}'"),
	}
}

func (c *cluster) whileHung(outcome string) serviceOutcome {
	hung := c.HungMembers()[0]
	return serviceOutcome{result: Waits, admin: true, text: outcome + " while " + hung.Headline(), remedy: remedy.Plain(hung.Remedy)}
}

// whileDisarmed also names the confirmation that an unprotected service will need afterwards.
func (c *cluster) whileDisarmed(sid ha.SID, node string) serviceOutcome {
	f := waiting(ha.WaitDisarmed.UntilAdminActs(), node)
	f.text = "will not be recovered while HA is disarmed"
	needsConfirmation := c.Manager.TracksProtection() && !c.Manager.IsProtected(sid) && !c.Manager.Confirmed(node)
	if needsConfirmation && !c.hasDevice(node) {
		f.remedy = f.remedy.And(". %s", ha.WaitConfirmation.UntilAdminActs(node).Remedy(node))
	}
	return f
}

// stranded returns the outcome of a service that does not run at the end of the prediction.
func (c *cluster) stranded(change whatif.Change, plan schedule) serviceOutcome {
	node := change.From
	mode := c.LRM(node).Mode
	isExpectedBack := mode == ha.ModeRestart || mode == ha.ModeMaintenance
	seeExplain := remedy.New("Bring node '%s' back, or see %s for what excludes each other node", remedy.Text(node), remedy.ExplainService(""))
	switch {
	case c.Service(change.SID).Status.State == ha.Error:
		return waiting(ha.WaitError.UntilAdminActs(), node)
	case change.State == ha.Error:
		return serviceOutcome{result: Waits, reason: ha.WaitError, admin: true, text: "will fail to start on the other nodes", remedy: returnToNode(node)}
	case change.State == ha.Recovery:
		text := "cannot be recovered, because no other node is allowed"
		return serviceOutcome{result: Waits, reason: ha.WaitRecoveryNode, admin: true, text: text, remedy: seeExplain}
	case c.Manager.Confirmed(node):
		return c.recovered(change.SID, plan)
	case change.State == ha.Freeze && isExpectedBack:
		return waiting(ha.WaitFrozen.UntilEvent(node), node)
	}
	f := waiting(ha.WaitConfirmation.UntilAdminActs(node), node)
	if c.isMasterLost() {
		f.remedy = f.remedy.And(" as soon as there is a new master")
	}
	return f
}

func (c *cluster) recovered(sid ha.SID, plan schedule) serviceOutcome {
	needsDevice := c.Manager.TracksProtection() && !c.Manager.IsProtected(sid) && plan.usesDevice()
	if needsDevice {
		plan.latest = 0
	}
	f := c.expected("", "recovered", plan)
	f.needsDevice = needsDevice
	return f
}

// replacement returns the outcome of a master that has no service to recover.
func (c *cluster) replacement(plan schedule) serviceOutcome {
	switch wait := c.MasterWait(); {
	case !c.Quorate:
		f := c.withoutQuorum()
		f.text = "it cannot be replaced from here, because " + c.Node + " has no quorum"
		return f
	case len(c.HungMembers()) > 0:
		return c.whileHung("it cannot be replaced")
	case wait.For != ha.WaitMaster:
		f := waiting(wait, c.Node)
		f.text = "its replacement " + f.text
		return f
	}
	return c.expected(platform.Text("no {guest} has to be recovered, and the master "), "replaced", plan)
}

// expected returns the outcome of something that the cluster does by itself.
func (c *cluster) expected(subject, participle string, plan schedule) serviceOutcome {
	f := serviceOutcome{result: Automatic, text: subject + "will be " + participle}
	switch now := c.Epoch(); {
	case plan.at == 0:
		f.text += plan.withoutTime
	case now > max(plan.at, plan.began)+patience:
		f.result, f.text, f.at = Overdue, subject+"should have been "+participle, plan.at
		f.remedy = seeMaster
		if c.isMasterLost() {
			f.remedy = ha.WaitMaster.UntilEvent().Remedy(c.Node)
		}
	case now > plan.at:
		f.text += inAMoment
	default:
		f.at = plan.at
		if plan.latest > plan.at {
			f.latest, f.latestIf = plan.latest, plan.latestIf
		}
	}
	return f
}
