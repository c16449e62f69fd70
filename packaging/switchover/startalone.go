package switchover

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"pveha/hactl/doctor"
	"pveha/internal/ha"
	"pveha/internal/platform"
)

// Ask shows a prompt, and returns the line that the administrator enters. It returns "" if nobody answers.
type Ask func(prompt string) string

const startAloneQuestion = `
This cluster has a QDevice. If its nodes lose power and one does not come back,
should the other one start the guests on its own?

  yes  It starts them after %d s, as the Perl stack does. If the absent node ran
       last, the changes that it made to /etc/pve may be lost. A lone node keeps
       its watchdog open, so an upgrade or a disarm waits for the other one.
  no   Unless it was the last one running, it starts no guest until the other
       node is back, a fence device finds that one off, or you confirm that it
       is off. This is the default.

%s.
`

const startAlonePrompt = "Set start-alone? [yes/no, or Enter to decide later] "

// startAloneValues has the value of the option for each answer.
var startAloneValues = map[string]string{"y": "1", "yes": "1", "n": "0", "no": "0"}

// OfferStartAlone asks for the option start-alone if this node has the Go stack, and the cluster has yet to choose it.
// The switch is complete whatever the answer is, so a failure is only printed.
func (n *Node) OfferStartAlone(ctx context.Context, ask Ask) {
	if stack, err := n.Installed(); err != nil || stack != Go {
		return
	}
	e := n.examine(ctx, false)
	isOpen := slices.ContainsFunc(e.of(doctor.StartAlone), func(f doctor.Finding) bool { return f.Undecided })
	if !isOpen || !e.Quorate {
		return
	}
	fmt.Fprintf(n.Out, startAloneQuestion, ha.LockLifetime, e.StartAloneAdvice())
	later := "To choose, run " + platform.Command("ha-manager fence options set --start-alone 1") + ", or the same with 0."
	value, chosen := askStartAlone(ask)
	if !chosen {
		n.say("start-alone is not set, so the default applies. %s", later)
		return
	}
	if _, err := n.Run(programs+"ha-manager", "fence", "options", "set", "--start-alone", value); err != nil {
		n.say("start-alone is not set: %v\n%s", err, later)
		return
	}
	n.say("start-alone is set to %s for the whole cluster", value)
}

// askStartAlone repeats the prompt after an answer that it does not understand, but not for ever.
func askStartAlone(ask Ask) (value string, chosen bool) {
	const attempts = 3
	for range attempts {
		answer := strings.ToLower(strings.TrimSpace(ask(startAlonePrompt)))
		if value, chosen = startAloneValues[answer]; chosen || answer == "" {
			return value, chosen
		}
	}
	return "", false
}
