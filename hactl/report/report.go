// Package report implements "ha-manager report", which collects what a bug report needs into one archive.
//
// It takes only sources that are known to have no passwords: the journal of a few units, the commands that hide them,
// and the text of the configuration as the history records it.
package report

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"time"

	"pveha/internal/store"
	"pveha/node/recorder"
)

// Machine is the node on which the command runs.
type Machine struct {
	Manager  string // the program ha-manager
	CrashDir string
	// Patience is how long a program may run. It has to exceed historyTimeout.
	Patience time.Duration
}

// Part is one file of the archive.
type Part struct {
	Name string
	Data []byte
	// Err is why the part is missing or incomplete.
	Err error
	// note is what else the table of contents says about it.
	note string
}

// historyFile is the only part that is no plain text.
const historyFile = "cluster.history"

// historyTimeout is how many seconds the export waits for another node.
const historyTimeout = "40"

// program is a part that a program prints. A process of its own may hang or crash without harm to the other parts.
type program struct {
	part    string
	command []string
}

func (m *Machine) programs(since time.Time) []program {
	journal := func(matches ...string) []string {
		return append([]string{"journalctl", "--no-pager", "--output=short-iso-precise", fmt.Sprintf("--since=@%d", since.Unix())}, matches...)
	}
	return []program{
		{historyFile, []string{m.Manager, "history", "--export", "-", "--timeout", historyTimeout}},
		{"doctor.txt", []string{m.Manager, "doctor", "--all"}},
		{"status.txt", []string{m.Manager, "status", "--verbose"}},
		{"watchdog.txt", []string{m.Manager, "watchdog", "status"}},
		{"fence-devices.txt", []string{m.Manager, "fence", "device", "list"}},
		{"fence-options.txt", []string{m.Manager, "fence", "options", "show"}},
		{"switch.txt", []string{"pve-ha-switch", "status"}},
		{"packages.txt", []string{"dpkg-query", "--list", "pve-ha*"}},
		{"pveversion.txt", []string{"pveversion", "-v"}},
		{"journal.txt", journal("--unit=pve-ha-*", "--unit=watchdog-mux", "--unit=corosync*", "--unit=pve-cluster")},
		{"kernel.txt", journal("--priority=warning", "_TRANSPORT=kernel")},
	}
}

// Collect returns all parts. read reads a file of the cluster, and since is the beginning of the journal.
func (m *Machine) Collect(ctx context.Context, since time.Time, read func(context.Context, string) ([]byte, error)) []Part {
	programs := m.programs(since)
	parts := make([]Part, len(programs))
	var running sync.WaitGroup
	for i, p := range programs {
		running.Go(func() { parts[i] = p.run(ctx, m.Patience) })
	}
	var files []Part
	for _, name := range []string{store.ResourcesFile, store.RulesFile, store.GroupsFile, store.PoliciesFile, store.DatacenterFile} {
		raw, err := read(ctx, name)
		files = append(files, Part{Name: "config/" + path.Base(name), Data: []byte(recorder.TextOf(name, raw)), Err: err})
	}
	running.Wait()
	return append(append(parts, files...), m.crashes()...)
}

func (m *Machine) crashes() (parts []Part) {
	entries, err := os.ReadDir(m.CrashDir)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		parts = append(parts, Part{Name: "crashes", Err: err})
	}
	for _, entry := range entries {
		if !entry.Type().IsRegular() {
			continue
		}
		trace, err := os.ReadFile(filepath.Join(m.CrashDir, entry.Name()))
		if err != nil || len(trace) > 0 { // a daemon that runs has an empty file
			parts = append(parts, Part{Name: "crashes/" + entry.Name(), Data: trace, Err: err})
		}
	}
	return parts
}

// quotation matches a message that goes on to quote a command line, or a line of a file that is not understood.
var quotation = regexp.MustCompile(`(` + strings.Join([]string{
	`command '[^\s']+ `, `execute cmd: \S+ `,
	`ignore (config )?line`, `line '`, `unknown property '`, `policies\.cfg(:| line )\d+`,
}, "|") + `).*`)

func withoutQuotations(text []byte) []byte {
	return quotation.ReplaceAll(text, []byte("$1[...]"))
}

// Write writes the parts as a compressed tar archive, after a table of contents.
func Write(out io.Writer, parts []Part, now time.Time) error {
	var contents bytes.Buffer
	for _, p := range parts {
		if p.Err != nil {
			fmt.Fprintln(&contents, p.Failure())
		} else {
			fmt.Fprintln(&contents, strings.TrimSpace(p.Name+" "+p.note))
		}
	}
	compressed := gzip.NewWriter(out)
	archive := tar.NewWriter(compressed)
	for _, p := range append([]Part{{Name: "contents.txt", Data: contents.Bytes()}}, parts...) {
		if p.Err != nil && len(p.Data) == 0 {
			continue
		}
		if err := archive.WriteHeader(&tar.Header{Name: p.Name, Mode: 0o600, Size: int64(len(p.Data)), ModTime: now.Truncate(time.Second)}); err != nil {
			return err
		}
		if _, err := archive.Write(p.Data); err != nil {
			return err
		}
	}
	return errors.Join(archive.Close(), compressed.Close())
}

// Failure returns the line about a part with an error.
func (p Part) Failure() string {
	return fmt.Sprintf("not collected: %s: %s", p.Name, strings.Join(strings.Fields(p.Err.Error()), " "))
}
