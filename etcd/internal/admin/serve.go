package admin

import (
	"cmp"
	"context"
	"time"

	"pveha/etcd/internal/member"
	"pveha/hactl/cmdline"
	"pveha/internal/ha"
	"pveha/internal/journal"
)

func (m *Machine) member(ctx context.Context, _ cmdline.Params) error {
	s, err := m.Place.Load(m.Host)
	if err != nil {
		return err
	}
	log, end := m.journal()
	defer end()
	return member.Run(ctx, s, log)
}

func (m *Machine) attend(ctx context.Context, _ cmdline.Params) error {
	s, err := m.Place.Joined(m.Host)
	if err != nil {
		return err
	}
	log, end := m.journal()
	defer end()
	return member.Attend(ctx, s, log)
}

// journal returns a log on the standard error that does not block if journald hangs.
func (m *Machine) journal() (log func(ha.Entry), end func()) {
	out := journal.Lines(m.Err)
	if m.Getenv("JOURNAL_STREAM") != "" {
		out = journal.PriorityLines(m.Err)
	}
	j := journal.Open(journal.Config{Outputs: []journal.Output{out}})
	priorities := map[ha.Level]journal.Priority{ha.LevelErr: journal.Err, ha.LevelWarning: journal.Warning, ha.LevelNotice: journal.Notice}
	log = func(e ha.Entry) {
		j.Write(journal.Entry{Priority: cmp.Or(priorities[e.Level], journal.Info), Text: e.Text})
	}
	return log, func() { j.Close(time.Second) }
}
