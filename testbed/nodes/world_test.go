package nodes

import (
	"testing"

	"pveha/testbed/contract"
)

func TestRealEnvironmentKeepsTheContract(t *testing.T) {
	contract.Run(t, func(t *testing.T) contract.World { return New(t) })
}
