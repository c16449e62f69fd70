package watchdogmux_test

import (
	"fmt"
	"time"

	"pveha/watchdogmux"
)

// The core feeds the device at each tick, until a client has been silent for longer than its timeout.
func ExampleCore() {
	core := watchdogmux.NewCore(watchdogmux.CoreConfig{MaxClients: 10})
	core.Handle(watchdogmux.Event{Kind: watchdogmux.Connect, Client: 0})

	var now, lastFed time.Duration
	for !core.Resetting() {
		now += watchdogmux.TickInterval
		if now == 10*time.Second { // the client's last keep-alive
			keepAlive := watchdogmux.Received(0, []byte{0})
			keepAlive.At = now
			core.Handle(keepAlive)
		}
		for _, action := range core.Handle(watchdogmux.Event{Kind: watchdogmux.Tick, At: now}) {
			if action.Kind == watchdogmux.Feed {
				lastFed = now
			}
		}
	}
	fmt.Println("last fed at", lastFed)
	fmt.Println("expired at", now)
	// Output:
	// last fed at 1m9.5s
	// expired at 1m10.5s
}
