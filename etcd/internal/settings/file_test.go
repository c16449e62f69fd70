package settings_test

import (
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pveha/etcd/internal/settings"
)

const least = "node: a\naddress: 192.0.2.1\n"

func load(t *testing.T, text string) (*settings.Settings, error) {
	t.Helper()
	p := settings.Place(t.TempDir())
	require.NoError(t, settings.Write(p.File(), []byte(text)))
	return p.Load("a")
}

func TestErrorsNameLineAndCause(t *testing.T) {
	for text, want := range map[string]string{
		least + "quota = 1G":                      `node.conf line 3: "quota = 1G" is not of the form`,
		least + "qouta: 1G":                       `node.conf line 3: there is no setting "qouta"`,
		least + "quota: 256":                      "node.conf line 3: quota: ",
		least + "quota: -17179869183G":            "node.conf line 3: quota: ",
		least + "quota: 17179869185G":             "node.conf line 3: quota: ",
		least + "peer-port: 65536":                "node.conf line 3: peer-port: ",
		least + "peer-port: 2379":                 "have to differ",
		least + "node: b":                         "node.conf line 3: 'node' is set in line 1 already",
		least + "endpoints: http://e:1":           "needs https",
		least + "endpoints: http://localhost@e:1": "not of the form",
		least + "endpoints: e:2379":               "not of the form",
		least + "endpoints:":                      "the list is empty",
		least + "endpoints: https://e:1":          "need 'cacert', 'cert' and 'key'",
		"node: a\naddress: 0.0.0.0":               "node.conf line 2: address: ",
		"#\nnode: b\naddress: 192.0.2.1":          "node.conf line 2: this machine has joined as 'b', and is called 'a' now",
		"":                                        "node.conf: 'node' is missing",
	} {
		_, err := load(t, text)
		assert.ErrorContains(t, err, want, text)
	}
}

func TestSavedAsPeopleDoAndReadAgain(t *testing.T) {
	for _, more := range []string{"", "endpoints: https://e:1, http://[::1]:2/\ncacert: /a b\ncert: /c\nkey: /k\nprefix: /p/"} {
		s, err := load(t, "\ufeff"+strings.ReplaceAll(least+"\n  quota:\t16 MiB \n"+more, "\n", "\r\n"))
		require.NoError(t, err)
		assert.EqualValues(t, 16<<20, s.Quota)
		require.NoError(t, s.Save())
		again, err := s.Place.Load("a")
		require.NoError(t, err)
		assert.Equal(t, s, again)
	}
}

func TestOwnMemberComesFirst(t *testing.T) {
	s, err := load(t, "node: a\naddress: 2001:db8::2")
	require.NoError(t, err)
	own, other := "https://[2001:db8::2]:2379", "https://[2001:db8::1]:2379"
	assert.Equal(t, []string{own}, s.Endpoints())
	require.NoError(t, s.Remember([]string{other, own}))
	assert.Equal(t, []string{own, other}, s.Endpoints())

	require.NoError(t, os.Remove(s.Place.File()))
	_, err = s.Place.Load("a")
	assert.ErrorIs(t, err, settings.ErrNotJoined)
}
