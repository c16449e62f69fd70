package hactl

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"

	"pveha/hactl/internal/metrics"
	"pveha/internal/errno"
	"pveha/internal/history"
	"pveha/internal/store"
	"pveha/node/counters"
)

// Exporter is the [cli.Exporter] of a real node.
type Exporter struct {
	FS        store.Store
	Node      string
	CountsDir string
	Corosync  string // the node's own copy of corosync.conf
	// EncoderDir has the encoder. If it is "", that lies beside the running program.
	EncoderDir string
}

// encoder is the program that has the library of Prometheus.
const encoder = "pve-ha-exposition"

// ClusterName implements [cli.Exporter].
func (e Exporter) ClusterName(ctx context.Context) string {
	if members, err := e.FS.Members(ctx); err == nil && members.Cluster != nil {
		return cmp.Or(members.Cluster.Name, e.Node)
	}
	data, _ := os.ReadFile(e.Corosync) // a node without a cluster has none
	if m := regexp.MustCompile(`(?m)^\s*cluster_name\s*:[ \t]*(\S+)`).FindSubmatch(data); m != nil {
		return string(m[1])
	}
	return e.Node
}

// Counts implements [cli.Exporter].
func (e Exporter) Counts(daemon history.Program) (*counters.Counts, error) {
	return counters.Read(e.CountsDir, daemon)
}

// Encode implements [cli.Exporter].
func (e Exporter) Encode(ctx context.Context, families []metrics.Family, format metrics.Format) ([]byte, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, fmt.Errorf("cannot find %s: %w", encoder, err)
	}
	input, err := json.Marshal(families)
	if err != nil {
		return nil, fmt.Errorf("cannot encode the metrics: %w", err)
	}
	var complaint strings.Builder
	cmd := exec.CommandContext(ctx, filepath.Join(cmp.Or(e.EncoderDir, filepath.Dir(self)), encoder), string(format))
	cmd.Stdin, cmd.Stderr = bytes.NewReader(input), &complaint
	text, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("cannot encode the metrics with %s: %s", cmd.Path, cmp.Or(strings.TrimSpace(complaint.String()), errno.Text(err)))
	}
	return text, nil
}
