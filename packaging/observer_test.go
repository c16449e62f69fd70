//go:build deb

package packaging

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pveha/hactl/historyquery"
	"pveha/hactl/timeline"
	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/node/recorder"
	"pveha/observer"
)

const (
	observerUnit  = "pve-ha-observer.service"
	observerState = "/var/lib/private/pve-ha-observer"
)

func observerFile() string {
	return fmt.Sprintf("%s/pve-ha-go-observer_%s_%s.deb", debsInside, firstNative, architecture())
}

func (c *cluster) observerPID(node string) string {
	return strings.TrimSpace(c.run(node, "systemctl", "show", "--value", "-p", "MainPID", observerUnit))
}

// report returns that of a node, which must have no finding.
func (c *cluster) report(node string) (r observer.Report) {
	c.t.Helper()
	require.NoError(c.t, json.Unmarshal([]byte(c.run(node, "pve-ha-observer", "report", "--json")), &r))
	return r
}

// twoRounds waits until the master has written its status twice more.
func (c *cluster) twoRounds() {
	c.t.Helper()
	stamps := map[ha.Epoch]bool{}
	c.eventually("two rounds", func() (bool, error) {
		status, err := c.status()
		if err == nil {
			stamps[status.Timestamp] = true
		}
		return len(stamps) > 2, err
	})
}

// change writes a file of the cluster, and waits until a guest runs on a node.
func (c *cluster) change(file, text, guest, node string) {
	c.t.Helper()
	require.NoError(c.t, c.Files.Node("n1").Write(file, []byte(text)))
	c.places[guest] = node
	c.settle()
}

// With the observer and without it, the same failover, maintenance and rule leave the same files, locks and
// processes. On n1 it is traced. On n2 it is killed, stopped, and has a full disk.
func TestObserverChangesNothing(t *testing.T) {
	t.Parallel()
	results := map[bool]*[]string{false: new([]string), true: new([]string)}
	t.Run("runs", func(t *testing.T) {
		for observed, result := range results {
			t.Run(fmt.Sprint("observed-", observed), func(t *testing.T) {
				t.Parallel()
				*result = eventfulNight(t, observed)
			})
		}
	})
	require.Equal(t, *results[false], *results[true])
}

// eventfulNight returns the state of the cluster after each step.
func eventfulNight(t *testing.T, observed bool) (states []string) {
	nodes := []string{"n1", "n2", "n3"}
	c := newCluster(t, nodes, map[string]string{"vm:101": "n1", "vm:102": "n2", "vm:103": "n3"})
	if observed {
		t.Cleanup(func() {
			out, _ := c.Node("n1").Run("sh", "-c", "pve-ha-observer report; journalctl -u "+observerUnit)
			t.Log(out)
		})
	}
	meddle := func(node, line string) {
		if observed {
			c.shell(node, line)
		}
	}
	const daemons = "systemctl show -p MainPID -p NRestarts -p ActiveEnterTimestampMonotonic pve-ha-crm pve-ha-lrm watchdog-mux"
	disk, processes := c.everything("n1"), c.shell("n1", daemons)+c.shell("n2", daemons)
	for _, n := range nodes {
		meddle(n, "dpkg -i "+observerFile())
	}
	var trace *tracer
	if observed {
		trace = c.traceFirstStart("n1")
	}
	step := func() {
		c.twoRounds()
		states = append(states, c.state())
	}
	step()

	meddle("n2", "systemctl kill -s KILL "+observerUnit)
	c.Node("n3").PowerCut()
	c.places["vm:103"] = "n1"
	c.settle()
	require.NoError(t, c.Boot("n3"))
	c.eventually("the return of n3", func() (bool, error) {
		status, err := c.status()
		return err == nil && status.NodeStatus["n3"] == ha.NodeOnline, err
	})
	step()

	meddle("n2", "systemctl kill -s STOP "+observerUnit)
	c.change("ha/crm_commands", "enable-node-maintenance n2\n", "vm:102", "n3")
	step()
	c.change("ha/crm_commands", "disable-node-maintenance n2\n", "vm:102", "n2")
	meddle("n2", "systemctl kill -s CONT "+observerUnit)
	step()

	meddle("n2", "mount -t tmpfs -o size=4k full "+observerState+" && head -c 4096 /dev/zero >"+observerState+"/full && systemctl restart "+observerUnit)
	c.change("ha/rules.cfg", "node-affinity: east\n\tresources vm:103\n\tnodes n3\n", "vm:103", "n3")
	step()
	if observed {
		require.Contains(t, c.run("n2", "journalctl", "-u", observerUnit), "o space left on device")
		c.shell("n2", "systemctl is-active "+observerUnit+" && umount -l "+observerState)
		c.checkNight()
		c.checkAnswers("n1")
		trace.check()
	}

	for _, n := range nodes {
		meddle(n, "dpkg -P pve-ha-go-observer && ! pgrep pve-ha-observer && ! systemctl list-units --all | grep observer")
	}
	step()
	require.Equal(t, disk, c.everything("n1"))
	require.Equal(t, processes, c.shell("n1", daemons)+c.shell("n2", daemons))
	require.NoError(t, c.Ledger.Verify())
	for _, n := range nodes[:2] {
		require.Zero(t, c.Node(n).WatchdogFired(), n)
	}
	require.NoError(t, c.Problems())
	return states
}

// What differs between any two runs.
var accidents = regexp.MustCompile(`"(uid|timestamp)":"?[^,"}]*"?|"results":\{(\}|.*?\}\})`)

// state returns all files and locks of the cluster, the processes of the stack, and the starts of the guests.
func (c *cluster) state() string {
	text := c.shell("n1", `cd /etc/pve; find . -mindepth 1 ! -name '.*' ! -name '*.tmp.*' ! -name 'domain-*' | sort | while read -r f; do
		echo "== $f"; [ ! -f "$f" ] || { if [ "$f" = ./ha/resources.cfg ]; then sort "$f"; else cat "$f"; fi; echo; }; done`)
	for _, n := range c.Nodes() {
		text += c.shell(n.Name, "systemctl is-active pve-ha-crm pve-ha-lrm watchdog-mux; pgrep -cf 'perl-(crm|lrm)$'; dpkg-divert --list '*ha-*'")
		starts, err := c.Ledger.Starts("vm:10" + n.Name[1:])
		require.NoError(c.t, err)
		text += fmt.Sprintln(starts, "starts")
	}
	return accidents.ReplaceAllString(text, "")
}

// checkNight checks what the observers have made of it.
func (c *cluster) checkNight() {
	t := c.t
	whole, disturbed := c.report("n1"), c.report("n3")
	require.True(t, whole.Watching && whole.CanSwitch, "%+v", whole)
	require.Empty(t, whole.Listed)
	require.GreaterOrEqual(t, whole.Same, 12)
	require.Len(t, whole.Recoveries, 1)
	require.Equal(t, []ha.SID{"vm:103"}, whole.Recoveries[0].SIDs)
	require.Greater(t, whole.Recoveries[0].Perl, whole.Recoveries[0].Native)
	require.Positive(t, disturbed.Blind, "n3 was off")
	require.Less(t, disturbed.Same, whole.Same)
	t.Log(c.run("n3", "pve-ha-observer", "report"))
	reported := c.run("n1", "pve-ha-observer", "history", "--local")
	for _, line := range []string{"n3 lost", "vm:103 was probably recovered from n3 to n1", "enable-node-maintenance n2", "rules.cfg: east added"} {
		require.Contains(t, reported, line)
	}
	t.Log(reported)
}

// adviceForAnotherNode matches a command that the observer lacks, where the advice says so.
var adviceForAnotherNode = regexp.MustCompile(`'ha-manager risk [^']*' \(on a node with pve-ha-go\)`)

// checkAnswers runs each command under strace. Like every command of Proxmox VE, they map the rings of pmxcfs's IPC.
func (c *cluster) checkAnswers(node string) {
	for call, want := range map[string]string{
		"report": "could switch", "doctor --all": "'pve-ha-observer report' shows", "lint": "", "status --check": "OK", "explain vm:103": "east",
		"simulate --fail n1": "with pve-ha-go on all nodes", "history --local --why vm:103": "vm:103 migrate", "metrics": "pveha_up{",
	} {
		log := c.t.TempDir() + "/trace"
		args := []string{"-f", "-qq", "-e", traced, "-o", log, "nsenter", "-a", "-t", strconv.Itoa(c.Node(node).Leader()), "/usr/sbin/pve-ha-observer"}
		out, _ := exec.Command("strace", append(args, strings.Fields(call)...)...).CombinedOutput() // doctor has warnings
		require.Contains(c.t, string(out), want, call)
		forThisNode := adviceForAnotherNode.ReplaceAllString(strings.Join(strings.Fields(string(out)), " "), "")
		require.NotRegexp(c.t, `ha-manager (doctor|simulate|explain|lint|history|risk|fence)|pve-ha-switch`, forThisNode, call)
		calls, err := os.ReadFile(log)
		require.NoError(c.t, err)
		require.Contains(c.t, string(calls), "/usr/sbin/pve-ha-observer")
		for line := range strings.Lines(string(calls)) {
			require.NotRegexp(c.t, `/dev/watchdog|connect.*(watchdog-mux|qemu-server)`, line)
			if changes.MatchString(line) {
				require.Regexp(c.t, `"/dev/(null|tty|shm/qb-)|unlinkat\(\d+, "qb-|"/proc/self/`, line, call)
			}
		}
		c.t.Logf("%s\n%.1500s", call, out)
	}
}

// traced are the system calls that name a file or make a socket, and changes matches those that may change a file.
const traced = "trace=%file,socket,connect"

var changes = regexp.MustCompile(`O_WRONLY|O_RDWR|O_CREAT|O_TRUNC| (creat|mkdir|rmdir|rename|unlink|link|symlink|truncate|f?chmod|[fl]?chown|utime|mknod)\w*\(`)

// tracer follows all that the systemd of a node starts.
type tracer struct {
	*testing.T
	cmd *exec.Cmd
	log string
}

// traceFirstStart starts the installed observer again, without its state and under strace. The installation itself is
// not traced, because it reloads systemd, and that takes minutes under strace on a busy machine.
func (c *cluster) traceFirstStart(node string) *tracer {
	c.run(node, "systemctl", "stop", observerUnit)
	c.run(node, "rm", "-r", observerState)
	tr := c.trace(node)
	c.run(node, "systemctl", "start", observerUnit)
	return tr
}

func (c *cluster) trace(node string) *tracer {
	leader := strconv.Itoa(c.Node(node).Leader())
	tr := &tracer{T: c.t, log: c.t.TempDir() + "/trace"}
	tr.cmd = exec.Command("strace", "-f", "-qq", "-Y", "-e", traced, "-o", tr.log, "-p", leader)
	require.NoError(c.t, tr.cmd.Start())
	c.t.Cleanup(tr.stop)
	c.eventually("strace", func() (bool, error) {
		status, err := os.ReadFile("/proc/" + leader + "/status")
		return !strings.Contains(string(status), "TracerPid:\t0\n"), err
	})
	return tr
}

func (tr *tracer) stop() {
	_ = tr.cmd.Process.Signal(os.Interrupt) // it may have ended
	_ = tr.cmd.Wait()
}

// check ends the trace. The daemon has made no socket, and has changed files only in its directory.
func (tr *tracer) check() {
	tr.stop()
	log, err := os.ReadFile(tr.log)
	require.NoError(tr, err)
	calls, writes := 0, 0
	for line := range strings.Lines(string(log)) {
		if !strings.Contains(line, "<pve-ha-observer> ") {
			continue
		}
		calls++
		assert.NotRegexp(tr, ` (socket|connect)\(|/dev/watchdog|/priv/|execve\(`, line)
		if changes.MatchString(line) {
			writes++
			assert.Contains(tr, line, `"/var/lib/pve-ha-observer`)
		}
	}
	require.Positive(tr, writes)
	tr.Logf("MEASURED %d calls of the daemon name a file, %d to change one, all in its directory", calls, writes)
}

// On Proxmox VE 8, a move under the observer and one under the pve-ha-go LRM are in one history without a gap.
func TestObserverIsReplaced(t *testing.T) {
	t.Parallel()
	c := newClusterWith(t, perlOf8, "8.4.1", []string{"n1", "n2", "n3"}, map[string]string{"vm:101": "n1", "vm:102": "n2"})
	disk := c.everything("n2")
	c.shell("n2", "apt-get install -y "+observerFile())
	c.twoRounds()
	c.change("ha/crm_commands", "migrate vm:101 n3\n", "vm:101", "n3")
	require.Positive(t, c.report("n2").Same)

	t.Log(c.shell("n2", "apt-get install -y "+nativeFile(firstNative)))
	c.shell("n2", "! pgrep pve-ha-observer && ! test -e /usr/sbin/pve-ha-observer && dpkg -P pve-ha-go-observer")
	c.settle()
	c.change("ha/crm_commands", "migrate vm:101 n1\n", "vm:101", "n1")
	t.Log(c.run("n2", "ha-manager", "history", "--local"))
	var reported historyquery.Report
	require.NoError(t, json.Unmarshal([]byte(c.run("n2", "ha-manager", "history", "--local", "--json")), &reported))
	var got []string
	for _, line := range reported.Lines {
		if slices.Contains([]timeline.What{timeline.Begin, timeline.Gap, timeline.Moving, timeline.Frozen, timeline.Thawed}, line.What) {
			got = append(got, strings.TrimSpace(fmt.Sprint(line.What, " ", line.SID)))
		}
	}
	require.Equal(t, []string{"begin", "moving vm:101", "frozen vm:102", "thawed vm:102", "moving vm:101"}, got)
	events, err := recorder.Decode(strings.NewReader(c.run("n2", "ha-manager", "history", "--local", "--export", "-")), recorder.Filter{})
	require.NoError(t, err)
	first := func(by history.Source, kind history.Kind) history.Time {
		return events[slices.IndexFunc(events, func(e history.Event) bool { return e.By == by && e.Kind == kind })].Time
	}
	require.Less(t, first("n2/lrm", history.KindStart), first("n2/observer", history.KindStop), "the two overlap")
	c.run("n2", "dpkg", "-P", "pve-ha-go")
	require.Equal(t, disk, c.everything("n2"))
}

// The lines of the README, on a Debian without Proxmox VE and on a node. Only its first line runs outside, where Go is.
func TestReadmeLeadsToAReport(t *testing.T) {
	t.Parallel()
	readme, err := os.ReadFile("../README.md")
	require.NoError(t, err)
	block := regexp.MustCompile(`## Watch first\n\n((?:    .*\n)+)`).FindSubmatch(readme)
	require.NotNil(t, block)
	lines := strings.Split(strings.TrimSpace(string(block[1])), "\n")
	dist := t.TempDir()
	build := exec.Command("sh", "-c", lines[0])
	build.Dir, build.Env = "..", append(os.Environ(), "OUT="+dist)
	out, err := build.CombinedOutput()
	require.NoError(t, err, "%s", out)

	for want, boot := range map[string]func(*testing.T) *cluster{
		"pve-ha-manager is not installed": plainDebian,
		"This node could switch": func(t *testing.T) *cluster {
			return newCluster(t, []string{"n1", "n2"}, map[string]string{"vm:101": "n1"})
		},
	} {
		t.Run(want, func(t *testing.T) {
			c := boot(t)
			require.NoError(t, os.CopyFS(c.Node("n1").Disk("root/pveha/dist"), os.DirFS(dist)))
			said := ""
			for _, line := range lines[1:] {
				said = c.shell("n1", "cd /root/pveha && "+line)
			}
			require.Contains(t, said, "n1 has watched for ")
			require.Contains(t, said, want)
			t.Log(said)
		})
	}
}

// The Perl master renews the order of each guest in every round, so each of its statuses is news.
func TestObserverAtRest(t *testing.T) {
	t.Parallel()
	places := map[string]string{}
	for i := range 100 {
		places[fmt.Sprint("vm:", 100+i)] = fmt.Sprint("n", 1+i%3)
	}
	c := newCluster(t, []string{"n1", "n2", "n3"}, places)
	c.run("n2", "dpkg", "-i", observerFile())
	c.twoRounds()
	pid := c.observerPID("n2")
	sum := func(line string) float64 {
		total := 0.0
		for _, field := range strings.Fields(c.shell("n2", line)) {
			number, err := strconv.ParseFloat(field, 64)
			require.NoError(t, err)
			total += number
		}
		return total
	}
	spent := "cut -d' ' -f1 /proc/" + pid + "/task/*/schedstat"
	before, began, record := sum(spent), time.Now(), c.shell("n2", "du -bs /var/lib/pve-ha-observer/")
	for range 6 {
		c.twoRounds()
	}
	share := (sum(spent) - before) / float64(time.Since(began))
	peak := sum("grep VmHWM /proc/"+pid+"/status | tr -dc 0-9") * 1024
	t.Logf("MEASURED %.3f %% of a core, at most %.1f MB resident", 100*share, peak/1e6)
	require.Less(t, peak, 20e6)
	require.Equal(t, record, c.shell("n2", "du -bs /var/lib/pve-ha-observer/"), "nothing is recorded")
	require.Equal(t, pid, c.observerPID("n2"))
}
