package agent

import (
	"path/filepath"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/guest"
	"pveha/internal/ha"
	"pveha/lrm/action"
	"pveha/pmxcfsio"
	"pveha/testbed/kit/fake"
)

var (
	_ guest.Files  = (*pmxcfsio.FS)(nil)
	_ action.Agent = (*Agent)(nil)
)

// journal collects what is logged.
type journal struct {
	mu    sync.Mutex
	lines []string
	seen  chan string // gets every line, if set
}

func (j *journal) log(e ha.Entry) {
	j.mu.Lock()
	line := string(e.Level) + " " + e.Text
	j.lines = append(j.lines, line)
	seen := j.seen
	j.mu.Unlock()
	if seen != nil {
		seen <- line
	}
}

func (j *journal) text() []string {
	j.mu.Lock()
	defer j.mu.Unlock()
	return append([]string(nil), j.lines...)
}

// machine is a machine under a directory, and an agent on it.
type machine struct {
	paths Paths
	files *fake.Files
	log   *journal
	agent *Agent
}

func newMachine(t testing.TB, change func(*Config)) *machine {
	t.Helper()
	root := t.TempDir()
	m := &machine{
		paths: Paths{
			Proc: filepath.Join(root, "proc"), Run: filepath.Join(root, "run"), Cgroup: filepath.Join(root, "cgroup"),
			Lock: filepath.Join(root, "lock"), Containers: filepath.Join(root, "lxc"),
		},
		files: &fake.Files{Text: map[string]string{}},
		log:   &journal{},
	}
	cfg := Config{Node: "node1", Files: m.files, Paths: m.paths, Log: m.log.log}
	if change != nil {
		change(&cfg)
		m.paths = cfg.Paths.withDefaults()
	}
	m.agent = New(cfg)
	require.NotNil(t, m.agent)
	return m
}
