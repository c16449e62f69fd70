package status

import (
	"fmt"
	"reflect"
	"strconv"
	"strings"

	"pveha/hactl/cmdline"
	"pveha/hactl/subcmd"
	"pveha/internal/platform"
)

var checkOption = cmdline.Option{
	Name: "check", Kind: cmdline.Boolean, New: true, Standalone: true,
	Help: "Work as a plugin of Nagios, Icinga and the like: print one line, and exit with 0 (OK), 1 (WARNING), 2 (CRITICAL) or 3 (UNKNOWN).",
}

// Command is the command "status".
var Command = cmdline.Command{
	Words: "status", Family: subcmd.FamilyOwn, Help: "Display HA manager status.", Action: subcmd.Reader(run),
	Options: []cmdline.Option{
		subcmd.BoolOption("verbose", "Verbose output. Include complete CRM and LRM status (JSON).", "0"),
		{Name: "watch", Kind: cmdline.Boolean, New: true, Help: "Show the status and update it continuously. Quit with q or ^C. With --json: one object on each line."},
		checkOption,
		subcmd.InSeconds(cmdline.Option{
			Name: "timeout", Kind: cmdline.Integer, Natural: true, New: true, Needs: "check", Default: strconv.Itoa(checkTimeout),
			Help: "With --check: say CRITICAL if {the cluster file system} has not answered after this time.",
		}),
	},
}

// ManKeys returns the section of the manual page about the keys of a [Report].
func ManKeys() string {
	var b strings.Builder
	b.WriteString(".SH STATUS AS JSON\n.B status \\-\\-json\nprints one object.\n" +
		"With \\-\\-watch it prints one on a line at once, and another whenever more than a time has changed.\n" +
		"While the cluster cannot be read, that object has only version, node, time and error.\n" +
		"The keys, with a dot before those of inner objects:\n")
	describeKeys(&b, "", reflect.TypeFor[Report]())
	return b.String()
}

func describeKeys(b *strings.Builder, prefix string, typ reflect.Type) {
	for typ.Kind() == reflect.Slice || typ.Kind() == reflect.Pointer {
		typ = typ.Elem()
	}
	if typ.Kind() != reflect.Struct {
		return
	}
	for field := range typ.Fields() {
		key, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		fmt.Fprintf(b, ".TP\n.B %s\n%s\n", cmdline.Roff(prefix+key), cmdline.RoffParagraph(platform.Text(field.Tag.Get("doc"))))
		describeKeys(b, prefix+key+".", field.Type)
	}
}
