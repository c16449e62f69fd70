package main

import (
	"bytes"
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/internal/daemon"
	"pveha/internal/ha"
)

// BenchmarkAgainstRelease fails if "doctor" takes over a quarter more CPU time than in the release whose sources are in
// $PVEHA_E2E_FROM, or less than "status --check". The two programs take turns on the same files, and their medians are compared. Without the variable
// this tree is compared with itself, which shows the noise.
func BenchmarkAgainstRelease(b *testing.B) {
	m := build(b)
	here, err := daemon.NodeName()
	require.NoError(b, err)
	released := filepath.Join(b.TempDir(), "ha-manager")
	compile := exec.CommandContext(b.Context(), "go", "build", "-trimpath", "-buildvcs=false", "-o", released,
		"-ldflags=-s -w -X main.root="+m.root+" -X main.perlProgram="+m.perl+" -X main.historyDir="+m.history, "./hactl/cmd/ha-manager")
	compile.Dir = cmp.Or(os.Getenv("PVEHA_E2E_FROM"), "../../..")
	compile.Env = append(os.Environ(), "CGO_ENABLED=0")
	out, err := compile.CombinedOutput()
	require.NoError(b, err, string(out))

	for _, size := range []struct{ guests, nodes int }{{3000, 3}, {3000, 16}, {10000, 3}, {10000, 32}} {
		require.NoError(b, os.RemoveAll(m.root))
		m.fillBusy(b, here, size.guests, size.nodes)
		b.Run(fmt.Sprintf("guests=%d/nodes=%d", size.guests, size.nodes), func(b *testing.B) {
			var before, doctor, check []float64
			measure := func(program, call string) float64 {
				m.renewTimes(b)
				return cpuSeconds(b, program, call, 1)
			}
			for b.Loop() {
				before = append(before, measure(released, "doctor"))
				doctor = append(doctor, measure(m.program, "doctor"))
				check = append(check, measure(m.program, "status --check"))
			}
			b.ReportMetric(median(before), "released-doctor-cpu-s")
			b.ReportMetric(median(doctor), "doctor-cpu-s")
			b.ReportMetric(median(check), "check-cpu-s")
			require.LessOrEqual(b, median(doctor)/median(before), 1.25)
			require.LessOrEqual(b, median(check), median(doctor))
		})
	}
}

// renewTimes dates the statuses and the usage data of [machine.fillBusy] now, because they are too old after 30 seconds.
func (m machine) renewTimes(b *testing.B) {
	manager := filepath.Join(m.root, "ha", "manager_status")
	data, err := os.ReadFile(manager)
	require.NoError(b, err)
	status, err := ha.ParseManagerStatus(manager, data)
	require.NoError(b, err)
	lrms, err := filepath.Glob(filepath.Join(m.root, "nodes", "*", "lrm_status"))
	require.NoError(b, err)
	then, now := fmt.Append(nil, int64(status.Timestamp)), fmt.Append(nil, time.Now().Unix())
	for _, file := range append(lrms, manager, filepath.Join(m.root, ".rrd")) {
		data, err := os.ReadFile(file)
		require.NoError(b, err)
		require.NoError(b, os.WriteFile(file, bytes.ReplaceAll(data, then, now), 0o640))
	}
}

// cpuSeconds runs a command with the garbage collector's settings of a node.
func cpuSeconds(b *testing.B, program, call string, exit int) float64 {
	cmd := exec.CommandContext(b.Context(), program, strings.Fields(call)...)
	cmd.Env = slices.DeleteFunc(os.Environ(), func(setting string) bool { return strings.HasPrefix(setting, "GOGC=") })
	out, _ := cmd.CombinedOutput()
	require.Equal(b, exit, cmd.ProcessState.ExitCode(), "%s: %.900s", program, out)
	return (cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()).Seconds()
}

func median(values []float64) float64 { return slices.Sorted(slices.Values(values))[len(values)/2] }
