package pve_test

import (
	"encoding/json"
	"os"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/crm"
	"pveha/internal/release"
	"pveha/testbed/nodes"
)

// The notification system looks for these three files, and leaves out a value that it does not have.
func TestTemplatesOfANoticeUseItsValues(t *testing.T) {
	data, err := json.Marshal(crm.Notice{})
	require.NoError(t, err)
	values := map[string]string{"cluster-name": "added by the helper"}
	require.NoError(t, json.Unmarshal(data, &values))
	for _, part := range []string{"subject.txt", "body.txt", "body.html"} {
		text, err := os.ReadFile("../../node/notify/templates/pve-ha-go-notice-" + part + ".hbs")
		require.NoError(t, err)
		used := regexp.MustCompile(`{{(.*?)}}`).FindAllStringSubmatch(string(text), -1)
		require.NotEmpty(t, used)
		for _, name := range used {
			require.Contains(t, values, name[1], part)
		}
	}
}

// An idle LRM of release 0.9 writes no key of its own.
func TestEarlierReleaseIsDistinguishedFromPerlStack(t *testing.T) {
	for status, want := range map[string]release.Node{
		`{"state":"active","mode":"active","results":{},"timestamp":1}`:                  {},
		`{"mode":"active","results":{},"state":"wait_for_agent_lock","timestamp":1}`:     {MayBeNative: true},
		`{"mode":"active","promise":92,"results":{},"state":"active","timestamp":1}`:     {Daemons: "5.2.5"},
		`{"guards":[],"mode":"active","results":{},"state":"active","timestamp":1}`:      {Daemons: "5.2.5"},
		`{"guards":[],"mode":"active","release":"5.2.8","state":"active","timestamp":1}`: {Daemons: "5.2.8"},
	} {
		c, _, _ := answering(t, &nodes.Answers{Members: nodes.ThreeMembers, Files: map[string]string{"nodes/node2/lrm_status": status}})
		packages, err := c.NodeRelease("node2")
		require.NoError(t, err)
		require.Equal(t, want, packages, status)
	}
}
