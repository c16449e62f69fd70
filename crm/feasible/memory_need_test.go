package feasible

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
)

// reports is a cluster at the second 1000 with one guest configuration and some lines of usage data.
type reports struct {
	Source
	config string
	rows   map[string]string
}

func (reports) Now() ha.Epoch { return 1000 }

func (r reports) Read(string) ([]byte, error) {
	if r.config == "" {
		return nil, nil
	}
	return []byte(r.config), nil
}

func (r reports) UsageRows() (map[string][]string, error) {
	rows := map[string][]string{}
	for key, row := range r.rows {
		rows[key] = strings.Split(row, ":")
	}
	return rows, nil
}

func TestMemoryNeed(t *testing.T) {
	const stopped = "0:g:stopped:0:1000:1:U:9000:U"
	for name, test := range map[string]struct {
		sid         ha.SID
		row, config string
		want        int64
	}{
		"usage":                      {"vm:1", "60:g:running:0:1000:1:0:9000:700", "memory: 64", 700},
		"usage of the process":       {"vm:1", "60:g:running:0:1000:1:0:9000:700:0:0:0:0:0:0:800", "", 800},
		"last report of a lost node": {"ct:1", "60:g:running:0:750:1:0:9000:700", "", 700},
		"stopped VM":                 {"vm:1", stopped, "memory: 64", 64 << 20},
		"VM without a report":        {"vm:1", "", "memory: current=64", 64 << 20},
		"VM with the default":        {"vm:1", "", "cores: 1", 512 << 20},
		"VM with an invalid size":    {"vm:1", "", "memory: much", 512 << 20},
		"VM without a file":          {"vm:1", "", "", 0},
		"container without a report": {"ct:1", "", "memory: 131072", 0},
	} {
		t.Run(name, func(t *testing.T) {
			c := New(reports{config: test.config, rows: map[string]string{"pve-vm-9.0/1": test.row}})
			require.Equal(t, test.want, c.MemoryNeed(test.sid, "node1"))
		})
	}
}

func TestFreeMemory(t *testing.T) {
	for name, test := range map[string]struct {
		row   string
		free  int64
		known bool
	}{
		"recent":         {"1::990:0:4:0:0:9000:7000", 2000, true},
		"ZFS cache":      {"1::990:0:4:0:0:9000:7000:0:0:0:0:0:0:0:1500", 3500, true},
		"old":            {"1::900:0:4:0:0:9000:7000", 0, false},
		"unknown usage":  {"1::990:0:4:0:0:9000:U", 0, false},
		"unknown size":   {"1::990:0:4:0:0:U:7000", 0, false},
		"never reported": {"", 0, false},
	} {
		t.Run(name, func(t *testing.T) {
			free, known := New(reports{rows: map[string]string{"pve-node-9.0/node1": test.row}}).FreeMemory("node1")
			require.Equal(t, test.known, known)
			require.Equal(t, test.free, free)
		})
	}
}

func TestInNodeReport(t *testing.T) {
	for row, want := range map[string]bool{
		"60:g:running:0:995": true,
		"60:g:running:0:985": true,  // the node has sent its own line of this pass, and not yet those of its guests
		"60:g:running:0:900": false, // from its lost node
		"2:g:running:0:999":  false, // it has started since the line of the node
		"0:g:stopped:0:995":  false,
		"":                   false,
	} {
		c := New(reports{rows: map[string]string{"pve-node-9.0/node1": "1::995", "pve-vm-9.0/1": row}})
		require.Equal(t, want, c.InNodeReport("vm:1", "node1"), row)
	}
}
