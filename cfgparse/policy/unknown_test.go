package policy_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/cfgparse/policy"
	"pveha/internal/ha"
)

func TestUnknownPoliciesHaveNoDefaults(t *testing.T) {
	for _, unknown := range []bool{false, true} {
		applied := &policy.Applied{Unknown: unknown}
		require.Equal(t, unknown, applied.MoveDelay(ha.AddressType+":web") == 0)
		require.Equal(t, unknown, applied.CrashLimit(ha.UnitType+":web") == 0)
	}
}
