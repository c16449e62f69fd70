package whatif_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/hactl/whatif"
	"pveha/internal/ha"
)

// figures are those of each node and of each of its four VMs, in GiB.
type figures struct {
	release8                 bool
	used, arc, size, inGuest int64
}

func (s *site) fill(f figures) {
	report := func(key, oldKey, row string, newColumns string) {
		s.rows[key] = row + newColumns
		if f.release8 {
			delete(s.rows, key)
			s.rows[oldKey] = row
		}
	}
	for i := range 12 {
		node, id := fmt.Sprint("node", i/4+1), fmt.Sprint(100+i)
		s.service(ha.SID("vm:"+id), node, fmt.Sprint("memory: ", f.size<<10))
		row := fmt.Sprintf("900::%d:1:8:0:0:%d:%d:0:0:1:1:0:0", s.now, int64(64)<<30, f.used<<30)
		report("pve-node-9.0/"+node, "pve2-node/"+node, row, fmt.Sprint(":0:", f.arc<<30))
		row = fmt.Sprintf("900:g:running:0:%d:1:0:%d:%d:1:0:0:0:0:0", s.now, f.size<<30, f.inGuest<<30)
		report("pve-vm-9.0/"+id, "pve2.3-vm/"+id, row, fmt.Sprint(":", f.size<<30))
	}
}

func TestMemoryEstimate(t *testing.T) {
	for name, c := range map[string]struct {
		figures
		after uint64
		kind  whatif.Kind
	}{
		"ZFS cache":                    {figures{used: 58, arc: 30, size: 6, inGuest: 6}, 40, ""},
		"ZFS cache on 8":               {figures{release8: true, used: 58, size: 6, inGuest: 6}, 70, whatif.Unsure},
		"guests that report less":      {figures{used: 52, size: 12, inGuest: 4}, 76, whatif.Memory},
		"guests that report less on 8": {figures{release8: true, used: 52, size: 12, inGuest: 4}, 76, whatif.Memory},
		"KSM":                          {figures{used: 36, size: 12, inGuest: 12}, 60, ""},
		"no reserve":                   {figures{used: 48, size: 8, inGuest: 8}, 64, whatif.LowMemory},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t, 3)
			s.fill(c.figures)
			r := s.fail("node1")
			require.Equal(t, c.after<<30, r.Nodes[0].UsedAfter)
			require.Equal(t, c.kind != whatif.Memory, r.Survived())
			require.ElementsMatch(t, r.Problems, s.drain(whatif.DrainRequest{}).Problems)
			require.Equal(t, c.kind == "", len(r.Problems) == 0)
			for _, p := range r.Problems {
				require.Equal(t, c.kind, p.Kind)
				require.Equal(t, c.kind == whatif.Memory, p.Name == "memory")
			}
		})
	}
}
