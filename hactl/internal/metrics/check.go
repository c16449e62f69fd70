package metrics

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"pveha/cfgparse/risks"
	"pveha/hactl/drain/record"
	"pveha/hactl/snapshot"
	"pveha/internal/ha"
	"pveha/internal/store"
)

// Level is the exit status of a Nagios plugin.
type Level int

// The levels.
const (
	OK Level = iota
	Warning
	Critical
	Unknown
)

func (l Level) String() string { return [...]string{"OK", "WARNING", "CRITICAL", "UNKNOWN"}[l] }

// weight orders the levels by severity. Unknown ranks above Warning, but must not hide a critical finding.
func (l Level) weight() int { return slices.Index([]Level{OK, Warning, Unknown, Critical}, l) }

// Verdict is the result of a check.
type Verdict struct {
	Level Level
	text  string
	data  []string // performance data
}

// Failed is the verdict of a check that could not be made.
func Failed(reason string) Verdict { return Verdict{Level: Unknown, text: reason} }

// Down is the verdict on a node whose cluster file system does not answer, so that HA does not work there.
func Down(reason string) Verdict { return Verdict{Level: Critical, text: reason} }

// maxText is the length of the text in bytes. With it the line fits the 1,024 bytes of older NRPE.
const maxText = 700

// String returns the output line of a Nagios plugin. It removes the characters that would end the line or
// start the performance data.
func (v Verdict) String() string {
	text := strings.Join(strings.FieldsFunc(v.text, func(r rune) bool { return r == '|' || r == ' ' || !unicode.IsPrint(r) }), " ")
	if len(text) > maxText {
		text = text[:maxText] + "..."
	}
	line := "HA " + v.Level.String() + " - " + strings.ToValidUTF8(text, "?")
	if len(v.data) > 0 {
		line += " | " + strings.Join(v.data, " ")
	}
	return line
}

// finding is one result of the check, with the nodes or services to which it applies.
type finding struct {
	level    Level
	text     string
	subjects []string
}

// maxSubjects is how many nodes or services a finding names.
const maxSubjects = 3

func (f finding) String() string {
	if len(f.subjects) == 0 {
		return f.text
	}
	return f.text + ": " + ha.Some(f.subjects, maxSubjects)
}

type findings []finding

func (list *findings) add(level Level, text string, subjects ...string) {
	i := slices.IndexFunc(*list, func(f finding) bool { return f.level == level && f.text == text })
	if i < 0 {
		i, *list = len(*list), append(*list, finding{level: level, text: text})
	}
	(*list)[i].subjects = append((*list)[i].subjects, subjects...)
}

// Check evaluates the cluster. The most severe finding comes first in the output.
func (c *Monitor) Check() Verdict {
	var list findings
	for _, f := range c.StoreFaults {
		list.add(Critical, f.Headline())
	}
	if c.Quorate {
		c.checkAlarms(&list)
		c.checkMaster(&list)
		c.checkMembers(&list)
		c.checkNodes(&list)
		c.checkServices(&list)
		c.checkFaults(&list)
		c.checkGaps(&list)
	} else { // without quorum the files may be stale
		list.add(Critical, "no quorum on "+c.Node)
	}
	if c.LacksSpace {
		list.warn(c.accepts(risks.DiskFull, c.Node), "disk is full or nearly full", c.Node)
	}
	for _, file := range c.DamagedFiles() {
		list.add(Unknown, "damaged", file.String())
	}
	slices.SortStableFunc(list, func(a, b finding) int { return cmp.Compare(b.level.weight(), a.level.weight()) })
	v := Verdict{data: c.performanceData()}
	var texts []string
	if len(list) > 0 && list[0].level != OK {
		v.Level = list[0].level
	} else {
		texts = append(texts, c.summary())
	}
	for _, f := range list {
		texts = append(texts, f.String())
	}
	v.text = strings.Join(texts, "; ")
	return v
}

func (c *Monitor) checkAlarms(list *findings) {
	if c.ClusterText() != "" {
		list.warn(c.accepts(risks.Disarmed, risks.NoSubject), "the cluster "+c.ClusterText())
	}
	if run := c.DrainState(); run != nil && run.State == record.Halted {
		list.add(Warning, "drain is halted", run.Turn.Node)
		for _, sid := range run.Halt.Down {
			list.add(Warning, "down when the drain halted", string(sid))
		}
	}
	if err := c.Fault(store.DrainFile); err != nil {
		list.add(Unknown, "damaged", err.Error())
	}
	if c.StuckLock != nil {
		list.add(Warning, "lock is stuck", c.StuckLock.Name)
	}
	twice, strays := c.misplaced()
	for _, guest := range twice {
		list.add(Critical, "runs twice", guest)
	}
	for _, guest := range strays {
		list.add(Critical, "runs without its configuration", guest)
	}
	switch {
	case c.Alarms.Waiting == nil || !c.inUse():
	case c.Alarms.Answer.Timed:
		list.warn(c.acceptsTimedWait(), c.Alarms.Answer.Wait())
	default:
		list.add(Critical, c.Alarms.Answer.Wait())
	}
}

func (c *Monitor) checkMaster(list *findings) {
	switch {
	case c.ManagerDamaged():
	case c.FencingState() == "unknown":
		list.add(Unknown, "the state of fencing is not understood")
	case c.disarmed():
		list.warn(c.accepts(risks.Disarmed, risks.NoSubject), "HA is "+c.FencingState())
	case !c.inUse(), c.Alarms.Waiting != nil: // waiting nodes do not elect a master
	case c.masterNode() == "":
		list.add(Critical, "no master")
	case c.masterHeartbeat().Old:
		list.add(Critical, fmt.Sprintf("master %s is silent for %d s", c.masterNode(), c.masterHeartbeat().Age))
	case c.masterHeartbeat().Early:
		list.warn(c.accepts(risks.Clocks, c.masterNode()), "clock is ahead", c.masterNode())
	}
	if len(c.IgnoredRules()) > 0 {
		list.warn(c.acceptsIgnoredRules(), fmt.Sprintf("rules that are not applied: %d", len(c.IgnoredRules())))
	}
}

func (c *Monitor) checkNodes(list *findings) {
	inUse := c.inUse()
	for _, n := range c.nodes {
		level := Warning
		if c.dependsOn(n) {
			level = Critical
		}
		switch lrm := n.LRM; {
		case n.State == ha.NodeFence:
			list.add(Critical, "being fenced", n.Name)
		case inUse && slices.Contains(c.Alarms.Answer.Awaits, n.Name): // reported with the wait
		case !n.Online && c.dependsOn(n):
			list.add(Critical, "offline", n.Name)
		case !n.Online:
			list.warn(c.acceptsOffline(n), "offline", n.Name)
		case lrm == nil || lrm.Damaged || !inUse:
		case !lrm.heartbeat.alive() && !slices.Contains(c.Alarms.Waiting, n.Name):
			list.add(level, "LRM is silent", n.Name)
		case lrm.State == ha.LRMLostAgentLock:
			list.add(Critical, "LRM has lost its lock", n.Name)
		case lrm.heartbeat.Early && (n.Name != c.masterNode() || !c.masterHeartbeat().Early):
			list.warn(c.accepts(risks.Clocks, n.Name), "clock is ahead", n.Name)
		case c.Lags[n.Name].Clock() > 0:
			list.warn(c.accepts(risks.Clocks, n.Name), "clock is behind", n.Name)
		case n.State == ha.NodeMaintenance:
			list.add(OK, "in maintenance", n.Name)
		}
	}
}

func (c *Monitor) checkServices(list *findings) {
	for _, s := range c.services {
		switch level, known := serviceStates[s.State]; {
		case c.ManagerDamaged() && level == Unknown, c.disarmed() && s.State == string(ha.Freeze): // reported with their cause
		case !known || level == Unknown:
			list.add(Unknown, "state not understood", string(s.SID))
		case s.State == notFound:
			list.warn(c.accepts(risks.NoGuest, string(s.SID)), s.State, string(s.SID))
		case level != OK:
			list.add(level, s.State, string(s.SID))
		case s.Delay.Down && s.Delay.Seconds >= ha.LongWait:
			list.add(Critical, "down and waiting", string(s.SID))
		default:
			c.checkRunning(list, s)
		}
	}
}

// checkRunning adds each warning about a service in a good state, so that an accepted one hides no other.
func (c *Monitor) checkRunning(list *findings, s snapshot.Service) {
	sid := string(s.SID)
	if _, unhealthy := c.Alarms.Unhealthy[s.SID]; unhealthy {
		list.warn(c.accepts(risks.HealthFails, sid, s.Node), "health check fails", sid)
	}
	if c.runsUnprotected(s) {
		list.warn(c.accepts(risks.Unprotected, sid, s.Node), "not protected by the watchdog", sid)
	}
}

func (c *Monitor) summary() string {
	text := fmt.Sprintf("%d of %d nodes online", c.online(), len(c.nodes))
	if !c.inUse() {
		return text + ", no resources to manage"
	}
	started := c.count(func(s snapshot.Service) bool { return s.State == "started" })
	return fmt.Sprintf("%s, master %s, %d of %d services started", text, c.masterNode(), started, len(c.services))
}

func (c *Monitor) online() (online int) {
	for _, n := range c.nodes {
		if n.Online {
			online++
		}
	}
	return online
}

func (c *Monitor) count(is func(snapshot.Service) bool) (n int) {
	for _, s := range c.services {
		if is(s) {
			n++
		}
	}
	return n
}

// performanceData always has the same labels in the same order, as graphing tools need it. U is a
// value that is not known.
func (c *Monitor) performanceData() []string {
	current := c.Quorate && !c.ManagerDamaged()
	services := func(label string, known bool, is func(snapshot.Service) bool) string {
		if !known {
			return label + "=U"
		}
		return fmt.Sprintf("%s=%d;;;0;%d", label, c.count(is), len(c.services))
	}
	age := "master_age=U"
	if current && c.masterHeartbeat().Given && c.inUse() {
		age = fmt.Sprintf("master_age=%ds", c.masterHeartbeat().Age)
	}
	return []string{
		fmt.Sprintf("nodes_online=%d;;;0;%d", c.online(), len(c.nodes)),
		services("started", current, func(s snapshot.Service) bool { return s.State == "started" }),
		services("error", current, func(s snapshot.Service) bool { return s.State == "error" }),
		services("recovering", current, func(s snapshot.Service) bool { return serviceStates[s.State] == Critical && s.State != "error" }),
		services("unguarded", current && c.Manager.TracksProtection(), c.runsUnprotected),
		age,
	}
}
