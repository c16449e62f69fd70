package bed

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
)

// The command pvesh, for the calls that list, move, start and stop guests: CLI/pvesh.pm of
// pve-manager 9.2.11. It forwards a call for another node with the real ssh, so the cluster
// needs [Cluster.ConnectSSH].

const (
	standInPvesh = "pvesh"
	// perlDied is the exit status of a Perl program after an exception.
	perlDied = 255
)

// Pvesh adds that command, and the service that starts and stops the guests outside HA.
func (l *Layer) Pvesh() error {
	return errors.Join(l.Link("/"+standInProgram, "usr/bin/"+standInPvesh), l.Unit("pve-guests", guestsUnit))
}

// apiCall is one call of pvesh.
type apiCall struct {
	verb    string
	node    string
	route   []string // below the node
	params  map[string]string
	json    bool
	proxied bool
}

func parseAPICall(args []string) (c apiCall, err error) {
	if len(args) > 0 && args[0] == "--noproxy" {
		c.proxied = true
		args = args[1:]
	}
	if len(args) < 2 {
		return c, errors.New("missing API path")
	}
	c.verb = args[0]
	path := strings.Split(strings.Trim(args[1], "/"), "/")
	if len(path) < 3 || path[0] != "nodes" {
		return c, fmt.Errorf("No '%s' handler defined for '%s'", c.verb, args[1])
	}
	c.node = path[1]
	c.route = path[2:]
	c.params = map[string]string{}
	for option := range slices.Chunk(args[2:], 2) {
		name, isOption := strings.CutPrefix(option[0], "--")
		if !isOption || len(option) < 2 {
			return c, errors.New("400 unable to parse option")
		}
		c.params[name] = option[1]
	}
	c.json = c.params["output-format"] == "json"
	delete(c.params, "output-format")
	return c, nil
}

func (c apiCall) path() string { return "/nodes/" + c.node + "/" + strings.Join(c.route, "/") }

// allow refuses all parameters but these.
func (c apiCall) allow(names ...string) error {
	for name := range c.params {
		if !slices.Contains(names, name) {
			return fmt.Errorf("Unknown option: %s\n400 unable to parse option", name)
		}
	}
	return nil
}

func runPvesh(args []string) int {
	if len(args) > 0 && args[0] == taskVerb {
		return runForegroundTask(args[1:])
	}
	loadPerl()
	call, err := parseAPICall(args)
	if err == nil {
		err = call.dispatch()
	}
	if err != nil {
		complain("%v", err)
		return perlDied
	}
	return 0
}

func (c apiCall) dispatch() error {
	host, err := os.Hostname()
	if err != nil {
		return err
	}
	if c.node == "localhost" {
		c.node = host
	}
	if c.node != host {
		return c.forward()
	}
	switch c.verb + " " + strings.Join(c.route, "/") {
	case "get qemu":
		return c.listGuests("vm")
	case "get lxc":
		return c.listGuests("ct")
	case "get storage":
		return c.listStorages()
	case "create startall":
		return startAll(host)
	case "create stopall":
		return stopAll(host)
	}
	return c.changeGuest()
}

// forward is proxy_handler. It joins the lines of the output, and prints nothing before the end.
// So the log of a task arrives as one string, with the ID of the task.
func (c apiCall) forward() error {
	if c.proxied {
		return errors.New("proxy loop detected - aborting")
	}
	args := []string{
		"-e", "none", "-o", "BatchMode=yes", "-o", "HostKeyAlias=" + c.node,
		"-o", "UserKnownHostsFile=/etc/pve/nodes/" + c.node + "/ssh_known_hosts", "-o", "GlobalKnownHostsFile=none",
		"root@" + c.node, "--", standInPvesh, "--noproxy", c.verb, c.path(), "--output-format", "json",
	}
	for name, value := range c.params {
		args = append(args, "--"+name, value)
	}
	ssh := exec.Command("ssh", args...)
	var stderr bytes.Buffer
	ssh.Stderr = &stderr
	out, err := ssh.Output()
	if err != nil {
		return fmt.Errorf("proxy handler failed: %s", bytes.TrimSpace(stderr.Bytes()))
	}
	fmt.Fprint(os.Stderr, stderr.String())
	joined := strings.ReplaceAll(string(out), "\n", "")
	if json.Valid([]byte(joined)) {
		return printResult(c, json.RawMessage(joined))
	}
	return printResult(c, joined)
}

// printResult prints JSON only on request. The default is a table for people.
func printResult[T any](c apiCall, result T) error {
	text, err := json.Marshal(result)
	if err != nil {
		return err
	}
	if !c.json {
		text = bytes.Trim(text, `"[]`)
	}
	_, err = fmt.Printf("%s\n", text)
	return err
}
