package ha

import (
	"encoding/json"
	"iter"
	"maps"
	"slices"

	"pveha/internal/perljson"
)

// MigrateOptions are further parameters of a migration, such as with-conntrack-state: a compact
// JSON object with sorted keys, or "" for none. The daemons pass them on unchecked. Only the
// resource plugin on the node of the guest knows which ones exist.
type MigrateOptions string

// GuestOptions lists the migration options of each guest type, as of the release of the Perl stack
// that pve-ha-go matches. All options are booleans.
var GuestOptions = map[string][]string{
	"vm": {"skip-config-check", "with-conntrack-state"},
	"ct": {"skip-config-check"},
}

// NewMigrateOptions returns the options with these values, which are JSON.
func NewMigrateOptions(values map[string]json.RawMessage) MigrateOptions {
	if len(values) == 0 {
		return ""
	}
	var w perljson.Writer
	w.Open(values)
	w.Close()
	return MigrateOptions(w.Out)
}

// readMigrateOptions reads an object, or null for none.
func readMigrateOptions(r *perljson.Reader) MigrateOptions {
	var values map[string]json.RawMessage
	if !r.Null() {
		r.Object("options of a migration", func(name string) { r.Extra(&values, name) })
	}
	return NewMigrateOptions(values)
}

func (o MigrateOptions) values() (values map[string]json.RawMessage) {
	r := perljson.NewReader([]byte(o))
	r.Object("options of a migration", func(name string) { r.Extra(&values, name) })
	return values
}

// Names returns the names of the options, sorted.
func (o MigrateOptions) Names() []string { return slices.Sorted(maps.Keys(o.values())) }

// All yields each name with its value as text, sorted by name. A truth value is 1 or 0, null is
// empty, and an object or a list is JSON.
func (o MigrateOptions) All() iter.Seq2[string, string] {
	return func(yield func(name, value string) bool) {
		values := o.values()
		for _, name := range slices.Sorted(maps.Keys(values)) {
			r := perljson.NewReader(values[name])
			text := r.Scalar("a value")
			if r.Err != nil {
				text = string(values[name])
			}
			if !yield(name, text) {
				return
			}
		}
	}
}

// Only returns the options for which keep is true.
func (o MigrateOptions) Only(keep func(name string) bool) MigrateOptions {
	values := o.values()
	maps.DeleteFunc(values, func(name string, _ json.RawMessage) bool { return !keep(name) })
	return NewMigrateOptions(values)
}
