package action_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/lrm/action"
)

// cleanStopper has guests that shut down unless they are stubborn.
type cleanStopper struct {
	*evacuator
	isStubborn bool
}

func (s cleanStopper) ShutdownCleanly(sid ha.SID, timeout string) error {
	return s.act("ask "+string(sid)+" "+timeout, nil, func() { s.running[sid] = s.isStubborn })
}

func TestUnforcedCommandNeverStopsByForce(t *testing.T) {
	const sid, asked = "vm:100", "agent ask vm:100 180"
	stop := action.Command{State: ha.RequestStop}
	relocation := action.Command{State: ha.Relocate, Target: elsewhere}
	withFailedDisk := action.Command{State: ha.Relocate, Target: elsewhere, DiskFault: ha.Disk{Storage: "nas", Fault: "it hangs"}}
	for name, test := range map[string]struct {
		cmd               action.Command
		isStubborn, plain bool
		want              []string
	}{
		"a stop":                      {cmd: stop, want: []string{asked}},
		"a stop that is ignored":      {cmd: stop, isStubborn: true, want: []string{asked}},
		"a stop by another agent":     {cmd: stop, plain: true},
		"a move":                      {cmd: relocation, want: []string{asked, "agent relocate vm:100 node2"}},
		"a move that is ignored":      {cmd: relocation, isStubborn: true, want: []string{asked}},
		"a move with a disk in doubt": {cmd: withFailedDisk, isStubborn: true, want: []string{asked}},
		"a move by another agent":     {cmd: relocation, plain: true},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld()
			w.services[sid] = ha.ServiceConfig{Node: here}
			w.guests.running[sid] = true
			var guests action.Agent = cleanStopper{&evacuator{agent: &w.guests, disks: action.DisksFail}, test.isStubborn}
			if test.plain {
				guests = &w.guests
			}
			cmd := test.cmd
			cmd.SID, cmd.UID, cmd.Timeout, cmd.Unforced = sid, "uid", "180", true
			out := action.Execute(w, guests, cmd, w.services[sid], true)
			require.Equal(t, test.want, w.acts())
			keepsRunning := test.isStubborn || test.plain
			require.Equal(t, keepsRunning, w.guests.running[sid])
			require.Equal(t, keepsRunning, out.Code == ha.ExitError)
		})
	}
}
