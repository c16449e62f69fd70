package switchover

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/store"
)

const (
	pairNodes  = "nodelist {\nnode {\nname: n1\n}\nnode {\nname: n2\n}\n}\n"
	qdevice    = "quorum {\ndevice {\nmodel: net\nvotes: 1\n}\n}\n"
	setCommand = programs + "ha-manager fence options set --start-alone "
)

// newPair returns a node of a pair with a QDevice that has just switched.
func newPair(t *testing.T) *world {
	t.Helper()
	w := newWorld(t)
	w.files[store.CorosyncFile] = pairNodes + qdevice
	require.NoError(t, w.node.Switch(t.Context(), Go, true))
	w.out.Reset()
	return w
}

// offer gives the answers in turn, and then none. It returns the number of prompts.
func (w *world) offer(answers ...string) (prompts int) {
	w.node.OfferStartAlone(w.t.Context(), func(string) string {
		prompts++
		if prompts > len(answers) {
			return ""
		}
		return answers[prompts-1]
	})
	return prompts
}

func TestAnswersForStartAlone(t *testing.T) {
	for name, test := range map[string]struct {
		answers []string
		prompts int
		stored  string
	}{
		"yes":            {[]string{"yes\n"}, 1, "start-alone: 1\n"},
		"no":             {[]string{" N \n"}, 1, "start-alone: 0\n"},
		"Enter":          {[]string{"\n", "yes\n"}, 1, ""},
		"none":           {nil, 1, ""},
		"a typing error": {[]string{"yse\n", "y\n"}, 2, "start-alone: 1\n"},
		"only nonsense":  {[]string{"a\n", "b\n", "c\n", "yes\n"}, 3, ""},
	} {
		t.Run(name, func(t *testing.T) {
			w := newPair(t)
			require.Equal(t, test.prompts, w.offer(test.answers...))
			require.Equal(t, test.stored, w.files[store.FenceOptionsFile])
			isOpen := test.stored == ""
			require.Equal(t, isOpen, strings.Contains(w.out.String(), "To choose, run"), w.out.String())
			require.Equal(t, isOpen, w.offer() > 0, "whether the next run asks again")
		})
	}
}

func TestStartAloneIsOfferedOnlyWhereItIsAChoice(t *testing.T) {
	for name, prepare := range map[string]func(*world){
		"no QDevice": func(w *world) { w.files[store.CorosyncFile] = pairNodes },
		"two_node": func(w *world) {
			w.files[store.CorosyncFile] = pairNodes + "quorum {\ntwo_node: 1\nwait_for_all: 0\n}\n"
		},
		"no quorum": func(w *world) { w.quorate = false },
		"the Perl stack": func(w *world) {
			require.NoError(w.t, w.node.Switch(w.t.Context(), Perl, true))
			w.out.Reset()
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := newPair(t)
			prepare(w)
			require.Zero(t, w.offer("yes\n"))
			require.Empty(t, w.out.String())
		})
	}
}

func TestQuestionOfStartAloneHasTheAdviceOfDoctor(t *testing.T) {
	w := newPair(t)
	w.offer()
	require.Contains(t, w.out.String(), "is recommended")

	w.out.Reset()
	w.files["replication.cfg"] = "local: 100-0\n\ttarget n2\n"
	w.offer()
	require.Contains(t, w.out.String(), "vm:100 is replicated")
	require.NotContains(t, w.out.String(), "recommended")
}

func TestChoiceOfStartAloneThatCannotBeStoredIsReported(t *testing.T) {
	w := newPair(t)
	w.fails[setCommand+"1"] = ""
	w.offer("yes\n")
	require.Contains(t, w.out.String(), "start-alone is not set: exit status 1\nTo choose, run")
}
