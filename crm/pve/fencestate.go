package pve

import (
	"time"

	"pveha/crm/fence"
	"pveha/crm/fencecheck"
	"pveha/crm/fencestate"
	"pveha/crm/nodestate"
	"pveha/internal/ha"
	"pveha/internal/store"
)

var _ fence.StateStore = (*CRM)(nil)

// FenceState implements [fence.StateStore].
func (c *CRM) FenceState() (fencestate.State, error) {
	return c.fencing.state.Read(c.Node, store.FenceStateFile, func(raw []byte) fencestate.State {
		state := fencestate.Parse(store.FenceStateFile, raw)
		if state.Damage != nil {
			c.Logf(ha.LevelErr, "no fence device is used - %v", state.Damage)
		}
		return state
	})
}

// ChangeFenceState implements [fence.StateStore].
func (c *CRM) ChangeFenceState(change func(*fencestate.State)) error {
	defer c.MayHang("the write of the state of the fence devices")()
	return fencecheck.ChangeState(c.Context(), c.anyRole, change)
}

// powerOffsFile is the local file with the power-offs that no other node has a record of.
const powerOffsFile = "power-offs.json"

// LoadPowerOffs implements [fence.StateStore].
func (c *CRM) LoadPowerOffs() ([]byte, error) { return c.LocalFiles().LoadLocal(powerOffsFile) }

// SavePowerOffs implements [fence.StateStore].
func (c *CRM) SavePowerOffs(text []byte, wait time.Duration) {
	c.LocalFiles().SaveLocal(powerOffsFile, text)
	if wait > 0 {
		c.LocalFiles().WaitForSaves(wait)
	}
}

// CurrentMembers implements [fence.StateStore].
func (c *CRM) CurrentMembers() (fence.Members, error) {
	all, err := c.Files.Members(c.Context())
	if err != nil {
		return nil, err
	}
	return c.membersOf(all)
}

// membersOf converts the members of the store. The local node is always online.
func (c *CRM) membersOf(all store.Members) (fence.Members, error) {
	if all.IsIncomplete() {
		return nil, store.ErrIncompleteMembers
	}
	members := make(fence.Members, len(all.Nodes)+1)
	for name, m := range all.Nodes {
		members[name] = nodestate.Member{Online: m.Online}
	}
	members[c.NodeName()] = nodestate.Member{Online: true}
	return members, nil
}
