package hactl_test

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestDoctorFindsQDeviceInGuest(t *testing.T) {
	s := soundSite(t)
	s.service("ct:200", "node3", "")
	s.memory["200"] = map[string]string{"hostname": "witness"}
	s.files["corosync.conf"] += "quorum {\ndevice {\nmodel: net\nnet {\nalgorithm: lms\nhost: witness\n}\n}\n}\n"
	require.Contains(t, s.finding("quorum-margin").Advice, "outside the cluster")
	s.says(1, "simulate --reboot node3", "the QDevice goes down with ct:200", "node3 must not go down now")
}

func TestSimulateNamesUncheckedStorage(t *testing.T) {
	s := newSite(t)
	s.files["storage.cfg"] = "drbd: nas\n"
	s.service("vm:100", "node3", "scsi0: nas:a")
	s.says(0, "simulate --reboot node2", "storage 'nas' (drbd)", "Check the storage", "Not checked: whether all storages")
}
