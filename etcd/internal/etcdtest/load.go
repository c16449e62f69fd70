package etcdtest

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

// Load puts the keys of a JSON object into the etcd at a client URL, and returns them with their values.
func Load(t testing.TB, url string, dump []byte) (keys map[string]string) {
	t.Helper()
	require.NoError(t, json.Unmarshal(dump, &keys))
	client, err := clientv3.New(clientv3.Config{Endpoints: []string{url}, Logger: zap.NewNop()})
	require.NoError(t, err)
	defer client.Close()
	var puts []clientv3.Op
	for key, value := range keys {
		puts = append(puts, clientv3.OpPut(key, value))
	}
	_, err = client.Txn(t.Context()).Then(puts...).Commit()
	require.NoError(t, err)
	return keys
}
