//go:build upstream

package formats

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/testbed/kit/golden"
)

func TestPublishedExpectations(t *testing.T) {
	for dir, print := range map[string]func(name string, raw []byte) (string, error){
		golden.Shared(t, "golden", "upstream-newer", "rules_cfgs"): PublishedRules,
		golden.Shared(t, "golden", "upstream", "fence_cfgs"):       PublishedFence,
	} {
		configs, err := filepath.Glob(filepath.Join(dir, "*.cfg"))
		require.NoError(t, err)
		require.NotEmpty(t, configs)
		for _, path := range configs {
			name := filepath.Join(filepath.Base(dir), filepath.Base(path))
			t.Run(name, func(t *testing.T) {
				raw, err := os.ReadFile(path)
				require.NoError(t, err)
				want, err := os.ReadFile(path + ".expect")
				require.NoError(t, err)
				got, err := print(name, raw)
				require.NoError(t, err)
				golden.Equal(t, name, want, []byte(got))
			})
		}
	}
}
