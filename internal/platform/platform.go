// Package platform supplies the nouns that differ between Proxmox VE and a cluster on etcd.
//
// A message that is shown on both platforms is a template with parameters in braces. Each parameter
// is named after its value on Proxmox VE, so the source reads like the output:
//
//	platform.Sprintf("no {guest} is started on %s", node)
//
// On etcd this prints "no service is started on node1". A phrase that only one message needs is
// written in place, as {on Proxmox VE|on etcd}. Either side may be empty.
//
// Only templates are expanded, never arguments or finished output, so names and comments that an
// administrator has written stay as they are. Package-level tables are initialized before [UseEtcd]
// can be called. They therefore hold templates, which the code that reads the table expands.
package platform

import (
	"fmt"
	"strings"
)

var onEtcd bool

// UseEtcd selects the nouns of a cluster on etcd. A program calls it before it starts any goroutine.
func UseEtcd() { onEtcd = true }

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
	pve, etcd, known := strings.Cut(parameter, "|")
	if !known {
		etcd, known = etcdNouns[parameter]
	}
	switch {
	case !known:
		return "{" + parameter + "}"
	case onEtcd:
		return etcd
	}
	return pve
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
