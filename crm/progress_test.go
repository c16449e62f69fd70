package crm

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/crm/fence"
)

// rackWithDisk is a rack whose master keeps its progress.
type rackWithDisk struct {
	*rack
	progress []byte
}

func (r *rackWithDisk) LoadProgress() ([]byte, error) { return r.progress, nil }
func (r *rackWithDisk) SaveProgress(text []byte)      { r.progress = text }
func (*rackWithDisk) BootID() string                  { return "boot" }

func (r *rackWithDisk) restart() { r.crm = New(r, r.config()) }

// loseQuorumOnce leaves the version of the membership as it is, like the loss of a QDevice's vote.
func (r *rackWithDisk) loseQuorumOnce() {
	r.quorate = false
	r.crm.observeNodes()
	r.quorate = true
}

func TestAbsenceAfterARestart(t *testing.T) {
	for name, tc := range map[string]struct {
		steps     func(*rackWithDisk)
		continues bool
	}{
		"at once": {steps: (*rackWithDisk).restart, continues: true},
		"the file is damaged": {steps: func(r *rackWithDisk) {
			r.progress = []byte("{")
			r.restart()
		}},
		"the old process has lost quorum": {steps: func(r *rackWithDisk) {
			r.loseQuorumOnce()
			r.restart()
		}},
		"the new process has lost quorum": {steps: func(r *rackWithDisk) {
			r.restart()
			r.loseQuorumOnce()
		}},
		"a process in between has lost quorum": {steps: func(r *rackWithDisk) {
			r.restart()
			r.loseQuorumOnce()
			r.restart()
		}},
	} {
		t.Run(name, func(t *testing.T) {
			r := &rackWithDisk{rack: newRack(t, fence.Config{})}
			r.restart()
			mustIterate(t, r.crm)
			r.setOnline(false)
			mustIterate(t, r.crm)
			mustIterate(t, r.crm)
			left, _ := r.crm.monitor.Watch.Absent("node3")

			tc.steps(r)
			mustIterate(t, r.crm)
			since, absent := r.crm.monitor.Watch.Absent("node3")
			require.True(t, absent)
			require.Equal(t, tc.continues, since == left)
		})
	}
}
