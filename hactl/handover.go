package hactl

import (
	"fmt"
	"slices"
	"strings"

	"pveha/cfgparse"
	"pveha/hactl/cmdline"
	"pveha/hactl/internal/cli"
	"pveha/hactl/internal/commands"
	"pveha/internal/ha"
)

// PerlCommand is the command of the Perl package: a perlcmd.PerlProgram.
type PerlCommand interface {
	fmt.Stringer // its path
	// Newer returns its version if it is newer than the release that we equal, else "".
	Newer() string
	// Exec replaces this process with it, and returns only if that fails.
	Exec(args []string) error
}

// HandOver gives a call that pve-ha-go does not know to the Perl command of a newer release, and then
// does not return. It comes before [Run], and prints and changes nothing. For a known call it asks
// nothing of perl.
//
// If it returns, the call is for Run. note is then "" or a line for standard error, to follow the
// refusal of Run.
func HandOver(perl PerlCommand, args []string) (note string) {
	unknown, extension := unknownCall(program.AsHelp(args))
	if !unknown {
		return ""
	}
	version := perl.Newer()
	if version == "" {
		return ""
	}
	note = "pve-ha-manager " + version + " is installed and may know more, but "
	if extension != "" {
		return fmt.Sprintf("%sa call with '%s' is not handed to it; its command is %s", note, extension, perl)
	}
	if err := perl.Exec(args); err != nil {
		return fmt.Sprintf("%s%s cannot be run: %v", note, perl, err)
	}
	return ""
}

// unknownCall reports whether a call may be one of a newer release. extension is a part of it that only
// pve-ha-go has, or "".
func unknownCall(args []string) (unknown bool, extension string) {
	if len(args) > 0 && (args[0] == "bashcomplete" || args[0] == "verifyapi") {
		return false, ""
	}
	r := program.Read(args)
	switch {
	case cmdline.AsksForOverview(args):
		return false, ""
	case r.Command == nil:
		return r.Unknown, r.New
	case r.Command.New, ruleWithoutType(program.Match(args)) != "":
		return false, ""
	case r.Command.Words == "help" && !r.Unknown:
		topic := program.Read(r.Params.Extra)
		return topic.Command == nil && topic.Unknown && !slices.Equal(r.Params.Extra, []string{"new"}), topic.New
	}
	return r.Unknown || unknownValue(r.Command, r.Params), r.New
}

// unknownValue reports whether a call that fits the table names a type of resource or a property
// that pve-ha-go does not have, or an option that it does not have for this type.
func unknownValue(c *cmdline.Command, p cmdline.Params) bool {
	for _, sid := range append(cfgparse.SplitList(p.Get("resources")), p.Get("sid")) {
		if typ, _, typed := strings.Cut(sid, ":"); typed && (!slices.Contains(cli.ResourceTypes, typ) || len(commands.UnfitOptions(ha.SID(sid), p)) > 0) {
			return true
		}
	}
	return slices.ContainsFunc(cfgparse.SplitList(p.Get("delete")), func(name string) bool { return c.Option(name) == nil })
}
