package member

import (
	"testing"

	"pveha/testbed/kit/released"
)

// The administrator's program reads a notification.
func TestReleasedJSONKeys(t *testing.T) {
	released.Offered(t, "etcd-member-json.txt", released.Keys[alert]("data of a notification about a member"))
}
