package released

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestValuesThatAreLostAreFound(t *testing.T) {
	const stored = `{"a": {"b": [1, "x"]}, "c": false}`
	for again, want := range map[string][]string{
		`{"c":false,"new":1,"a":{"b":[1,"x"]}}`: {},
		`{"a":{"b":[1,"x"]}}`:                   {".c = false"},
		`{"a":{"b":[1]},"c":false}`:             {`.a.b[1] = "x"`},
		`{"a":{"b":["1","x"]},"c":false}`:       {".a.b[0] = 1"},
	} {
		require.Equal(t, want, missing(values("", []byte(stored)), values("", []byte(again))), again)
	}
}

func TestKeys(t *testing.T) {
	type Inner struct{ On bool }
	type outer struct {
		Inner
		Names  []string          `json:"names,omitempty"`
		ByNode map[string]*Inner `json:"by_node,omitzero"`
		Time   int64             `json:"time"`
		Until  time.Time         `json:"until,omitzero"`
		Secret string            `json:"-"`
	}
	require.Equal(t, []string{
		"x: .On is a boolean", "x: .On is always there", "x: .names[] is a string",
		"x: .by_node.*.On is a boolean", "x: .by_node.*.On is always there", "x: .time is a number", "x: .time is always there",
		"x: .until is a string",
	}, Keys[outer]("x"))
}
