package launch

import (
	"os"
	"strings"

	"pveha/internal/daemon"
	"pveha/internal/ha"
	"pveha/internal/journal"
)

// Journal is the system's journal. An entry has these fields besides the text: HA_NODE,
// the node it is about; HA_SID, the service; HA_STATE, the new state of a daemon, node
// or service; and HA_LOCAL_NODE, the node that wrote it.
type Journal struct {
	*journal.Journal
	node string
}

// OpenJournal opens the journal of a program. An entry that neither journald nor syslog accepts goes to standard
// error. If watched is set, every entry is copied there.
func OpenJournal(program string, watched bool) *Journal {
	cfg := journal.Config{Outputs: []journal.Output{
		journal.Journald(journal.DefaultSocket, program), journal.Syslog(journal.DefaultSyslogSocket, program),
	}}
	if watched {
		cfg.Copy = os.Stderr
	} else {
		cfg.Outputs = append(cfg.Outputs, journal.PriorityLines(os.Stderr))
	}
	node, _ := daemon.NodeName() // an entry without it is better than none
	return &Journal{journal.Open(cfg), node}
}

// Log queues an entry.
func (j *Journal) Log(e ha.Entry) {
	j.Write(journal.Entry{
		Priority: priority(e.Level), Text: e.Text,
		Fields: []journal.Field{
			{Name: "HA_LOCAL_NODE", Value: j.node},
			{Name: "HA_NODE", Value: e.Node},
			{Name: "HA_SID", Value: string(e.SID)},
			{Name: "HA_STATE", Value: newState(e.Text)},
		},
	})
}

func priority(l ha.Level) journal.Priority {
	switch l {
	case ha.LevelErr:
		return journal.Err
	case ha.LevelWarning:
		return journal.Warning
	case ha.LevelNotice:
		return journal.Notice
	case ha.LevelInfo:
		return journal.Info
	case ha.LevelDebug:
		return journal.Debug
	}
	return journal.Info
}

// newState returns the new state from the three texts about a change of state, "" from
// others:
//
//	status change slave => master
//	node 'n1': state changed from 'online' => 'unknown'
//	service 'vm:1': state changed from 'started' to 'fence'  (node = n1, ...)
func newState(text string) string {
	if change, ok := strings.CutPrefix(text, "status change "); ok {
		_, state, _ := strings.Cut(change, " => ")
		return state
	}
	_, change, ok := strings.Cut(text, ": state changed from '")
	if !ok {
		return ""
	}
	for _, arrow := range []string{"' => '", "' to '"} {
		if _, state, ok := strings.Cut(change, arrow); ok {
			state, _, _ = strings.Cut(state, "'")
			return state
		}
	}
	return ""
}
