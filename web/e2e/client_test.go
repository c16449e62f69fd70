//go:build e2e

package e2e

import (
	"encoding/json"
	"io"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/testbed/kit/await"
)

// prefix is the path of the routes of pve-ha-go-web.
const prefix = "/cluster/ha/pve-ha-go"

// user is a user or an API token of Proxmox VE.
type user string

const (
	root         user = "root@pam"
	admin        user = "admin@pve"   // has the role Administrator on /
	auditor      user = "auditor@pve" // has the role PVEAuditor on /
	consoleUser  user = "console@pve" // has only Sys.Audit and Sys.Console on /
	modifyUser   user = "modify@pve"  // has only Sys.Audit and Sys.Modify on /
	nobody       user = "nobody@pve"  // has no role
	adminToken   user = "admin@pve!test"
	auditorToken user = "auditor@pve!test"
	anonymous    user = "" // is not logged in
)

// These are the same for all users and tokens.
const (
	password    = "test-password"
	tokenSecret = "00000000-0000-4000-8000-000000000000"
)

// client calls the API as one user. Several goroutines may make calls at once.
type client struct {
	t            testing.TB
	cluster      *cluster
	header       http.Header
	capabilities json.RawMessage
}

// response is an answer of the API. If there was none, Status is 0 and Message says why.
type response struct {
	Status  int               `json:"-"`
	Message string            `json:"message"`
	Errors  map[string]string `json:"errors"` // by parameter
	Data    json.RawMessage   `json:"data"`
}

// client logs in, unless the user is a token or anonymous.
func (c *cluster) client(t testing.TB, who user) *client {
	t.Helper()
	cl := &client{t: t, cluster: c, header: http.Header{}}
	switch {
	case strings.Contains(string(who), "!"):
		cl.header.Set("Authorization", "PVEAPIToken="+string(who)+"="+tokenSecret)
	case who != anonymous:
		answer := cl.post("/access/ticket", "username="+string(who), "password="+password)
		login := decode[struct {
			Ticket, CSRFPreventionToken string
			Cap                         json.RawMessage
		}](t, answer)
		cl.capabilities = login.Cap
		cl.header.Set("Cookie", "PVEAuthCookie="+url.QueryEscape(login.Ticket))
		cl.header.Set("CSRFPreventionToken", login.CSRFPreventionToken)
	}
	return cl
}

func (cl *client) get(path string, params ...string) response {
	return cl.call(http.MethodGet, path, params...)
}

func (cl *client) post(path string, params ...string) response {
	return cl.call(http.MethodPost, path, params...)
}

func (cl *client) put(path string, params ...string) response {
	return cl.call(http.MethodPut, path, params...)
}

func (cl *client) delete(path string, params ...string) response {
	return cl.call(http.MethodDelete, path, params...)
}

// call calls a route below /api2/json. Each parameter is "name=value", without escapes.
func (cl *client) call(method, path string, params ...string) response {
	values := url.Values{}
	for _, param := range params {
		name, value, _ := strings.Cut(param, "=")
		values.Add(name, value)
	}
	form := ""
	if method == http.MethodPost || method == http.MethodPut {
		form = values.Encode()
	} else if len(values) > 0 {
		path += "?" + values.Encode()
	}
	status, body, err := cl.send(method, "/api2/json"+path, form)
	if err != nil {
		return response{Message: err.Error()}
	}
	answer := response{Status: status}
	if json.Unmarshal(body, &answer) != nil {
		answer.Message = string(body) // an error of the server itself
	}
	return answer
}

func (cl *client) send(method, path, form string) (status int, body []byte, err error) {
	request, err := http.NewRequest(method, cl.cluster.url+path, strings.NewReader(form))
	if err != nil {
		return 0, nil, err
	}
	request.Close = true
	request.Header = cl.header.Clone()
	request.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	answer, err := (&http.Client{Timeout: await.Limit}).Do(request)
	if err != nil {
		return 0, nil, err
	}
	defer answer.Body.Close()
	body, err = io.ReadAll(answer.Body)
	return answer.StatusCode, body, err
}

// page returns a page or a file of the web server.
func (cl *client) page(path string) string {
	cl.t.Helper()
	status, body, err := cl.send(http.MethodGet, path, "")
	require.NoError(cl.t, err)
	require.Equal(cl.t, http.StatusOK, status, path)
	return string(body)
}

// decode returns the data of a call, which must have succeeded.
func decode[T any](t testing.TB, r response) T {
	t.Helper()
	require.Equal(t, http.StatusOK, r.Status, "%s %v", r.Message, r.Errors)
	var data T
	require.NoError(t, json.Unmarshal(r.Data, &data), "%s", r.Data)
	return data
}

// awaitTask waits for the end of a task. Its exit status is "OK" or the error message.
func (cl *client) awaitTask(upid string) (exitStatus, log string) {
	cl.t.Helper()
	node := strings.Split(upid, ":")[1]
	path := "/nodes/" + node + "/tasks/" + url.PathEscape(upid)
	require.NoError(cl.t, cl.cluster.Eventually(func() (bool, error) {
		exitStatus = decode[struct{ ExitStatus string }](cl.t, cl.get(path+"/status")).ExitStatus
		return exitStatus != "", nil
	}), upid)
	var text strings.Builder
	for _, line := range decode[[]struct{ T string }](cl.t, cl.get(path+"/log", "limit=10000")) {
		text.WriteString(line.T + "\n")
	}
	return exitStatus, text.String()
}
