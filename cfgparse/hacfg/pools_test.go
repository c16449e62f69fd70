package hacfg

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestParsePools(t *testing.T) {
	for name, test := range map[string]struct {
		text string
		want Pools
	}{
		"other lines":       {"user:root@pam:1:0::::::\nacl:1:/pool/shop:root@pam:Administrator:\n", Pools{}},
		"guests":            {"pool:shop:the%3A shop:101,102:local:\n", Pools{"shop": {"101", "102"}}},
		"empty":             {"pool:shop::::\npool:bare", Pools{"shop": nil, "bare": nil}},
		"nested":            {"pool:a/b/c::101::\n", Pools{"a": nil, "a/b": nil, "a/b/c": {"101"}}},
		"first line counts": {"pool:one::101::\npool:two::0101,102::\n", Pools{"one": {"101"}, "two": {"102"}}},
		"invalid name":      {"pool:a/b/c/d::101::\npool:a b::102::\npool:ok::101::\n", Pools{"ok": {"101"}}},
		"invalid ID":        {"pool:shop::x,-1,101::\n", Pools{"shop": {"101"}}},
		"blanks and CRLF":   {" pool: shop ::101, 102\r\n", Pools{"shop": {"101", "102"}}},
	} {
		t.Run(name, func(t *testing.T) { require.Equal(t, test.want, ParsePools([]byte(test.text))) })
	}
}
