package fenceconfig

import (
	"encoding/json"
	"slices"
	"strconv"

	"pveha/cfgparse"
	"pveha/cfgparse/hacfg"
	"pveha/crm/fence"
	"pveha/internal/ha"
	"pveha/internal/perljson"
	"pveha/internal/platform"
	"pveha/internal/store"
)

// Mode is the name of the option that is the key "fencing" of datacenter.cfg.
const Mode = "mode"

// Seconds is the unit of most options.
const Seconds = "seconds"

// Option is the fencing mode, or a setting of fence-options.cfg. Scripts read its JSON form.
type Option struct {
	Name        string   `json:"name"`
	Label       string   `json:"label"`
	Type        string   `json:"type"` // string, integer or boolean
	Choices     []string `json:"choices,omitempty"`
	Minimum     *float64 `json:"minimum,omitempty"`
	Maximum     *float64 `json:"maximum,omitempty"`
	Unit        string   `json:"unit,omitempty"`
	Zero        string   `json:"zero,omitempty"` // what 0 means, if it is no amount
	Description string   `json:"description"`
	// Caution says how the option can kill a guest, run one twice, or reset a node.
	Caution string `json:"caution,omitempty"`

	Value   string `json:"value"` // what applies; "1" or "0" for a boolean
	Default string `json:"default"`
	IsSet   bool   `json:"set"` // the file has a valid line for it

	value func(c fence.Config) string
}

func number[T ha.Seconds | int](n T) string { return strconv.Itoa(int(n)) }

// optionTable has templates for package platform.
var optionTable = []Option{
	{
		Name: Mode, Label: "Fencing mode", value: func(c fence.Config) string { return string(c.Mode) },
		Description: "With 'watchdog', a lost node resets itself, and fence devices are not used. With 'hardware', its {guests} are recovered as soon" +
			" as a device with proven wiring has confirmed that it is off. With 'both', the master also waits for its lock to expire. The watchdog is always armed.",
		Caution: "With fence devices, the master powers off a lost node with all that runs on it. A device that is wired to the wrong machine" +
			" powers off that one, and with 'hardware' lets {guests} run twice. Install the agents on every node, and prove the wiring of each node{ with a fence drill|}.",
	},
	{
		Name: "on-isolation", Label: "On isolation", value: isolationValue,
		Description: "Whether a node that has lost the cluster is reset by its watchdog, or stops its HA {guests} and stays up.",
		Caution: "With 'stop', a node that has been isolated for about a minute {kills|stops} its HA {guests}{, and the tasks that may touch them|}." +
			" It is still reset if it cannot verify that they have stopped writing.",
	},
	{
		Name: "isolation-stop-time", Label: "Stop ahead of the reset by", Unit: Seconds, value: func(c fence.Config) string { return number(c.Isolation.StopTime) },
		Description: "How long before its watchdog expires an isolated node begins to stop its {guests}, with on-isolation 'stop'." +
			" At most a third of the watchdog's client timeout applies.",
		Caution: "A longer time kills the {guests} earlier in an outage. If the time is too short for the stop, the node is reset.",
	},
	{
		Name: "isolation-reset-minutes", Label: "Reset after the stop", Unit: "minutes", Zero: "never",
		value:       func(c fence.Config) string { return number(c.Isolation.ResetAfter / 60) },
		Description: "After how many minutes without quorum a node that has stopped its {guests} is reset. 0 means never.",
		Caution:     "The reset kills all that still runs on the node{, also Ceph and the guests outside HA|}.",
	},
	{
		Name: "delay", Label: "Delay before power-off", Unit: Seconds, value: func(c fence.Config) string { return number(c.Delay) },
		Description: "How long a node may be offline before a fence device powers it off. The default covers a restart of {corosync}.",
		Caution:     "If the delay is too short, a healthy node is powered off during a brief interruption.",
	},
	{
		Name: "timeout", Label: "Agent timeout", Unit: Seconds, value: func(c fence.Config) string { return number(c.Timeout) },
		Description: "How long one call of a fence agent may take.",
	},
	{
		Name: "retries", Label: "Retries", value: func(c fence.Config) string { return number(c.Retries) },
		Description: "How often the devices of a node are tried again after all have failed.",
	},
	{
		Name: "power-on", Label: "Power on again", value: func(c fence.Config) string { return perljson.Digit(c.PowerOn) },
		Description: "Whether a fence device powers a node on again after its {guests} are recovered.",
	},
	{
		Name: "boot-delay", Label: "Boot delay", Unit: Seconds, value: func(c fence.Config) string { return number(c.BootDelay) },
		Description: "For how long after its start a CRM does not power off a node that it has not yet seen online.",
		Caution:     "If the delay is too short, nodes that are still booting are powered off, and nodes can fence each other in a loop.",
	},
	{
		Name: "promises", Label: "Use self-fencing timeouts", value: func(c fence.Config) string { return perljson.Digit(c.Promises) },
		Description: "Whether a lost node counts as fenced once its watchdog must have reset it. Otherwise the master waits for its lock to expire.",
	},
	{
		Name: "start-alone", Label: "Start alone", value: func(c fence.Config) string { return perljson.Digit(c.StartAlone) },
		Description: "Whether a node that has quorum without its peer{, as with a QDevice,|} starts {guests} after 120 seconds. Otherwise it waits" +
			" for the peer, a fence device or a manual confirmation.",
		Caution: "A node that starts alone may use stale files and lose changes. A disarm or a restart of its LRM waits until the peer is back or" +
			" confirmed off. With two_node, it may start a {guest} that its peer still runs.",
	},
}

func isolationValue(c fence.Config) string {
	if c.Isolation.Stop {
		return "stop"
	}
	return "reset"
}

// Place returns the file of the option, and its key there.
func (o *Option) Place() (file, key string) {
	if o.Name == Mode {
		return store.DatacenterFile, "fencing"
	}
	return store.FenceOptionsFile, o.Name
}

// Property returns the type and the range of the option.
func (o *Option) Property() *cfgparse.Property {
	file, key := o.Place()
	schema := hacfg.FenceOptionsSchema()
	if file == store.DatacenterFile {
		schema = hacfg.DatacenterSchema()
	}
	return &schema[slices.IndexFunc(schema, func(p cfgparse.Property) bool { return p.Name == key })]
}

// Options returns all options, without values. Their texts are templates.
func Options() []Option {
	defaults := fence.Config{Mode: hacfg.FencingWatchdog, FenceOptions: hacfg.DefaultFenceOptions()}
	options := slices.Clone(optionTable)
	for i := range options {
		o := &options[i]
		p := o.Property()
		o.Type, o.Choices = string(p.Type), p.Enum
		o.Minimum, o.Maximum = p.Minimum, p.Maximum
		o.Default = o.value(defaults)
	}
	return options
}

// OptionListing is the mode and the options of a cluster. Scripts read its JSON form.
type OptionListing struct {
	// Digest is that of the values. A digest of datacenter.cfg would let a reader test guesses of a proxy's password.
	Digest  string   `json:"digest"`
	Options []Option `json:"options"`
}

// ListOptions describes the configuration c of a cluster with this number of nodes. files has the contents from which
// c was read, by name.
func ListOptions(c fence.Config, nodes int, files map[string][]byte) OptionListing {
	defaultDelay := min(c.SafeDelay(nodes), fence.LongDelay)
	if !c.DelayGiven {
		c.Delay = defaultDelay
	}
	options := Options()
	set := map[string]string{}
	for i := range options {
		o := &options[i]
		file, _ := o.Place()
		o.Value, o.IsSet = o.value(c), o.isSetIn(files[file])
		o.Description, o.Caution = platform.Text(o.Description), platform.Text(o.Caution)
		if o.Name == "delay" {
			o.Default = number(defaultDelay)
		}
		if o.IsSet {
			set[o.Name] = o.Value
		}
	}
	shown, _ := json.Marshal(set) // a map of strings cannot fail
	return OptionListing{Digest: cfgparse.Digest(shown), Options: options}
}
