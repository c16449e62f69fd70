package metrics

import (
	"cmp"
	"maps"
	"math"
	"slices"

	"pveha/hactl/doctor"
	"pveha/internal/ha"
)

// allMetrics is the table of all metrics. Their names and labels must not change.
var allMetrics = slices.Concat(ownMetrics, clusterMetrics, nodeMetrics, memberMetrics, serviceMetrics, daemonMetrics, gapMetrics)

// ownMetrics are about the node that exports them.
var ownMetrics = []metric{
	{"up", Gauge, "", nothing, "1 if this node could read the cluster.", func(r *Reading, out *samples) { out.flag(r.Cluster != nil) }},
	{"timestamp_seconds", Gauge, "", nothing, "Time at which these metrics were collected.", func(r *Reading, out *samples) { out.add(float64(r.Time.Unix())) }},
	{"exporter_info", Gauge, "id version", nothing, "This node, and the release of its ha-manager.", func(r *Reading, out *samples) {
		out.add(1, nodeID(r.Node), r.Version)
	}},
	{"part_failed", Gauge, "part", nothing, "1 if a part could not be read, and its metrics are missing.", func(r *Reading, out *samples) {
		for _, p := range parts {
			out.flag(r.failed(p), string(p))
		}
	}},
	{"check_status", Gauge, "", nothing, "Exit status of status --check on this node.", func(r *Reading, out *samples) {
		level := Unknown
		if r.Cluster != nil {
			level = r.Cluster.Check().Level
		} else if r.Down {
			level = Critical
		}
		out.add(float64(level))
	}},
	{"finding", Gauge, "check severity id node alert", files, "1 for each subject of a finding of doctor that is neither a note nor accepted, with the supplied alert that reports it.", standingFindings},
	{"quorate", Gauge, "", files, "1 if this node has quorum.", func(r *Reading, out *samples) { out.flag(r.Cluster.Quorate) }},
	{"votes", Gauge, "", files, "Votes of this node's partition.{ A QDevice is assumed to vote.|}", func(r *Reading, out *samples) {
		if r.Votes != nil {
			out.add(float64(r.Votes.Present))
		}
	}},
	{"votes_needed", Gauge, "", files, "Votes that make a quorum.", func(r *Reading, out *samples) {
		if r.Votes != nil {
			out.add(float64(r.Votes.Needed))
		}
	}},
}

var clusterMetrics = []metric{
	{"in_use", Gauge, "", quorum, "1 if there are resources to manage. Without them no master is needed.", func(r *Reading, out *samples) {
		out.flag(r.Cluster.InUse())
	}},
	{"master_up", Gauge, "", manager, "1 if a master has written its status within 30 s.", func(r *Reading, out *samples) {
		out.flag(r.Cluster.masterHeartbeat().alive())
	}},
	{"master_age_seconds", Gauge, "id", manager, "Age of the status of the current or last master.", func(r *Reading, out *samples) {
		if c := r.Cluster; c.masterHeartbeat().Given {
			out.add(float64(c.masterHeartbeat().Age), nodeID(c.masterNode()))
		}
	}},
	{"fencing_state", Gauge, "state", manager, "1 for the state of fencing: armed, standby, disarming, disarmed.", func(r *Reading, out *samples) {
		out.add(1, r.Cluster.FencingState())
	}},
	{"ignored_rules", Gauge, "", quorum, "Rules that are not applied, as they are not understood.", func(r *Reading, out *samples) {
		out.add(float64(len(r.Cluster.IgnoredRules())))
	}},
	{"guests_running_twice", Gauge, "", quorum, "{Guests} that run on more than one online node.", func(r *Reading, out *samples) {
		twice, _ := r.Cluster.misplaced()
		out.add(float64(len(twice)))
	}},
	{"stray_guests", Gauge, "", quorum, "{Guests} that run once, on a node that does not have their configuration.", func(r *Reading, out *samples) {
		_, strays := r.Cluster.misplaced()
		out.add(float64(len(strays)))
	}},
	{"imbalance_ratio", Gauge, "", manager, "How unevenly the nodes are loaded, from 0 to 1.", func(r *Reading, out *samples) {
		if r.Imbalance != nil {
			out.add(*r.Imbalance)
		}
	}},
	{"protection", Gauge, "state", quorum, "1 for the answer of doctor, and 0 for the others: protected, partial, unprotected, unknown, unused.", func(r *Reading, out *samples) {
		answer := r.Cluster.Protection()
		for _, state := range doctor.ProtectionStates {
			out.flag(state == answer.State, string(state))
		}
	}},
	{"survives_loss", Gauge, "id", manager, "1 if the cluster would survive the loss of this online node.", func(r *Reading, out *samples) {
		for _, loss := range r.Losses {
			out.flag(loss.Survived, nodeID(loss.Node))
		}
	}},
	{"loss_accepted", Gauge, "id", manager, "1 if the loss of this node would not be survived, and every reason is an accepted risk.", func(r *Reading, out *samples) {
		for _, loss := range r.Losses {
			if !loss.Survived {
				out.flag(loss.Accepted, nodeID(loss.Node))
			}
		}
	}},
	{"risk_accepted", Gauge, "check id", manager, "1 for each accepted warning of doctor that silences an alert.", acceptedRisks},
}

var nodeMetrics = []metric{
	{"node_online", Gauge, "id", quorum, "1 if the node is a member of the quorate partition.", eachNode(func(n node, id string, out *samples) {
		out.flag(n.Online, id)
	})},
	{"node_awaited", Gauge, "id", quorum, "1 if no {guest} is started while this node is offline, as it may have newer files.", func(r *Reading, out *samples) {
		for _, n := range r.Cluster.nodes {
			out.flag(slices.Contains(r.Cluster.Alarms.Answer.Awaits, n.Name), nodeID(n.Name))
		}
	}},
	{"node_state", Gauge, "id state", manager, "1 for the state of the node, as the master sees it.", eachNode(func(n node, id string, out *samples) {
		if n.State != "" {
			out.add(1, id, string(n.State))
		}
	})},
	{"node_services", Gauge, "id", manager, "Number of active services on the node.", eachNode(func(n node, id string, out *samples) {
		out.add(float64(n.Services), id)
	})},
	{"lrm_up", Gauge, "id", quorum, "1 if the LRM has written its status within 30 s.", eachLRM(func(l *lrmStatus, id string, out *samples) {
		out.flag(l.heartbeat.alive(), id)
	})},
	{"lrm_age_seconds", Gauge, "id", quorum, "Age of the LRM's status. It is negative if the node's clock is ahead.", eachLRM(func(l *lrmStatus, id string, out *samples) {
		if l.heartbeat.Given {
			out.add(float64(l.heartbeat.Age), id)
		}
	})},
	{"lrm_state", Gauge, "id state mode", quorum, "1 for the state and the mode that the LRM has written.", eachLRM(func(l *lrmStatus, id string, out *samples) {
		out.add(1, id, cmp.Or(string(l.State), "unknown"), cmp.Or(string(l.Mode), "unknown"))
	})},
	{"watchdog_active", Gauge, "id", quorum, "1 if the LRM holds a watchdog.", eachLRM(func(l *lrmStatus, id string, out *samples) {
		out.flag(l.holdsWatchdog(), id)
	})},
	{"watchdog_promise_seconds", Gauge, "id", manager, "Self-fencing timeout: the time within which the watchdog resets the node once it is isolated.", eachEstimate(func(p FenceEstimate, id string, out *samples) {
		if p.SelfFenceTimeout != 0 {
			out.add(float64(p.SelfFenceTimeout), id)
		}
	})},
	{"proof_seconds", Gauge, "id proof", manager, "Time from a failure of the node until its fencing is confirmed; +Inf if the administrator has to confirm it.", eachEstimate(func(p FenceEstimate, id string, out *samples) {
		out.add(secondsOrNever(p.Seconds), id, word(string(p.Method)))
	})},
	{"proof_fallback_seconds", Gauge, "id", manager, "Time from a failure of the node until its fencing is confirmed, if all fence devices fail.", eachEstimate(func(p FenceEstimate, id string, out *samples) {
		out.add(secondsOrNever(p.Fallback), id)
	})},
}

var serviceMetrics = []metric{
	{"services", Gauge, "state", manager, "Services in each state.", func(r *Reading, out *samples) {
		counts := map[string]int{}
		for _, state := range serviceStates {
			counts[word(state)] = 0
		}
		for _, s := range r.Cluster.services {
			counts[word(s.State)]++
		}
		for _, state := range slices.Sorted(maps.Keys(counts)) {
			out.add(float64(counts[state]), state)
		}
	}},
	{"service_state", Gauge, "id node state", manager, "1 for the node of the service and its state, as status shows it.", func(r *Reading, out *samples) {
		for _, s := range r.Cluster.services {
			out.add(1, guestID(s.SID), s.Node, word(s.State))
		}
	}},
	{"service_wait_seconds", Gauge, "id reason", manager, "How long a started {guest} that is down has waited for an obstacle that its LRM reports.", func(r *Reading, out *samples) {
		for _, s := range r.Cluster.services {
			if s.Delay.Down && s.Delay.For != "" {
				out.add(float64(s.Delay.Seconds), guestID(s.SID), word(string(s.Delay.For)))
			}
		}
	}},
	{"service_delay_seconds", Gauge, "id reason ends", manager, "How long the start, move or recovery of the service has been delayed; 0 if that is unknown.", func(r *Reading, out *samples) {
		for _, s := range r.Cluster.services {
			if s.Delay.Holds() {
				out.add(float64(s.Delay.Seconds), guestID(s.SID), word(string(s.Delay.For)), s.Delay.Ends())
			}
		}
	}},
	{"service_deadline_timestamp_seconds", Gauge, "id", manager, "Time by which the delay of the service is expected to end, if it has a deadline.", func(r *Reading, out *samples) {
		for _, s := range r.Cluster.services {
			if s.Delay.Deadline != 0 {
				out.add(float64(s.Delay.Deadline), guestID(s.SID))
			}
		}
	}},
	{"service_fault", Gauge, "id node check name", manager, "1 for each link, storage or replication job of the service that has a fault, and for a paused {VM}, with the check of doctor that reports it.", serviceFaults},
	{"service_fault_accepted", Gauge, "id node check name", manager, "1 for each of those faults that is an accepted risk.", acceptedServiceFaults},
	{"not_checked", Gauge, "id kind", manager, "1 for each kind of fault for which the services of the node could not be examined.", notChecked},
	{"replica_age_seconds", Gauge, "id target", manager, "Age of the {guest}'s replica on the target node.", replicaAges},
	{"service_unguarded", Gauge, "id", manager, "1 if the service runs without watchdog protection, so that its recovery needs a fence device or the administrator.", func(r *Reading, out *samples) {
		for _, s := range r.Cluster.services {
			if r.Cluster.Manager.TracksProtection() {
				out.flag(r.Cluster.runsUnprotected(s), guestID(s.SID))
			}
		}
	}},
}

type collector = func(r *Reading, out *samples)

func eachNode(f func(n node, id string, out *samples)) collector {
	return func(r *Reading, out *samples) {
		for _, n := range r.Cluster.nodes {
			f(n, nodeID(n.Name), out)
		}
	}
}

func eachLRM(f func(l *lrmStatus, id string, out *samples)) collector {
	return eachNode(func(n node, id string, out *samples) {
		if n.LRM != nil && !n.LRM.Damaged {
			f(n.LRM, id, out)
		}
	})
}

func eachEstimate(f func(p FenceEstimate, id string, out *samples)) collector {
	return func(r *Reading, out *samples) {
		for _, p := range r.Estimates {
			f(p, nodeID(p.Node), out)
		}
	}
}

func secondsOrNever(seconds ha.Seconds) float64 {
	if seconds == 0 {
		return math.Inf(1)
	}
	return float64(seconds)
}
