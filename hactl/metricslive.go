package hactl

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"

	"pveha/hactl/monitor"
	"pveha/internal/errno"
	"pveha/internal/history"
	"pveha/node/store"
	"pveha/node/tally"
)

// LiveExporter is the [Exporter] of a real node.
type LiveExporter struct {
	FS        store.Store
	Node      string
	CountsDir string
	Corosync  string // the node's own copy of corosync.conf
}

// encoder is the program that has the library of Prometheus. It lies beside ha-manager.
const encoder = "pve-ha-exposition"

// ClusterName implements [Exporter].
func (e LiveExporter) ClusterName(ctx context.Context) string {
	if members, err := e.FS.Members(ctx); err == nil && members.Cluster != nil {
		return cmp.Or(members.Cluster.Name, e.Node)
	}
	data, _ := os.ReadFile(e.Corosync) // a node without a cluster has none
	if m := regexp.MustCompile(`(?m)^\s*cluster_name\s*:[ \t]*(\S+)`).FindSubmatch(data); m != nil {
		return string(m[1])
	}
	return e.Node
}

// Counts implements [Exporter].
func (e LiveExporter) Counts(daemon history.Program) (*tally.Counts, error) {
	return tally.Read(e.CountsDir, daemon)
}

// Encode implements [Exporter].
func (LiveExporter) Encode(ctx context.Context, families []monitor.Family, format monitor.Format) ([]byte, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, fmt.Errorf("cannot find %s: %w", encoder, err)
	}
	input, err := json.Marshal(families)
	if err != nil {
		return nil, fmt.Errorf("cannot encode the metrics: %w", err)
	}
	var complaint strings.Builder
	cmd := exec.CommandContext(ctx, filepath.Join(filepath.Dir(self), encoder), string(format))
	cmd.Stdin, cmd.Stderr = bytes.NewReader(input), &complaint
	text, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("cannot encode the metrics with %s: %s", cmd.Path, cmp.Or(strings.TrimSpace(complaint.String()), errno.Text(err)))
	}
	return text, nil
}

// publish replaces a file with the text, which failure may have prevented. If it cannot, it removes the
// file, as a collector would go on serving old metrics as new ones.
func publish(name string, text []byte, failure error) error {
	if target, err := filepath.EvalSymlinks(name); err == nil {
		name = target
	}
	if info, err := os.Lstat(name); err == nil && !info.Mode().IsRegular() {
		return fmt.Errorf("cannot replace %s: it is not a regular file", name)
	}
	if failure == nil {
		if err := replaceFile(name, text); err != nil {
			failure = fmt.Errorf("cannot write %s: %s", name, errno.Text(err))
		}
	}
	if failure != nil {
		_ = os.Remove(name) // if it stays, its time tells
	}
	return failure
}

// replaceFile writes a file that everybody can read. Until it is complete, it has a name that a collector ignores.
func replaceFile(name string, text []byte) error {
	file, err := os.CreateTemp(filepath.Dir(name), "."+filepath.Base(name)+".*.tmp")
	if err != nil {
		return err
	}
	defer func() { _ = os.Remove(file.Name()) }() // after the renaming there is none
	_, err = file.Write(text)
	if err := errors.Join(err, file.Chmod(0o644), file.Close()); err != nil {
		return err
	}
	return os.Rename(file.Name(), name)
}
