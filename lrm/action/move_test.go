package action_test

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/lrm/action"
)

// evacuator is an agent whose checks give the configured answers.
type evacuator struct {
	*agent
	disks                     action.DiskResult
	noSSH, noStop, noHandOver error
}

func (*evacuator) UsesStorage(ha.SID, []string) (bool, error)     { return true, nil }
func (e *evacuator) TestDisks(ha.SID, []string) action.DiskResult { return e.disks }
func (e *evacuator) CheckSSH(ha.SID, string) error                { return e.noSSH }
func (e *evacuator) CheckStop(ha.SID) error                       { return e.noStop }
func (e *evacuator) CheckHandOver(ha.SID, string, []string) error { return e.noHandOver }
func (e *evacuator) StopToMove(sid ha.SID) error                  { return e.Shutdown(sid, "normally") }

func (e *evacuator) KillToMove(sid ha.SID) error {
	return e.act("kill "+string(sid), e.shutdownErr, func() { delete(e.running, sid) })
}

func (e *evacuator) HandOver(sid ha.SID, target string) error {
	return e.act("hand-over "+string(sid), nil, func() { e.w.services[sid] = ha.ServiceConfig{Node: target} })
}

func TestMove(t *testing.T) {
	const sid = "vm:100"
	var (
		no          = errors.New("not possible")
		lost        = []string{"nas"}
		hung        = ha.Disk{Storage: "nas", Fault: "it hangs"}
		migration   = action.Command{State: ha.Migrate}
		relocation  = action.Command{State: ha.Relocate}
		liveForLink = action.Command{State: ha.Migrate, Evacuation: ha.LostLink}
		forLink     = action.Command{State: ha.Relocate, Evacuation: ha.LostLink}
		forStorage  = action.Command{State: ha.Relocate, Evacuation: ha.LostStorage, LostStorages: lost, DiskFault: hung}
		withdrawn   = action.Command{State: ha.Relocate, Evacuation: ha.LostStorage}
		unconfirmed = action.Command{State: ha.Relocate, LostStorages: lost}

		migrated   = []string{"agent migrate vm:100 node2"}
		relocated  = []string{"agent relocate vm:100 node2"}
		handedOver = []string{"agent hand-over vm:100"}
		shutDown   = []string{"agent shutdown vm:100 normally", "agent hand-over vm:100"}
		killed     = []string{"agent kill vm:100", "agent hand-over vm:100"}
	)
	for name, c := range map[string]struct {
		cmd     action.Command
		node    evacuator
		stopped bool
		want    []string // nil: it is left running
	}{
		"an administrator's migration never stops the VM": {cmd: migration, node: evacuator{noSSH: no}, want: migrated},
		"a relocation":                       {cmd: relocation, want: relocated},
		"a relocation without ssh":           {cmd: relocation, node: evacuator{noSSH: no}},
		"a relocation with a hanging volume": {cmd: relocation, node: evacuator{noStop: action.HangingVolumeError{Path: "/mnt/nas"}}},
		"a relocation with unknown volumes":  {cmd: relocation, node: evacuator{noStop: no}, want: relocated},
		"a migration with a hanging volume":  {cmd: migration, node: evacuator{noStop: action.HangingVolumeError{Path: "/mnt/nas"}}, want: migrated},
		"a lost link":                        {cmd: liveForLink, want: migrated},
		"a lost link without ssh":            {cmd: liveForLink, node: evacuator{noSSH: no}, want: shutDown},
		"without ssh and shared volumes":     {cmd: liveForLink, node: evacuator{noSSH: no, noHandOver: no}},
		"without ssh, and NFS hangs":         {cmd: liveForLink, node: evacuator{noSSH: no, noStop: no}},
		"offline with ssh and local disks":   {cmd: forLink, node: evacuator{noHandOver: no}, want: relocated},
		"offline with ssh, and NFS hangs":    {cmd: forLink, node: evacuator{noStop: no}},
		"stopped, without ssh":               {cmd: forLink, node: evacuator{noSSH: no}, stopped: true, want: handedOver},

		"a hung disk":                    {cmd: forStorage, node: evacuator{disks: action.DisksFail}, want: killed},
		"a disk that is idle again":      {cmd: forStorage, node: evacuator{disks: action.DisksUnknown}},
		"a disk that has just answered":  {cmd: forStorage, node: evacuator{disks: action.DisksWork}},
		"evidence that was withdrawn":    {cmd: withdrawn},
		"a stop that cannot be verified": {cmd: forStorage, node: evacuator{disks: action.DisksFail, noStop: no}},
		"a volume that cannot move":      {cmd: forStorage, node: evacuator{disks: action.DisksFail, noHandOver: no}},
		"killed by an earlier attempt":   {cmd: forStorage, stopped: true, want: handedOver},
		"stopped, with a local volume":   {cmd: forStorage, node: evacuator{disks: action.DisksFail, noHandOver: no}, stopped: true, want: relocated},

		"an older master, and an unknown disk": {cmd: unconfirmed},
		"a failed probe, and a working disk":   {cmd: unconfirmed, node: evacuator{disks: action.DisksWork}, want: relocated},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld()
			w.services[sid] = ha.ServiceConfig{Node: here}
			w.guests.running[sid] = !c.stopped
			c.node.agent = &w.guests
			c.cmd.SID, c.cmd.UID, c.cmd.Target = sid, "1", elsewhere
			out := action.Execute(w, &c.node, c.cmd, w.services[sid], true)
			require.Equal(t, c.want, w.acts())
			require.Equal(t, c.want != nil, out.Code == ha.ExitSuccess)
		})
	}
}

func TestGuestIsNotHandedOverAfterAFailedStop(t *testing.T) {
	for _, cmd := range []action.Command{
		{State: ha.Migrate, Evacuation: ha.LostLink},
		{State: ha.Relocate, Evacuation: ha.LostStorage, DiskFault: ha.Disk{Fault: "it hangs"}},
	} {
		w := newWorld()
		cmd.SID, cmd.UID, cmd.Target = "vm:100", "1", elsewhere
		w.services[cmd.SID] = ha.ServiceConfig{Node: here}
		w.guests.running[cmd.SID], w.guests.shutdownErr = true, errBroken
		out := action.Execute(w, &evacuator{agent: &w.guests, disks: action.DisksFail, noSSH: errBroken}, cmd, w.services[cmd.SID], true)
		require.Equal(t, ha.ExitError, out.Code)
		require.Equal(t, here, w.services[cmd.SID].Node)
	}
}

func TestHangingVolumeDoesNotPreventAStop(t *testing.T) {
	for _, cmd := range []action.Command{{SID: "vm:100", UID: "1", State: ha.RequestStop}, action.OwnStop("vm:100")} {
		w := newWorld()
		w.services[cmd.SID] = ha.ServiceConfig{Node: here}
		w.guests.running[cmd.SID] = true
		node := &evacuator{agent: &w.guests, noStop: action.HangingVolumeError{Path: "/mnt/nas"}}
		require.Equal(t, ha.ExitSuccess, action.Execute(w, node, cmd, w.services[cmd.SID], true).Code)
	}
}
