package hactl

import (
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/cfgparse/hacfg"
)

func TestResourceOptionsAreStoredAndShown(t *testing.T) {
	for option := range hacfg.ResourceOptions() {
		value, inJSON := option.Default+7, strconv.Itoa(option.Default+7)
		if option.IsBoolean() {
			value, inJSON = 1-option.Default, strconv.FormatBool(option.Default == 0)
		}
		m := lab()
		require.Empty(t, m.call("set", "ct:200", "--"+option.Name, strconv.Itoa(value)).stderr)
		line := fmt.Sprintf("200\n\t%s %d\n\n", option.Name, value)
		require.Contains(t, m.Files["ha/resources.cfg"], line)
		require.Contains(t, m.call("config").stdout, line)

		var status struct{ Services []map[string]json.RawMessage }
		require.NoError(t, json.Unmarshal([]byte(m.call("status", "--json").stdout), &status))
		key := strings.ReplaceAll(option.Name, "-", "_")
		require.Equal(t, inJSON, string(status.Services[0][key]), "ServiceReport needs the key %s", key)

		require.Empty(t, m.call("set", "ct:200", "--delete", option.Name).stderr)
		require.NotContains(t, m.Files["ha/resources.cfg"], option.Name)
	}
}
