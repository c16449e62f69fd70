package cli

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/compat/internal/callers"
	"pveha/hactl"
	"pveha/internal/release"
	"pveha/internal/store"
)

// stranger fails the test if a call is taken for one of a newer release.
type stranger struct {
	hactl.PerlCommand
	t *testing.T
}

func (s stranger) Newer() string {
	s.t.Error("the call is not known")
	return ""
}

// effect returns the file that a call changes, and what it must then contain.
func effect(t *testing.T, args []string, options bool) (file, text string) {
	switch {
	case args[0] == "add" || args[0] == "set":
		return store.ResourcesFile, strings.Replace(args[1], ":", ": ", 1) + "\n\tstate " + args[3] + "\n"
	case args[0] == "migrate" && len(args) > 3 && options:
		var pairs []string
		for i := 3; i < len(args); i += 2 {
			pairs = append(pairs, fmt.Sprintf("%q:%s", args[i][2:], args[i+1]))
		}
		return store.CommandsFile, fmt.Sprintf(`{"node":%q,"options":{%s},"sid":%q,"task":"migrate"}`+"\n", args[2], strings.Join(pairs, ","), args[1])
	case args[0] == "migrate":
		return store.CommandsFile, strings.Join(args[:3], " ") + "\n"
	case args[1] == "stop":
		return store.CommandsFile, strings.Join(args[1:], " ") + "\n"
	case args[1] == "node-maintenance":
		return store.CommandsFile, args[2] + "-node-maintenance " + args[3] + "\n"
	}
	t.Fatal("say here what this call must do")
	return "", ""
}

// A status other than 0 fails the task of the caller, under whichever master.
func TestCallsOfOtherPackages(t *testing.T) {
	const now = 1795296549
	manager := fmt.Sprintf(`{"master_node":"node1","node_status":{"node1":"online","node2":"online","node3":"online"},"proofs":{},"service_status":{`+
		`"ct:200":{"node":"node3","state":"stopped","uid":"a"},"vm:100":{"node":"node1","state":"stopped","uid":"b"}},"timestamp":%d}`, now)
	for master, options := range map[string]bool{release.Equal: true, "5.2.5": false} {
		lrm := fmt.Sprintf(`{"mode":"active","release":%q,"results":{},"state":"active","timestamp":%d}`, master, now)
		for _, caller := range callers.Known {
			for _, args := range caller.Calls() {
				t.Run(fmt.Sprint(master, " ", caller.Routine, " ", args), func(t *testing.T) {
					require.Empty(t, hactl.HandOver(stranger{t: t}, args))
					r := recording{
						Argv: args, Node: "node1", Now: now, Needs: needsFiles,
						Before: map[string]*string{
							store.ResourcesFile: new("ct: 200\n\tstate disabled\n\nvm: 100\n\tstate disabled\n\n"), store.ManagerStatusFile: &manager,
						},
						After: map[string]*string{store.ResourcesFile: nil, store.CommandsFile: nil}, // only the names count
						LRM:   map[string]*string{"node1": &lrm, "node2": &lrm, "node3": &lrm},
					}
					o, err := r.replay(t.Context())
					require.NoError(t, err)
					require.Zero(t, o.exit, o.stderr)
					require.Equal(t, args[0] == "migrate" && len(args) > 3 && !options, o.stderr != "", o.stderr)
					if args[0] == "status" {
						require.Contains(t, o.stdout, "\nservice vm:100 (node1, disabled)\n")
						return
					}
					file, text := effect(t, args, options)
					require.Contains(t, o.files[file], text)
				})
			}
		}
	}
}
