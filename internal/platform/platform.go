// Package platform supplies the words that differ between Proxmox VE, a cluster on etcd, and the observer, which runs
// on Proxmox VE beside the Perl stack.
//
// A message that is shown on both platforms is a template with parameters in braces. Each parameter
// is named after its value on Proxmox VE, so the source reads like the output:
//
//	platform.Sprintf("no {guest} is started on %s", node)
//
// On etcd this prints "no service is started on node1". A phrase that only one message needs is
// written in place, as {on Proxmox VE|on etcd}. Either side may be empty. A third alternative is for the
// observer, which otherwise uses the first. A parameter in quotes, such as {'ha-manager doctor'}, is a [Command].
//
// Only templates are expanded, never arguments or finished output, so names and comments that an
// administrator has written stay as they are. Package-level tables are initialized before [UseEtcd]
// can be called. They therefore hold templates, which the code that reads the table expands.
package platform

import (
	"fmt"
	"slices"
	"strings"
)

var onEtcd, inObserver bool

// UseEtcd selects the nouns of a cluster on etcd. A program calls it before it starts any goroutine.
func UseEtcd() { onEtcd = true }

// Name identifies a platform.
type Name string

// The platforms.
const (
	Proxmox Name = "Proxmox VE"
	Etcd    Name = "etcd"
)

// Current returns the platform of this program.
func Current() Name {
	if onEtcd {
		return Etcd
	}
	return Proxmox
}

// UseObserver selects the commands of a node that has the observer and the Perl stack. A program calls it before it
// starts any goroutine.
func UseObserver() { inObserver = true }

// InObserver reports whether [UseObserver] was called.
func InObserver() bool { return inObserver }

// ObserverCommands are the commands of ha-manager that pve-ha-observer has too.
var ObserverCommands = []string{"doctor", "simulate", "explain", "lint", "history", "metrics", "status"}

// Command quotes a command that the Perl ha-manager lacks, for advice. In the observer it names the command that the
// node has, or says where to run it.
func Command(command string) string {
	line := CommandLine(command)
	if inObserver && line == command {
		return "'" + line + "' (on a node with pve-ha-go)"
	}
	return "'" + line + "'"
}

// CommandLine returns the command line that [Command] quotes.
func CommandLine(command string) string {
	args, isManager := strings.CutPrefix(command, "ha-manager ")
	first, _, _ := strings.Cut(args, " ")
	if inObserver && isManager && slices.Contains(ObserverCommands, first) {
		return "pve-ha-observer " + args
	}
	return command
}

// etcdNouns maps each parameter to its value on etcd.
var etcdNouns = map[string]string{
	"guest":  "service",
	"guests": "services",
	"Guests": "Services",
	"VM":     "service",
	"VMs":    "services",
	"disks":  "data",

	"corosync":                "etcd",
	"corosync.conf":           "the description of the cluster",
	"pmxcfs":                  "etcd",
	"the cluster file system": "etcd",
	"/etc/pve/":               "",
	"QDevice":                 "witness",

	"pve-ha-go":      "pve-ha-go-etcd",
	"pvecm status":   "pve-ha-etcd status",
	"-u pve-cluster": "-u pve-ha-member -u pve-ha-node",

	// The resources in examples.
	"vm:100": "unit:db.service",
	"vm:101": "unit:web.service",
	"vm:102": "unit:shop.service",
}

// Text expands the parameters of a template. Braces around anything else are kept.
func Text(template string) string {
	var text strings.Builder
	for {
		before, rest, _ := strings.Cut(template, "{")
		parameter, after, found := strings.Cut(rest, "}")
		if !found {
			return text.String() + template
		}
		text.WriteString(before)
		text.WriteString(valueOf(parameter))
		template = after
	}
}

func valueOf(parameter string) string {
	pve, others, hasAlternatives := strings.Cut(parameter, "|")
	etcd, observer, hasObserver := strings.Cut(others, "|")
	noun, isNoun := etcdNouns[parameter]
	switch {
	case hasAlternatives && onEtcd:
		return etcd
	case hasObserver && inObserver:
		return observer
	case hasAlternatives:
		return pve
	case isNoun && onEtcd:
		return noun
	case isNoun:
		return parameter
	case strings.HasPrefix(parameter, "'"):
		return Command(strings.Trim(parameter, "'"))
	}
	return "{" + parameter + "}"
}

// Sprintf is [fmt.Sprintf] with a template as its format.
func Sprintf(format string, args ...any) string {
	if false {
		_ = fmt.Sprintf(format, args...) // makes go vet check the callers
	}
	return fmt.Sprintf(Text(format), args...)
}

// Errorf is [fmt.Errorf] with a template as its format.
func Errorf(format string, args ...any) error {
	if false {
		_ = fmt.Errorf(format, args...) // makes go vet check the callers
	}
	return fmt.Errorf(Text(format), args...)
}

// NewError returns an error that expands its template when it is printed, so it can be kept in a
// package-level variable.
func NewError(template string) error { return &templateError{template} }

type templateError struct{ template string }

func (e *templateError) Error() string { return Text(e.template) }
