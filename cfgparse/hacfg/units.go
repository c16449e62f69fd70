package hacfg

import (
	"fmt"
	"regexp"
	"strings"

	"pveha/cfgparse"
	"pveha/internal/ha"
)

// AllowUnits adds the types [ha.UnitType] and [ha.AddressType] to resources.cfg. A program for clusters without Proxmox VE calls
// it before anything is parsed. For all others they stay unknown, as they are to the Perl stack.
func AllowUnits() {
	if resourcesSchema.Type(ha.UnitType) != nil {
		return
	}
	guests := resourcesSchema.CheckHeader
	*resourcesSchema = *cfgparse.NewSchema(cfgparse.Schema{
		Types: []cfgparse.SectionType{
			{Name: "vm", Properties: guestProperties},
			{Name: "ct", Properties: guestProperties},
			{Name: ha.UnitType, Properties: guestProperties},
			{Name: ha.AddressType, Properties: guestProperties},
		},
		Reserved: resourcesSchema.Reserved, Header: resourcesSchema.Header,
		CheckHeader: func(typ, name string) (string, error) {
			switch typ {
			case ha.UnitType:
				return typ + ":" + name, checkUnitName(name)
			case ha.AddressType:
				return typ + ":" + name, checkAddressName(name)
			}
			return guests(typ, name)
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

// addressName is the shape of an address. The command that adds one checks its meaning.
var addressName = regexp.MustCompile(`^[0-9a-fA-F.:]{2,45}/[0-9]{1,3}(%[a-zA-Z0-9_.-]{1,15})?$`)

func checkAddressName(name string) error {
	if !addressName.MatchString(name) {
		return fmt.Errorf("%q is not an address with the length of its prefix, such as '192.0.2.10/24' or '2001:db8::10/64%%eth0'", name)
	}
	return nil
}
