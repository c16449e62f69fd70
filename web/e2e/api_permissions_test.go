//go:build e2e

package e2e

import (
	"encoding/json"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/hactl/historyquery"
)

// onlyRoot stands for the privilege of being root@pam.
const onlyRoot = "root@pam"

const drainNeeds = "Sys.Console VM.Migrate VM.PowerMgmt"

// effect is what a sample call does in a cluster that has lost node2.
type effect int

const (
	reads   effect = iota
	changes        // and the history names its user
	// A task that its command refuses: one more node must not go down, and no fence device is connected.
	startsAFailingTask
	startsAnIdleTask // which succeeds, because it has nothing to do
	changesNothing   // because there is nothing to change
)

// sample is a valid call of a route.
type sample struct {
	route      string
	needs      string // the privileges on /
	effect     effect
	parameters string
}

// samples has a call for each route, in an order in which all are accepted.
var samples = []sample{
	{"GET ", "Sys.Audit", reads, ""},
	{"GET /status", "Sys.Audit", reads, ""},
	{"GET /doctor", "Sys.Audit", reads, ""},
	{"GET /simulate", "Sys.Audit", reads, ""},
	{"GET /history", "Sys.Audit", reads, "local=1"},
	{"GET /explain", "Sys.Audit", reads, ""},
	{"GET /explain/{sid}", "Sys.Audit", reads, ""},
	{"GET /report", "Sys.Audit", reads, ""},
	{"GET /nodes", "Sys.Audit", reads, ""},
	{"GET /nodes/{node}", "Sys.Audit", reads, ""},
	{"GET /nodes/{node}/doctor", "Sys.Audit", reads, ""},
	{"GET /nodes/{node}/watchdog", "Sys.Audit", reads, ""},
	{"POST /nodes/{node}/drill", "Sys.Console Sys.PowerMgmt", startsAFailingTask, "confirm=node1"},

	{"GET /fence", "Sys.Audit", reads, ""},
	{"GET /fence/{node}/confirm", "Sys.Audit", reads, ""},
	{"POST /fence/{node}/confirm", "Sys.Console", changes, "confirm=node2"},
	{"GET /fence/{node}/drill", "Sys.Audit", reads, "switch-off=1"},
	{"POST /fence/{node}/drill", drainNeeds + " Sys.PowerMgmt", startsAFailingTask, "confirm=node2"},
	{"POST /fence/{node}/drill/switch-off", onlyRoot, startsAFailingTask, "confirm=node2"},

	{"GET /fence-config", "Sys.Audit", reads, ""},
	{"GET /fence-config/agents", "Sys.Audit", reads, ""},
	{"GET /fence-config/agents/{agent}", onlyRoot, reads, ""},
	{"GET /fence-config/devices", "Sys.Audit", reads, ""},
	{"POST /fence-config/devices", onlyRoot, changes, "device=sample agent=fence_ipmilan settings=lanplus"},
	{"PUT /fence-config/devices/{device}", onlyRoot, changes, "settings=username=fence"},
	{"POST /fence-config/devices/{device}/test", "Sys.Console", startsAFailingTask, ""},
	{"POST /fence-config/devices/{device}/clear", onlyRoot, changesNothing, ""},
	{"POST /fence-config/test", onlyRoot, startsAFailingTask, "device=sample"},
	{"DELETE /fence-config/devices/{device}", onlyRoot, changes, ""},
	{"GET /fence-config/options", "Sys.Audit", reads, ""},
	{"PUT /fence-config/options", "Sys.Modify", changes, "retries=1"},
	{"GET /fence-config/watchdog-profile", "Sys.Audit", reads, "profile=fast"},
	{"PUT /fence-config/watchdog-profile", "Sys.Modify", changes, "profile=default"},

	{"GET /drain", "Sys.Audit", reads, ""},
	{"GET /drain/{node}", "Sys.Audit", reads, ""},
	{"POST /drain/{node}", drainNeeds, startsAFailingTask, ""},
	{"GET /cluster", "Sys.Audit", reads, ""},
	{"GET /cluster/reboot", "Sys.Audit", reads, "nodes=node3"},
	{"POST /cluster/reboot", drainNeeds + " Sys.PowerMgmt", startsAFailingTask, "nodes=node3"},
	{"PUT /cluster/reboot", drainNeeds + " Sys.PowerMgmt", startsAFailingTask, ""},
	{"POST /cluster/reboot/halt", drainNeeds, startsAnIdleTask, ""},
	{"DELETE /cluster/reboot", drainNeeds, startsAFailingTask, ""},

	{"GET /maintenance", "Sys.Audit", reads, ""},
	{"POST /maintenance/{node}", "Sys.Console", changes, ""},
	{"DELETE /drain/{node}", drainNeeds, changes, ""},
	{"DELETE /maintenance/{node}", "Sys.Console", changes, ""},

	{"GET /policies", "Sys.Audit", reads, ""},
	{"POST /policies", "Sys.Console", changes, "type=retry policy=sample all=1"},
	{"GET /policies/{policy}", "Sys.Audit", reads, ""},
	{"PUT /policies/{policy}", "Sys.Console", changes, "tries=2"},
	{"DELETE /policies/{policy}", "Sys.Console", changes, ""},

	{"GET /risks", "Sys.Audit", reads, ""},
	{"POST /risks", "Sys.Console", changes, "check=node-offline subjects=node2,node3 reason=test"},
	{"DELETE /risks", "Sys.Console", changes, "check=node-offline"},

	{"POST /together", "Sys.Console", changes, "rule=sample resources=vm:100,vm:101"},
	{"GET /together", "Sys.Audit", reads, ""},
	{"PUT /together/{rule}", "Sys.Console", changes, "state=stopped"},
	{"DELETE /together/{rule}", "Sys.Console", changes, ""},

	{"GET /cluster/shutdown", "Sys.Audit", reads, ""},
	{"POST /cluster/shutdown", "Sys.Console Sys.PowerMgmt", changes, ""},
	{"POST /cluster/start", "Sys.Console", changes, "node-wait=0"},
}

// privileges has what the users may do on /. The administrator may do everything that root@pam has not reserved.
var privileges = map[user]string{
	nobody:       "",
	auditor:      "Sys.Audit",
	auditorToken: "Sys.Audit",
	consoleUser:  "Sys.Audit Sys.Console",
	modifyUser:   "Sys.Audit Sys.Modify",
	admin:        "Sys.Audit Sys.Modify Sys.PowerMgmt " + drainNeeds,
	adminToken:   "Sys.Audit Sys.Modify Sys.PowerMgmt " + drainNeeds,
}

func (s sample) isAllowedFor(who user) bool {
	isMissing := func(privilege string) bool { return !slices.Contains(strings.Fields(privileges[who]), privilege) }
	return who == root || !slices.ContainsFunc(strings.Fields(s.needs), isMissing)
}

// weakestUser returns one with as few privileges as possible who may make the call.
func (s sample) weakestUser() user {
	candidates := []user{auditorToken, consoleUser, modifyUser, adminToken, root}
	return candidates[slices.IndexFunc(candidates, s.isAllowedFor)]
}

var samplePath = strings.NewReplacer(
	"fence/{node}", "fence/node2", "nodes/{node}", "nodes/"+webNode, "{node}", "node3", "{sid}", "vm:100",
	"{policy}", "sample", "{rule}", "sample", "{device}", "sample", "{agent}", "fence_ipmilan",
)

func (cl *client) callSample(s sample) response {
	method, path, _ := strings.Cut(s.route, " ")
	return cl.call(method, prefix+samplePath.Replace(path), strings.Fields(s.parameters)...)
}

// sampledRoutes returns the registered routes by the names that the samples have. Every route must have a sample.
func (c *cluster) sampledRoutes(t *testing.T) map[string]apiRoute {
	t.Helper()
	routes := map[string]apiRoute{}
	var registered, sampled []string
	for _, r := range c.apiRoutes(t) {
		routes[r.String()] = r
		registered = append(registered, r.String())
	}
	for _, s := range samples {
		sampled = append(sampled, s.route)
	}
	require.ElementsMatch(t, registered, sampled)
	return routes
}

// taskOf returns the UPID that is the whole answer of a route, or "".
func taskOf(answer response) (upid string) {
	_ = json.Unmarshal(answer.Data, &upid) // most answers are no string
	return upid
}

func TestAPIPermissions(t *testing.T) {
	t.Parallel()
	c := newCluster(t, map[string]string{"vm:100": "node1", "vm:101": "node2"})
	c.useGuestPvesh()
	c.installProgram(webNode, observerProgram)
	c.loseNode("node2")
	routes := c.sampledRoutes(t)

	// No user lacks exactly one privilege of each route, so this shows that all of them are asked for.
	t.Run("registered privileges", func(t *testing.T) {
		for _, s := range samples {
			check, asked := routes[s.route].Permissions.Check, []string{onlyRoot}
			if check != nil {
				require.Len(t, check, 3, "%s: an option such as 'any' would weaken the check", s.route)
				require.JSONEq(t, `"/"`, string(check[1]), s.route)
				require.NoError(t, json.Unmarshal(check[2], &asked))
			}
			require.ElementsMatch(t, strings.Fields(s.needs), asked, s.route)
		}
	})

	t.Run("a user who lacks a privilege is refused", func(t *testing.T) {
		files, events := c.changeableFiles(), c.client(t, root).issuedEvents()
		for who := range privileges {
			cl := c.client(t, who)
			for _, s := range samples {
				if !s.isAllowedFor(who) {
					require.Equal(t, http.StatusForbidden, cl.callSample(s).Status, "%s as %s", s.route, who)
				}
			}
		}
		require.Equal(t, files, c.changeableFiles())
		require.Equal(t, events, c.client(t, root).issuedEvents())
		require.Empty(t, c.place("vm:101"))
	})

	t.Run("the privileges are enough, and every change has its user", func(t *testing.T) {
		for _, s := range samples {
			c.requireAccepted(t, routes[s.route], s)
		}
	})

	t.Run("no quorum", func(t *testing.T) {
		cl := c.client(t, root)
		c.loseQuorum()
		require.False(t, decode[struct{ Quorate bool }](t, cl.get(prefix+"/status")).Quorate)
		require.Len(t, decode[historyquery.Report](t, cl.get(prefix+"/history")).Unasked, 2)
		for _, s := range samples {
			c.requireOutcomeWithoutQuorum(t, cl, routes[s.route], s)
		}
	})
}

// requireAccepted makes a call as the weakest user who may.
func (c *cluster) requireAccepted(t *testing.T, r apiRoute, s sample) {
	t.Helper()
	who := s.weakestUser()
	cl := c.client(t, who)
	mentions := func() int { return strings.Count(string(cl.get(prefix+"/history", "local=1").Data), string(who)) }
	before := mentions()
	answer := cl.callSample(s)
	c.requireSchema(t, r, answer)
	if upid := taskOf(answer); upid != "" {
		require.Contains(t, upid, ":"+string(who)+":", s.route)
		exitStatus, log := cl.awaitTask(upid)
		require.Equal(t, s.effect != startsAFailingTask, exitStatus == "OK", "%s\n%s", s.route, log)
	}
	if s.effect == changes {
		require.Greater(t, mentions(), before, "%s\n%s", s.route, cl.issuedEvents())
	}
	if s.route == "POST /fence/{node}/confirm" {
		c.awaitPlace("vm:101", "node1", "node3")
	}
}

// refusedWithoutQuorum has the reading routes that fail then, and the changes that fail for another reason first.
var refusedWithoutQuorum = map[string]string{
	"GET /fence/{node}/confirm":                "quorum",
	"GET /drain/{node}":                        "quorum",
	"GET /cluster/reboot":                      "quorum",
	"GET /cluster/shutdown":                    "quorum",
	"GET /fence-config/watchdog-profile":       "quorum",
	"POST /nodes/{node}/drill":                 "no drill now",
	"POST /fence/{node}/drill":                 "no drill now",
	"POST /fence/{node}/drill/switch-off":      "no drill now",
	"GET /policies/{policy}":                   "no such policy",
	"POST /fence-config/devices/{device}/test": "sample",
	"POST /fence-config/test":                  "sample",
}

func (c *cluster) requireOutcomeWithoutQuorum(t *testing.T, cl *client, r apiRoute, s sample) {
	t.Helper()
	answer := cl.callSample(s)
	reason, isListed := refusedWithoutQuorum[s.route]
	if !isListed {
		reason = "quorum"
	}
	switch upid := taskOf(answer); {
	case s.effect == reads && !isListed:
		c.requireSchema(t, r, answer)
	case upid != "": // some commands wait for the quorum
		var log string
		c.eventually("the log of "+s.route, func() (bool, error) {
			log = string(cl.get("/nodes/" + webNode + "/tasks/" + upid + "/log").Data)
			return strings.Contains(log, reason) || strings.Contains(log, "TASK "), nil
		})
		require.Contains(t, log, reason, s.route)
	default:
		requireRefusal(t, answer, http.StatusInternalServerError, reason)
	}
}

func TestAPIWithTheObserverIsReadOnly(t *testing.T) {
	t.Parallel()
	c := newObservedCluster(t, map[string]string{"vm:100": "node1"})
	cl, files := c.client(t, root), c.changeableFiles()
	available := []string{
		"", "/status", "/doctor", "/simulate", "/history", "/explain", "/explain/{sid}", "/report", "/maintenance",
		"/nodes", "/nodes/{node}", "/nodes/{node}/doctor", "/cluster", "/fence-config",
	}
	routes := c.sampledRoutes(t)
	for _, s := range samples {
		if r := routes[s.route]; r.Method == http.MethodGet && slices.Contains(available, r.Path) {
			c.requireSchema(t, r, cl.callSample(s))
		} else {
			requireRefusal(t, cl.callSample(s), http.StatusNotImplemented, "only the observer")
		}
	}
	require.Equal(t, files, c.changeableFiles())
	requireRefusal(t, cl.get(prefix+"/history", "since=soon"), http.StatusBadRequest, "is no time")

	c.run(webNode, "rm", observerProgram)
	requireRefusal(t, cl.get(prefix+"/status"), http.StatusNotImplemented, "neither pve-ha-go nor its observer")
}
