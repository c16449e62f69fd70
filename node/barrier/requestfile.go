package barrier

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"

	"pveha/internal/ha"
)

// requestFile is the content of [store.BarrierFile]: a line "NODE DAEMON NONCE" for each daemon.
type requestFile []byte

func (q requestFile) has(nonce string) bool {
	return nonce != "" && bytes.Contains(q, []byte(" "+nonce+"\n"))
}

// HasAsked reports whether the text of [store.BarrierFile] has a request of a daemon.
func HasAsked(text []byte, node, daemon string) bool {
	return strings.Contains("\n"+string(text), "\n"+node+" "+daemon+" ")
}

func (q requestFile) digest() string {
	if len(q) == 0 {
		return ""
	}
	sum := sha256.Sum256(q)
	return hex.EncodeToString(sum[:8])
}

// with returns the requests of the members, with a new one of a daemon in place of its last.
func (q requestFile) with(node, daemon, nonce string, members map[string]bool) requestFile {
	lines := []string{fmt.Sprintf("%s %s %s\n", node, daemon, nonce)}
	for line := range strings.Lines(string(q)) {
		f := strings.Fields(line)
		if len(f) != 3 {
			continue
		}
		replaced := f[0] == node && f[1] == daemon
		if _, member := members[f[0]]; member && !replaced {
			lines = append(lines, strings.Join(f, " ")+"\n")
		}
	}
	slices.Sort(lines)
	return requestFile(strings.Join(lines, ""))
}

// fingerprint identifies the last writes of a node's daemons. asked is the text of [store.BarrierFile].
func fingerprint(node string, asked []byte, status *ha.LRMStatus) string {
	var writes []byte
	for line := range strings.Lines(string(asked)) {
		if strings.HasPrefix(line, node+" ") {
			writes = append(writes, line...)
		}
	}
	if status != nil && status.Timestamp != 0 {
		writes = fmt.Append(writes, status.Timestamp)
	}
	return requestFile(append(writes, node...)).digest()
}

// fingerprintOf returns the fingerprint of several nodes, which is "" for none.
func (f files) fingerprintOf(nodes []string) string {
	var all []byte
	for _, node := range nodes {
		all = append(all, fingerprint(node, f.requests, f.statuses[node])...)
	}
	return requestFile(all).digest()
}
