package hacfg

import (
	"regexp"
	"strconv"

	"pveha/cfgparse"
	"pveha/internal/ha"
)

// FenceOptions is the content of fence-options.cfg. The settings have a file of their own
// because Proxmox VE drops unknown ones from datacenter.cfg. Times are in seconds.
type FenceOptions struct {
	Delay     ha.Seconds // a node with devices is fenced when it has been offline for this long
	Timeout   ha.Seconds // limit of one call of a fence agent
	Retries   int        // how often the devices of a node are tried again after all have failed
	PowerOn   bool       // switch a node on again once it is fenced
	BootDelay ha.Seconds // for this long after its start, a CRM holds back with devices
	Promises  bool       // the option "promises": a node counts as fenced after its self-fencing timeout
	// StartAlone lets nodes go on without those that may have newer files, once these have had the time to die.
	StartAlone bool
	Isolation  ha.IsolationPolicy

	DelayGiven      bool // the file sets Delay; otherwise a slow corosync lengthens it
	StartAloneGiven bool // the file sets StartAlone, so the administrator has made that choice
}

// DefaultFenceOptions returns the options without a file. The delay covers a restart of
// corosync: two tries of pmxcfs to reconnect, and the join. The timeout is longer than the 20
// questions, a second apart, after which fence agents give up by themselves.
func DefaultFenceOptions() FenceOptions {
	return FenceOptions{
		Delay: 15, Timeout: 30, Retries: 2, PowerOn: true, BootDelay: 300, Promises: true,
		Isolation: ha.IsolationPolicy{StopTime: ha.DefaultStopTime},
	}
}

var fenceOptionProperties = cfgparse.PropertyString{
	{Name: "delay", Type: cfgparse.Integer, Minimum: bound(0), Maximum: bound(60)},
	{Name: "timeout", Type: cfgparse.Integer, Minimum: bound(1), Maximum: bound(300)},
	{Name: "retries", Type: cfgparse.Integer, Minimum: bound(0), Maximum: bound(10)},
	{Name: "boot-delay", Type: cfgparse.Integer, Minimum: bound(0), Maximum: bound(3600)},
	flagProperty("power-on"),
	flagProperty("promises"),
	flagProperty("start-alone"),
	{Name: "on-isolation", Type: cfgparse.String, Enum: []string{"reset", "stop"}},
	{Name: "isolation-stop-time", Type: cfgparse.Integer, Minimum: bound(3), Maximum: bound(20)},
	{Name: "isolation-reset-minutes", Type: cfgparse.Integer, Minimum: bound(0), Maximum: bound(1440)},
}

// FenceOptionsSchema returns the settings of fence-options.cfg.
func FenceOptionsSchema() cfgparse.PropertyString { return fenceOptionProperties }

// lineComment matches a comment behind a value. No value has a '#'.
var lineComment = regexp.MustCompile(`(?m)^([ \t]*[^#\s][^#\n]*)#.*`)

// ParseFenceOptions reads fence-options.cfg. A comment may end a line. An invalid setting keeps
// its default, and is returned as a problem. file is the file name used in the problems.
func ParseFenceOptions(file string, raw []byte) (FenceOptions, []Problem) {
	values, problems := cfgparse.ReadKeyValues(fenceOptionProperties, file, lineComment.ReplaceAll(raw, []byte("$1")))
	o := DefaultFenceOptions()
	for key, text := range values {
		number, _ := strconv.Atoi(text) // checked before
		switch key {
		case "delay":
			o.Delay, o.DelayGiven = ha.Seconds(number), true
		case "timeout":
			o.Timeout = ha.Seconds(number)
		case "retries":
			o.Retries = number
		case "boot-delay":
			o.BootDelay = ha.Seconds(number)
		case "power-on":
			o.PowerOn = number == 1
		case "promises":
			o.Promises = number == 1
		case "start-alone":
			o.StartAlone = number == 1
			o.StartAloneGiven = true
		case "on-isolation":
			o.Isolation.Stop = text == "stop"
		case "isolation-stop-time":
			o.Isolation.StopTime = ha.Seconds(number)
		case "isolation-reset-minutes":
			o.Isolation.ResetAfter = 60 * ha.Seconds(number)
		}
	}
	return o, problems
}
