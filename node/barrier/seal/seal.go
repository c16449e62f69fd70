// Package seal carries an LRM's record of contacts to the next LRM, across a restart or a clean reboot.
//
// The record says which nodes this one has not helped to a quorum. A node votes whenever its corosync runs, with or
// without an LRM, so the record is true only while an LRM keeps watching. A file that has not changed does not show
// that. The record is therefore on the disk only while it is being handed over, and each step needs positive evidence
// of the one before:
//
//	the LRM exits          writes a [Handover] with its boot and the time
//	corosync has stopped   [Close] adds corosync's ring ID, if the handover is recent
//	corosync is to start   [Open] renews the handover for the new boot, if the ring ID is the same
//	the next LRM starts    [Take] returns the handover, if it is recent
//
// corosync stores a new ring ID for each membership, and exits if it cannot (corosync_ring_id_store in exec/main.c).
// So the same ID shows that the node has been in no cluster since, whatever HA software it has run.
//
// Each step removes the file before it uses the content. If a step fails or is left out, the record is lost, and
// starts wait for the self-fencing timeout of absent nodes.
package seal

import (
	"encoding/json"
	"fmt"

	"pveha/internal/ha"
)

// The files in the state directory.
const (
	// File has the [Handover].
	File = "contacts.json"
	// CleanBootFile has the ID of the last boot that has found an intact seal.
	CleanBootFile = "clean-boot"
)

// MaxGap is the number of seconds for which a node may vote without an LRM watching. A node that joins it meanwhile
// waits twice as long for its answer before it starts a guest.
const MaxGap = ha.LockLifetime / 2

// Handover is the content of [File]. Release 0.20 has a record under the key "nodes" in a file of the same name.
// Neither release finds evidence in the file of the other.
type Handover struct {
	Boot string `json:"boot"`
	// Stopped is when the membership was last watched, by the monotonic clock of that boot.
	Stopped ha.Instant `json:"stopped"`
	// Membership is the version of the membership at that time. It is 0 after a boot.
	Membership int64 `json:"membership,omitempty"`
	// Ring is corosync's ring ID. It is set only while the record is sealed.
	Ring     string                `json:"ring,omitempty"`
	Contacts map[string]ha.Contact `json:"contacts"`
}

// Encode returns the content of [File].
func (h Handover) Encode() []byte {
	text, _ := json.Marshal(h) // it has only strings and numbers
	return text
}

// Source is a state directory from which a handover can be taken.
type Source interface {
	// TakeLocal returns the content of a file and removes it. It returns nil if there is no such file, and an error
	// if the file may still be there.
	TakeLocal(name string) ([]byte, error)
}

// Disk is the state directory as [Close] and [Open] need it.
type Disk interface {
	Source
	// WriteLocal replaces a file, and returns when it is on the disk.
	WriteLocal(name string, text []byte) error
}

// Host is the state of the local node.
type Host struct {
	Boot string
	Now  ha.Instant // by the monotonic clock
	Ring string     // identifies the ring ID that corosync has stored last; "" if that is unknown
}

// Take removes the handover, and returns it if it is from this boot and recent. Otherwise it returns nil.
func Take(source Source, boot string, now ha.Instant) (*Handover, error) {
	h, err := remove(source)
	if err != nil {
		return nil, err
	}
	ofThisBoot := h.Contacts != nil && h.Boot == boot
	recent := h.Stopped <= now && now.Sub(h.Stopped) < MaxGap
	if !ofThisBoot || !recent {
		return nil, nil
	}
	return &h, nil
}

// Close seals the record, and reports whether there was a valid one. It is called after corosync has stopped.
func Close(disk Disk, host Host) (bool, error) {
	h, err := Take(disk, host.Boot, host.Now)
	if h == nil || host.Ring == "" {
		return false, err
	}
	h.Ring = host.Ring
	err = disk.WriteLocal(File, h.Encode())
	return err == nil, err
}

// Open passes a sealed record on to the LRM of this boot, and reports whether the seal was intact. It is called before
// corosync starts.
func Open(disk Disk, host Host) (bool, error) {
	sealed, err := remove(disk)
	if err != nil {
		return false, err
	}
	inNoClusterSince := sealed.Ring != "" && sealed.Ring == host.Ring
	if !inNoClusterSince || sealed.Boot == host.Boot {
		return false, nil
	}
	if err := disk.WriteLocal(CleanBootFile, []byte(host.Boot)); err != nil {
		return false, err
	}
	err = disk.WriteLocal(File, Handover{Boot: host.Boot, Stopped: host.Now, Contacts: sealed.Contacts}.Encode())
	return err == nil, err
}

// remove returns the zero value if there is no file.
func remove(source Source) (Handover, error) {
	text, err := source.TakeLocal(File)
	if err != nil || text == nil {
		return Handover{}, err
	}
	var h Handover
	if err := json.Unmarshal(text, &h); err != nil {
		return Handover{}, fmt.Errorf("%s is damaged: %w", File, err)
	}
	return h, nil
}
