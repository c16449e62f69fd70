package node

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/store"
)

func TestStatusIsNewsWhenMoreThanItsFiguresHaveChanged(t *testing.T) {
	lrm := store.LRMStatusFile("node1")
	var text string
	var fail error
	f := StatusFilter{read: func(string) ([]byte, error) { return []byte(text), fail }}
	for _, step := range []struct {
		file, text string
		news       bool
	}{
		{store.ManagerStatusFile, `{"master_node":"n1","node_status":{"n1":"online","n2":"online"},"service_status":{},"timestamp":100}`, true},
		{store.ManagerStatusFile, `{"master_node":"n1","node_status":{"n1":"online","n2":"online"},"service_status":{},"timestamp":110}`, false},
		{store.ManagerStatusFile, `{"timestamp":120,"node_status":{"n2":"online","n1":"online"},"service_status":{},"master_node":"n1"}`, false},
		{store.ManagerStatusFile, `{"timestamp":"130","node_status":{"n2":"online","n1":"online"},"service_status":{},"master_node":"n1"}`, false},
		{store.ManagerStatusFile, `{"timestamp":130,"node_status":{"n2":"online","n1":"online"},"service_status":{},"master_node":"n2"}`, true},
		{store.ManagerStatusFile, `{"timestamp":130,"node_status":{"n2":"online","n1":"online"},"service_status":{},"master_node":"n1"}`, true},
		{store.ManagerStatusFile, `{"timestamp":130,"node_status":{"n2":"ignore","n1":"online"},"service_status":{},"master_node":"n1"}`, true},
		{store.ManagerStatusFile, `{"timestamp":130,"node_status":{"n2":"online","n1":"ignore"},"service_status":{},"master_node":"n1"}`, true},
		{store.ManagerStatusFile, `{"timestamp":140,"node_status":{"n2":"unknown","n1":"online"},"service_status":{},"master_node":"n1"}`, true},
		{store.ManagerStatusFile, `{"timestamp":140,"imbalance":0,"node_status":{"n2":"unknown"},"master_node":"n1"}`, true},
		{store.ManagerStatusFile, `{"timestamp":150,"imbalance":0.284410372591877,"node_status":{"n2":"unknown"},"master_node":"n1"}`, false},
		{store.ManagerStatusFile, `{"timestamp":160,"node_status":{"n2":"unknown"},"imbalance":"1e-05","master_node":"n1"}`, false},
		{lrm, `{"mode":"active","results":{},"state":"active","timestamp":100}`, true},
		{lrm, `{"mode":"active","results":{},"state":"active","timestamp":105}`, false},
		{lrm, `{"timestamp":110,"state":"active","mode":"active","results":{}}`, false},
		{lrm, `{"timestamp":110,"state":"active","mode":"maintenance","results":{}}`, true},
		{lrm, `{"timestamp":`, true},
		{lrm, ``, true},
		{lrm, ``, false},
	} {
		text = step.text
		require.Equal(t, step.news, f.Update(step.file), step.text)
	}
	fail = errors.New("no file system")
	require.True(t, f.Update(lrm))
}
