package ha

import "pveha/internal/perljson"

// Encode returns the text of ha/manager_status as this stack writes it: compact JSON in
// UTF-8 with sorted keys, without a newline at the end. Flags that are set are 1. Unset
// flags and empty values are left out, except for the node and service states.
func (m *ManagerStatus) Encode() []byte {
	w := &perljson.Writer{Out: make([]byte, 0, 256+128*len(m.ServiceStatus))}
	w.Open(m.Extra)
	if m.Disarm != nil {
		w.Key("disarm")
		w.Open(m.Disarm.Extra)
		w.Optional("mode", string(m.Disarm.Mode))
		w.Optional("state", string(m.Disarm.State))
		w.Close()
	}
	writeOwnMap(w, "fenced", m.Fenced)
	if len(m.Fencing) > 0 {
		w.Key("fencing")
		perljson.Map(w, m.Fencing, func(r FenceRecord) { r.write(w) })
	}
	if m.Imbalance != nil {
		w.Float("imbalance", *m.Imbalance)
	}
	w.Optional("master_node", m.MasterNode)
	if m.NodeRequest != nil {
		w.Key("node_request")
		perljson.Map(w, m.NodeRequest, func(r NodeRequest) {
			if r.Raw != nil {
				w.Raw(r.Raw)
				return
			}
			w.Open(r.Extra)
			w.Flag("maintenance", r.Maintenance)
			w.Close()
		})
	}
	w.Key("node_status")
	perljson.Map(w, m.NodeStatus, func(state NodeState) { w.Text(string(state)) })
	writeSeconds(w, "promise", m.Promise)
	if m.TracksProtection() {
		w.Key("proofs")
		m.Proofs.write(w)
	}
	w.Key("service_status")
	perljson.Map(w, m.ServiceStatus, func(s *ServiceStatus) { s.write(w) })
	writeSeconds(w, "timestamp", m.Timestamp)
	writeWatchdog(w, m.Watchdog)
	w.Close()
	return w.Out
}

// Encode returns the text of nodes/NODE/lrm_status, in the same form as
// ManagerStatus.Encode. The results are always included.
func (l *LRMStatus) Encode() []byte {
	w := &perljson.Writer{Out: make([]byte, 0, 128+128*len(l.Results))}
	w.Open(l.Extra)
	w.Optional("boot", l.Boot)
	w.Strings("bridges", l.Bridges)
	w.Flag("clean_stop", l.CleanStop)
	if !l.Conditions.Empty() {
		writeOwnKey(w, "conditions", l.Conditions)
	}
	w.Optional("farewell", string(l.Farewell))
	if l.Fitness != (Fitness{}) {
		writeOwnKey(w, "fitness", l.Fitness)
	}
	w.Flag("going_down", l.GoingDown)
	w.Strings("guards", l.Guards)
	if l.Guests != nil {
		writeOwnKey(w, "guests", l.Guests)
	}
	w.Flag("hardware_fencing", l.HardwareFencing)
	writeOwnMap(w, "health", l.Health)
	if len(l.Hindered) > 0 {
		writeOwnKey(w, "hindered", l.Hindered)
	}
	if len(l.LockedStops) > 0 {
		writeOwnKey(w, "locked_stops", l.LockedStops)
	}
	writeOwnMap(w, "migrations", l.Migrations)
	w.Optional("mode", string(l.Mode))
	writeOwnMap(w, "order", l.Order)
	writeSeconds(w, "promise", l.Promise)
	w.Optional("release", l.Release)
	w.Key("results")
	perljson.Map(w, l.Results, func(r Result) {
		w.Open(r.Extra)
		w.Int("exit_code", int64(r.ExitCode))
		w.Optional("sid", string(r.SID))
		w.Optional("state", string(r.State))
		w.Close()
	})
	if !l.Answer.Equal(Answer{}) {
		writeOwnKey(w, "roll_call", l.Answer)
	}
	w.Optional("state", string(l.State))
	writeSeconds(w, "timestamp", l.Timestamp)
	if l.UnplannedBoot != (UnplannedBoot{}) {
		writeOwnKey(w, "unplanned_boot", l.UnplannedBoot)
	}
	w.Optional("version", l.Version)
	l.writeWaits(w)
	writeWatchdog(w, l.Watchdog)
	w.Flag("watchdog_closed", l.WatchdogClosed)
	writeOwnMap(w, "yielded", l.Yielded)
	w.Close()
	return w.Out
}

func (s *ServiceStatus) write(w *perljson.Writer) {
	if s.Raw != nil {
		w.Raw(s.Raw)
		return
	}
	w.Open(s.Extra)
	if s.CmdOptions != "" {
		w.StringsAnd("cmd", s.Cmd, []byte(s.CmdOptions))
	} else {
		w.Strings("cmd", s.Cmd)
	}
	writeSeconds(w, "commanded", s.Commanded)
	writeOwnMap(w, "evacuated", s.Evacuated)
	w.Optional("evacuating", string(s.Evacuating))
	writeFailedMoves(w, s.FailedMoves)
	w.Strings("failed_nodes", s.FailedNodes)
	writeOwnMap(w, "failed_starts", s.FailedStarts)
	w.Flag("guarded", s.Guarded)
	w.Optional("maintenance_node", s.MaintenanceNode)
	if s.MigrateOptions != "" {
		w.Key("migrate-options")
		w.Raw([]byte(s.MigrateOptions))
	}
	w.Optional("node", s.Node)
	if s.Retry != (Retry{}) {
		writeOwnKey(w, "retry", s.Retry)
	}
	w.Flag("running", s.Running)
	w.Optional("state", string(s.State))
	w.Optional("target", s.Target)
	w.Optional("timeout", s.Timeout)
	w.Optional("uid", s.UID)
	if s.Unforced {
		writeOwnKey(w, "unforced", true)
	}
	if s.Unstarted != (Unstarted{}) {
		writeOwnKey(w, "unstarted", s.Unstarted)
	}
	w.Close()
}

func (r FenceRecord) write(w *perljson.Writer) {
	w.Open(nil)
	w.Optional("by", r.By)
	w.Optional("device", r.Device)
	w.Optional("error", r.Error)
	w.Optional("step", string(r.Step))
	writeSeconds(w, "time", r.Time)
	w.Close()
}

func (p *Proofs) write(w *perljson.Writer) {
	w.Open(nil)
	if p.Cluster != nil {
		writeOwnKey(w, "cluster", p.Cluster)
	}
	if len(p.Confirmed) > 0 {
		w.Key("confirmed")
		perljson.Map(w, p.Confirmed, func(c Confirmation) {
			w.Open(nil)
			w.Optional("by", c.By)
			writeSeconds(w, "time", c.Time)
			w.Close()
		})
	}
	if p.MovesUnstarted {
		writeOwnKey(w, "moves_unstarted", true)
	}
	if p.Steers {
		writeOwnKey(w, "steers", true)
	}
	writeWaitGroups(w, p.Waits)
	var waiting []string
	for _, sid := range p.Waiting {
		waiting = append(waiting, string(sid))
	}
	w.Strings("waiting", waiting)
	w.Close()
}

func writeSeconds[T Epoch | Seconds](w *perljson.Writer, key string, t T) {
	if t != 0 {
		w.Int(key, int64(t))
	}
}
