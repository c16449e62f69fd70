package main

import (
	"context"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/hactl"
	"pveha/hactl/internal/cli"
	"pveha/hactl/internal/metrics"
	"pveha/hactl/snapshot"
	"pveha/node"
	"pveha/pmxcfsio"
)

// buildEncoder puts the program that "metrics" needs beside the command.
func (m machine) buildEncoder(t testing.TB) {
	t.Helper()
	compile := exec.Command("go", "build", "-trimpath", "-ldflags=-s -w", "-o", filepath.Dir(m.program), "../pve-ha-exposition")
	compile.Env = append(compile.Environ(), "CGO_ENABLED=0")
	out, err := compile.CombinedOutput()
	require.NoError(t, err, string(out))
}

func TestMetricsGoThroughTheEncoder(t *testing.T) {
	m := build(t)
	out, err := exec.Command(m.program, "metrics").CombinedOutput()
	require.Error(t, err)
	encoder := filepath.Join(filepath.Dir(m.program), "pve-ha-exposition")
	require.Equal(t, "cannot encode the metrics with "+encoder+": No such file or directory\n", string(out))

	m.buildEncoder(t)
	out, err = exec.Command(m.program, "metrics").CombinedOutput()
	require.NoError(t, err, string(out))
	text := string(out)
	require.Equal(t, guests, strings.Count(text, "\npveha_service_state{"))
	require.Contains(t, text, "\n"+`pveha_service_state{cluster="lab",id="qemu/101",node="node2",state="started"} 1.0`+"\n")
	require.Contains(t, text, "\n"+`pveha_survives_loss{cluster="lab",id="node/node2"} `)
	require.True(t, strings.HasPrefix(text, "# HELP ") && strings.HasSuffix(text, "\n# EOF\n"))
}

// unencoded counts samples in place of encoding them.
type unencoded struct {
	hactl.Exporter
	samples *int
}

func (u unencoded) Encode(_ context.Context, families []metrics.Family, _ metrics.Format) ([]byte, error) {
	*u.samples = 0
	for _, f := range families {
		*u.samples += len(f.Samples)
	}
	return nil, nil
}

func TestMetricsCostNoMorePerGuestInALargeCluster(t *testing.T) {
	cost := func(guests int) (samples int, allocations float64) {
		m := machine{root: t.TempDir()}
		m.fill(t, guests)
		fs, err := pmxcfsio.New(pmxcfsio.Config{Root: m.root})
		require.NoError(t, err)
		env := hactl.NewEnv(hactl.NodeConfig{FS: node.Pmxcfs{FS: fs}, Node: "node1", Root: true})
		env.NewPredictor = func(ctx context.Context, s *snapshot.Snapshot) (cli.Predictor, error) {
			return hactl.NewPredictor(ctx, s, node.Pmxcfs{FS: fs})
		}
		env.Exporter = unencoded{hactl.Exporter{FS: node.Pmxcfs{FS: fs}, CountsDir: m.root}, &samples}
		allocations = testing.AllocsPerRun(1, func() {
			var errs strings.Builder
			require.Zero(t, hactl.Run(t.Context(), env, hactl.Stdio{Out: &errs, Err: &errs}, []string{"metrics"}))
			require.Empty(t, errs.String())
		})
		return samples, allocations
	}
	samplesOfFew, allocationsOfFew := cost(60)
	samples, allocations := cost(600)
	require.Equal(t, samplesOfFew+540, samples)
	require.LessOrEqual(t, allocations, 11*allocationsOfFew)
}
