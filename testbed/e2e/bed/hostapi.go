package bed

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"strconv"
	"time"

	"pveha/testbed/cfsemu/nsthread"
)

// The API of the [Host], for the calls of fence_pve. Its behaviour was read in APIServer/AnyEvent.pm
// and APIServer/Formatter/Standard.pm of pve-http-server 6.0.5, API2/AccessControl.pm of
// pve-access-control 9.1.1, and API2/Qemu.pm of qemu-server 9.2.6. It was not observed on a real host.

const (
	hostAPIPort = "8006"
	// refusalDelay precedes every answer with the status 401. It is as long as fence_pve waits.
	refusalDelay = 3 * time.Second
	// taskDelay is the time from the answer to a start or stop until its task has an effect.
	taskDelay = 2 * time.Second
)

// hostAPI has one user, who may see, start and stop the VMs of the nodes.
type hostAPI struct {
	host           *Host
	user, password string
	login          hostLogin
}

type hostLogin struct {
	Ticket string `json:"ticket"`
	Token  string `json:"CSRFPreventionToken"`
}

type hostNode struct {
	Node string `json:"node"`
}

type hostVM struct {
	VMID   int    `json:"vmid"`
	Name   string `json:"name"`
	Status string `json:"status"`
}

// serveAPI connects the host to the switch. As after an installation, no node trusts its certificate.
func (h *Host) serveAPI(user, password string) error {
	c := h.cluster
	scope := c.tag + HostName
	if err := c.plug(scope, c.tag+"vh", hostAddress); err != nil {
		return err
	}
	c.extras = append(c.extras, func() error { return ip("netns del " + scope) })
	listener, err := listenIn(scope, net.JoinHostPort(hostAddress, hostAPIPort))
	if err != nil {
		return err
	}
	login := hostLogin{Ticket: "PVE:" + user + ":" + rand.Text(), Token: rand.Text()}
	api := &hostAPI{host: h, user: user, password: password, login: login}
	server := &httptest.Server{Listener: listener, Config: &http.Server{Handler: api.routes(), ErrorLog: log.New(io.Discard, "", 0)}}
	server.StartTLS()
	c.extras = append(c.extras, server.Config.Close)
	return nil
}

// listenIn opens a TCP port in a network namespace.
func listenIn(scope, address string) (listener net.Listener, err error) {
	namespace, err := os.Open("/run/netns/" + scope)
	if err != nil {
		return nil, err
	}
	defer namespace.Close()
	err = nsthread.Run(namespace, nsthread.Network, func() (err error) {
		listener, err = new(net.ListenConfig).Listen(context.Background(), "tcp", address)
		return err
	})
	return listener, err
}

func (a *hostAPI) routes() http.Handler {
	const qemu = "/api2/json/nodes/" + HostName + "/qemu"
	routes := http.NewServeMux()
	routes.HandleFunc("POST /api2/json/access/ticket", a.logIn)
	routes.HandleFunc("GET /api2/json/nodes", a.guard(a.listNodes))
	routes.HandleFunc("GET "+qemu, a.guard(a.listVMs))
	routes.HandleFunc("GET "+qemu+"/{vmid}/status/current", a.guard(a.showVM))
	routes.HandleFunc("POST "+qemu+"/{vmid}/status/start", a.guard(a.task("qmstart", a.host.Start)))
	routes.HandleFunc("POST "+qemu+"/{vmid}/status/stop", a.guard(a.task("qmstop", a.host.Stop)))
	return routes
}

func (a *hostAPI) logIn(w http.ResponseWriter, r *http.Request) {
	if r.FormValue("username") != a.user || r.FormValue("password") != a.password {
		time.Sleep(refusalDelay)
		sendFailure(w, http.StatusUnauthorized)
		return
	}
	sendData(w, a.login)
}

// guard checks the ticket, the token of a change, and the permissions. Only root@pam may use skiplock.
func (a *hostAPI) guard(handle http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		cookie, err := r.Cookie("PVEAuthCookie")
		hasTicket := err == nil && cookie.Value == a.login.Ticket
		lacksToken := r.Method != http.MethodGet && r.Header.Get("CSRFPreventionToken") != a.login.Token
		vmid := r.PathValue("vmid")
		switch {
		case !hasTicket || lacksToken:
			time.Sleep(refusalDelay)
			w.WriteHeader(http.StatusUnauthorized)
		case vmid != "" && a.host.vms[vmid] == nil:
			sendFailure(w, http.StatusForbidden)
		case r.FormValue("skiplock") != "":
			sendFailure(w, http.StatusBadRequest)
		default:
			handle(w, r)
		}
	}
}

func (a *hostAPI) listNodes(w http.ResponseWriter, _ *http.Request) {
	sendData(w, []hostNode{{Node: HostName}})
}

// listVMs has no fixed order.
func (a *hostAPI) listVMs(w http.ResponseWriter, _ *http.Request) {
	var vms []hostVM
	for vmid := range a.host.vms {
		vms = append(vms, a.describe(vmid))
	}
	sendData(w, vms)
}

func (a *hostAPI) showVM(w http.ResponseWriter, r *http.Request) {
	sendData(w, a.describe(r.PathValue("vmid")))
}

func (a *hostAPI) describe(vmid string) hostVM {
	n := a.host.vms[vmid]
	number, _ := strconv.Atoi(vmid) // AddHost has made it from a number
	vm := hostVM{VMID: number, Name: n.Name, Status: "stopped"}
	if a.host.runs(n) {
		vm.Status = "running"
	}
	return vm
}

// task answers with the ID of a task before that has done anything, and also if it will fail.
func (a *hostAPI) task(kind string, action func(vmid string) error) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		vmid := r.PathValue("vmid")
		time.AfterFunc(taskDelay, func() { _ = action(vmid) }) // only the log of the task would have the error
		sendData(w, fmt.Sprintf("UPID:%s:00001000:00001000:%08X:%s:%s:%s:", HostName, time.Now().Unix(), kind, vmid, a.user))
	}
}

func sendData[T any](w http.ResponseWriter, data T) {
	_ = json.NewEncoder(w).Encode(map[string]T{"data": data}) // the caller may be gone
}

func sendFailure(w http.ResponseWriter, status int) {
	w.WriteHeader(status)
	_, _ = io.WriteString(w, `{"data":null}`) // the caller may be gone
}
