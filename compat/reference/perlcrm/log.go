package perlcrm

import (
	"fmt"

	"pveha/internal/ha"
)

// logged is what the log says already.
type logged struct {
	complaints complaints
	problems   map[string]string // texts by subject, until the problem is solved
	notice     string            // the text of the last notice
	noticeAt   ha.Epoch
	full       bool // services wait for room in the status
}

// complaints are the texts that were logged since the last full round began.
// Every full round repeats them until the cause is gone. An extra round logs
// only new ones.
type complaints map[string]bool

// due reports whether a round has to log the text, and notes that it does.
func (c complaints) due(text string, full bool) bool {
	due := full || !c[text]
	c[text] = true
	return due
}

func (m *Manager) log(level ha.Level, sid ha.SID, format string, args ...any) {
	m.env.Log(ha.Entry{Level: level, SID: sid, Text: fmt.Sprintf(format, args...)})
}

func (m *Manager) logNode(level ha.Level, node, text string) {
	m.env.Log(ha.Entry{Level: level, Node: node, Text: text})
}

// logProblem logs what the master cannot read or does not understand, once per
// text. The master neither acts on such a thing nor rewrites it, and goes on with
// everything else. The Perl stack aborts each of its rounds there.
func (m *Manager) logProblem(subject string, e ha.Entry) {
	if m.logged.problems[subject] != e.Text {
		m.logged.problems[subject] = e.Text
		m.env.Log(e)
	}
}

// complain logs what every full round repeats until its cause is gone.
func (r *round) complain(level ha.Level, sid ha.SID, format string, args ...any) {
	if text := fmt.Sprintf(format, args...); r.logged.complaints.due(text, !r.extra) {
		r.log(level, sid, "%s", text)
	}
}

// log logs about the service.
func (s *service) log(level ha.Level, format string, args ...any) {
	s.round.log(level, s.sid, format, args...)
}

func (s *service) complain(level ha.Level, format string, args ...any) {
	s.round.complain(level, s.sid, format, args...)
}
