package observer

import (
	"io"
	"regexp"
	"strings"
)

// sentences is the advice of ha-manager that has a counterpart on a node with the Perl stack.
var sentences = strings.NewReplacer(
	"To live with a warning: ha-manager risk accept CHECK [GUEST|NODE] --reason TEXT", "To leave a check out: pve-ha-observer doctor --skip CHECK",
	" 'risk accept' accepts a warning permanently.", "",
	"'pve-ha-switch go' switches a node", "'pve-ha-observer report' shows whether this node could switch",
	"Upgrade pve-ha-go there, or run 'pve-ha-switch go'", "Install or upgrade pve-ha-go there",
	"Upgrade pve-ha-go; 'pve-ha-switch status' has the details", "Upgrade pve-ha-go-observer",
	"'ha-manager fence status' shows how far that is", "'ha-manager status' shows how far that is",
)

var (
	// observerCommands matches the commands that the observer has and the Perl command lacks.
	observerCommands = regexp.MustCompile(`\bha-manager (doctor|simulate|explain|lint|history|metrics|status --(?:check|json|watch))\b`)
	// elsewhere are those that neither has.
	elsewhere = regexp.MustCompile(`'(?:ha-manager (?:fence|watchdog|policy|risk|cluster)|pve-ha-switch)\b[^'\n]*'`)
)

// Reword returns a text of ha-manager with the commands that a node with the observer has.
func Reword(text string) string {
	text = observerCommands.ReplaceAllString(sentences.Replace(text), "pve-ha-observer $1")
	return elsewhere.ReplaceAllString(text, "$0 (on a node with pve-ha-go)")
}

// rewording is a stream for whole lines.
type rewording struct{ to io.Writer }

func (w rewording) Write(p []byte) (int, error) {
	_, err := io.WriteString(w.to, Reword(string(p)))
	return len(p), err
}
