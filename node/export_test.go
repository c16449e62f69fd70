package node

import (
	"time"

	"pveha/internal/history"
	"pveha/testbed/kit/await"
)

// EmptyRereads is how often an empty status is read again.
const EmptyRereads = emptyRereads

// SetLinksDown sets which network links are down, and since when.
func (n *Node) SetLinksDown(links map[string]time.Time) {
	n.WaitForDisk(await.Limit) // a write in the background calls the old function
	n.linksDown = func() map[string]time.Time { return links }
	n.linksChanged()
}

// WaitForDisk waits until the reason for a reset is on disk.
func (n *Node) WaitForDisk(limit time.Duration) { n.resets.Wait(limit) }

// LastKnownFor is [lastKnownFor].
const LastKnownFor = lastKnownFor

// WatchDepartures returns a function that treats each view as the history's observer does.
func (n *Node) WatchDepartures() func(history.View) history.View {
	var d departures
	return func(view history.View) history.View {
		view = d.annotate(n, view, false)
		d.sample(n, true)
		return view
	}
}
