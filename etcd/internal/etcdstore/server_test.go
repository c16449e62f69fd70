package etcdstore_test

import (
	"os"
	"testing"

	"pveha/etcd/internal/etcdtest"
)

// newServer starts the etcd under test: the program that PVEHA_ETCD names, or else the embedded one.
func newServer(t testing.TB, quota int64) string {
	t.Helper()
	if program := os.Getenv("PVEHA_ETCD"); program != "" {
		return etcdtest.Program(t, program, quota)
	}
	return etcdtest.Embedded(t, quota)
}
