// Package succession is the part of the multiplexer's protocol with which a restarted daemon takes the place of one
// that has died.
//
// A client states its role in the address to which it binds its socket. The multiplexer therefore knows the role from
// the moment of the connection, and multiplexers that lack this feature notice nothing.
package succession

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"time"
)

// Role names a place in the multiplexer that is kept when its client dies. The zero value is no role.
type Role string

// The roles.
const (
	CRM Role = "crm"
	LRM Role = "lrm"
)

// Program returns the name of the program that has the role.
func (r Role) Program() string { return "pve-ha-" + string(r) }

// Marker returns the directory that exists while the multiplexer at a socket has a place for the role. A successor
// connects only if it exists, because any other multiplexer would take the connection for a new client.
func (r Role) Marker(socket string) string { return socket + "." + string(r) }

// Claim is what a client says about itself. The zero value is an ordinary client.
type Claim struct {
	Role Role
	// Successor means that the client wants the place of a dead client with the same role, or none at all.
	Successor bool
}

func (c Claim) prefix() string {
	kind := "new"
	if c.Successor {
		kind = "successor"
	}
	return "@watchdog-mux/" + string(c.Role) + "/" + kind + "/"
}

// Address returns an abstract socket address that states the claim. Its end is random, because any user could
// occupy a fixed one.
func (c Claim) Address() string { return fmt.Sprintf("%s%x", c.prefix(), rand.Uint64()) }

// ClaimOf returns the claim in the address of a client.
func ClaimOf(address string) Claim {
	for _, claim := range [...]Claim{{CRM, false}, {CRM, true}, {LRM, false}, {LRM, true}} {
		if strings.HasPrefix(address, claim.prefix()) {
			return claim
		}
	}
	return Claim{}
}

// AbandonByte is the last byte of a client that wants no successor, so that the end of its connection resets the
// node. It is not a keep-alive.
const AbandonByte = 0x80

const silenceFormat = "silent for %d ms\n"

// FormatSilence returns the line that tells a successor how long ago its place was last updated.
func FormatSilence(silence time.Duration) string {
	return fmt.Sprintf(silenceFormat, silence.Milliseconds())
}

// ParseSilence reads the line of [FormatSilence].
func ParseSilence(line string) (silence time.Duration, ok bool) {
	var milliseconds int64
	_, err := fmt.Sscanf(line, silenceFormat, &milliseconds)
	return time.Duration(milliseconds) * time.Millisecond, err == nil
}
