package faults

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

// An action that no random scenario contains is tested only in the situations that someone has thought of.
func TestGeneratorsDrawEveryAction(t *testing.T) {
	drawn := map[string]bool{}
	for _, profile := range []Profile{
		{Mode: Mixed},
		{Mode: AllNative, Benign: true, Policies: true},
		{Mode: AllNative, Isolation: true, Partial: true, Reboots: true},
		{Mode: AllNative, Lifecycle: true},
		{Mode: AllNative, Miswired: true},
		{Mode: AllNative, Obstacles: true},
	} {
		for seed := range uint64(100) {
			for _, e := range profile.Random(seed).Events {
				drawn[e.Verb] = true
			}
		}
	}
	for name := range verbs[classAction] {
		assert.True(t, drawn[name], "no generator draws the event %q", name)
	}
}
