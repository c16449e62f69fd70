package drain

import (
	"fmt"
	"slices"
	"time"

	"pveha/hactl/ceph"
	"pveha/hactl/snapshot"
	"pveha/internal/guest"
	"pveha/internal/ha"
)

// Survey is everything that a step knows of the cluster. The driver asks only what the phase needs, and leaves the rest empty.
type Survey struct {
	// Snapshot was read after all other answers, and Before ahead of Hosts. Time is when the last answer came.
	*snapshot.Snapshot
	Before *snapshot.Snapshot
	Time   time.Time
	// Err is why the cluster cannot be judged now, such as a lack of quorum. ActionErr is why the latest actions have failed.
	Err, ActionErr error
	// Predictor returns the model of Snapshot, which takes too long to be made for every step.
	Predictor func() (Predictor, error)

	Requests Requests
	Queued   []ha.Command // the commands that the master has not taken yet
	// Jobs has the tasks that this driver has begun, as they were before the nodes were asked.
	Jobs map[ha.SID]Result

	Hosts  map[string]Host         // of the online nodes
	Boots  map[string]Answer[Boot] // asked after Hosts
	Traits map[ha.SID]guest.Traits // of the guests of the turn and of its node
	Agents map[ha.SID]bool         // whether they answer, for the VMs that are new to the turn or not ready
	Logs   map[string]MigrationLog // by the ID of the task, for the migrations of guests that have had a failed one

	// The rest is about the node of the turn.
	Ceph        Verdict
	CephDaemons Answer[ceph.Daemons]
	Unflagged   Answer[[]int] // the OSDs without the flag noout
	Storages    Answer[map[string]bool]
	Upgrade     Answer[UpgradeProgress]
	Updates     Answer[Updates]
	NextBoot    Answer[string] // the one after the boot that the turn is to end, as soon as the node has another
	// Tried has the versions on the first node that the run has updated.
	Tried Answer[Updates]
}

// Answer is the result of a question that can fail.
type Answer[T Boot | string | ceph.Daemons | []int | map[string]bool | UpgradeProgress | Updates] struct {
	Value T
	Err   error
}

func (v *Survey) host(node string) Host {
	if host, isAsked := v.Hosts[node]; isAsked {
		return host
	}
	return Host{Err: fmt.Errorf("%s is offline", node)}
}

// guest returns the state of a guest. That is unknown if its node has not answered, or if the master or the driver has been
// working on the guest while the nodes were asked.
func (v *Survey) guest(sid ha.SID) (now Guest, isKnown bool) {
	now, isListed := v.host(v.Home(sid)).Guests[sid]
	return now, isListed && !v.hasRunningJob(sid) && !v.Service(sid).Status.State.Moves() && !hasChanged(v.Before, v.Snapshot, sid)
}

func (v *Survey) hasRunningJob(sid ha.SID) bool {
	result, hasJob := v.Jobs[sid]
	return hasJob && !result.Ended
}

// whyUnknown returns why the state of a guest is not known.
func (v *Survey) whyUnknown(sid ha.SID) Objection {
	if err := v.host(v.Home(sid)).Err; err != nil {
		return objectf(waiting, "%v", err)
	}
	return objectf(waiting, "the state of %s on %s is being checked", sid, v.Home(sid))
}

// hasChanged reports whether a guest has been moved, or been started or stopped by HA, between two snapshots.
func hasChanged(before, now *snapshot.Snapshot, sid ha.SID) bool {
	a, b := before.Manager.ServiceStatus[sid], now.Manager.ServiceStatus[sid]
	if a == nil || b == nil {
		return a != b || before.Home(sid) != now.Home(sid)
	}
	return before.Home(sid) != now.Home(sid) || a.State != b.State || a.Running != b.Running
}

// lastTask returns the latest task of a guest on a node that has one of some kinds.
func (v *Survey) lastTask(sid ha.SID, node string, kinds ...TaskKind) NodeTask {
	for _, task := range slices.Backward(v.host(node).Tasks) {
		if task.VMID == sid.Name() && slices.Contains(kinds, task.Kind) {
			return task
		}
	}
	return NodeTask{}
}

// describeMove says that a guest is moving, with the progress of its task.
func (v *Survey) describeMove(sid ha.SID, from, to string) string {
	text := fmt.Sprintf("%s is moving from %s to %s", sid, from, to)
	switch task := v.lastTask(sid, from, MigrateTask); {
	case !task.Running:
		return text
	case task.Progress == "":
		return fmt.Sprintf("%s (task %s)", text, task.ID)
	default:
		return fmt.Sprintf("%s: %s (task %s)", text, task.Progress, task.ID)
	}
}

// withNames adds their names to some guests, as far as they are known.
func (v *Survey) withNames(sids []ha.SID) (texts []string) {
	for _, sid := range sids {
		text := string(sid)
		if name := v.host(v.Home(sid)).Guests[sid].Name; name != "" {
			text += " (" + name + ")"
		}
		texts = append(texts, text)
	}
	return texts
}

func isManaged(s *snapshot.Snapshot, sid ha.SID) bool {
	config, configured := s.Services[sid]
	return configured && config.State != ha.RequestIgnored
}

func isWanted(service snapshot.Service) bool {
	return service.Config != nil && service.Config.State == ha.RequestStarted && service.Config.Node != ""
}

func runs(service snapshot.Service) bool {
	return service.Status.State == ha.Started && service.Status.Running
}

func hasRule(s *snapshot.Snapshot, sid ha.SID) bool {
	for _, rule := range s.Rules.ByID {
		if rule.Resources[sid] {
			return true
		}
	}
	return s.Services[sid].Group != ""
}

// stopsCleanly reports whether HA can shut down a guest without ever using force.
func stopsCleanly(s *snapshot.Snapshot, sid ha.SID) bool {
	return s.Manager.Steers() && s.LRM(s.Home(sid)).StopsCleanly()
}
