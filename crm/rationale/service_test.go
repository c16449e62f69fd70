package rationale

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
)

func TestStatesHaveTexts(t *testing.T) {
	for _, state := range ha.ServiceStates {
		require.NotEmpty(t, stateReasons[state], state)
	}
}
