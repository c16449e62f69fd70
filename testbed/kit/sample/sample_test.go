package sample

import (
	"flag"
	"fmt"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/testbed/kit/corpus"
)

// setShort sets -short until the test ends.
func setShort(t *testing.T, short bool) {
	t.Helper()
	before := testing.Short()
	t.Cleanup(func() { require.NoError(t, flag.Set("test.short", strconv.FormatBool(before))) })
	require.NoError(t, flag.Set("test.short", strconv.FormatBool(short)))
}

func thousand() []corpus.Case {
	cases := make([]corpus.Case, 1000)
	for i := range cases {
		cases[i].Name = fmt.Sprintf("rnd-%05d", i)
	}
	return cases
}

func TestSampleIsCompleteWithoutShort(t *testing.T) {
	setShort(t, false)
	require.Equal(t, thousand(), Of(thousand()))
	require.Equal(t, 1000, Size(1000))
}

func TestShortPlaysAFixedTenth(t *testing.T) {
	setShort(t, true)
	require.Equal(t, []int{0, 1, 1, 2, 100}, []int{Size(0), Size(1), Size(10), Size(11), Size(1000)})
	cases := thousand()
	chosen := Of(cases)
	require.Equal(t, thousand(), cases)
	require.InDelta(t, 100, len(chosen), 25)
	require.Subset(t, Of(append([]corpus.Case{{Name: "new"}}, cases...)), chosen)
	require.NotContains(t, chosen, cases[1])
	require.Contains(t, Of(cases, cases[1].Name), cases[1])
}
