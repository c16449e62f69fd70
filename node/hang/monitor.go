package hang

import (
	"context"
	"io"
	"time"

	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/internal/platform"
	"pveha/internal/store"
	"pveha/internal/supervise"
)

const (
	// interval is the pause between two checks while pmxcfs answers.
	interval = 15 * time.Second
	// retryPause is that pause while it does not, so that a report is withdrawn at once.
	retryPause = 500 * time.Millisecond
	// probeTime limits one request to pmxcfs.
	probeTime = 5 * time.Second
	// hangProbes is how many of them must time out in a row. A healthy pmxcfs can wait ten seconds for corosync.
	hangProbes = 4
	// checkTime limits a whole check.
	checkTime = 40 * time.Second
)

// Groups are the process groups of corosync: a *cpg.Client.
type Groups interface {
	Lister
	Join(ctx context.Context, group string) (io.Closer, error)
}

// Files is the part of the cluster store that a [Monitor] reads.
type Files interface {
	Members(ctx context.Context) (store.Members, error)
	Read(ctx context.Context, name string) ([]byte, error)
	Usage(ctx context.Context) (map[string]store.UsageRow, error)
}

// Monitor is the part of a daemon that reports a hang of the local pmxcfs, and watches the other members.
type Monitor struct {
	Files  Files
	Groups Groups
	// IsMute reports whether pmxcfs runs, but leaves a request unanswered for that long.
	IsMute func(ctx context.Context, limit time.Duration) bool
	Sleep  func(ctx context.Context, d time.Duration) error
	Log    func(ha.Entry)
	Record history.Sink
	// Alert sends a notification. If it is nil, the other members are not watched.
	Alert func(subject, text string)

	timeouts int       // in a row
	report   io.Closer // the membership in reportGroup, or nil
	silences silences
	known    map[string]*episode // by node
}

// Run checks until the context ends or the part is switched off. It then withdraws all reports.
func (m *Monitor) Run(ctx context.Context) {
	defer m.leaveGroups()
	for m.Sleep(ctx, m.pause()) == nil {
		if !supervise.Step(supervise.Hangs, func() { m.check(ctx) }) {
			return
		}
	}
}

func (m *Monitor) pause() time.Duration {
	if m.timeouts > 0 {
		return retryPause
	}
	return interval
}

func (m *Monitor) check(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, checkTime)
	defer cancel()
	if m.IsMute(ctx, probeTime) {
		m.countTimeout(ctx)
		return
	}
	if m.timeouts >= hangProbes {
		m.leaveGroups()
		m.Log(ha.Entry{Level: ha.LevelNotice, Text: platform.Text("{pmxcfs} on this node no longer hangs")})
	}
	m.timeouts = 0
	if m.Alert != nil {
		m.watchMembers(ctx)
	}
}

func (m *Monitor) countTimeout(ctx context.Context) {
	m.timeouts++
	if m.timeouts >= hangProbes && m.report == nil {
		m.leaveGroups()
		m.report, _ = m.Groups.Join(ctx, reportGroup) // the next check tries again
	}
	if m.timeouts == hangProbes {
		m.Log(ha.Entry{Level: ha.LevelErr, Text: platform.Text("{pmxcfs} on this node hangs, which endangers the other nodes; check the system disk")})
	}
}

// leaveGroups also forgets what is known of the other members.
func (m *Monitor) leaveGroups() {
	leave(m.report)
	for _, e := range m.known {
		leave(e.membership)
	}
	m.report = nil
	m.known = nil
	m.silences = silences{}
}

func leave(membership io.Closer) {
	if membership != nil {
		_ = membership.Close() // corosync sees the end of the connection in any case
	}
}
