// Package storage tests lost storage and lost links with real servers: Ceph, tgt and an NFS server, and real QEMUs
// that use them. The nodes are those of package bed, with the product's own guest-action. Proxmox VE is replaced by
// the stand-ins in testdata, or is a real one.
//
// The tests have the build tag e2e. Run them with "make storage-test".
package storage
