package node

import (
	"pveha/cfgparse/hacfg"
	"pveha/internal/ha"
	"pveha/internal/store"
)

// cachedPools are the resource pools. Their file also has all users and permissions and can be large, so it is read only
// when its version has changed.
type cachedPools struct {
	file    Cached[*hacfg.Pools]
	pools   *hacfg.Pools
	version poolsVersion
}

type poolsVersion struct {
	start, changes int64 // a restart of pmxcfs resets the counter
	period         ha.Instant
}

// read returns the same value for as long as the file is unchanged.
func (c *cachedPools) read(env policyEnv) (*hacfg.Pools, error) {
	versions, err := env.fileVersions()
	if err != nil {
		return nil, err
	}
	changes, counted := versions.Files[store.UserFile]
	version := poolsVersion{start: versions.StartTime, changes: changes, period: env.Monotonic() / traitsAge}
	if counted && c.pools != nil && version == c.version {
		return c.pools, nil
	}
	pools, err := c.file.Read(env, store.UserFile, func(raw []byte) *hacfg.Pools { return new(hacfg.ParsePools(raw)) })
	if err != nil {
		return nil, err
	}
	c.pools, c.version = pools, version
	return pools, nil
}

func (n *Node) fileVersions() (store.Versions, error) { return n.Files.Versions(n.Context()) }
