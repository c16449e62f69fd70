//go:build e2e

package e2e

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/hactl/historyquery"
)

// apiRoute is a route as the handler has registered it.
type apiRoute struct {
	Method      string
	Path        string // below prefix, with placeholders
	Returns     json.RawMessage
	Permissions struct{ Check []json.RawMessage }
}

func (r apiRoute) String() string { return r.Method + " " + r.Path }

const listRoutes = `
sub routes {
    my ($class, $above) = @_;
    return map {
        my $path = "$above/$_->{path}" =~ s{/$}{}r;
        $_->{subclass} ? routes($_->{subclass}, $path) : { path => $path, $_->%{qw(method returns permissions)} };
    } ($class->method_attributes() // [])->@*;
}
print encode_json([routes('PVEHAGo::Web::API', '')]);`

// apiRoutes asks the handler for its routes, so that the tests cannot miss a new one.
func (c *cluster) apiRoutes(t *testing.T) (routes []apiRoute) {
	t.Helper()
	out := c.run(webNode, "perl", "-T", "-MJSON", "-MPVEHAGo::Web::API", "-e", listRoutes)
	require.NoError(t, json.Unmarshal([]byte(out), &routes), out)
	require.NotEmpty(t, routes)
	return routes
}

// requireSchema checks that a call has succeeded, and that its answer has the declared form.
func (c *cluster) requireSchema(t *testing.T, r apiRoute, answer response) {
	t.Helper()
	require.Equal(t, http.StatusOK, answer.Status, "%s: %s %v", r, answer.Message, answer.Errors)
	const validate = `PVE::JSONSchema::validate(map { JSON->new->utf8->allow_nonref->decode($_) } @ARGV)`
	_, err := c.Node(webNode).Run("perl", "-MJSON", "-MPVE::JSONSchema", "-e", validate, string(answer.Data), string(r.Returns))
	require.NoError(t, err, r.String())
}

// requireRefusal checks the status of a call, and that its message is fit for a dialog.
func requireRefusal(t *testing.T, answer response, status int, reason string) {
	t.Helper()
	text := strings.TrimSpace(answer.Message)
	require.NotContains(t, text, "\n")
	for name, problem := range answer.Errors {
		text += " " + name + ": " + problem
	}
	require.Equal(t, status, answer.Status, text)
	require.Contains(t, text, reason)
	require.NotRegexp(t, `\.pm line \d|\[OPTIONS\]`, text)
}

// issuedEvents returns the text of the events that name who has caused them, one on each line.
func (cl *client) issuedEvents() string {
	cl.t.Helper()
	var text strings.Builder
	for _, line := range decode[historyquery.Report](cl.t, cl.get(prefix+"/history", "local=1")).Lines {
		if line.Issuer != "" {
			text.WriteString(line.Text + "\n")
		}
	}
	return text.String()
}

// changeableFiles returns the files to which the routes write.
func (c *cluster) changeableFiles() map[string]string {
	files := map[string]string{}
	for _, name := range []string{
		"go-policies.cfg", "go-risks.cfg", "go-confirmed-node2", "crm_commands", "go-drain", "rules.cfg", "resources.cfg", "fence.cfg", "fence-options.cfg",
	} {
		data, _ := c.Node(webNode).Files().Read("ha/" + name) // most of them do not exist at first
		files[name] = string(data)
	}
	return files
}
