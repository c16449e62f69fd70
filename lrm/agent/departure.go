package agent

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"pveha/internal/ha"
	"pveha/lrm/action"
	"pveha/lrm/internal/storagecfg"
	"pveha/lrm/remains"
)

// This file has the checks of [action.Evacuator] that establish whether a guest can leave the node.

// CheckSSH implements [action.Evacuator].
func (a *Agent) CheckSSH(sid ha.SID, target string) error {
	err := a.act(sid, "check-ssh", "target="+target)
	switch {
	case err == nil:
		return nil
	case errors.Is(err, ha.ErrNoResult), errors.As(err, &tooOld{}):
		a.log(ha.LevelWarning, sid, "service %s: ssh to node '%s' is not checked before the move - %v", sid, target, err)
		return nil
	}
	return fmt.Errorf("node '%s' cannot be reached by ssh (%w)", target, err)
}

// CheckStop implements [action.Evacuator].
func (a *Agent) CheckStop(sid ha.SID) error {
	if a.cfg.Remains == nil {
		return errors.New("stops are not verified on this node")
	}
	instance, err := a.inspect(sid)
	if err != nil {
		return err
	}
	err = a.cfg.Remains.TryFlush(sid, instance)
	if unflushed, hangs := errors.AsType[remains.UnflushedError](err); hangs {
		return action.HangingVolumeError{Path: unflushed.Path}
	}
	return err
}

// CheckHandOver implements [action.Evacuator]. The target may be "", for any node.
func (a *Agent) CheckHandOver(sid ha.SID, target string, lostStorages []string) error {
	ctx := context.Background()
	storages, err1 := storagecfg.Definitions(ctx, a.cfg.Files)
	volumes, err2 := storagecfg.Volumes(ctx, a.cfg.Files, sid, a.cfg.Node)
	if err := errors.Join(err1, err2); err != nil {
		return err
	}
	for _, v := range volumes {
		storage := storages[v.Storage]
		switch {
		case v.SharedPath:
		case !storage.Shared():
			return fmt.Errorf("its volume %s is not on shared storage", v.Key)
		case target != "" && !storage.EnabledOn(target):
			return fmt.Errorf("storage '%s' is not enabled on node '%s'", v.Storage, target)
		case v.Attached && slices.Contains(lostStorages, v.Storage) && storage.UsesKernelRBD(sid.Type(), v.Key):
			// The new node would take the lock of the image by blocklisting this node's kernel client, which all
			// mapped images share (Linux, drivers/block/rbd.c, rbd_try_lock).
			return fmt.Errorf("its volume %s is mapped with krbd, and cannot be released while Ceph is unreachable", v.Key)
		}
	}
	return a.checkIdle(sid)
}

// checkIdle returns an error if a guest may be locked or have a task. The clean-up after its end does not count.
func (a *Agent) checkIdle(sid ha.SID) error {
	lock, err1 := a.Lock(sid)
	life, task, err2 := a.Life(sid)
	if err := errors.Join(err1, err2); err != nil {
		return err
	}
	if lock != "" {
		return fmt.Errorf("it is locked (%s)", lock)
	}
	cleaning, _ := a.cfg.Paths.cleansUp(sid) // false after an error
	onlyCleanup := life == "" && cleaning
	if task != "" && !onlyCleanup {
		return errors.New(task)
	}
	return nil
}

// UsesStorage implements [action.Evacuator].
func (a *Agent) UsesStorage(sid ha.SID, storages []string) (bool, error) {
	disks, err := a.disksOn(sid, storages)
	return len(disks) > 0, err
}

// disksOn returns the attached volumes of a guest on some storages.
func (a *Agent) disksOn(sid ha.SID, storages []string) ([]storagecfg.Volume, error) {
	volumes, err := storagecfg.Volumes(context.Background(), a.cfg.Files, sid, a.cfg.Node)
	return slices.DeleteFunc(volumes, func(v storagecfg.Volume) bool { return !v.Attached || !slices.Contains(storages, v.Storage) }), err
}
