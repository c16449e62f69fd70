package fenceconfig

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"pveha/crm/fenceagent"
	"pveha/internal/platform"
	"pveha/internal/store"
)

// Cluster is what a change is checked against.
type Cluster struct {
	fenceagent.Hosts
	Describe fenceagent.Describer
	// HasPrivateFiles means that agents can read passwords from [fenceagent.StoreDir], and that a web server can read
	// fence.cfg.
	HasPrivateFiles bool
}

// Draft is fence.cfg during one change. After an error it must not be saved.
type Draft struct {
	*File
	// Secrets are the passwords that must be stored before the file is, by the names of their files.
	Secrets map[string]string
	// Warnings are about the change itself. They do not repeat what "lint" finds.
	Warnings []string

	cluster    Cluster
	before     *File
	setsHidden bool // the change sets a value that a listing does not show
}

// NewDraft begins a change of fence.cfg.
func NewDraft(raw []byte, cluster Cluster) (*Draft, error) {
	if err := checkEncoding(raw); err != nil {
		return nil, fmt.Errorf("%s cannot be changed: %w", store.FenceFile, err)
	}
	return &Draft{File: Parse(raw), Secrets: map[string]string{}, cluster: cluster, before: Parse(raw)}, nil
}

// Remove deletes a device or one of its parts, with the connections.
func (d *Draft) Remove(name string) error {
	parts, err := d.named(name)
	if err != nil {
		return err
	}
	var numbers []int
	for _, p := range parts {
		numbers = append(numbers, p.lineNumbers()...)
	}
	d.removeLines(numbers)
	d.warnOfPowerSupplies(parts[0].device)
	return nil
}

// Apply makes a change, and checks the result.
func (d *Draft) Apply(c Change) (err error) {
	name := c.Name
	if c.Agent != "" {
		if name, err = d.add(c); err != nil {
			return err
		}
	}
	if err := d.disconnect(name, c.Disconnect); err != nil {
		return err
	}
	if len(c.Arguments) > 0 {
		if err := d.setArguments(name, c.Arguments); err != nil {
			return err
		}
		if err := d.review(name); err != nil {
			return err
		}
		d.countHiddenChange()
	}
	device, _, _ := strings.Cut(name, ":")
	d.warnOfPowerSupplies(device)
	if c.First {
		return d.moveToFront(device)
	}
	return nil
}

// add declares a new part, and returns its full name.
func (d *Draft) add(c Change) (string, error) {
	meta, err := d.cluster.Describe(c.Agent)
	if err == nil {
		err = meta.Useless()
	}
	if err != nil {
		return "", Problems{"agent": err.Error()}
	}
	return d.declare(c.Name, c.Agent)
}

// disconnect removes the connections of nodes to a part, or to all parts of a device.
func (d *Draft) disconnect(name string, nodes []string) error {
	for _, node := range nodes {
		parts, err := d.named(name)
		if err != nil {
			return err
		}
		var numbers []int
		for _, p := range parts {
			if _, connected := p.Nodes[node]; connected {
				numbers = append(numbers, p.Line(node))
			}
		}
		if numbers == nil {
			return fmt.Errorf("node '%s' is not connected to device '%s'", node, name)
		}
		d.removeLines(numbers)
	}
	_, err := d.named(name)
	return err
}

func (d *Draft) setArguments(name string, arguments []Argument) error {
	p, err := d.one(name)
	if err != nil {
		return err
	}
	meta, err := d.cluster.Describe(p.Agent)
	if err != nil {
		return err
	}
	problems, node := Problems{}, ""
	targets := map[string]string{} // the addresses and plugs in these arguments, by field
	for _, argument := range arguments {
		next, isNode := argument.Node()
		if !isNode {
			key, err := d.set(line{p, node, meta}, argument)
			field := Field(key, node)
			_, value, _ := strings.Cut(argument.Text, "=")
			switch earlier := targets[field]; {
			case err != nil:
				problems[field] = err.Error()
			case earlier != "" && earlier != value:
				problems[field] = "is given twice, with different values: check the names of the nodes"
			case key == "ip", key == "plug":
				targets[field] = value
			}
			continue
		}
		node = next
		if _, connected := p.Nodes[node]; connected {
			continue
		}
		if !slices.Contains(d.cluster.Nodes, node) {
			return Problems{"node": fmt.Sprintf("no such cluster node %.64q", node)}
		}
		d.connect(p, node)
		if p, err = d.one(name); err != nil {
			return err
		}
	}
	d.reread()
	return problems.orNil()
}

// line is the line of a part, or that of one of its connections.
type line struct {
	part part
	node string // "" for the part
	meta *fenceagent.Metadata
}

func (l line) index() int { return l.part.Line(l.node) - 1 }

// parameterOf returns the parameter that an argument sets, or nil. A stored password counts as the password, and not as
// the script that reads it.
func parameterOf(meta *fenceagent.Metadata, argument string) *fenceagent.Parameter {
	key, value, _ := strings.Cut(argument, "=")
	p := meta.Parameter(key)
	if p != nil && fenceagent.StoredFile(value) != "" && meta.Printed(p) != nil {
		return meta.Printed(p)
	}
	return p
}

// set applies one argument to a line. It returns the name of the parameter for an error.
func (d *Draft) set(l line, argument Argument) (name string, err error) {
	key, value, hasValue := strings.Cut(argument.Text, "=")
	if hasValue && value == "" && key != "" {
		return d.unset(l, key)
	}
	p := l.meta.Parameter(key)
	if value, err = checkArgument(l.meta, p, argument); err != nil {
		return fieldOf(p), err
	}
	d.setsHidden = d.setsHidden || maybeSecret(l.meta, p, value)
	text := assignment(p.Name, value)
	if l.meta.IsSecret(p) {
		if text, err = d.hide(l, p, value); err != nil {
			return p.Name, err
		}
	}
	// A password and its script exclude each other.
	replaced := []*fenceagent.Parameter{p, l.meta.Script(p), l.meta.Printed(p)}
	d.replace(l, text, func(old string) bool {
		oldParameter := parameterOf(l.meta, old)
		return oldParameter != nil && slices.Contains(replaced, oldParameter)
	})
	return p.Name, nil
}

// unset removes a parameter from a line. That may be one that the agent does not know.
func (d *Draft) unset(l line, key string) (name string, err error) {
	p := l.meta.Parameter(key)
	found := d.replace(l, "", func(old string) bool {
		oldKey, _, _ := strings.Cut(old, "=")
		return oldKey == key || p != nil && parameterOf(l.meta, old) == p
	})
	if p == nil && !found {
		return unnamedField, unknownParameter(l.meta, key)
	}
	return fieldOf(p), nil
}

func (d *Draft) replace(l line, text string, matches func(argument string) bool) bool {
	e := splitEntry(d.lines[l.index()])
	matched := e.replace(matches, text)
	d.lines[l.index()] = e.String()
	return matched
}

func fieldOf(p *fenceagent.Parameter) string {
	if p == nil {
		return unnamedField
	}
	return p.Name
}

func unknownParameter(meta *fenceagent.Metadata, key string) error {
	return platform.Errorf("unknown parameter %.40q: see 'ha-manager fence agent show %s'", key, meta.Name)
}

// checkArgument returns the value that an argument gives to p, which is nil for an unknown parameter.
func checkArgument(meta *fenceagent.Metadata, p *fenceagent.Parameter, argument Argument) (string, error) {
	_, value, err := meta.Option(argument.Text)
	if unknown, isUnknown := errors.AsType[*fenceagent.UnknownParameterError](err); isUnknown {
		return "", unknownParameter(meta, unknown.Key)
	}
	switch {
	case err != nil:
		return "", err
	case p.Withheld():
		return "", errors.New("it is never passed on, because the agent could log passwords or hide errors")
	case p.Name == "action":
		return "", errors.New("the master chooses the action: see the fence option 'power-on'")
	case argument.Exposed && (meta.IsSecret(p) || hasCredentials.MatchString(value)):
		return "", fmt.Errorf("all users can read the arguments of a command: write %s=- to type the value, or to read it from standard input", p.Name)
	case !utf8.ValidString(value):
		return "", errors.New("the value is not UTF-8")
	case strings.ContainsFunc(value, unicode.IsControl):
		return "", errors.New("the value has a control character")
	}
	return value, p.Verify(value)
}
