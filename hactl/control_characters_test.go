package hactl

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/stretchr/testify/require"

	"pveha/crm/fenceagent"
	"pveha/crm/pve"
	"pveha/hactl/cmdline"
	"pveha/hactl/internal/cli"
	"pveha/hactl/internal/metrics"
	"pveha/hactl/snapshot"
	"pveha/hactl/whatif"
	"pveha/internal/history"
	"pveha/internal/inert"
	"pveha/node"
	"pveha/node/counters"
	"pveha/pmxcfsio"
)

// hostile clears the screen, sets the title, turns the direction of writing and goes back to the
// begin of the line. MARK shows that it was printed at all.
const hostile = "MARK\x1b[2J\x1b]0;x\a\u009b2J\u202e\x7f\b\r"

// hostileFiles has files in which § stands for a text. Each is tried with the others as in a
// healthy cluster.
var hostileFiles = map[string][]string{
	"ha/resources.cfg": {"vm: 100\n\tcomment §\n\tgroup g§\n\tkey§ 1\n\nvm: 101\n\tstate §\n\nvm§: 1§\n\n§\n", "vm: 100\n\tcomment %§\n\n"},
	"ha/groups.cfg":    {"group: g1\n\tnodes node1\n\tcomment %§\n\ngroup: h§\n\tnodes n§\n\ngroup: i1\n\tnodes node1\n\tcomment §\n"},
	"ha/rules.cfg": {
		"node-affinity: r1\n\tnodes node1\n\tresources vm:100\n\tcomment %§\n\nnode-affinity: s1\n\tnodes node1\n\tresources vm:1§\n\tcomment §\n",
		"node-affinity: r§\n\tnodes n§\n\tresources vm:100\n\n§: s\n\nnode-affinity: t1\n\tnodes node1\n\tresources vm:100\n\t§ §\n",
	},
	"ha/fence.cfg":         {"device d§ fence_§ ip=§\nconnect d§ node=node2 §=1\nconnect d§ node=n§ plug=1\n", "§\n"},
	"ha/fence-options.cfg": {"delay: §\n§: 1\n"},
	"ha/crm_commands":      {"migrate vm:100 §\n§\nenable-node-maintenance §\n"},
	"datacenter.cfg":       {"fencing: §\ncrs: ha=§\nha: shutdown_policy=§\n§\n"},
	"corosync.conf":        {"totem {\n token: §\n}\nnodelist {\n node {\n  name: §\n  quorum_votes: §\n }\n}\nquorum {\n §: 1\n}\n", "§"},
	"storage.cfg":          {"dir: s§\n\tpath /§\n\tnodes §\n\n§: t\n"},

	"nodes/node1/qemu-server/100.conf": {"name: §\nlock: §\nscsi0: s§:disk\nnet0: virtio,bridge=§\nhostpci0: mapping=§\nmemory: §\n"},
	"nodes/node2/lrm_status": {
		`{"mode":"\§","state":"\§","release":"\§","timestamp":NOW,"bridges":["\§"],"\§":"\§","results":{"\§":{"sid":"\§","state":"\§","exit_code":1}}}`, "{§",
		`{"mode":"active","state":"active","timestamp":NOW,"roll_call":{"awaits":["\§"]},"guests":{"vm:\§":{"role":"stray","state":"\§"},"vm:100":{"role":"\§"}}}`,
	},
	"ha/manager_status": {
		`{"master_node":"\§","timestamp":NOW,"node_status":{"node1":"online","node2":"\§","\§":"online"},"\§":1,"service_status":{` +
			`"vm:100":{"node":"node1","state":"\§","target":"\§","cmd":["\§","\§"],"failed_nodes":["\§"],"maintenance_node":"\§"},` +
			`"vm:101":{"node":"\§","state":"started"},"vm:\§":{"node":"node2","state":"migrate","target":"\§"}}}`,
		`{"master_node":"node1","timestamp":NOW,"node_status":{"node1":"online","node2":"fence"},"disarm":{"mode":"\§","state":"\§"},` +
			`"fencing":{"node2":{"by":"\§","device":"\§","error":"\§","step":"\§","time":1}},` +
			`"proofs":{"confirmed":{"node2":{"by":"\§","time":1}},"waiting":["\§"]},"service_status":{"vm:100":["\§"]}}`,
		"{§",
	},
}

// hostileCluster is a directory that looks like the mount of a cluster, whose fence agent fails with a text.
type hostileCluster struct {
	t    *testing.T
	root string
	env  cli.Env
	text string
}

func newHostileCluster(t *testing.T, text string) *hostileCluster {
	c := &hostileCluster{t: t, root: t.TempDir(), text: text}
	require.NoError(t, os.Symlink("nodes/node1", filepath.Join(c.root, "local")))
	agents := t.TempDir()
	script := "#!/bin/sh\n[ \"$*\" = '-o metadata' ] && exec \"$0.real\" \"$@\"\ncat \"$0.says\" >&2\nexit 1\n"
	agent, err := filepath.Abs("../crm/fenceagent/testdata/fence_test")
	require.NoError(t, err)
	require.NoError(t, os.Symlink(agent, filepath.Join(agents, "fence_test.real")))
	require.NoError(t, os.WriteFile(filepath.Join(agents, "fence_test.says"), []byte("ERROR: "+text+" end\n"), 0o600))
	require.NoError(t, os.WriteFile(filepath.Join(agents, "fence_test"), []byte(script), 0o700))
	fs, err := pmxcfsio.New(pmxcfsio.Config{Root: c.root})
	require.NoError(t, err)
	c.env = NewEnv(NodeConfig{FS: node.Pmxcfs{FS: fs}, Node: "node1", Root: true, HistoryDir: t.TempDir()})
	c.env.Agents, c.env.Watchdog = &fenceagent.Runner{Dirs: []string{agents}}, &idleDog{settings: "WATCHDOG_MODULE=" + text}
	c.env.Exporter = plainExporter{}
	c.env.NewPredictor = func(ctx context.Context, s *snapshot.Snapshot) (cli.Predictor, error) {
		master, err := pve.New(pve.Config{Config: node.Config{Node: "node1", Files: node.Pmxcfs{FS: fs}}})
		if err != nil {
			return nil, err
		}
		context.AfterFunc(ctx, master.Close)
		return whatif.New(s, master)
	}
	return c
}

// plainExporter prints the metrics as it gets them.
type plainExporter struct{}

func (plainExporter) ClusterName(context.Context) string { return "lab" }

func (plainExporter) Counts(history.Program) (*counters.Counts, error) { return nil, os.ErrNotExist }

func (plainExporter) Encode(_ context.Context, families []metrics.Family, _ metrics.Format) ([]byte, error) {
	return fmt.Append(nil, families), nil
}

// write writes a file with the text in the place of §, after a percent sign as in a comment, and after
// a backslash as in JSON.
func (c *hostileCluster) write(name, content string) {
	quoted, err := json.Marshal(c.text)
	require.NoError(c.t, err)
	content = strings.NewReplacer(
		`\§`, string(quoted[1:len(quoted)-1]), "%§", url.PathEscape(c.text), "§", c.text, "NOW", fmt.Sprint(c.env.Clock.Now().Unix()),
	).Replace(content)
	require.NoError(c.t, os.MkdirAll(filepath.Dir(filepath.Join(c.root, name)), 0o700))
	require.NoError(c.t, os.WriteFile(filepath.Join(c.root, name), []byte(content), 0o600))
}

// each calls try for each of hostileFiles.
func (c *hostileCluster) each(try func(file string)) {
	const lrm = `{"mode":"active","state":"active","timestamp":NOW,"results":{}}`
	healthy := map[string]string{
		".version": `{"starttime":1,"clinfo":1,"vmlist":1}`,
		".vmlist":  `{"version":1,"ids":{"100":{"node":"node1","type":"qemu","version":1},"101":{"node":"node2","type":"qemu","version":1}}}`,
		".members": `{"nodename":"node1","version":1,"cluster":{"name":"lab","version":1,"nodes":3,"quorate":1},` +
			`"nodelist":{"node1":{"id":1,"online":1},"node2":{"id":2,"online":1},"node3":{"id":3,"online":1}}}`,
		"ha/manager_status": `{"master_node":"node1","timestamp":NOW,"node_status":{"node1":"online","node2":"online","node3":"online"},` +
			`"service_status":{"vm:100":{"node":"node1","state":"started","uid":"a"},"vm:101":{"node":"node2","state":"started","uid":"b"}}}`,
		"ha/resources.cfg": "vm: 100\n\nvm: 101\n", "ha/fence.cfg": "device d fence_test ip=1\nconnect d node=node2 plug=1\n",
		"nodes/node1/lrm_status": lrm, "nodes/node2/lrm_status": lrm, "nodes/node3/lrm_status": lrm,
	}
	for name, content := range healthy {
		c.write(name, content)
	}
	for _, name := range slices.Sorted(maps.Keys(hostileFiles)) {
		for _, content := range hostileFiles[name] {
			c.write(name, content)
			try(name)
		}
		c.write(name, healthy[name])
	}
}

func (c *hostileCluster) call(terminal cmdline.Terminal, args ...string) answer {
	var out, problems strings.Builder
	stdio := Stdio{Out: &out, Err: &problems, Terminal: terminal, Getenv: func(string) string { return "C.UTF-8" }}
	ctx, cancel := context.WithCancel(c.t.Context())
	defer cancel()
	exit := Run(ctx, c.env, stdio, args)
	return answer{out.String(), problems.String(), exit}
}

// readingCalls returns a call of each command that only reads, and one for each other form of its output.
func readingCalls() (calls [][]string) {
	for i := range program.Commands {
		c := &program.Commands[i]
		if _, reads := c.Action.(cli.Reader); !reads {
			continue
		}
		args := callOf(c)
		switch c.Words {
		case "history":
			args = append(args, "--local")
		case "simulate":
			args = []string{c.Words, "--fail", "node1"}
		}
		calls = append(calls, args)
		for _, form := range []string{"json=1", "verbose=1", "check=1", "output-format=json", "output-format=yaml"} {
			if name, _, _ := strings.Cut(form, "="); c.Option(name) != nil {
				calls = append(calls, append(slices.Clone(args), "--"+form))
			}
		}
	}
	return calls
}

func requireInert(t *testing.T, text string, about ...any) {
	t.Helper()
	require.True(t, utf8.ValidString(text) && !strings.ContainsFunc(text, inert.Active), "%v: %q", about, text)
}

func TestUserTextIsInertInTerminal(t *testing.T) {
	c, shown := newHostileCluster(t, "\xff\x9b"+hostile), map[string]bool{}
	c.each(func(file string) {
		for _, args := range readingCalls() {
			call := strings.Join(args, " ")
			a := c.call(screenOf{}, args...)
			requireInert(t, a.stdout+a.stderr, file, call)
			if strings.Contains(call, "json") && a.stdout != "" {
				require.True(t, json.Valid([]byte(a.stdout)), "%s, %s: %s", file, call, a.stdout)
			}
			if strings.Contains(a.stdout+a.stderr, "MARK") {
				shown[call], shown[file] = true, true
			}
		}
		keys := make(chan byte, 1)
		keys <- 'q'
		screen := c.call(screenOf{keys: keys, released: new(bool)}, "status", "--watch").stdout
		require.True(t, strings.HasPrefix(screen, screenEnter+screenHome), "%q", screen)
		own := strings.NewReplacer(screenEnter, "", screenLeave, "", screenHome, "", screenEOL, "\n", screenEOS, "")
		requireInert(t, own.Replace(screen), file, "watch")
	})
	for _, what := range []string{
		"config", "groupconfig", "rules config", "status", "status --json=1", "lint", "explain vm:100", "fence status", "fence test node2",
		"doctor", "metrics",
		"ha/resources.cfg", "ha/groups.cfg", "ha/rules.cfg", "ha/manager_status", "nodes/node2/lrm_status", "datacenter.cfg",
	} {
		require.True(t, shown[what], "the text has not come through %s", what)
	}
}

func TestJSONKeepsControlCharacters(t *testing.T) {
	c := newHostileCluster(t, hostile+"end")
	c.each(func(string) {})
	c.write("ha/rules.cfg", "node-affinity: r1\n\tnodes node1\n\tresources vm:100\n\tcomment %§\n")
	var rules []struct{ Comment string }
	piped := c.call(nil, "rules", "config", "--output-format", "json").stdout
	require.NoError(t, json.Unmarshal([]byte(piped), &rules))
	require.Equal(t, hostile+"end", rules[0].Comment)
	requireInert(t, strings.ReplaceAll(piped, "\x7f", ""))
	require.Contains(t, c.call(nil, "rules", "config", "--output-format", "yaml").stdout, `\x9B2J\u202E`)
	requireInert(t, c.call(nil, "config").stdout)
}

func TestLineFeedAddsNoLineToTheStatus(t *testing.T) {
	c := newHostileCluster(t, "x\nforged")
	c.each(func(file string) {
		require.NotContains(t, c.call(nil, "status").stdout, "\nforged", file)
	})
	c.write("nodes/node2/lrm_status", `{"mode":"\§","state":"active","timestamp":NOW}`)
	require.Contains(t, c.call(nil, "status").stdout, `x\u000aforged`)
}
