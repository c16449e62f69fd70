package commands

import (
	"testing"

	"pveha/testbed/kit/released"
)

// The keys of the exported types are tested in hactl.
func TestReleasedJSONKeys(t *testing.T) {
	released.Offered(t, "ha-manager-confirm-json.txt", released.Keys[confirmationPreview]("fence confirm --dry-run"))
}
