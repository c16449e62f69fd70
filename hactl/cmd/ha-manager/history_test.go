package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/node/recorder"
	"pveha/testbed/kit/await"
)

// fillRecord lets the daemons of a master record the same failover every hour, until the oldest have
// expired. It returns the size of the record.
func (m machine) fillRecord(b *testing.B) (size int64) {
	file, err := os.Open("../../../crm/replay/testdata/failover.history")
	require.NoError(b, err)
	defer file.Close()
	events, err := recorder.Decode(file, recorder.Filter{})
	require.NoError(b, err)
	master := events[slices.IndexFunc(events, func(e history.Event) bool { return e.Kind == history.KindDecision })].By.Node()
	const hours = 1200
	for hour := range hours {
		shift := time.Since(events[0].Time.Time()) - time.Duration(hours-hour)*time.Hour
		for _, program := range []history.Program{history.CRM, history.LRM} {
			now, files := events[0].Time.Time().Add(shift), history.Files{}
			by := history.SourceOf(master, program)
			r := recorder.Open(recorder.Config{Dir: m.history, Source: by, Now: func() time.Time { return now }, Patience: await.Limit})
			for _, e := range events {
				if e.By != by || e.Kind == history.KindStart {
					continue
				}
				if e.File != nil {
					require.NoError(b, files.Apply(*e.File))
					e.File = &history.File{Name: e.File.Name, Text: files[e.File.Name]}
				}
				now = e.Time.Time().Add(shift)
				if e.Stamp != 0 {
					e.Stamp = e.Stamp.Add(3600 * ha.Seconds(hour))
				}
				r.Record(e)
			}
			r.Close()
		}
	}
	names, err := filepath.Glob(m.history + "/*")
	require.NoError(b, err)
	for _, name := range names {
		info, err := os.Stat(name)
		require.NoError(b, err)
		size += info.Size()
	}
	return size
}

// The whole process, over a full record of the default size.
func BenchmarkHistory(b *testing.B) {
	m := build(b)
	size := m.fillRecord(b)
	require.Greater(b, size, int64(59<<20))
	for _, args := range []string{"", "--why 100", "--since 1d", "--json", "--export -"} {
		b.Run("history "+args, func(b *testing.B) {
			var worked time.Duration
			var memory int64
			for b.Loop() {
				cmd := exec.Command(m.program, strings.Fields("history --local "+args)...)
				require.NoError(b, cmd.Run())
				worked += cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
				memory = cmd.ProcessState.SysUsage().(*syscall.Rusage).Maxrss
			}
			b.ReportMetric(float64(worked.Milliseconds())/float64(b.N), "cpu-ms/op")
			b.ReportMetric(float64(memory>>10), "MiB-resident")
			b.ReportMetric(float64(size)/(1<<20), "MiB-record")
		})
	}
}
