package remains

import (
	"fmt"
	"maps"
	"slices"

	"pveha/internal/ha"
)

// DropUnused removes from the record of a VM what it no longer uses, such as the old image after a disk was moved. That
// storage may be switched off later, and the verification would then never end. current is the result of [OfVM].
//
// QEMU completes and flushes its requests before it closes an image. However, a QEMU that crashes or exits has closed
// its images too, so isServing must confirm that it still runs its main loop. It is called only if there is something
// to remove. The volumes of helpers are kept, because virtiofsd closes files without a flush.
func (t *Tracker) DropUnused(sid ha.SID, current Instance, isServing func() bool) error {
	before, err := t.load(sid)
	if err != nil || !before.isPlainRunOf(current.Main) {
		return err
	}
	unused, err := before.notIn(current)
	if err != nil || len(unused.Volumes)+len(unused.Peers) == 0 || !isServing() {
		return err
	}
	return t.update(sid, func(r *record) error {
		if !r.isPlainRunOf(current.Main) {
			return nil
		}
		r.Volumes = without(r.Volumes, unused.Volumes)
		r.Peers = without(r.Peers, unused.Peers)
		return t.cancelFlush(sid)
	})
}

// isPlainRunOf reports whether a record describes nothing but the current run of a process.
func (r *record) isPlainRunOf(main Process) bool {
	return r.Main == main && !r.unverified() && !r.Inherited
}

// notIn returns the volumes and peers that a VM has closed. A peer that still has data to receive is not among them.
func (r *record) notIn(current Instance) (closed Instance, err error) {
	for _, v := range without(r.Volumes, current.Volumes) {
		if !v.OfHelper {
			closed.Volumes = append(closed.Volumes, v)
		}
	}
	for _, peer := range without(r.Peers, current.Peers) {
		sending, err := hasUnsentData([]string{peer})
		if err != nil {
			return Instance{}, err
		}
		if !sending {
			closed.Peers = append(closed.Peers, peer)
		}
	}
	return closed, nil
}

func without[T comparable](all, unwanted []T) []T {
	return slices.DeleteFunc(slices.Clone(all), func(item T) bool { return slices.Contains(unwanted, item) })
}

// OpenFiles returns a text that changes when a process opens or closes a file or a socket. It is much cheaper than
// [OfVM].
func OpenFiles(pid int) (string, error) {
	links, err := descriptors(pid)
	return fmt.Sprintf("%d %q", pid, slices.Sorted(maps.Values(links))), err
}
