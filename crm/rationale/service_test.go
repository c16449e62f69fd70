package rationale

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
)

func TestEveryStateHasItsText(t *testing.T) {
	for _, state := range ha.ServiceStates {
		require.NotEmpty(t, stateReasons[state], state)
	}
}
