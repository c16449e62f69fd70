package hacfg

import (
	"iter"
	"slices"

	"pveha/cfgparse"
	"pveha/internal/ha"
)

// ResourceOption describes an option of a resource that is either a boolean or a non-negative count.
// Its methods represent a boolean as 0 or 1, as resources.cfg does.
type ResourceOption struct {
	Name    string // in resources.cfg, on the command line and in the simulator
	Default int
	Label   string // for a form
	Help    string // for the command line
	// Extension marks an option that the Perl stack does not have.
	Extension bool

	// Exactly one of these is set.
	flag  *optionFields[bool]
	count *optionFields[int]
}

// optionFields locates the two fields that hold the value of an option.
type optionFields[T bool | int] struct {
	inFile    func(*Resource) **T
	inService func(*ha.ServiceConfig) *T
}

// ResourceOptions returns all boolean and numeric options of a resource.
func ResourceOptions() iter.Seq[ResourceOption] { return slices.Values(resourceOptions) }

// FindResourceOption returns the option with the given name.
func FindResourceOption(name string) (option ResourceOption, found bool) {
	for _, option := range resourceOptions {
		if option.Name == name {
			return option, true
		}
	}
	return ResourceOption{}, false
}

// DefaultService returns the configuration of a resource whose section is empty.
func DefaultService() ha.ServiceConfig { return new(Resource).Service() }

// IsBoolean reports whether the option is a boolean rather than a count.
func (o ResourceOption) IsBoolean() bool { return o.flag != nil }

// Lookup returns the value that a resource sets, or the default if it sets none.
func (o ResourceOption) Lookup(r *Resource) (value int, set bool) {
	if o.IsBoolean() {
		if on := *o.flag.inFile(r); on != nil {
			return boolToInt(*on), true
		}
	} else if count := *o.count.inFile(r); count != nil {
		return *count, true
	}
	return o.Default, false
}

// Get returns the value of the option for a service.
func (o ResourceOption) Get(s *ha.ServiceConfig) int {
	if o.IsBoolean() {
		return boolToInt(*o.flag.inService(s))
	}
	return *o.count.inService(s)
}

// Set changes the value of the option for a service.
func (o ResourceOption) Set(s *ha.ServiceConfig, value int) {
	if o.IsBoolean() {
		*o.flag.inService(s) = value != 0
	} else {
		*o.count.inService(s) = value
	}
}

func (o ResourceOption) read(r *Resource, entry *cfgparse.Entry) {
	if o.IsBoolean() {
		*o.flag.inFile(r) = flag(entry, o.Name)
	} else {
		*o.count.inFile(r) = r.count(entry, o.Name)
	}
}

func (o ResourceOption) write(r *Resource, entry *cfgparse.Entry) {
	if o.IsBoolean() {
		setFlag(entry, o.Name, *o.flag.inFile(r))
	} else {
		r.setCount(entry, o.Name, *o.count.inFile(r))
	}
}

// optionProperties returns the schema of the options.
func optionProperties() []cfgparse.Property {
	var properties []cfgparse.Property
	for _, option := range resourceOptions {
		if option.IsBoolean() {
			properties = append(properties, flagProperty(option.Name))
		} else {
			properties = append(properties, cfgparse.Property{Name: option.Name, Type: cfgparse.Integer, Minimum: bound(0)})
		}
	}
	return properties
}

func boolToInt(on bool) int {
	if on {
		return 1
	}
	return 0
}
