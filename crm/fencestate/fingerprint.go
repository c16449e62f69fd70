package fencestate

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"

	"pveha/cfgparse/hacfg"
)

// fingerprintSize is the number of bytes that are kept of the hash.
const fingerprintSize = 12

// Fingerprint identifies the settings with which agents are called for a node. The settings may include a password
// from fence.cfg, so a fingerprint must not be shown to anyone who cannot read that file.
func Fingerprint(node string, commands ...hacfg.FenceCommand) string {
	text := fmt.Appendf(nil, "%q", node)
	for _, command := range commands {
		text = fmt.Appendf(text, "%q%q", command.Agent, command.Args)
	}
	sum := sha256.Sum256(text)
	return hex.EncodeToString(sum[:fingerprintSize])
}
