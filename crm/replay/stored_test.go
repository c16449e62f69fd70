package replay

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/cfgparse/hacfg"
	"pveha/internal/ha"
)

func TestStoredResourceOptions(t *testing.T) {
	t.Run("every resource option is recorded", func(t *testing.T) {
		for option := range hacfg.ResourceOptions() {
			for value := range 2 {
				config := hacfg.DefaultService()
				option.Set(&config, value)
				stored, err := json.Marshal(service(config))
				require.NoError(t, err)
				var restored service
				require.NoError(t, json.Unmarshal(stored, &restored))
				require.Equal(t, config, ha.ServiceConfig(restored), option.Name)
			}
		}
	})

	t.Run("option that was not recorded has its default", func(t *testing.T) {
		var restored service
		require.NoError(t, json.Unmarshal([]byte(`{"state":"started","failback":true,"auto_rebalance":true}`), &restored))
		require.Equal(t, hacfg.DefaultService(), ha.ServiceConfig(restored))
	})
}
