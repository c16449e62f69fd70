package doctor

import (
	"errors"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestStartAloneIsRecommendedUnlessAGuestIsReplicated(t *testing.T) {
	const (
		jobs        = "replication.cfg"
		job         = "local: 101-0\n\ttarget node2\n"
		recommended = "'start-alone: 1' is recommended"
		risk        = "vm:101 is replicated: with 'start-alone: 1', a guest may start from an old replica"
		unknown     = "Whether an HA guest is replicated is not known"
	)
	for name, test := range map[string]struct {
		prepare func(*world)
		want    string
	}{
		"no job":                {both(), recommended},
		"a guest outside HA":    {file(jobs, "local: 1010-0\n\ttarget node2\n"), recommended},
		"a job":                 {file(jobs, job), risk},
		"a disabled job":        {file(jobs, job+"\tdisable\n"), risk},
		"two guests":            {file(jobs, job+"\nlocal: 102-0\n\ttarget node1\n"), "2 HA guests are replicated"},
		"a damaged header":      {file(jobs, "local 101-0\n\ttarget node2\n"), unknown},
		"an unreadable file":    {func(w *world) { w.fails[jobs] = errors.New("I/O error") }, unknown},
		"chosen: 0":             {options("start-alone: 0"), recommended},
		"chosen: 1, with a job": {both(options("start-alone: 1"), file(jobs, job)), risk},
	} {
		t.Run(name, func(t *testing.T) {
			w := healthy(t)
			qdevice(w)
			test.prepare(w)
			lines := strings.Join(w.report().Lines(true), "\n")
			require.Regexp(t, "note start-alone: .*"+test.want, lines)
			require.Equal(t, test.want == recommended, strings.Contains(lines, recommended), lines)
		})
	}
}
