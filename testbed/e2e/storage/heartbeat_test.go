//go:build e2e

package storage

import (
	"fmt"
	"net"
	"slices"
	"sync"
	"time"
)

// heartbeatPort is the port on the server to which a guest sends its heartbeats, see testdata/guest.s.
func heartbeatPort(id int) int { return 10000 + id }

// run is a time in which one boot of a guest executes on one node.
type run struct {
	Boot int
	Node string
}

// heartbeats is what a guest has told about itself. Two copies that execute at once make runs alternate.
type heartbeats struct {
	mu       sync.Mutex
	runs     []run
	began    time.Time // of the last run
	count    int
	requests int // how many heartbeats told of a completed request
}

// listen records heartbeats until the socket is closed.
func (h *heartbeats) listen(socket *net.UDPConn) {
	var beat [1]byte
	for {
		_, from, err := socket.ReadFromUDP(beat[:])
		if err != nil {
			return
		}
		h.note(run{Boot: int(beat[0] / 2), Node: fmt.Sprint("n", from.IP.To4()[3])}, int(beat[0]%2))
	}
}

func (h *heartbeats) note(r run, requests int) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if len(h.runs) == 0 || h.runs[len(h.runs)-1] != r {
		h.runs = append(h.runs, r)
		h.began = time.Now()
	}
	h.count++
	h.requests += requests
}

// history returns all runs so far, and when the last one began.
func (h *heartbeats) history() ([]run, time.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Clone(h.runs), h.began
}

// totals returns the numbers of heartbeats and of completed requests so far.
func (h *heartbeats) totals() (count, requests int) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.count, h.requests
}
