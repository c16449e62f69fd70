package isolation

import (
	"fmt"
	"slices"

	"pveha/internal/ha"
	"pveha/internal/platform"
)

// detectPerl records whether the cluster has Perl daemons. After an error it keeps the previous result.
func (k *Handler) detectPerl() {
	if perl, err := k.env.HasPerlDaemons(); err == nil {
		k.noPerl = !perl
	}
}

// perlObstacle returns why a stop would be less safe than a reset in a cluster with Perl daemons, or nil.
//
// A Perl master takes the free lock of a node as confirmation that nothing runs there, even for a guest that is
// added to HA later. That is true after a reset. After a stop it is true only if no guest is left running.
func (k *Handler) perlObstacle(managed []ha.SID) error {
	if k.noPerl {
		return nil
	}
	running, err := k.env.Processes()
	if err != nil {
		return platform.Errorf("its {guests} cannot be listed - %w", err)
	}
	for _, sid := range running {
		if !slices.Contains(managed, sid) && !k.round.IsStopped(sid) {
			return fmt.Errorf("%s would keep running outside HA, and a Perl master would start it a second time if it is added", sid)
		}
	}
	return nil
}
