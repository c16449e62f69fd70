package hacfg

import (
	"fmt"
	"regexp"
	"strings"

	"pveha/cfgparse"
	"pveha/internal/ha"
)

// AllowUnits adds the type [ha.UnitType] to resources.cfg. A program for clusters without Proxmox VE calls
// it before anything is parsed. For all others the type stays unknown, as it is to the Perl stack.
func AllowUnits() {
	if resourcesSchema.Type(ha.UnitType) != nil {
		return
	}
	guests := resourcesSchema.CheckHeader
	*resourcesSchema = *cfgparse.NewSchema(cfgparse.Schema{
		Types: []cfgparse.SectionType{
			{Name: "vm", Properties: guestProperties}, {Name: "ct", Properties: guestProperties}, {Name: ha.UnitType, Properties: guestProperties},
		},
		Reserved: resourcesSchema.Reserved, Header: resourcesSchema.Header,
		CheckHeader: func(typ, name string) (string, error) {
			if typ != ha.UnitType {
				return guests(typ, name)
			}
			return typ + ":" + name, checkUnitName(name)
		},
	})
}

// maxUnitName leaves room for the suffix of the unit's file.
const maxUnitName = 250

// unitName is that of systemd.unit(5) without the colon, which ends the type of a service.
var unitName = regexp.MustCompile(`^[a-zA-Z0-9_.\\-]+(@[a-zA-Z0-9_.@\\-]+)?\.[a-z]+$`)

func checkUnitName(name string) error {
	switch {
	case len(name) > maxUnitName:
		return fmt.Errorf("the name of a unit may have %d characters", maxUnitName)
	case !strings.Contains(name, ".") && unitName.MatchString(name+".service"):
		return fmt.Errorf("'%s' is not the full name of a unit, such as '%[1]s.service'", name)
	case !unitName.MatchString(name):
		return fmt.Errorf("%q is not the name of a unit, such as 'web.service' or 'web@1.service'", name)
	}
	return nil
}
