package watchdogmux

import (
	"slices"
	"strconv"
	"time"

	"pveha/internal/ha"
	"pveha/watchdogmux/succession"
)

// Times of the protocol, the same as in the C daemon.
const (
	// ClientTimeout is how long a client may be silent, unless it has negotiated less.
	ClientTimeout = ha.DefaultClientTimeout * time.Second
	// DeviceTimeout is the timeout requested from the device by default.
	DeviceTimeout = ha.DefaultDeviceTimeout * time.Second
)

// Times of the core.
const (
	// TickInterval is the time between two Tick events.
	TickInterval = 500 * time.Millisecond
	// feedInterval is how often the device is fed if every Tick is on time.
	feedInterval = time.Second
	// maxGap is the longest time between two rounds of events after which a byte still
	// counts as sent when it was read. After a longer time, because the machine was
	// suspended or overloaded, it counts as sent at the previous round: the real time
	// is unknown, and an old byte must not be good for another minute.
	maxGap = time.Second
	// refusalInterval is the minimum time between two log lines about refused clients.
	refusalInterval = 10 * time.Second
)

// magicByte is sent as the last byte by a client that signs off, as in the magic close
// of the kernel's watchdogs.
const magicByte = 'V'

// askByte, plus a number of seconds, is sent by a client that wants the timeouts of the node
// with a client timeout of at least that number. The answer is one line. The question is
// no keep-alive, as it may come long after the refresh of a lock. The '?' of releases before
// 0.17 is only a keep-alive: their masters count the self-fencing timeout from too early a time.
const askByte = 0x80

// Received returns the event for bytes from a client. There must be at least one.
func Received(id ClientID, data []byte) Event {
	e := Event{Kind: Bytes, Client: id, Last: data[len(data)-1]}
	if most := slices.Max(data); most >= askByte {
		e.Asks, e.Least, e.OnlyAsks = true, most-askByte, slices.Min(data) >= askByte
	}
	return e
}

// ClientID is the number of a client's slot, from 0. The slot is free again after the
// action CloseClient.
type ClientID int32

// EventKind says what happened.
type EventKind uint8

// The events.
const (
	Connect      EventKind = iota + 1 // a client connected: Client (a free slot), PID, UID, Claim
	Refuse                            // a client was refused because there was no room: PID
	Bytes                             // a client sent bytes: Client, Last, Asks, Least, OnlyAsks
	HalfClose                         // a client will send no more, but is still connected: Client
	Disconnect                        // the connection of a client ended, for any reason: Client
	Tick                              // TickInterval has passed
	HangupSignal                      // signal SIGHUP
	Terminate                         // signal SIGTERM or SIGINT
)

// Event is something that happened. All events of one round of the server have the same
// time. Their order is: clients, connects, signals, tick.
type Event struct {
	Kind     EventKind
	At       time.Duration // since boot, suspend included; never decreases
	Client   ClientID
	PID      int32
	UID      uint32
	Last     byte // of the bytes sent
	Asks     bool // one of them is an askByte
	Least    byte // the seconds in that byte
	OnlyAsks bool // none of them is a keep-alive
	Claim    succession.Claim
}

// ActionKind says what to do.
type ActionKind uint8

// The actions.
const (
	Feed        ActionKind = iota + 1 // feed the device
	Log                               // write Text to the journal
	SyncJournal                       // make the journal write to disk, without waiting for it
	MarkActive                        // create the marker
	UnmarkActive
	CloseClient   // close the connection and free the slot: Client
	RefuseClient  // close the connection, which never became a client: Client
	StopListening // accept no more clients, ever
	Disarm        // stop the device
	Exit          // end the daemon; without a Disarm before it, the machine is reset
	Answer        // send Text to Client
	MarkRole      // create the marker of the role in Text
	UnmarkRole
)

// Action is something to do. The actions must be done in the order of the slice.
type Action struct {
	Kind   ActionKind
	Client ClientID
	Text   string
}

// Log texts about a client. Tools search for them, so they are the same as in the C
// daemon, except for cases that it does not have.
const (
	textConnected = "added new client (PID %) to watch"
	textWarned    = "client (PID %) watchdog is about to expire"
	textAverted   = "client (PID %) watchdog was updated before expiring"
	textExpired   = "client (PID %) watchdog expired - disable watchdog updates"
	textBroken    = "client (PID %) did not stop watchdog - disable watchdog updates"
	textClean     = "client (PID %) has disconnected cleanly. Removing it gracefully from the watch"
	textHalf      = "client (PID %) closed its sending side without stopping watchdog - it cannot update any more"
	textVacant    = "client (PID %) has died - its watchdog keeps running until a successor takes it over"
	textSucceeded = "client (PID %) has taken over the watchdog of its predecessor"
	textNoVacancy = "refused client (PID %): it has no predecessor"
	textNotRoot   = "refused client (PID %): only root may connect"
	textFull      = "refused client (PID %): too many clients"
)

// Log texts not about a client.
const (
	textAllGone    = "all watchdog client connections to the multiplexer closed"
	textHangup     = "got SIGHUP - ignored"
	textTerminate  = "got terminate request"
	textExitActive = "exit watchdog-mux with active connections"
	textExitClean  = "clean exit"
)

// withPID replaces the percent sign with the PID.
func withPID(text string, pid int32) string {
	for i := range len(text) {
		if text[i] == '%' {
			return text[:i] + strconv.Itoa(int(pid)) + text[i+1:]
		}
	}
	return text
}
