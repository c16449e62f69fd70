package ceph_test

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/hactl/ceph"
)

const asJSON = " --format json"

// recording holds the replies of a real Ceph by their calls. TestCephAnswers and TestCephLosses in
// testbed/e2e/storage write them. The nodes n1 to n3 have a monitor each; n1 has osd.0, n2 osd.1, and n3 osd.2 and osd.3.
type recording map[string]ceph.Reply

func load(t *testing.T, name string) recording {
	t.Helper()
	data, err := os.ReadFile("testdata/" + name + ".json")
	require.NoError(t, err)
	var r recording
	require.NoError(t, json.Unmarshal(data, &r))
	return r
}

// edit changes the standard output of one call.
func (r recording) edit(call string, change func(string) string) {
	reply := r[call+asJSON]
	reply.Stdout = change(reply.Stdout)
	r[call+asJSON] = reply
}

func (r recording) run(_ context.Context, args []string) (ceph.Reply, error) {
	reply, recorded := r[strings.Join(args, " ")]
	if !recorded {
		return reply, fmt.Errorf("not recorded: %q", args)
	}
	return reply, nil
}

func (r recording) client() ceph.Client { return ceph.Client{Run: r.run} }
