package cmdline

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestJSONHasNoNullLists(t *testing.T) {
	type inner struct {
		List []string `json:"list"`
	}
	type outer struct {
		inner
		Pointer *inner           `json:"pointer"`
		Absent  *inner           `json:"absent"`
		Items   []inner          `json:"items"`
		ByName  map[string][]int `json:"by_name"`
		Empty   map[string]int   `json:"empty"`
		Left    []int            `json:"left,omitempty"`
	}
	answer := outer{Pointer: &inner{}, Items: []inner{{}}, ByName: map[string][]int{"a": nil}}
	data, err := JSON.Encode(answer)
	require.NoError(t, err)
	require.JSONEq(t, `{"version":1,"list":[],"pointer":{"list":[]},"absent":null,"items":[{"list":[]}],"by_name":{"a":[]},"empty":{}}`, string(data))
	require.Equal(t, outer{Pointer: &inner{}, Items: []inner{{}}, ByName: map[string][]int{"a": nil}}, answer, "it is not changed")

	data, err = JSON.Encode([]inner(nil))
	require.NoError(t, err)
	require.Equal(t, "[]\n", string(data))
}

func TestYAMLKeepsTextsApartFromNumbersAndBooleans(t *testing.T) {
	data, err := YAML.Encode(struct {
		Texts []string `json:"texts"`
		On    bool     `json:"ok"`
	}{[]string{"off", "03:00", "100", "node1"}, true})
	require.NoError(t, err)
	require.Equal(t, "---\nok: true\ntexts:\n- \"off\"\n- \"03:00\"\n- \"100\"\n- node1\nversion: 1\n", string(data))
}
