package drain_test

import (
	"context"
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/hactl/ceph"
	"pveha/hactl/drain"
	"pveha/hactl/snapshot"
	"pveha/hactl/whatif"
	"pveha/internal/store"
)

// troubledCeph is a cluster in which only Ceph objects, in each of its ways.
type troubledCeph struct {
	snapshot.Source
	drain.Predictor
	drain.Ceph
}

func (troubledCeph) Read(context.Context, string) ([]byte, error) { return nil, nil }

func (troubledCeph) KV(context.Context, string, string) ([]byte, error) { return nil, nil }

func (troubledCeph) Objections(whatif.Absence) ([]whatif.Problem, error) { return nil, nil }

func (troubledCeph) MayStop(context.Context, string) (ceph.Verdict, error) {
	checks := []ceph.Check{{Code: "OSD_DOWN", Text: "down"}, {Code: "OSD_FULL", Text: "full"}}
	return ceph.Verdict{Refusals: []string{"cannot spare mon.node2"}, Checks: checks}, errors.New("silence")
}

func TestNamesOfCephsObjections(t *testing.T) {
	var c troubledCeph
	s := &snapshot.Snapshot{Online: map[string]bool{"node2": true}}
	verdict, err := drain.Gate{Snapshot: s, Cluster: c, Predictor: c, Ceph: c}.Ask(t.Context(), whatif.Absence{Node: "node2"})
	require.NoError(t, err)
	texts := map[string]string{}
	for _, objection := range verdict.Objections {
		texts[objection.Name] = objection.Text
	}
	require.Equal(t, map[string]string{
		"":               "cannot spare mon.node2",
		"ceph:OSD_DOWN":  "down",
		"ceph:OSD_FULL":  "full",
		"ceph:no-answer": "it is not known whether the Ceph daemons of node2 may stop: silence",
	}, texts)
}

func TestUnreadableRecordClosesTheGate(t *testing.T) {
	for name, content := range map[string]string{"cut short": `{"version":1,"id":"no`, "empty": "", "no keys": "{}", "newer": `{"version":99}`} {
		t.Run(name, func(t *testing.T) {
			withCluster(t, 3, func(c *cluster) {
				c.says(0, "simulate --reboot node3")
				c.says(0, "status --check")
				c.do(func() { c.files[store.DrainFile] = content })
				c.says(1, "simulate --reboot node3", "it is not known whether another node is drained")
				c.says(3, "status --check", "HA UNKNOWN", "go-drain")
			})
		})
	}
}
