package whatif_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/hactl/ceph"
	"pveha/hactl/whatif"
	"pveha/internal/ha"
)

// cephCalls answers for Ceph with the same impact for the loss of node2, and keeps the questions.
type cephCalls struct {
	impact   ceph.Impact
	storages []map[string]ceph.Storage
}

func (c *cephCalls) judge(storages map[string]ceph.Storage, losses [][]string) []map[string]ceph.Impact {
	c.storages = append(c.storages, storages)
	impacts := make([]map[string]ceph.Impact, len(losses))
	for i, nodes := range losses {
		if nodes[0] == "node2" {
			impacts[i] = map[string]ceph.Impact{"ceph": c.impact}
		}
	}
	return impacts
}

// newCephSite has vm:101 on node1 with a disk on the storage "ceph", and vm:102 on a NAS.
func newCephSite(t *testing.T, storage string) *site {
	s := newSite(t, 3)
	s.files["storage.cfg"] = storage + "\nnfs: nas\n\tserver 192.0.2.9\n"
	s.files["ceph.conf"] = "[global]\n\tmon_host = 198.51.100.1 198.51.100.2 198.51.100.3\n"
	s.service("vm:101", "node1", "scsi0: ceph:vm-101-disk-0")
	s.service("vm:102", "node1", "scsi0: nas:102/vm-102-disk-0.raw")
	return s
}

func storageProblems(r *whatif.Report) (problems []whatif.Problem) {
	for _, p := range r.Problems {
		if p.Storage != "" {
			problems = append(problems, p)
		}
	}
	return problems
}

func TestCephDecidesAboutTheGuestsOnIt(t *testing.T) {
	for name, c := range map[string]struct {
		impact       ceph.Impact
		kind         whatif.Kind
		sid          ha.SID
		text, advice string
	}{
		"failure": {ceph.Impact{Failure: "too few copies", Advice: "Add one"}, whatif.NoStorage, "vm:101", "loses storage 'ceph': too few copies", "Add one"},
		"doubt":   {ceph.Impact{Doubt: "Ceph is silent"}, whatif.Unsure, "", "storage 'ceph' might block: Ceph is silent", "Repair what 'ceph status' reports"},
	} {
		t.Run(name, func(t *testing.T) {
			calls := &cephCalls{impact: c.impact}
			model := newCephSite(t, "rbd: ceph\n\tpool vms\n").model().WithRedundancy(calls.judge)
			reports, err := model.Each()
			require.NoError(t, err)
			_, err = model.Maintain("node2")
			require.NoError(t, err)
			require.Len(t, calls.storages, 1, "one call for all nodes")

			require.Empty(t, storageProblems(reports[0]))
			problems := storageProblems(reports[1])
			require.Len(t, problems, 1)
			require.Equal(t, c.advice, problems[0].Remedy.String())
			require.Equal(t, whatif.Problem{Kind: c.kind, SID: c.sid, Storage: "ceph", Text: c.text, Remedy: problems[0].Remedy}, problems[0])
			require.Equal(t, c.kind == whatif.Unsure, reports[1].AllRun())

			single, err := model.Fail("node2")
			require.NoError(t, err)
			require.Equal(t, reports[1], single)
		})
	}
}

func TestWhichStoragesAreExamined(t *testing.T) {
	for name, c := range map[string]struct {
		storage   string
		asked     *ceph.Storage
		unchecked bool
	}{
		"default pool":          {storage: "rbd: ceph\n", asked: &ceph.Storage{Pools: []string{"rbd"}}},
		"data pool":             {storage: "rbd: ceph\n\tpool a\n\tdata-pool b\n", asked: &ceph.Storage{Pools: []string{"a", "b"}}},
		"own monitors":          {storage: "rbd: ceph\n\tmonhost 198.51.100.2:6789\n", asked: &ceph.Storage{Pools: []string{"rbd"}}},
		"file system":           {storage: "cephfs: ceph\n\tfs-name f\n", asked: &ceph.Storage{IsCephFS: true, FileSystem: "f"}},
		"external Ceph":         {storage: "rbd: ceph\n\tmonhost 192.0.2.1 192.0.2.2 192.0.2.3\n"},
		"other Ceph on a node":  {storage: "rbd: ceph\n\tmonhost node3 192.0.2.2 192.0.2.3\n", unchecked: true},
		"LINSTOR":               {storage: "drbd: ceph\n\tcontroller 192.0.2.1\n", unchecked: true},
		"external GlusterFS":    {storage: "glusterfs: ceph\n\tserver 192.0.2.1\n"},
		"GlusterFS on the node": {storage: "glusterfs: ceph\n\tserver node1\n\tserver2 node2\n", unchecked: true},
		"unused LINSTOR":        {storage: "nfs: ceph\n\tserver 192.0.2.1\n\ndrbd: other\n"},
	} {
		t.Run(name, func(t *testing.T) {
			calls := &cephCalls{}
			r, err := newCephSite(t, c.storage).model().WithRedundancy(calls.judge).Fail("node2")
			require.NoError(t, err)
			if c.asked == nil {
				require.Empty(t, calls.storages)
			} else {
				require.Equal(t, []map[string]ceph.Storage{{"ceph": *c.asked}}, calls.storages)
			}
			problems := storageProblems(r)
			if !c.unchecked {
				require.Empty(t, problems)
				return
			}
			require.Len(t, problems, 1)
			require.Equal(t, whatif.UncheckedStorage, problems[0].Kind)
			require.Equal(t, "ceph", problems[0].Storage)
		})
	}
}

func TestCephIsNotAskedForStoppedGuests(t *testing.T) {
	s := newCephSite(t, "rbd: ceph\n")
	s.files["ha/resources.cfg"] = "vm: 101\n\tstate stopped\n\nvm: 102\n"
	calls := &cephCalls{}
	_, err := s.model().WithRedundancy(calls.judge).Each()
	require.NoError(t, err)
	require.Empty(t, calls.storages)
}
