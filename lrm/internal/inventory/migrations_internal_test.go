package inventory

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
)

func TestNeedsVerdict(t *testing.T) {
	for name, c := range map[string]struct {
		record ha.Migration
		state  string
		want   bool
	}{
		"running":                     {state: ha.RunStateRunning},
		"no answer from QEMU":         {want: true},
		"guest has not arrived":       {state: ha.RunStateEmpty, want: true},
		"guest has left":              {record: ha.Migration{Paused: true}, state: ha.RunStateHanded, want: true},
		"not resumed":                 {record: ha.Migration{ResumeOn: "node1"}, state: ha.RunStatePaused, want: true},
		"paused after its arrival":    {state: ha.RunStatePaused},
		"paused by the administrator": {record: ha.Migration{Paused: true}, state: ha.RunStatePaused},
		"paused, and abandoned":       {record: ha.Migration{Paused: true, Void: true}, state: ha.RunStatePaused, want: true},
		"void":                        {record: ha.Migration{Void: true}, state: ha.RunStateUnknown, want: true},
	} {
		t.Run(name, func(t *testing.T) { require.Equal(t, c.want, needsVerdict(c.record, c.state)) })
	}
}
