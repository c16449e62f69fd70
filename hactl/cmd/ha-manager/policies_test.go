package main

import (
	"fmt"
	"os"
	"os/exec"
	"runtime/debug"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/cfgparse/policy"
	"pveha/internal/daemon"
	"pveha/internal/store"
)

// The whole process, with policy files as large as pmxcfs allows, and 1 GiB for its data.
func BenchmarkPoliciesUnderACap(b *testing.B) {
	const size = 5000
	m := build(b)
	here, err := daemon.NodeName()
	require.NoError(b, err)
	require.NoError(b, os.RemoveAll(m.root))
	m.fillBusy(b, here, size, 3)
	list := func(from, n int) string {
		sids := make([]string, n)
		for i := range sids {
			sids[i] = fmt.Sprint("vm:", 100+(from+i)%size)
		}
		return strings.Join(sids, ",")
	}
	for _, shape := range []struct {
		name    string
		section func(i int) string
	}{
		{"wide", func(i int) string { return "\tall\n\tafter " + list(i, size/2) }},
		{"at the limit", func(int) string { return "\tall\n\tafter " + list(0, policy.MaxPairs/size) }},
		{"all", func(int) string { return "\tall" }},
		{"chain", func(i int) string { return "\tservices " + list(i%(size-1)+1, 1) + "\n\tafter " + list(i%(size-1), 1) }},
		{"circle", func(i int) string { return "\tservices " + list(i+1, 1) + "\n\tafter " + list(i, 1) }},
	} {
		var file strings.Builder
		for i := 0; file.Len() < 1_000_000; i++ {
			fmt.Fprintf(&file, "order: p%d\n%s\n\n", i, shape.section(i))
		}
		m.write(b, store.PoliciesFile, file.String())
		for _, call := range []string{"policy list", "explain vm:2000", "doctor"} {
			b.Run(shape.name+"/"+call, func(b *testing.B) {
				debug.FreeOSMemory() // a child begins with the peak of its parent
				require.NoError(b, os.WriteFile("/proc/self/clear_refs", []byte("5"), 0))
				for b.Loop() {
					cmd := exec.CommandContext(b.Context(), "sh", "-c", `ulimit -d 1048576 && exec "$0" `+call, m.program)
					out, _ := cmd.CombinedOutput()
					require.False(b, strings.Contains(string(out), "goroutine") || cmd.ProcessState.ExitCode() > 3, "%.500s", out)
					require.Contains(b, string(out), "vm:")
					usage, _ := cmd.ProcessState.SysUsage().(*syscall.Rusage)
					b.ReportMetric((cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()).Seconds(), "cpu-s")
					b.ReportMetric(float64(usage.Maxrss)/1000, "peak-MB")
				}
			})
		}
	}
}
