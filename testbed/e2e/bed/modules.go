package bed

import (
	"errors"
	"fmt"
	"net/url"
	"os"
	"slices"
	"strings"
)

// The Perl modules behind the guest-action program: whether they load, the storage plugins,
// and the resource plugins of pve-ha-manager.

const (
	// checkVerb is the action that asks the resource plugin about a target.
	checkVerb = "check-target"
	// wrongUsage is the exit code of the program for an action that it does not know.
	wrongUsage = 2
	// noAPI is the exit code of the program if the modules do not load.
	noAPI = 3
	// loadedStorage is an environment variable with the storage plugin that was installed when
	// the modules were loaded. PVE/Storage.pm reads its directory Custom only then.
	loadedStorage = "GUEST_ACTION_STORAGE"
)

func setting(name string) string { return (&Ledger{dir: sharedInside}).Setting(name) }

// loadAPI loads the modules. That fails between two packages of an upgrade, if the first needs
// a module of the second; played so with qemu-server 9.2.6.
func loadAPI() error {
	loadPerl()
	if setting(SettingUnpacking) != "" {
		return errors.New("Can't locate PVE/NotYetUnpacked.pm in @INC")
	}
	return os.Setenv(loadedStorage, setting(SettingStorage))
}

// checkStorage fails if the guest needs a storage plugin that is not loaded; seen with
// pve-storage 9.1.7.
func (o actionCall) checkStorage() error {
	if plugin, needs := strings.CutPrefix(o.behaviour(), "storage "); needs && plugin != os.Getenv(loadedStorage) {
		return fmt.Errorf("storage '%s' does not exist", plugin)
	}
	return nil
}

// newPlugins reports whether the resource plugins check targets and know options, as those of
// pve-ha-manager 5.2.8 do: HA/Resources/PVEVM.pm, PVECT.pm. Earlier ones have neither method.
func newPlugins() bool { return setting(SettingVersion) == "" }

// checkTarget refuses a node that would drop the identity of a guest: GuestIdentity.pm. The
// plugin asks that, and so does the API, when a container has been stopped already.
func (o actionCall) checkTarget() error {
	if target := o.params["target"]; newPlugins() && target == setting(SettingOldNode) {
		return fmt.Errorf("node '%s' runs Proxmox VE 9.2.1, keeping the guest identity requires 9.2.33 or newer"+
			" - upgrade the node first", target)
	}
	return nil
}

// knownOptions returns the options of a migration: API2/Qemu.pm and API2/LXC.pm,
// ha_migrate_json_properties.
func (o actionCall) knownOptions() []string {
	switch {
	case !newPlugins():
		return nil
	case o.guest.kind == "vm":
		return []string{"skip-config-check", "with-conntrack-state"}
	}
	return []string{"skip-config-check"}
}

// callMigrate is the beginning of the API's migration. The program leaves out the options that
// the plugin does not know. The API refuses other parameters than its own, and other truth
// values than 0 and 1: JSONSchema.pm. What it has taken is noted in the ledger.
func (o actionCall) callMigrate() error {
	for name := range o.params {
		if !slices.Contains([]string{"node", "target", "online", "lock", "options"}, name) {
			return fmt.Errorf("%s: property is not defined in schema", name)
		}
	}
	options, err := url.ParseQuery(o.params["options"])
	if err != nil {
		return err
	}
	for name := range options {
		switch value := options.Get(name); {
		case !slices.Contains(o.knownOptions(), name):
			fmt.Printf("log warning migration option '%s' is left out - this node does not know it\n", url.QueryEscape(name))
		case value != "0" && value != "1":
			return fmt.Errorf("%s: type check ('boolean') failed", name)
		default:
			if err := (&Ledger{dir: sharedInside}).note(NoteOption+name+"="+value, o.guest.String()); err != nil {
				return err
			}
		}
	}
	return o.checkTarget()
}
