package simulator

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestLostNetworkStopsGuestsAndTheyStartAgainInOrder(t *testing.T) {
	n := playShop(t, orderAll, "999; datacenter set on-isolation=stop",
		"1100; network node1 off; network node2 off; network node3 off", "1300; network node1 on; network node2 on; network node3 on")
	n.noHarm()
	require.Less(t, n.at("and is not reset"), n.at("is back in the cluster"))
	n.gap(starting(database), starting(app1), actionSeconds+30, actionSeconds+36)
	n.gap(starting(app1), starting(proxy), actionSeconds, actionSeconds+6)
	require.Equal(t, wholeShop, n.running())
}
