package hacfg

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
)

const somePolicies = "order: shop\n\tafter vm:100@0123abcd\n\tready agent\n\tservices vm:101@89abcdef,ct:200\n\n" +
	"health: alive\n\tcomment caf%C3%A9\n\tcommand test \"$(date +%H)\" != '%41' # é\n\ttag prod\n\n" +
	"retry: again\n\tall 1\n\tpause 7200\n\n"

func policiesOf(t *testing.T, text string) *Policies {
	t.Helper()
	file, _ := ParsePolicies("f", []byte(text))
	return file
}

func textOf(t *testing.T, file *Policies) string {
	t.Helper()
	text, err := file.Write()
	require.NoError(t, err)
	return string(text)
}

// meaning returns all that is applied of a file.
func meaningOf(file *Policies) (all []string) {
	for _, p := range file.List {
		if _, why := p.Unusable(); why == nil && !p.Disabled {
			for _, s := range append(p.Scope(), p.Settings()...) {
				all = append(all, p.ID+" "+s.String())
			}
		}
	}
	return all
}

func TestPoliciesWithTheirDefaults(t *testing.T) {
	file := policiesOf(t, somePolicies)
	require.Equal(t, []string{
		"shop services vm:101,ct:200", "shop after vm:100", "shop ready agent", "shop timeout 300",
		"alive tag prod", "alive silence 120", "alive max-restarts 3", `alive command test "$(date +%H)" != '%41' # é`,
		"again all 1", "again pause 7200", "again max-pause 7200",
	}, meaningOf(file))
	require.Equal(t, []Named{{"vm:101", "89abcdef"}, {"ct:200", ""}}, file.List[0].Services)
	require.Equal(t, "café", file.List[1].Comment)
	require.Equal(t, somePolicies, textOf(t, file))
}

func TestPoliciesAsEditorsSaveThem(t *testing.T) {
	crlf := strings.NewReplacer("\n", "\r\n").Replace
	for name, form := range map[string]func(string) string{
		"CRLF":        crlf,
		"BOM":         func(s string) string { return "\ufeff" + s },
		"all at once": func(s string) string { return "\ufeff" + crlf("# mine\n"+s) },
		"blanks":      func(s string) string { return "# mine\n" + strings.Replace(s, "\n\n", " \n\t\n", 2) },
	} {
		file, problems := ParsePolicies("f", []byte(form(somePolicies)))
		require.Empty(t, problems, name)
		require.Equal(t, meaningOf(policiesOf(t, somePolicies)), meaningOf(file), name)
		require.Equal(t, form(somePolicies), textOf(t, file), name)

		require.NoError(t, file.Change("again", Change{Set: map[string]string{"pause": "20"}}))
		require.NoError(t, file.Add("more", RetryPolicy, map[string]string{"tag": "db"}))
		require.Equal(t, form(strings.Replace(somePolicies, "7200", "20", 1)+"retry: more\n\ttag db\n\n"), textOf(t, file), name)
	}
}

func TestPoliciesAsPeopleTypeThem(t *testing.T) {
	for typed, plain := range map[string]string{
		"retry: rr\n\tall yes\n\tpause 5m\n\tmax-pause 1h 30 min\n":   "retry: rr\n\tall 1\n\tpause 300\n\tmax-pause 5400\n",
		"retry: rr\n\tall On\n\tdisable no\n\tpause 60s\n":            "retry: rr\n\tall 1\n",
		"order: oo\n\tresources VM:101, CT:200\n\tafter Vm:100\n":     "order: oo\n\tservices vm:101,ct:200\n\tafter vm:100\n",
		"order: oo\n\tservices vm:101,\u00a0ct:200\n\ttimeout 2 m\n":  "order: oo\n\tservices vm:101,ct:200\n\ttimeout 120\n",
		"health:\u00a0hh\n\u00a0\u00a0tag\u00a0prod\u00a0\n\u00a0\n":  "health: hh\n\ttag prod\n",
		"health: hh\n\u00a0# a\u00a0b\n\tcomment a\u00a0b\n\tall 1\n": "health: hh\n\tall 1\n",
		"health: hh\n\tcomment\u00a0a\n\t#\u00a0b\n\tall 1\n":         "health: hh\n\tall 1\n",
	} {
		file, problems := ParsePolicies("f", []byte(typed))
		require.Empty(t, problems, typed)
		require.NotEmpty(t, meaningOf(file), typed)
		require.Equal(t, meaningOf(policiesOf(t, plain)), meaningOf(file), typed)
		require.Equal(t, meaningOf(file), meaningOf(policiesOf(t, textOf(t, file))), "after a change")
	}
	for _, line := range []string{"all 1\n\tpause 5 months", "all 1\n\tpause 1.5s", "all perhaps", "services vm:1\n\tresources vm:2"} {
		file, problems := ParsePolicies("f", []byte("retry: rr\n\t"+line+"\n"))
		require.NotEmpty(t, problems, line)
		require.Empty(t, meaningOf(file), line)
	}
}

func TestPoliciesOfNewerReleaseAreKeptUnapplied(t *testing.T) {
	const text = "probe: web\n\tservices vm:100\n\nhealth: alive\n\tall 1\n\texcept vm:100\n\norder: up\n\tready port\n\tall\n\nretry: again\n\tall 1\n"
	file := policiesOf(t, text)
	require.Equal(t, []string{"again all 1", "again pause 60", "again max-pause 3600"}, meaningOf(file))
	line, why := file.Lookup("alive").Unusable()
	require.Equal(t, 6, line)
	require.EqualError(t, why, "unknown property 'except'")

	require.EqualError(t, file.Add("web", RetryPolicy, map[string]string{"all": "1"}), "policy 'web' already defined")
	require.ErrorContains(t, file.Change("web", Change{}), "only an editor can change it: file f line 1: unsupported type 'probe'")
	require.NoError(t, file.Change("alive", Change{Set: map[string]string{"silence": "200"}}))
	require.Equal(t, strings.Replace(text, "\texcept", "\tsilence 200\n\texcept", 1), textOf(t, file))
}

func TestChangesOfAPolicy(t *testing.T) {
	for _, c := range []struct {
		id     string
		change Change
		want   string // its section, or the error
	}{
		{"again", Change{Set: map[string]string{"services": "vm:1 ; vm:2"}}, "retry: again\n\tpause 7200\n\tservices vm:1,vm:2\n\n"},
		{"again", Change{Set: map[string]string{"disable": "1", "comment": "a\nb: 5%"}}, "retry: again\n\tcomment a%0Ab%3A 5%25\n\tdisable\n\tall 1\n\tpause 7200\n\n"},
		{"alive", Change{Set: map[string]string{"command": " ", "comment": "", "disable": "0"}}, "health: alive\n\ttag prod\n\n"},
		{"again", Change{Set: map[string]string{"all": "0"}}, "it needs exactly one of"},
		{"again", Change{Set: map[string]string{"all": "1", "tag": "db"}}, "it needs exactly one of"},
		{"shop", Change{Set: map[string]string{"services": ","}}, "it needs exactly one of"},
		{"shop", Change{Set: map[string]string{"after": "db"}}, "'db' does not look like a service"},
		{"again", Change{Set: map[string]string{"max-pause": "7199"}}, "'max-pause' of 7199 s is below 'pause' of 7200 s"},
		{"again", Change{Delete: []string{"silence"}}, "the type retry has no property 'silence'"},
		{"again", Change{Set: map[string]string{"pause": "20"}, Delete: []string{"pause"}}, "cannot set and delete"},
		{"alive", Change{Set: map[string]string{"command": "true\n\tall 1"}}, "has to be one line"},
		{"alive", Change{Set: map[string]string{"command": "a\x00b"}}, "it has a NUL"},
		{"alive", Change{Set: map[string]string{"max-restarts": "4"}}, "maximum value of 3"},
	} {
		file := policiesOf(t, somePolicies)
		if err := file.Change(c.id, c.change); err != nil {
			require.ErrorContains(t, err, c.want)
			require.Equal(t, somePolicies, textOf(t, file))
		} else {
			require.Contains(t, textOf(t, file), c.want)
		}
	}
}

func TestPurgeNeverWidensAPolicy(t *testing.T) {
	const rest = "# last\norder: up\n\tall\n"
	file := policiesOf(t, "retry: one\n\tservices vm:100@0123abcd\n\nretry: odd\n\tservices vm:100\n\tall\n\n"+
		"retry: two\n\tservices vm:100,vm:1000@0123abcd\n\n"+rest+"\tafter vm:100\n")
	require.False(t, file.Purge(ha.SID("ct:100")))
	require.True(t, file.Purge("vm:100"))
	require.Equal(t, "retry: two\n\tservices vm:1000@0123abcd\n\n"+rest, textOf(t, file))
}
