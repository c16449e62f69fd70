package historyquery

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
	_ "time/tzdata" // the machine may have no zones

	"github.com/stretchr/testify/require"

	"pveha/hactl/timeline"
	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/internal/when"
	"pveha/node/recorder"
	"pveha/testbed/kit/await"
)

// fakeSSH stands in for ssh, and is all that is on the PATH. It runs the script that is named after the host.
const fakeSSH = `#!/bin/sh
here=${0%/*}
for word; do case $word in root@*) host=${word#root@};; esac; done
echo "$*" >"$here/$host.call"
PATH=/usr/bin:/bin
. "$here/$host.sh"
`

func inBerlin(tb testing.TB, wall string) time.Time {
	tb.Helper()
	zone, err := time.LoadLocation("Europe/Berlin")
	require.NoError(tb, err)
	at, err := time.ParseInLocation(time.DateTime, wall, zone)
	require.NoError(tb, err)
	return at
}

// bed is node1 with a running LRM. It is its own clock.
type bed struct {
	t       *testing.T
	now     time.Time
	onSleep func() error
	machine Machine
	ssh     string // the directory of fakeSSH
	lrm     *recorder.Recorder
	events  int
	peers   []Peer
}

func newBed(t *testing.T) *bed {
	b := &bed{t: t, now: inBerlin(t, "2026-07-01 20:00:00"), ssh: t.TempDir()}
	t.Setenv("PATH", b.ssh)
	require.NoError(t, os.WriteFile(filepath.Join(b.ssh, "ssh"), []byte(fakeSSH), 0o755))
	b.machine = Machine{Node: "node1", Dir: t.TempDir(), Clock: b, Peers: func(context.Context) ([]Peer, error) {
		return append([]Peer{{Name: "node1"}}, b.peers...), nil
	}}
	return b
}

func (b *bed) Now() time.Time { return b.now }

func (b *bed) Sleep(_ context.Context, d time.Duration) error {
	b.now = b.now.Add(d)
	return b.onSleep()
}

func (b *bed) at(wall string) *bed {
	b.now = inBerlin(b.t, "2026-07-"+wall)
	return b
}

func (b *bed) record(events ...history.Event) {
	if b.lrm == nil {
		b.lrm, b.events = recorder.Open(recorder.Config{Dir: b.machine.Dir, Source: "node1/lrm", Now: b.Now, Patience: await.Limit}), 1
		b.t.Cleanup(b.lrm.Close)
	}
	for _, e := range events {
		b.lrm.Record(e)
	}
	b.events += len(events)
	await.True(b.t, "the record", func() bool {
		read, _ := recorder.Read(b.machine.Dir, recorder.Filter{})
		return len(read) == b.events
	})
}

// answers lets a node answer with a script.
func (b *bed) answers(number int, script string) {
	require.NoError(b.t, os.WriteFile(fmt.Sprintf("%s/192.0.2.%d.sh", b.ssh, number), []byte(script), 0o644))
}

// has lets a node answer with events of its LRM, which happen now unless they say otherwise.
func (b *bed) has(number int, events ...history.Event) {
	for i := range events {
		if e := &events[i]; e.By == "" {
			e.Seq, e.Time, e.By = uint64(i+10), history.At(b.now), history.SourceOf(fmt.Sprint("node", number), history.LRM)
		}
	}
	path := fmt.Sprintf("%s/export%d", b.ssh, number)
	require.NoError(b.t, save(path, events))
	b.answers(number, "echo 'a greeting from .bashrc'; cat "+path)
}

func (b *bed) asked(number int) string {
	call, _ := os.ReadFile(fmt.Sprintf("%s/192.0.2.%d.call", b.ssh, number))
	return strings.TrimSpace(string(call))
}

func (b *bed) run(r Request) (out, notes string) {
	var stdout, stderr bytes.Buffer
	r.Out, r.Err = &stdout, &stderr
	require.NoError(b.t, b.machine.Run(b.t.Context(), r))
	return stdout.String(), stderr.String()
}

func (b *bed) report(r Request) (report Report) {
	r.JSON = true
	out, notes := b.run(r)
	require.Empty(b.t, notes)
	require.NoError(b.t, json.Unmarshal([]byte(out), &report))
	return report
}

func (b *bed) whats(r Request) string {
	var words []string
	for _, l := range b.report(r).Lines {
		words = append(words, string(l.What))
	}
	return strings.Join(words, " ")
}

func (b *bed) stretch(since, until string) TimeRange {
	s, err := when.ParseStretch(since, until, b.now)
	require.NoError(b.t, err)
	return TimeRange(s)
}

func peer(number int) Peer {
	return Peer{Name: fmt.Sprint("node", number), Address: fmt.Sprint("192.0.2.", number)}
}

// view has node1 and node2.
func view(second bool) history.Event {
	return history.Event{Kind: history.KindView, View: &history.View{Files: true, Quorate: true, Nodes: map[string]history.Member{
		"node1": {Online: true}, "node2": {Online: second, Address: "192.0.2.2"},
	}}}
}

func master(node string) history.Event { return history.Event{Kind: history.KindMaster, Node: node} }

func link(name string) history.Event {
	return history.Event{Kind: history.KindLink, Link: &history.Link{Name: name}}
}

func recovered(sid ha.SID) history.Event {
	return history.Event{Kind: history.KindService, SID: sid, ServiceChange: &history.ServiceChange{
		From: history.Entry{State: ha.Fence, Node: "node2"}, To: history.Entry{State: ha.Started, Node: "node1"},
	}}
}

func night(t *testing.T) *bed {
	b := newBed(t)
	b.record(view(true), history.Event{Kind: history.KindFile, File: &history.File{Name: "ha/rules.cfg"}})
	b.at("02 03:12:11").record(view(false))
	b.at("02 03:13:56").record(recovered("vm:100"), recovered("ct:1100"))
	b.at("02 08:00:00").record(master("node3"))
	return b.at("02 09:00:00")
}

func TestText(t *testing.T) {
	b := newBed(t)
	out, notes := b.run(Request{})
	require.Empty(t, out)
	require.Equal(t, "nothing is recorded: the daemons of this stack write to "+b.machine.Dir+" unless HISTORY_MAX_SIZE is 0\n", notes)

	b.record(view(true))
	b.at("02 03:12:11").record(view(false), master("\x1b[2J\n\u009b\u202eé"))
	out, notes = b.run(Request{})
	require.Empty(t, notes)
	require.Equal(t, `Wed 2026-07-01 CEST
20:00:00 the record of node1 begins

Thu 2026-07-02 CEST
03:12:11 node2 lost
03:12:11 \u001b[2J\u000a\u009b\u202eé is the master
`, out)
	out, _ = b.run(Request{JSON: true})
	require.Contains(t, out, `"node": "\u001b[2J\n\u009b\u202eé"`)
	require.Contains(t, out, `"time": "2026-07-02T03:12:11+02:00"`)
	require.Contains(t, out, `"unasked": []`)
}

func TestSelection(t *testing.T) {
	b := night(t)
	require.Equal(t, "begin lost moved moved master", b.whats(Request{}))
	require.Equal(t, "lost moved moved", b.whats(Request{TimeRange: b.stretch("03:00", "03:13")}))
	require.Equal(t, "lost moved", b.whats(Request{Subject: "vm:100"}))
	require.Equal(t, b.report(Request{Subject: "vm:100"}), b.report(Request{Subject: "100"}))
	require.Equal(t, "moved", b.whats(Request{Subject: "100", TimeRange: b.stretch("03:13", "")}))
	require.Equal(t, "lost moved", b.whats(Request{Subject: "1100", Why: true, TimeRange: b.stretch("03:13", "")}))
	require.Equal(t, "master", b.whats(Request{Subject: "node3"}))
	for want, r := range map[string]Request{
		"nothing is recorded about a resource or node 'vm:10'\n":              {Subject: "vm:10"},
		"nothing is recorded about a resource or node 'node2' in that time\n": {Subject: "node2", TimeRange: b.stretch("03:30", "")},
		"no move of vm:100 is recorded in that time\n":                        {Subject: "vm:100", Why: true, TimeRange: b.stretch("", "03:12")},
		"nothing is recorded in that time\n":                                  {TimeRange: b.stretch("10m", "")},
	} {
		out, notes := b.run(r)
		require.Empty(t, out)
		require.Equal(t, want, notes)
	}

	b.lrm.Close()
	b.at("05 09:00:00")
	require.Equal(t, "gap", b.whats(Request{TimeRange: b.stretch("1h", "")}), "it reaches into the stretch")
	require.Equal(t, "gap", b.whats(Request{Subject: "vm:10"}), "it may hide the answer")
}

func TestOtherNodes(t *testing.T) {
	b := night(t)
	for number := 2; number <= 8; number++ {
		b.peers = append(b.peers, peer(number))
	}
	b.peers[0].KnownHosts = "/etc/pve/nodes/node2/ssh_known_hosts"
	b.peers = append(b.peers, Peer{Name: "node9"}, Peer{Name: "-oProxyCommand=x", Address: "192.0.2.9"}, Peer{Name: "nodeA", Address: "fe80::1%;x"})
	cloned := master("told twice")
	cloned.By, cloned.Time = "node1/lrm", history.At(b.now)
	b.has(2, link("eno1"), cloned)
	// The texts are those of OpenSSH 9, and of ha-manager, see hactl/run.go.
	b.answers(3, `printf 'a banner\nssh: connect to host 192.0.2.3 port 22: No route to host\r\n' >&2; exit 255`)
	b.answers(4, `printf "ERROR: unknown command 'ha-manager history'\nUSAGE: ha-manager <COMMAND> [ARGS] [OPTIONS]\n" >&2; exit 255`)
	b.answers(5, `printf 'ipcc_send_rec[1] failed: Connection refused\nUnable to load access control list: Connection refused\n' >&2; exit 111`)
	b.answers(6, `echo hello`)
	b.answers(7, `exec yes`)
	b.answers(8, `head -n 2 `+b.ssh+`/export2; exit 255`)
	defer func(old int64) { answerBytes = old }(answerBytes)
	answerBytes = 1 << 20

	require.Equal(t, "master", b.whats(Request{Local: true, TimeRange: b.stretch("2h", "")}))
	require.Empty(t, b.asked(2))
	require.Equal(t, "master link", b.whats(Request{TimeRange: b.stretch("2h", "now")}))
	require.Equal(t, "-e none -T -o BatchMode=yes -o HostKeyAlias=node2 -o ConnectTimeout=3"+
		" -o UserKnownHostsFile=/etc/pve/nodes/node2/ssh_known_hosts -o GlobalKnownHostsFile=none"+
		" -- root@192.0.2.2 ha-manager history --local --export - --brief --since 2026-07-02T04:00:00.000Z --until 2026-07-02T07:05:00.000Z", b.asked(2))
	_, notes := b.run(Request{})
	require.Equal(t, `the record of -oProxyCommand=x is missing: that is not a valid node name
the record of node3 is missing: ssh: connect to host 192.0.2.3 port 22: No route to host
the record of node4 is missing: it runs the Perl stack, or a release without history
the record of node5 is missing: it runs the Perl stack, or a release without history
the record of node6 is missing: its answer is no record
the record of node7 is missing: it has more than 1 MiB: ask for a shorter time with --since
the record of node8 is missing: ssh has failed: exit status 255
the record of node9 is missing: its address is not known
the record of nodeA is missing: "fe80::1%;x" is no IP address
`, notes)
	require.Empty(t, b.asked(9))
}

// Each answers only when the other has been asked.
func TestNodesAreAskedAtOnce(t *testing.T) {
	b := night(t)
	b.peers = []Peer{peer(2), peer(3)}
	for number, other := range map[int]int{2: 3, 3: 2} {
		b.has(number, link("eno1"))
		b.answers(number, fmt.Sprintf(`until [ -e $here/192.0.2.%d.call ]; do sleep 0.01; done; cat $here/export%d`, other, number))
	}
	require.Equal(t, "link link", b.whats(Request{TimeRange: b.stretch("1m", "")}))
}

func TestNodeThatHangs(t *testing.T) {
	b := night(t)
	b.peers = []Peer{peer(2)}
	b.answers(2, "exec sleep 600")
	defer func(old time.Duration) { answerTime = old }(answerTime)
	answerTime = 50 * time.Millisecond
	require.Equal(t, []Unasked{{"node2", "it has not answered within 50ms: ask for a shorter time with --since"}}, b.report(Request{}).Unasked)
}

func TestPmxcfsHangs(t *testing.T) {
	b := night(t)
	b.record(history.Event{Kind: history.KindView, View: &history.View{}})
	b.has(2, link("eno1"))
	defer func(old time.Duration) { membersLimit = old }(membersLimit)
	membersLimit = time.Millisecond
	b.machine.Peers = func(ctx context.Context) ([]Peer, error) {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	require.Contains(t, b.whats(Request{TimeRange: b.stretch("1m", "")}), "link")
}

func TestExport(t *testing.T) {
	b := night(t)
	b.peers = []Peer{peer(2), {Name: "node3"}}
	b.has(2, link("eno1"))
	dir := t.TempDir()
	path := filepath.Join(dir, "night")
	kinds := func(data []byte) (kinds []history.Kind) {
		events, err := recorder.Decode(bytes.NewReader(data), recorder.Filter{})
		require.NoError(t, err)
		for _, e := range events {
			kinds = append(kinds, e.Kind)
		}
		return kinds
	}
	for _, done := range []string{"wrote", "replaced"} {
		_, notes := b.run(Request{Export: path, TimeRange: b.stretch("2h", "")})
		require.Equal(t, "the record of node3 is missing: its address is not known\n"+done+" "+path+": 5 events\n", notes)
	}
	require.NotContains(t, b.asked(2), "--brief")
	saved, err := os.ReadFile(path)
	require.NoError(t, err)
	require.Equal(t, []history.Kind{"start", "view", "file", "master", "link"}, kinds(saved))
	out, _ := b.run(Request{Export: "-", Local: true, Brief: true, TimeRange: b.stretch("2h", "")})
	require.Equal(t, []history.Kind{"start", "view", "master"}, kinds([]byte(out)))

	fails := func(r Request) error {
		r.Local, r.Err = true, &bytes.Buffer{}
		return b.machine.Run(t.Context(), r)
	}
	require.EqualError(t, fails(Request{Export: path + "/x"}), "cannot write "+path+"/x: Not a directory")
	require.EqualError(t, fails(Request{Export: dir}), "cannot write "+dir+": Is a directory")
	require.EqualError(t, fails(Request{Export: path, TimeRange: b.stretch("", "9d")}), "nothing is recorded, so "+path+" was not written")
	require.Error(t, save(path, []history.Event{{Round: []byte("{")}}))
	kept, err := os.ReadFile(path)
	require.NoError(t, err)
	require.Equal(t, saved, kept)
	left, err := os.ReadDir(dir)
	require.NoError(t, err)
	require.Len(t, left, 1)
}

func TestFollow(t *testing.T) {
	b := night(t).at("02 08:30:00")
	b.peers = []Peer{peer(2)}
	b.has(2)
	command := history.CommandEvent("migrate vm:100 node2")
	issued := history.CommandEvent("migrate vm:100 node2")
	issued.Command.Issuer = "alice@pve on node2"
	early := master("node1")
	script := map[int]func(){
		1: func() { b.record(command) },
		3: func() { b.has(2, issued) }, // its cause comes later
		10: func() {
			early.By, early.Time = "node2/crm", history.At(b.now.Add(-2*time.Second))
			b.record(master("node1"))
		},
		20:  func() { b.has(2, early, link("eno1")) }, // the line has moved, and only node2 knows of the link
		90:  func() { b.answers(2, "echo refused >&2; exit 255"); b.record(link("eno2")) },
		91:  func() { b.record(link("eno2")) },
		99:  b.lrm.Close,
		110: func() { b.now = b.now.Add(3 * time.Hour) },
		120: func() { b.now = b.now.Add(3 * time.Hour) },
	}
	seconds := 0
	b.onSleep = func() error {
		seconds++
		if script[seconds] != nil {
			script[seconds]()
		} else if seconds > 125 {
			return errors.New("interrupted")
		}
		return nil
	}
	out, notes := b.run(Request{Follow: true, JSON: true})
	var reported []string
	for text := range strings.Lines(out) {
		var l timeline.Line
		require.NoError(t, json.Unmarshal([]byte(text), &l))
		reported = append(reported, strings.TrimSpace(fmt.Sprint(l.Time.Format(time.TimeOnly), " ", l.What, " ", l.Node, " ", l.Issuer)))
	}
	require.Equal(t, []string{
		"08:00:00 master node3", "08:30:01 command node2 alice@pve on node2", "08:30:10 master node1", "08:30:20 link node2",
		"08:31:30 link node1", "08:31:31 link node1", "08:31:39 gap node1",
	}, reported)
	require.Equal(t, "the record of node2 is missing: refused\n", notes)
}

func TestIssuer(t *testing.T) {
	proc := t.TempDir()
	process := func(pid, parent int, title string) {
		dir := filepath.Join(proc, fmt.Sprint(pid))
		require.NoError(t, os.Mkdir(dir, 0o755))
		require.NoError(t, os.WriteFile(dir+"/cmdline", []byte(title), 0o644))
		require.NoError(t, os.WriteFile(dir+"/stat", fmt.Appendf(nil, "%d (a) S 7 (b) S %d 0 0\n", pid, parent), 0o644))
	}
	process(10, 1, "pvedaemon worker\x00")
	process(11, 10, "task UPID:node1:0000000B:1000A1B2C:6740F000:migrateall::root@pam:")
	process(12, 11, "task UPID:node1:0000000C:000A1B2C:6740F000:hamigrate:100:alice@pve!ci:\x00\x00")
	process(13, 12, "sh\x00-c\x00ha-manager migrate vm:100 node2\x00")
	process(14, 10, "grep\x00task UPID:node1:0000000C:000A1B2C:6740F000:hamigrate:100:bob@pve:\x00")
	process(15, 15, "")
	for pid, want := range map[int]string{11: "root@pam", 13: "alice@pve!ci", 14: "", 15: "", 16: ""} {
		require.Equal(t, want, taskUser(proc, pid), pid)
	}

	// Perl sets the title of a task in this way.
	task := exec.Command("sleep", "600")
	task.Args[0] = "task UPID:node1:0000000C:000A1B2C:6740F000:hamigrate:100:carol@pve:"
	require.NoError(t, task.Start())
	defer func() { _, _ = task.Process.Kill(), task.Wait() }()
	await.True(t, "the title", func() bool { return taskUser("/proc", task.Process.Pid) == "carol@pve" })
}

func TestQueryOfNodes(t *testing.T) {
	t.Run("timeout of a request applies to other nodes", func(t *testing.T) {
		b := newBed(t)
		b.peers = []Peer{peer(2)}
		b.answers(2, "exec sleep 600")
		unasked := b.report(Request{Timeout: 20 * time.Millisecond}).Unasked
		require.Len(t, unasked, 1)
		require.Contains(t, unasked[0].Reason, "has not answered within 20ms")
	})

	t.Run("policy edit appears once with its issuer", func(t *testing.T) {
		b := newBed(t)
		before, after := []byte("health: alive\n\tall 1\n"), []byte("health: alive\n\tall 1\n\tcommand true\n")
		lrm := recorder.NewChangeRecorder(func(e history.Event) {
			if e.Kind == history.KindConfig {
				b.record(e)
			}
		})
		lrm.ObserveFile(recorder.PoliciesFile, before)
		lrm.ObserveFile(recorder.PoliciesFile, after)
		change := recorder.PolicyChange("alive", before, after)
		cfg := recorder.Config{Dir: b.machine.Dir, Source: history.SourceOf("node1", history.Manager), Now: b.Now, Patience: await.Limit}
		Record(cfg, history.Event{Kind: history.KindConfig, Config: &change}, "a@pve!tok")

		var issuers []string
		for _, l := range b.report(Request{}).Lines {
			if l.What == timeline.Config {
				issuers = append(issuers, l.Issuer)
			}
		}
		require.Equal(t, []string{"a@pve!tok on node1"}, issuers)
	})
}
