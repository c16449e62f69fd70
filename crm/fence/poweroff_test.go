package fence

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestVagueOffIsEvidenceOnlyAfterOn(t *testing.T) {
	vague := Answer{SeemsOff: true}
	begin(t, withBMC, false).after("bmc status", vague, Failed)

	b := begin(t, withBMC, false)
	b.after("bmc status", isOn, Pending)
	b.after("bmc off", ok, Pending)
	b.after("bmc status", vague, Confirmed)

	w := &world{}
	s := NewController(w, NewGuard(w, nil, nil))
	require.False(t, s.QueryPower("b", b.config))
	w.answer(t, "bmc status", vague)
	require.False(t, s.QueryPower("b", b.config))
	require.False(t, s.Running("b"))
}
