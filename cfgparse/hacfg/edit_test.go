package hacfg

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/cfgparse"
	"pveha/internal/ha"
)

// An edit changes only the affected lines, and keeps what the canonical format cannot
// express.
func TestEditsOfResourcesKeepWhatTheyDoNotUnderstand(t *testing.T) {
	set := func(sid ha.SID, key, value string) func(*Resources) error {
		return func(r *Resources) error { return r.Change(sid, Change{Set: map[string]string{key: value}}) }
	}
	add := func(sid ha.SID) func(*Resources) error {
		return func(r *Resources) error { return r.Add(sid, map[string]string{"state": "stopped"}) }
	}
	remove := func(sid ha.SID) func(*Resources) error {
		return func(r *Resources) error { r.Remove(sid); return nil }
	}
	for name, test := range map[string]struct {
		before string
		edit   func(*Resources) error
		after  string
	}{
		"unknown property": {
			"vm: 100\n\tstate started\n\tzzz 1\n\nct: 200\n\tzzz 2\n\n", set("vm:100", "state", "stopped"),
			"vm: 100\n\tstate stopped\n\tzzz 1\n\nct: 200\n\tzzz 2\n\n",
		},
		"section of an unknown type": {
			"storage: 7\n\tpath /x\n\nvm: 100\n\n", set("vm:100", "failback", "0"),
			"storage: 7\n\tpath /x\n\nvm: 100\n\tfailback 0\n\n",
		},
		"comments": {
			"# managed by ansible\nvm: 100\n\t# keep it up\n\tstate started\n\n#vm: 101\n#\tstate started\n\nvm: 102\n", set("vm:100", "comment", "x"),
			"# managed by ansible\nvm: 100\n\tcomment x\n\t# keep it up\n\tstate started\n\n#vm: 101\n#\tstate started\n\nvm: 102\n",
		},
		"a new value takes its place in canonical order": {
			"vm: 100\n\tcomment c\n\tgroup g1\n\tstate started\n\tzzz 1\n", set("vm:100", "max_restart", "3"),
			"vm: 100\n\tcomment c\n\tgroup g1\n\tmax_restart 3\n\tstate started\n\tzzz 1\n",
		},
		"a value that was not understood is replaced": {
			"vm: 100\n\tfailback maybe\n\tstate started\n\tzzz 1\n", set("vm:100", "failback", "1"),
			"vm: 100\n\tfailback 1\n\tstate started\n\tzzz 1\n",
		},
		"what is left is understood": {
			"VM:100\n\tstate started\n\tfailback maybe\n", set("vm:100", "failback", "1"),
			"vm: 100\n\tfailback 1\n\tstate started\n\n",
		},
		"a value that was not understood is deleted": {
			"vm: 100\n\tfailback maybe\n\tzzz 1\n",
			func(r *Resources) error { return r.Change("vm:100", Change{Delete: []string{"failback"}}) },
			"vm: 100\n\tzzz 1\n",
		},
		"new section behind an open one": {
			"vm: 100\n\tzzz 1", add("vm:101"),
			"vm: 100\n\tzzz 1\n\nvm: 101\n\tstate stopped\n\n",
		},
		"new section in a file of comments": {
			"# nothing yet\n", add("vm:101"),
			"# nothing yet\n\nvm: 101\n\tstate stopped\n\n",
		},
		"section removed with its lines": {
			"# first\nvm: 100\n\tzzz 1\n\tstate started\n\n# second\nvm: 101\n\tzzz 2\n\n", remove("vm:100"),
			"# first\n# second\nvm: 101\n\tzzz 2\n\n",
		},
		"the last section removed": {
			"vm: 100\r\n\tstate started\r\n", remove("vm:100"), "",
		},
		"section removed that has one of an unknown type in it": {
			"vm: 100\n\tstate started\nstorage: 7\n\tpath /x\n\n", remove("vm:100"),
			"storage: 7\n\tpath /x\n\n",
		},
		"of two sections with one ID the last is edited": {
			"vm: 100\n\tstate started\n\n# again\nvm: 100\n\tstate started\n\n", set("vm:100", "state", "stopped"),
			"vm: 100\n\tstate started\n\n# again\nvm: 100\n\tstate stopped\n\n",
		},
		"of two sections with one ID none stays": {
			"vm: 100\n\tstate started\n\n# again\nvm: 100\n\tstate started\n\n", remove("vm:100"),
			"# again\n",
		},
		"byte-order mark": {
			"\ufeffvm: 100\n\tstate started\n\nvm: 101\n\n", set("vm:101", "state", "stopped"),
			"\ufeffvm: 100\n\tstate started\n\nvm: 101\n\tstate stopped\n\n",
		},
		"line ends of Windows": {
			"vm: 100\r\n\tstate started\r\n\r\nct: 200\r\n\tstate started", set("vm:100", "state", "stopped"),
			"vm: 100\r\n\tstate stopped\r\n\r\nct: 200\r\n\tstate started\n",
		},
		"new section behind line ends of Windows": {
			"vm: 100\r\n\r\nct: 200\r\n\r\n", add("vm:101"),
			"vm: 100\r\n\r\nct: 200\r\n\r\n\nvm: 101\r\n\tstate stopped\r\n\n",
		},
	} {
		t.Run(name, func(t *testing.T) {
			r, _ := ParseResources("f", []byte(test.before))
			require.NoError(t, test.edit(r))
			out, err := r.Write()
			require.NoError(t, err)
			require.Equal(t, test.after, string(out))
			again, _ := ParseResources("f", out)
			require.Equal(t, services(r), services(again))
		})
	}
}

func services(r *Resources) map[ha.SID]ha.ServiceConfig {
	all := map[ha.SID]ha.ServiceConfig{}
	for sid, resource := range r.ByID {
		all[sid] = resource.Service()
	}
	return all
}

// Two sections without an empty line between them are read as one. An edit must neither
// remove the second one nor separate it.
func TestSectionWithAnotherOneInItIsNotTakenApart(t *testing.T) {
	for name, ending := range map[string]string{"line ends of Windows": "\r\n", "no empty line": "\n"} {
		t.Run(name, func(t *testing.T) {
			text := strings.ReplaceAll("vm: 100\n\tstate started\nvm: 101\n\tfailback 0\n", "\n", ending)
			r, _ := ParseResources("f", []byte(text))
			r.Remove("vm:100")
			_, err := r.Write()
			var tangled *cfgparse.TangledError
			require.ErrorAs(t, err, &tangled)
			require.Equal(t, &cfgparse.TangledError{Section: "vm: 100", Line: 3, Text: "vm: 101"}, tangled)

			// The value is changed in the line of the other section.
			r, _ = ParseResources("f", []byte(text))
			require.NoError(t, r.Change("vm:100", Change{Delete: []string{"failback"}}))
			_, err = r.Write()
			require.ErrorAs(t, err, &tangled)

			require.NoError(t, r.Change("vm:100", Change{Set: map[string]string{"failback": "1"}}))
			out, err := r.Write()
			require.NoError(t, err)
			require.Equal(t, strings.Replace(text, "vm: 100"+ending, "vm: 100"+ending+"\tfailback 1"+ending, 1), string(out))
		})
	}
}

func TestEditsOfRulesKeepWhatTheyDoNotUnderstand(t *testing.T) {
	const text = "# placement\nnode-affinity: r1\n\tresources vm:100,vm:101\n\tnodes node1\n\tzzz 1\n\n" +
		"location: r2\n\tresources vm:100\n\tplace x\n\n" +
		"resource-affinity: r3\n\taffinity negative\n\tresources vm:100,vm:101\n\n"
	r, problems := ParseRules("f", []byte(text))
	require.Len(t, problems, 2)
	r.Purge("vm:100")
	require.NoError(t, r.Add("r4", NodeAffinity, map[string]string{"resources": "vm:100", "nodes": "node2", "affinity": "negative"}))
	out, err := r.Write()
	require.NoError(t, err)
	require.Equal(t, "# placement\nnode-affinity: r1\n\tresources vm:101\n\tnodes node1\n\tzzz 1\n\n"+
		"location: r2\n\tresources vm:100\n\tplace x\n\n"+
		"resource-affinity: r3\n\taffinity negative\n\tresources vm:101\n\n"+
		"node-affinity: r4\n\tnodes node2\n\tresources vm:100\n\taffinity negative\n\n", string(out))
}

func TestEditsOfGroupsKeepWhatTheyDoNotUnderstand(t *testing.T) {
	g, _ := ParseGroups("f", []byte("group: g1\n\tnodes node2,node1\n\tzzz 1\n\nshelf: s\n\twood oak\n"))
	require.NoError(t, g.Change("g1", Change{Set: map[string]string{"restricted": "1"}}))
	out, err := g.Write()
	require.NoError(t, err)
	require.Equal(t, "group: g1\n\tnodes node2,node1\n\trestricted 1\n\tzzz 1\n\nshelf: s\n\twood oak\n", string(out))
}

func TestRulesThatAreNotUnderstoodAreNamed(t *testing.T) {
	r, _ := ParseRules("f", []byte("location: r5\n\tplace x\n\n"+
		"node-affinity: r1\n\tresources vm:100\n\tnodes node1\n\tzzz 1\n\n"+
		"node-affinity: r2\n\tresources vm:101\n\tnodes node1\n\taffinity maybe\n\n"+
		"node-affinity: r3\n\tresources vm:102\n\tnodes node1\nstrict 1\n\n"+
		"node-affinity: r4\n\tresources vm:103\n\tnodes node1\n\tcomment\n   \n\n"+
		"resource-affinity: r6\n\tresources vm:103,vm:104\n\taffinity maybe\n\n"))
	var got []string
	for _, p := range r.NotUnderstood() {
		got = append(got, p.Section()+": "+p.Cause())
	}
	require.Equal(t, []string{
		"r5: unsupported type 'location'",
		"r1: unknown property 'zzz'",
		"r2: property 'affinity': value 'maybe' does not have a value in the enumeration 'positive, negative'",
		"r3: line 'strict 1' is no property",
		"r6: missing value for required option 'affinity'",
	}, got)
	require.Nil(t, r.ByID["r4"].NotUnderstood(), "a comment changes nothing")
	require.NoError(t, r.Change("r2", Change{Set: map[string]string{"affinity": "negative"}}))
	require.Nil(t, r.ByID["r2"].NotUnderstood())
}
