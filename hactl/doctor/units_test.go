package doctor

import (
	"pveha/cfgparse/hacfg"
	"pveha/internal/ha"
	"pveha/internal/store"
)

func init() { hacfg.AllowUnits() }

// enabledUnit adds a unit to the services that this node would refuse.
func enabledUnit(w *world) {
	w.files[store.ResourcesFile] += "\nunit: web.service\n"
	w.refusal = "web.service is enabled at boot: run 'systemctl disable web.service'"
}

func contestedAddress(w *world) {
	w.files[store.ResourcesFile] += "\nip: 192.0.2.10/24\n"
	w.claimants = map[ha.SID][]string{"ip:192.0.2.10/24": {"00:00:5e:00:53:01"}}
}

func upgradedUnit(w *world) {
	w.files[store.ResourcesFile] += "\nunit: web.service\n"
	w.deleted = []string{"/usr/sbin/nginx"}
}

func etcdMember(lines string) func(*world) {
	return func(w *world) { w.files[store.CorosyncFile] += "store {\nmember {\n" + lines + "\n}\n}\n" }
}
