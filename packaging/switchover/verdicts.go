package switchover

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"pveha/crm/fenceagent"
	"pveha/hactl/doctor"
	"pveha/internal/ha"
	"pveha/internal/platform"
	"pveha/internal/store"
	"pveha/watchdogmux/drill"
	"pveha/watchdogmux/wdconfig"
)

// examination holds the findings of package doctor. Its methods turn them into verdicts on a
// switch.
type examination struct {
	*doctor.Facts
	findings []doctor.Finding
}

// examine reads the cluster. With all, it also asks the machine and the fence agents.
func (n *Node) examine(ctx context.Context, all bool) examination {
	src := doctor.Sources{Node: n.Name, Now: n.Now, Cluster: n.Cluster}
	if all {
		settings := n.at(wdconfig.File)
		src.Machine = n.machine()
		src.Agents = &fenceagent.Runner{Dirs: []string{n.at("/usr/local/sbin"), n.at("/usr/sbin")}}
		src.Settings = func() (wdconfig.Settings, error) { return wdconfig.Read(func(string) string { return "" }, settings) }
		src.Watchdog = watchdog{drill.Files{Armed: n.at(drill.DefaultFiles.Armed), Record: n.at(drill.DefaultFiles.Record)}, settings}
	}
	facts := doctor.Gather(ctx, src)
	return examination{facts, facts.Run(doctor.Switch)}
}

type watchdog struct {
	drill.Files
	settings string
}

func (w watchdog) Problems() []wdconfig.Problem { return wdconfig.Problems(w.settings) }

// of returns the findings of a check.
func (e examination) of(check string) []doctor.Finding {
	return slices.DeleteFunc(slices.Clone(e.findings), func(f doctor.Finding) bool { return f.Check != check })
}

// here reports whether a check has found something on this node.
func (e examination) here(check string) bool {
	return slices.ContainsFunc(e.of(check), func(f doctor.Finding) bool { return slices.Contains(f.Nodes, e.Node) })
}

func (e examination) quorum() finding {
	const subject = "quorum"
	switch {
	case e.QuorumErr != nil:
		return found(harmful, subject, "%v", e.QuorumErr)
	case e.here(doctor.NoQuorum):
		return found(harmful, subject, "there is none: the LRM cannot notify the master that it restarts")
	}
	return found(fine, subject, "there")
}

// statusErr returns why the two status files that a switch needs cannot be read.
func (e examination) statusErr() error {
	return cmp.Or(e.Fault(store.ManagerStatusFile), e.Fault(store.LRMStatusFile(e.Node)))
}

func (e examination) active() int { return ha.CountActiveServices(e.Manager.ServiceStatus, e.Node) }

// master checks for a master, which is needed to freeze services.
func (e examination) master() finding {
	const subject = "master"
	ms := e.Manager
	age := e.Now.Unix() - int64(ms.Timestamp)
	explained := e.Alarms.Waiting != nil && age > doctor.MaxStatusAge // doctor then reports the wait instead of a missing master
	switch silent := len(e.of(doctor.NoMaster))+len(e.of(doctor.IdleMaster)) > 0 || ms.Timestamp == 0 || explained; {
	case ms.Timestamp == 0 && ms.MasterNode == "" && len(ms.ServiceStatus)+len(ms.NodeStatus) == 0:
		return found(fine, subject, "there is none yet, and nothing to freeze")
	case e.here(doctor.NodeFenced):
		return found(harmful, subject, "%s is about to fence this node", ms.MasterNode)
	case !silent:
		return found(fine, subject, "%s; %d services here", ms.MasterNode, e.active())
	case e.active() > 0:
		return found(harmful, subject, "none has written its status for %d seconds, and %d services here have to be frozen by one", age, e.active())
	}
	return found(careful, subject, "none has written its status for %d seconds; no service here needs one", age)
}

func (e examination) lrm() finding {
	const subject = "LRM"
	lrm := e.LRMs[e.Node]
	switch {
	case lrm == nil:
		return found(fine, subject, "never ran")
	case e.here(doctor.LostLock):
		return found(harmful, subject, "has lost its lock: wait until it has it again")
	case e.here(doctor.Contested) && (e.active() > 0 || lrm.Answer.Holds):
		return found(harmful, subject, "%s", lrm.Answer.Contest())
	case lrm.Mode == ha.ModeMaintenance && e.active() > 0:
		return found(careful, subject, "the node goes into maintenance: the change waits until its services have moved")
	}
	return found(fine, subject, "%s, mode %s", lrm.State, lrm.Mode)
}

// nodeVerdicts maps doctor's checks of the nodes to verdicts.
var nodeVerdicts = map[string]verdict{
	doctor.NodeOffline: careful, doctor.UnknownRelease: careful, doctor.OldNode: harmful,
	doctor.NodeAwaited: careful, doctor.TimedWait: careful, doctor.RunsTwice: careful, doctor.StrayGuest: careful,
}

func (e examination) nodes() (all []finding) {
	const subject = "nodes"
	if err := e.MembersErr; err != nil {
		return []finding{found(harmful, subject, "%v", err)}
	}
	for _, f := range e.findings {
		if v, ok := nodeVerdicts[f.Check]; ok {
			all = append(all, found(v, subject, "%s", f.Text))
		}
	}
	if len(all) == 0 {
		all = append(all, found(fine, subject, "%d, all online", len(e.Nodes)))
	}
	return all
}

func (e examination) links() finding {
	const subject = "links"
	if err := e.LinksErr(); err != nil {
		return found(careful, subject, "not known: %v", err)
	}
	var down []string
	for _, f := range e.of(doctor.LinkDown) {
		down = append(down, f.Text)
	}
	switch {
	case down != nil:
		return found(careful, subject, "%s", strings.Join(down, "; "))
	case e.LinksDown():
		return found(careful, subject, "down to the nodes that are offline")
	}
	return found(fine, subject, "all connected")
}

// drain refuses the Perl stack while a run is under way, because its ha-manager could neither continue nor undo it.
func (e examination) drain() []finding {
	const subject = "drain"
	if err := e.ParseErrs[store.DrainFile]; err != nil {
		return []finding{found(harmful, subject, "%v", err)}
	}
	if e.Drain == nil {
		return nil
	}
	return []finding{found(harmful, subject, "%s: end it with %s first. If that fails, %s lists the manual steps",
		e.DrainReport().Text, platform.Command(e.Drain.CancelCommand()), platform.Command(e.Drain.Forget().Line()))}
}

// policies warns about the policies that the Perl stack will not carry out. Every policy that
// applies to some service counts, because guests may move to this node and the node may become the
// master.
func (e examination) policies() (all []finding) {
	var byLRM, byMaster []string
	for _, p := range e.Policies.File.List {
		switch {
		case len(e.Policies.Served(p)) == 0:
		case p.Type.ByMaster():
			byMaster = append(byMaster, p.ID)
		default:
			byLRM = append(byLRM, p.ID)
		}
	}
	if byLRM != nil {
		all = append(all, found(careful, "policies", "these will have no effect on guests on this node: %s", strings.Join(byLRM, ", ")))
	}
	if byMaster != nil {
		all = append(all, found(careful, "policies", "these will have no effect while this node is the master: %s", strings.Join(byMaster, ", ")))
	}
	return all
}

// choices names the settings that the administrator has yet to decide. They do not prevent a switch.
func (e examination) choices() (all []finding) {
	for _, f := range e.findings {
		if f.Undecided {
			all = append(all, found(careful, f.Check, "%s", f.Text))
		}
	}
	return all
}

// formats checks that pve-ha-go can read the files.
func (e examination) formats() finding {
	const subject = "formats"
	if err := e.statusErr(); err != nil {
		return found(harmful, subject, "%v", err)
	}
	if newer := e.of(doctor.NewerStack); len(newer) > 0 {
		return found(harmful, subject, "%s: a newer stack manages the cluster", newer[0].Text)
	}
	if err := e.Fault(store.ResourcesFile); err != nil {
		return found(harmful, subject, "%v", err)
	}
	lint := platform.Command("ha-manager lint")
	if len(e.Unread) > 0 {
		return found(careful, subject, "%s reports: %v", lint, e.Unread[0].Err)
	}
	findings := e.Run(doctor.Lint)
	if problems := doctor.Problems(findings); len(problems) > 0 {
		return found(careful, subject, "%s reports: %s", lint, problems[0])
	}
	if len(findings) > 0 {
		return found(fine, subject, "all files can be read; %s has only notes", lint)
	}
	return found(fine, subject, "all files can be read, and nothing in them is ignored")
}
