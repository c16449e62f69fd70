package trust

import (
	"slices"
	"testing"

	"pveha/testbed/kit/released"
)

// A machine may join through a node of another release.
func TestReleasedExchange(t *testing.T) {
	released.Offered(t, "etcd-join-json.txt", slices.Concat(released.Keys[request]("request"), released.Keys[answer]("answer")))
}
