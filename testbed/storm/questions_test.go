package storm

import (
	"context"
	"fmt"
	"os"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/stretchr/testify/require"

	"pveha/hactl"
	"pveha/hactl/historyquery"
	"pveha/internal/history"
	"pveha/node/recorder"
	"pveha/testbed/kit/await"
	"pveha/testbed/kit/golden"
	"pveha/testbed/storm/cluster"
)

const questionsPage = "../../docs/tasks/questions.md"

// theNight is the history of that page. node2 loses its power just after vm:103 was put under HA.
const theNight = `seed 1
master node3
benign
ignore I8
node node1 native native
watchdog node1 grace 20 s, client 60 s, device 10 s
node node2 native native
watchdog node2 grace 20 s, client 60 s, device 10 s
node node3 native native
watchdog node3 grace 20 s, client 60 s, device 10 s
guest vm:100 node1 started
guest vm:101 node2 started
guest vm:102 node3 started
guest vm:103 node2 started
file storage.cfg "rbd: ceph\n\nlvmthin: local-lvm\n"
file nodes/node1/qemu-server/100.conf "memory: 8192\nscsi0: ceph:vm-100-disk-0\n"
file nodes/node2/qemu-server/101.conf "memory: 8192\nscsi0: ceph:vm-101-disk-0\n"
file nodes/node3/qemu-server/102.conf "memory: 4096\nscsi0: local-lvm:vm-102-disk-0\n"
file nodes/node2/qemu-server/103.conf "memory: 4096\nscsi0: ceph:vm-103-disk-0\n"
file ha/rules.cfg "node-affinity: db\n\tnodes node1\n\tresources vm:100\n"
at 100 set vm:103 ignored
at 399.9 set vm:103 started
at 400 leave node2 off
at 800 revive node2
end 1200
`

// askedAt has the second of each question of the page.
var askedAt = []int{470, 475, 600, 995, 1000, 1005, 1010, 1015, 1020, 1025}

// pvestatd sends the size of each node and its usage data every ten seconds, in the forms of
// pve-manager 9.2.11.
func (a *asked) pvestatd() {
	for second := 20; second < int(a.Scenario.End.Seconds()); second += 10 {
		for _, n := range a.Nodes {
			a.at(second, func() {
				if !n.Emu.Member() {
					return
				}
				n.Start("pvestatd", func(*cluster.Process) {
					now := n.Clocks.Wall().Unix()
					for _, status := range [][2]string{
						{"kv/static-info", `{"cpus":16,"memory":34359738368}`},
						{"rrd/pve-node-9.0/" + n.Name, fmt.Sprintf("%d::%d:0.1:16", second, now)},
						{"rrd/pve-storage-9.0/" + n.Name + "/ceph", fmt.Sprintf("%d:100:1", now)},
						{"rrd/pve-storage-9.0/" + n.Name + "/local-lvm", fmt.Sprintf("%d:100:1", now)},
					} {
						_ = n.Emu.IPC().SetStatus(status[0], []byte(status[1]+"\x00")) // it is sent again
					}
				})
			})
		}
	}
}

// recordOf stores what the daemons of a node have recorded so far, and returns the directory.
func (a *asked) recordOf(node string) string {
	dir := a.t.TempDir()
	count := 0
	for _, program := range []history.Program{history.CRM, history.LRM} {
		var now atomic.Int64
		source := history.SourceOf(node, program)
		r := recorder.Open(recorder.Config{Dir: dir, Source: source, Now: func() time.Time { return history.Time(now.Load()).Time() }})
		a.t.Cleanup(r.Close) // not before, as that records the end of a daemon
		for _, e := range a.Records.Events {
			now.Store(int64(e.Time))
			if e.By == source {
				r.Record(e)
				count++
			}
		}
	}
	await.True(a.t, "the record is written", func() bool {
		events, err := recorder.Read(dir, recorder.Filter{})
		return err == nil && len(events) >= count
	})
	return dir
}

type terminal struct{}

func (terminal) Size() (columns, rows int) { return 80, 24 }

func (terminal) Keys() (<-chan byte, func(), error) { return nil, func() {}, nil }

// Each block of the page has a command, and what it prints on the master.
func TestTenQuestions(t *testing.T) {
	page, err := os.ReadFile(questionsPage)
	require.NoError(t, err)
	block := regexp.MustCompile("(?s)```console\n\\$ ha-manager ([^\n]*)\n.*?```")
	commands := block.FindAllStringSubmatch(string(page), -1)
	require.Len(t, commands, 10)

	const master = "node3"
	a := newAsked(t, theNight)
	a.pvestatd()
	a.prepare = func(env *hactl.Env, stdio *hactl.Stdio) {
		stdio.Terminal, env.Machine = terminal{}, nil
		env.History = &historyquery.Machine{Node: master, Dir: a.recordOf(master), Clock: env.Clock}
		env.History.Peers = func(context.Context) ([]historyquery.Peer, error) { return nil, nil }
	}
	var calls []*call
	for i, command := range commands {
		calls = append(calls, a.manager(askedAt[i], master, strings.Fields(command[1])...))
	}
	a.run()

	i := -1
	golden.Golden(t, questionsPage, []byte(block.ReplaceAllStringFunc(string(page), func(string) string {
		i++
		text := "$ ha-manager " + commands[i][1] + "\n" + calls[i].out
		require.Contains(t, []int{0, 1, 2}, calls[i].exit, text)
		for line := range strings.Lines(text) {
			if utf8.RuneCountInString(line) > 81 {
				t.Errorf("more than 80 columns: %s", line)
			}
		}
		return "```console\n" + text + "```"
	})))
}
