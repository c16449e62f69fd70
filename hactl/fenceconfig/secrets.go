package fenceconfig

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"pveha/cfgparse/hacfg"
	"pveha/crm/fenceagent"
)

// hasCredentials matches an address with a user and a password, such as that of a proxy.
var hasCredentials = regexp.MustCompile(`:[^/@\s]*@`)

// hide returns the word that gives a secret to the agent. If possible, that is a script that reads a private file.
func (d *Draft) hide(l line, p *fenceagent.Parameter, secret string) (string, error) {
	script := l.meta.Script(p)
	switch {
	case !d.cluster.HasPrivateFiles:
		return assignment(p.Name, secret), nil
	case script == nil:
		d.warn(fmt.Sprintf("'%s' is stored in fence.cfg, which the web server can read: %s cannot take it from a file", p.Name, l.meta.Name))
		return assignment(p.Name, secret), nil
	case secret != strings.TrimRightFunc(secret, unicode.IsSpace):
		return "", errors.New("it ends with a space, which the agent would drop")
	}
	file := d.fileFor(l, p)
	d.Secrets[file] = secret
	return assignment(script.Name, fenceagent.ScriptFor(file)), nil
}

func (d *Draft) warn(text string) {
	if !slices.Contains(d.Warnings, text) {
		d.Warnings = append(d.Warnings, text)
	}
}

// fileFor returns the file for a secret of a line. No other line uses it, not even one that was copied by hand.
func (d *Draft) fileFor(l line, p *fenceagent.Parameter) string {
	base := fenceagent.StoreDir + "/" + l.part.device + "." + l.part.number
	if l.node != "" {
		base += "@" + l.node
	}
	base += "." + p.Name
	others := slices.Delete(slices.Clone(d.lines), l.index(), l.index()+1)
	taken := storedFiles(others)
	file := base
	for number := 2; slices.Contains(taken, file); number++ {
		file = base + "." + strconv.Itoa(number)
	}
	return file
}

var storedFile = regexp.MustCompile(fenceagent.StoreDir + `/\w[\w.@-]*`)

// storedFiles returns the private files that a text mentions, even in a comment.
func storedFiles(text lines) []string { return storedFile.FindAllString(string(text.bytes()), -1) }

// Obsolete returns the private files that are no longer needed once the draft is saved.
func (d *Draft) Obsolete() []string {
	needed := storedFiles(d.lines)
	return slices.DeleteFunc(storedFiles(d.before.lines), func(file string) bool { return slices.Contains(needed, file) })
}

// Call is the call of an agent for one node and one part of a device.
type Call struct {
	Part, Node string
	Command    hacfg.FenceCommand
	// Fault is the reason why the master would not make the call, or nil.
	Fault error
}

// Calls returns the calls for all connections of a device or a part. They work although the draft is not saved.
func (d *Draft) Calls(name string) (calls []Call, err error) {
	parts, err := d.named(name)
	if err != nil {
		return nil, err
	}
	review := fenceagent.Check(d.fence, d.cluster.Describe)
	for _, p := range parts {
		for _, node := range p.nodes() {
			call := Call{Part: p.name, Node: node, Command: hacfg.FenceCommand{Agent: p.Agent, Part: p.number}}
			if fault := review.Fault(p.device, node); fault != nil {
				call.Fault = fmt.Errorf("line %d: %w", fault.Line, fault.Err)
			} else if meta, err := d.cluster.Describe(p.Agent); err != nil {
				call.Fault = err
			} else {
				call.Command.Args = d.withSecrets(meta, slices.Concat(p.Args, p.Nodes[node]))
			}
			calls = append(calls, call)
		}
	}
	return calls, nil
}

// withSecrets replaces each script that would read one of the draft's secrets with that secret.
func (d *Draft) withSecrets(meta *fenceagent.Metadata, arguments []string) []string {
	for script, value := range valuesOf(meta, arguments) {
		secret, isNew := d.Secrets[fenceagent.StoredFile(value)]
		if !isNew || meta.Printed(script) == nil {
			continue
		}
		arguments = slices.DeleteFunc(arguments, func(argument string) bool {
			key, _, _ := strings.Cut(argument, "=")
			return meta.Parameter(key) == script
		})
		arguments = append(arguments, meta.Printed(script).Name+"="+secret)
	}
	return arguments
}

// valuesOf returns the value that each parameter has after these arguments.
func valuesOf(meta *fenceagent.Metadata, arguments []string) map[*fenceagent.Parameter]string {
	values := map[*fenceagent.Parameter]string{}
	for _, argument := range arguments {
		if p, value, err := meta.Option(argument); err == nil {
			values[p] = value
		}
	}
	return values
}
