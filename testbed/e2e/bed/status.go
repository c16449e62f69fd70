package bed

import (
	"pveha/internal/ha"
	"pveha/internal/store"
)

// ManagerStatus reads the status of the master from a node's files.
func ManagerStatus(files Files) (*ha.ManagerStatus, error) {
	data, err := files.Read(store.ManagerStatusFile)
	if err != nil {
		return nil, err
	}
	return ha.ParseManagerStatus(store.ManagerStatusFile, data)
}

// LRMStatus reads the status of a node's LRM. The files may be those of another node.
func LRMStatus(files Files, node string) (*ha.LRMStatus, error) {
	name := store.LRMStatusFile(node)
	data, err := files.Read(name)
	if err != nil {
		return nil, err
	}
	return ha.ParseLRMStatus(name, data)
}
