package ceph

import "slices"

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
	OSDs []osdEntry `json:"osds"`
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
}

func (q *quorumStatus) complete() bool {
	return len(q.Members) > 0
}

func (q *quorumStatus) isUp(id string) bool {
	return slices.Contains(q.Members, id)
}

// fsMap is the output of 'ceph fs dump'.
type fsMap struct {
	Standbys    []metadataServer `json:"standbys"`
	FileSystems []struct {
		Map struct {
			Servers map[string]metadataServer `json:"info"`
		} `json:"mdsmap"`
	} `json:"filesystems"`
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
