package policies

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"pveha/cfgparse/hacfg"
	"pveha/hactl/subcmd"
	"pveha/internal/ha"
	"pveha/pmxcfsio"
)

// Chain adds to a draft the order policies NAME-2, NAME-3 and so on, by which resources start one after the other. Each
// names all before it, so that the order holds when one of them is removed.
func Chain(ctx context.Context, planned *subcmd.Edit, name string, sids []ha.SID) error {
	file, err := planned.Policies(ctx)
	if err != nil {
		return err
	}
	var before []string
	for i, sid := range sids {
		named, err := markedList(ctx, planned.Query, string(sid))
		if err == nil && i > 0 {
			err = file.Add(fmt.Sprintf("%s-%d", name, i+1), hacfg.OrderPolicy, map[string]string{"services": named, "after": strings.Join(before, ",")})
		}
		if err != nil {
			return err
		}
		before = append(before, named)
	}
	trial := planned.Draft()
	if err := trial.Write(ctx, pmxcfsio.PoliciesFile, file.Write); err != nil {
		return err
	}
	after := trial.Examine(ctx).Policies
	if after.Err != nil {
		return after.Err
	}
	if err := cmp.Or(refuseCircles(ctx, planned.Query, after.Plan.Circles), refuseExcess(ctx, planned.Query, after.Beyond)); err != nil {
		return err
	}
	return planned.Write(ctx, pmxcfsio.PoliciesFile, file.Write)
}

// Unchain removes the policies of [Chain].
func Unchain(ctx context.Context, e *subcmd.Edit, name string, sids []ha.SID) error {
	file, err := e.Policies(ctx)
	if err != nil {
		return err
	}
	own := regexp.MustCompile(`^` + regexp.QuoteMeta(name) + `-[0-9]+$`)
	for _, p := range slices.Clone(file.List) {
		if p.Type == hacfg.OrderPolicy && own.MatchString(p.ID) && len(p.Services) == 1 && slices.ContainsFunc(sids, p.Services[0].Is) {
			file.Remove(p.ID)
		}
	}
	return e.Write(ctx, pmxcfsio.PoliciesFile, file.Write)
}
