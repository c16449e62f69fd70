package ha

import (
	"fmt"

	"pveha/internal/perljson"
)

// jsonLine returns a migration as a line of JSON, which masters read since pve-ha-manager 5.2.6.
func (c Command) jsonLine() string {
	var w perljson.Writer
	w.Open(nil)
	w.Optional("node", c.Node)
	w.Key("options")
	w.Raw([]byte(c.Options))
	w.Optional("sid", string(c.SID))
	w.Optional("task", string(c.Kind))
	w.Close()
	return string(w.Out)
}

// parseJSONCommand parses a line that begins with a brace. It returns the same error texts as the
// Perl stack, and likewise ignores unknown keys.
func parseJSONCommand(line string) (Command, error) {
	var c Command
	shaped := true
	r := perljson.NewReader([]byte(line))
	r.Object("a command", func(key string) {
		shaped = r.Attempt(func() {
			switch key {
			case "task":
				c.Kind = CommandKind(r.Scalar("a task"))
			case "sid":
				c.SID = SID(r.Scalar("a service ID"))
			case "node":
				c.Node = r.Scalar("the name of a node")
			case "options":
				c.Options = readMigrateOptions(r)
			default:
				r.Value()
			}
		}) == nil && shaped
	})
	r.End()
	switch {
	case r.Err != nil:
		return Command{}, fmt.Errorf("unable to decode JSON command: '%s' - %s", line, r.Err.Perl)
	case shaped && c.Kind == "":
		return Command{}, fmt.Errorf("unable to handle JSON command without 'task': '%s'", line)
	case !shaped || c.Kind != CommandMigrate:
		return Command{}, fmt.Errorf("unable to handle unknown JSON command: '%s'", line)
	case c.SID == "" || c.Node == "":
		return Command{}, fmt.Errorf("'migrate' JSON command without sid or node: '%s'", line)
	}
	return c, nil
}
