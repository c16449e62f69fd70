package probe_test

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"os/exec"
	"runtime"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/lrm/health"
	"pveha/lrm/probe"
)

// standInsVariable makes this program serve the sockets of VMs in a directory, so that their CPU time is
// not that of the probe.
const standInsVariable = "PVEHA_PROBE_STAND_INS"

const benchGuests = 100

func TestMain(m *testing.M) {
	dir := os.Getenv(standInsVariable)
	if dir == "" {
		os.Exit(m.Run())
	}
	for id := 100; id < 100+benchGuests; id++ {
		vm := newStandIn()
		_, monitorErr := listen(fmt.Sprintf("%s/%d.qmp", dir, id), vm.serveMonitor)
		if _, err := listen(fmt.Sprintf("%s/%d.qga", dir, id), vm.serveAgent); err != nil || monitorErr != nil {
			os.Exit(1)
		}
	}
	fmt.Println("ready")
	_, _ = io.Copy(io.Discard, os.Stdin)
}

// BenchmarkHundredVMs measures the CPU time of probe and core for one round of checks, with one
// processor as in the daemon. The configurations come from memory.
func BenchmarkHundredVMs(b *testing.B) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	h := newHost(b, probe.Times{})
	vms := exec.Command(os.Args[0])
	vms.Env = append(os.Environ(), standInsVariable+"="+h.paths.Run+"/qemu-server")
	stay, err := vms.StdinPipe()
	require.NoError(b, err)
	out, err := vms.StdoutPipe()
	require.NoError(b, err)
	require.NoError(b, vms.Start())
	defer func() {
		_ = stay.Close()
		_ = vms.Wait()
	}()
	_, err = bufio.NewReader(out).ReadString('\n')
	require.NoError(b, err)
	watches := map[ha.SID]*health.Watch{}
	for id := 100; id < 100+benchGuests; id++ {
		sid := ha.SID(fmt.Sprint("vm:", id))
		h.addProcess(sid, virtioPort)
		watches[sid] = health.NewWatch(sid, 0)
	}
	cpu := func() time.Duration {
		var usage syscall.Rusage
		require.NoError(b, syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
		return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
	}
	now, before := ha.Instant(0), cpu()
	for b.Loop() {
		now += 10
		var requests []health.Request
		for _, w := range watches {
			r, _ := w.Request(now)
			requests = append(requests, r)
		}
		h.Examine(requests)
		for seen := 0; seen < benchGuests; {
			time.Sleep(100 * time.Millisecond)
			for _, o := range h.TakeObservations() {
				require.Equal(b, health.Answered, o.Answer)
				watches[o.SID].Observe(o, now)
				seen++
			}
		}
	}
	b.ReportMetric(float64(cpu()-before)/float64(time.Millisecond)/float64(b.N), "cpu-ms/round")
	b.ReportMetric(0, "ns/op")
}
