package ceph

import (
	"maps"
	"slices"
)

// clusterMaps are the monitors' records of where the daemons are, and which of them are up.
type clusterMaps struct {
	hosts       hostList
	osds        osdMap
	monitors    quorumStatus
	fileSystems fsMap
	managers    managerMap
}

func (c Client) mapQuestions(m *clusterMaps) []question {
	return []question{
		c.query(&m.hosts, "node", "ls"),
		c.query(&m.osds, "osd", "dump"),
		c.query(&m.monitors, "quorum_status"),
		c.query(&m.fileSystems, "fs", "dump"),
		c.query(&m.managers, "mgr", "dump"),
	}
}

// running returns those of the daemons that are up.
func (m *clusterMaps) running(d Daemons) Daemons {
	return Daemons{
		OSDs:            filter(d.OSDs, m.osds.isUp),
		Monitors:        filter(d.Monitors, m.monitors.isUp),
		MetadataServers: filter(d.MetadataServers, m.fileSystems.isUp),
		Managers:        filter(d.Managers, m.managers.isUp),
	}
}

// osdMap is the output of 'ceph osd dump'.
type osdMap struct {
	OSDs  []osdEntry `json:"osds"`
	Pools []pool     `json:"pools"`
}

type osdEntry struct {
	ID int `json:"osd"`
	Up int `json:"up"`
	// UpFrom is the epoch of the map in which the OSD last came up.
	UpFrom int `json:"up_from"`
	// State includes the OSD's own flags, but not those of its host or of the cluster.
	State []string `json:"state"`
}

func (m *osdMap) complete() bool {
	return m.OSDs != nil
}

// entry returns the zero value, which is down, for an OSD that does not exist.
func (m *osdMap) entry(id int) osdEntry {
	for _, osd := range m.OSDs {
		if osd.ID == id {
			return osd
		}
	}
	return osdEntry{}
}

func (m *osdMap) isUp(id int) bool {
	return m.entry(id).Up == 1
}

// quorumStatus is the output of 'ceph quorum_status'.
type quorumStatus struct {
	Members []string `json:"quorum_names"`
	Map     struct {
		Monitors []struct{} `json:"mons"`
	} `json:"monmap"`
}

func (q *quorumStatus) complete() bool {
	return len(q.Members) > 0
}

func (q *quorumStatus) isUp(id string) bool {
	return slices.Contains(q.Members, id)
}

// survives reports whether the maps show that a quorum remains without these members.
func (q *quorumStatus) survives(lost []string) bool {
	all := len(q.Map.Monitors)
	return all > 0 && 2*(len(q.Members)-len(lost)) > all
}

// fsMap is the output of 'ceph fs dump'.
type fsMap struct {
	Standbys    []metadataServer `json:"standbys"`
	FileSystems []struct {
		Map fileSystem `json:"mdsmap"`
	} `json:"filesystems"`
}

type fileSystem struct {
	Name         string                    `json:"fs_name"`
	Servers      map[string]metadataServer `json:"info"`
	MetadataPool int                       `json:"metadata_pool"`
	DataPools    []int                     `json:"data_pools"`
}

type metadataServer struct {
	Name string `json:"name"`
	// LaggySince is set for a silent server, which stays in the map if none can replace it.
	LaggySince string `json:"laggy_since"`
}

func (m *fsMap) complete() bool {
	return m.Standbys != nil && m.FileSystems != nil
}

func (m *fsMap) isUp(id string) bool {
	servers := slices.Clone(m.Standbys)
	for _, fs := range m.FileSystems {
		for _, server := range fs.Map.Servers {
			servers = append(servers, server)
		}
	}
	return slices.Contains(servers, metadataServer{Name: id})
}

// named returns the file system with that name, or all for "".
func (m *fsMap) named(name string) (found []fileSystem) {
	for _, fs := range m.FileSystems {
		if name == "" || fs.Map.Name == name {
			found = append(found, fs.Map)
		}
	}
	return found
}

// survives reports whether the maps show that a file system can do without these servers. All file systems share the standbys.
func (m *fsMap) survives(name string, lost []string) bool {
	isLost := func(server metadataServer) bool { return slices.Contains(lost, server.Name) }
	vacancies := func(fileSystems []fileSystem) (count int) {
		for _, fs := range fileSystems {
			count += len(filter(slices.Collect(maps.Values(fs.Servers)), isLost))
		}
		return count
	}
	standbys := len(m.Standbys) - len(filter(m.Standbys, isLost))
	return vacancies(m.named(name)) == 0 || vacancies(m.named("")) <= standbys
}

// managerMap is the output of 'ceph mgr dump'.
type managerMap struct {
	Active    string    `json:"active_name"`
	Available bool      `json:"available"`
	Standbys  []standby `json:"standbys"`
}

type standby struct {
	Name string `json:"name"`
}

func (m *managerMap) complete() bool {
	return m.Standbys != nil
}

func (m *managerMap) isUp(id string) bool {
	return m.Active == id || slices.Contains(m.Standbys, standby{Name: id})
}
