//go:build e2e

package storage

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"

	"github.com/stretchr/testify/require"

	"pveha/hactl/ceph"
	"pveha/testbed/kit/golden"
)

// recordings is the directory with the answers that the unit tests of hactl/ceph replay.
const recordings = "../../../hactl/ceph/testdata"

// separatedCeph runs ceph, and prints its standard output, exit status and standard error.
const separatedCeph = `log=$(mktemp); timeout 120 ceph "$@" 2>$log; printf '\0%s\0' $?; cat $log; rm $log`

// cephRecorder runs the real program on the server, and keeps the last reply to each call.
type cephRecorder struct {
	c       *cluster
	mu      sync.Mutex
	replies map[string]ceph.Reply
}

func (c *cluster) newCephRecorder() *cephRecorder {
	return &cephRecorder{c: c, replies: map[string]ceph.Reply{}}
}

func (r *cephRecorder) client() ceph.Client { return ceph.Client{Run: r.run} }

func (r *cephRecorder) run(ctx context.Context, args []string) (ceph.Reply, error) {
	out, err := r.c.server.RunContext(ctx, append([]string{"sh", "-c", separatedCeph, "sh"}, args...)...)
	if err != nil {
		return ceph.Reply{}, err
	}
	parts := strings.Split(out, "\x00")
	if len(parts) != 3 {
		return ceph.Reply{}, fmt.Errorf("unexpected output %q", out)
	}
	status, err := strconv.Atoi(parts[1])
	reply := ceph.Reply{Status: status, Stdout: parts[0], Stderr: parts[2]}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.replies[strings.Join(args, " ")] = reply
	return reply, err
}

// save writes the replies if the test runs with -update.
func (r *cephRecorder) save(name string) {
	r.c.t.Helper()
	if !golden.Updating() {
		return
	}
	for call, reply := range r.replies {
		reply.Stdout = string(withoutBulk(json.RawMessage(reply.Stdout)))
		r.replies[call] = reply
	}
	data, err := json.MarshalIndent(r.replies, "", "  ")
	require.NoError(r.c.t, err)
	golden.Golden(r.c.t, filepath.Join(recordings, name+".json"), append(data, '\n'))
}

// bulk matches the keys that make up most of the answers: options, addresses, counters and times.
var bulk = regexp.MustCompile(`modules$|addrs?$|^addrvec$|features$|^compat$|^options$|^read_balance$|^hit_set|^cache_|^osd_xinfo$|^stat_sum$|^last_|stamp$|_invalid$|^blocklist$|^active_clients$`)

// withoutBulk removes those keys at every level. What is not JSON stays as it is.
func withoutBulk(value json.RawMessage) json.RawMessage {
	var object map[string]json.RawMessage
	var list []json.RawMessage
	switch {
	case json.Unmarshal(value, &object) == nil:
		maps.DeleteFunc(object, func(key string, _ json.RawMessage) bool { return bulk.MatchString(key) })
		for key, member := range object {
			object[key] = withoutBulk(member)
		}
		value, _ = json.Marshal(object)
	case json.Unmarshal(value, &list) == nil:
		for i, element := range list {
			list[i] = withoutBulk(element)
		}
		value, _ = json.Marshal(list)
	}
	return value
}
