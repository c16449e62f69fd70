package barrier

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
)

func TestGenerations(t *testing.T) {
	listed := map[ha.SID]ha.Presence{}
	for name, tc := range map[string]struct {
		status      ha.LRMStatus
		damaged     bool
		want        generation
		trusted     int64
		mayComeBack bool
	}{
		"damaged":   {damaged: true, want: unreadable, mayComeBack: true},
		"no status": {want: perlLike},
		"Perl":      {status: ha.LRMStatus{Timestamp: 1000}, want: perlLike},
		"0.18":      {status: ha.LRMStatus{Guests: listed}, want: answering, mayComeBack: true},
		"0.19":      {status: ha.LRMStatus{Guests: listed, Answer: ha.Answer{Report: testReport}}, want: answering, mayComeBack: true},
		"0.20": {
			status: ha.LRMStatus{Guests: listed, Version: "0.20.0", Answer: ha.Answer{Report: testReport}},
			want:   reporting, trusted: testReport, mayComeBack: true,
		},
		"0.21": {
			status: ha.LRMStatus{Guests: listed, Version: "0.21.0", Answer: ha.Answer{Report: testReport, Protocol: 1}},
			want:   contesting, trusted: testReport, mayComeBack: true,
		},
	} {
		t.Run(name, func(t *testing.T) {
			in := inputsOf("ab", "a")
			in.statuses["b"], in.damaged = &tc.status, map[string]bool{"b": tc.damaged}
			require.Equal(t, tc.want, in.generation("b"))
			require.Equal(t, tc.trusted, trustedReport(&tc.status))
			require.Equal(t, tc.mayComeBack, in.mayReturnAsSurvivor("b"))
		})
	}
}
