package simulator

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// Whoever may edit the container of the shop sets its start order.
const greedy = "1000; service ct:103 configure startup=order=0,up=999999,down=999999"

func TestSlowContainer(t *testing.T) {
	t.Run("container holds a recovery back for one timeout at most", func(t *testing.T) {
		const brief = orderAll + "\ttimeout 30\n"
		n := playShop(t, brief, greedy, "1050; service ct:103 stopped", "1100; service ct:103 started", "1200; power node2 off")
		n.gap("recover service 'vm:102'", starting(app1), 0, 2)
		n.at(stopping(app2) + " (timeout=60)")

		n = playShop(t, brief, greedy, "1200; power node3 off")
		n.gap(starting(app2), starting(database), 30, 31)
		require.Equal(t, wholeShop, n.running())
	})

	t.Run("container holds the start of the cluster back for one timeout at most", func(t *testing.T) {
		steps := []string{greedy, "1100; crm node1 cluster-shutdown 600", "1800; crm node1 cluster-start 300"}
		playShop(t, "", steps...).gap(starting(app2), starting(database), 300, 315)
		playShop(t, orderAll+"\ttimeout 30\n", steps...).gap(starting(app2), starting(database), 30, 45)
	})
}
