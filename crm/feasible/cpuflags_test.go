package feasible_test

import (
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/crm/feasible"
)

// publishedFlags returns the flags of one CPU, the type max of QEMU 10.0 without KVM, by the rules of qemu-server in a release of
// Proxmox VE.
func publishedFlags(t *testing.T, release string) string {
	t.Helper()
	data, err := os.ReadFile("testdata/cpuflags-" + release + ".txt")
	require.NoError(t, err)
	return strings.TrimSpace(string(data))
}

func migrateBetween(from, to, config string) feasible.Answer {
	c := lab()
	c.published["node1/cpuflags-kvm"], c.published["node2/cpuflags-kvm"] = from, to
	c.files["virtual-guest/cpu-models.conf"] = "cpu-model: fast\n\tflags -md-clear\n\treported-model host\n\n" +
		"cpu-model: most\n\treported-model max\n\n" +
		"cpu-model: masked\n\tflags -sha-ni;-aes\n\treported-model host\n\n" +
		"cpu-model: plain\n\thidden 1\n\n" +
		"cpu-model: more\n\tflags +sha-ni\n"
	return c.ask("vm:100", config, "node2", feasible.Migration)
}

func TestEqualCPUsUnderTwoReleases(t *testing.T) {
	// With KVM, 9.2 also asks for the flags of Hyper-V.
	releases := []string{publishedFlags(t, "8.4"), publishedFlags(t, "9.2") + " hv-avic hv-tlbflush"}
	for _, from := range releases {
		for _, to := range releases {
			for _, model := range []string{"host", "max", "x86-64-v3", "Skylake-Server"} {
				answer := migrateBetween(from, to, "cpu: "+model)
				require.Equal(t, "yes", short(answer), model)
				require.Zero(t, answer.WorstDoubt(), model)
			}
			older := strings.NewReplacer(" sha_ni", "", " sha-ni", "").Replace(to)
			require.Equal(t, "its CPU type is 'host', and the CPU there lacks sha_ni", migrateBetween(from, older, "cpu: host").WorstDoubt().Text)
		}
	}
}

func TestCustomCPUModels(t *testing.T) {
	from := publishedFlags(t, "8.4")
	older := strings.NewReplacer(" sha-ni", "", " aes", "").Replace(publishedFlags(t, "9.2"))
	for cpu, want := range map[string]feasible.Doubt{
		"custom-fast":              feasible.MayCrash,
		"cputype=custom-most":      feasible.MayCrash,
		"custom-masked":            feasible.NoDoubt,
		"custom-masked,flags=+aes": feasible.MayCrash,
		"custom-undefined":         feasible.MayFail,
	} {
		require.Equal(t, want, migrateBetween(from, older, "cpu: "+cpu).WorstDoubt().Doubt, cpu)
	}
	require.Equal(t, "yes", short(migrateBetween(from, older, "cpu: custom-plain")))
	require.Contains(t, short(migrateBetween(from, older, "cpu: custom-more")), "'custom-more' may need a flag")
}
