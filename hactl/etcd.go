package hactl

import (
	"slices"

	"pveha/hactl/cmdline"
	"pveha/hactl/doctor"
	"pveha/internal/wording"
)

// UseEtcd makes this the command of a cluster on etcd, with its types of resources and its words. A program
// calls it once, before [Run].
func UseEtcd() {
	AllowUnits()
	wording.UseEtcd()
	doctor.Here = doctor.Platform{}
	// The help is reworded before it is wrapped.
	program.NewMark = wording.Text(program.NewMark)
	for i := range program.Commands {
		c := &program.Commands[i]
		c.Help, c.Brief = wording.Text(c.Help), wording.Text(c.Brief)
		reword(c.Options)
		for _, v := range c.ByType {
			reword(v.Options)
		}
	}
}

func reword(options []cmdline.Option) {
	for i := range options {
		options[i].Help = wording.Text(options[i].Help)
	}
}

// verbatim reports whether a call prints for programs, or prints what users have written. That is never reworded.
func verbatim(call cmdline.Reading, args []string) bool {
	if call.Command == nil {
		return len(args) > 0 && args[0] == "bashcomplete"
	}
	return call.Params.Format() != cmdline.Text || call.Command.Tabular || slices.Contains([]string{"config", "groupconfig", "risk list"}, call.Command.Words)
}
