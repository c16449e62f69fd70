package replay

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/cfgparse/hacfg"
	"pveha/internal/ha"
)

func TestEveryResourceOptionIsRecorded(t *testing.T) {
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
}

func TestAnOptionThatWasNotRecordedHasItsDefault(t *testing.T) {
	var restored service
	require.NoError(t, json.Unmarshal([]byte(`{"state":"started","failback":true,"auto_rebalance":true}`), &restored))
	require.Equal(t, hacfg.DefaultService(), ha.ServiceConfig(restored))
}
