package cmdline

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestWordsFindTheirCommand(t *testing.T) {
	for line, want := range map[string]struct {
		command, shown string // "" if no command is found
		group          bool
	}{
		"":                {"", "shop", true},
		"list":            {"list", "shop list", false},
		"l --colour red":  {"list", "shop list", false},
		"stock":           {"", "shop stock", true},
		"stoc a cup":      {"stock add", "shop stock add", false},
		"stock a":         {"stock add", "shop stock add", false},
		"sto":             {"", "shop sto", true}, // stock or stop
		"stop":            {"stop", "shop stop", false},
		"sell cup":        {"stock sell", "shop stock sell", false},
		"sel":             {"", "shop sel", false}, // aliases cannot be abbreviated
		"audit":           {"audit", "shop audit", false},
		"aud":             {"", "shop aud", false}, // nor can new commands
		"stock burn":      {"", "shop stock burn", false},
		"stock audit":     {"", "shop stock audit", false},
		"LIST":            {"", "shop LIST", false},
		"help stock sell": {"help", "shop help", false},
	} {
		m := shop.Match(strings.Fields(line))
		found := ""
		if m.Command != nil {
			found = m.Command.Words
		}
		require.Equal(t, want.command, found, line)
		require.Equal(t, want.shown, m.Shown, line)
		require.Equal(t, want.group, m.Group, line)
	}
	require.Equal(t, []string{"cup", "--price", "3"}, shop.Match([]string{"sell", "cup", "--price", "3"}).Args)
}

func TestWrongWordsShowWhatThereIs(t *testing.T) {
	require.Equal(t, `ERROR: unknown command 'shop burn'
USAGE: shop <COMMAND> [ARGS] [OPTIONS]

       shop stock add <item> <type> [OPTIONS]
       shop stock sell <item> --price <integer> [OPTIONS]

       shop list  [OPTIONS] [FORMAT_OPTIONS]
       shop stop 

       shop help [<extra-args>]
`, shop.Usage("unknown command 'shop burn'", nil))
	m := shop.Match([]string{"stoc"})
	require.Equal(t, `ERROR: incomplete command
USAGE: shop <COMMAND> [ARGS] [OPTIONS]

       shop stock add <item> <type> [OPTIONS]
       shop stock sell <item> --price <integer> [OPTIONS]
`, shop.Usage("incomplete command", &m))
}

func TestHelp(t *testing.T) {
	help := func(verbose bool, words ...string) string { return shop.Help(shop.Match(words), verbose) }
	require.Equal(t, "USAGE: shop stock add <item> <type> [OPTIONS]\n", help(false, "stock", "add"))
	require.Equal(t, "USAGE: shop stock add <item> <type> [OPTIONS]\n       shop stock sell <item> --price <integer> [OPTIONS]\n", help(false, "stock"))
	require.Equal(t, help(true, "stock", "add")+help(true, "sell"), help(true, "stock"))
	require.Equal(t, "USAGE: shop audit \n\n  Count everything. (new)\n\n", help(true, "audit"))
	require.NotContains(t, help(true), "audit")
	require.Equal(t, `USAGE: shop stock add <item> <type> [OPTIONS]

  Put something on the shelf, so that it can be sold. Things that are there
  already are counted, and nothing is ever thrown away.

  <item>     <string>
	     What it is.

  <type>     <food | tool>
	     Type of it.

  --count    <integer> (0 - N)	 (default=1)
	     How many there are.

  --country  <string>
	     Where it is from.

  --fragile  <boolean>
	     It breaks.

  --like     <item>{,<item>}*
	     Similar things.

 Conditional options:

 [type=food]

  --expires  <integer>
	     In days.

 [type=tool]

  --weight   <integer>
	     In grams.

`, help(true, "stock", "add"))
	require.Equal(t, "USAGE: shop stock add <item> <type> [OPTIONS]\n\n  --cooled   <boolean>\n\t     Keep it cold.\n\n"+
		"USAGE: shop audit \n\n  Count everything. (new)\n\n", shop.NewHelp())
}

func TestTextIsWrappedBelow76Columns(t *testing.T) {
	word := func(n int) string { return strings.Repeat("x", n) }
	for name, test := range map[string]struct{ first, next, text, want string }{
		"75 columns fit":               {"", "", word(70) + " yyyy", word(70) + " yyyy"},
		"76 do not":                    {"", "", word(70) + " yyyyy", word(70) + "\nyyyyy"},
		"the indent counts":            {"  ", " ", word(70) + " yyy", "  " + word(70) + "\n yyy"},
		"a long word is cut":           {"", "", word(80), word(75) + "\n" + word(5)},
		"line feeds stay":              {"", "  ", "a\nb", "a\n  b"},
		"one space is dropped":         {"", "", word(75) + "  y", word(75) + "\n y"},
		"runs of spaces become tabs":   {"", "", "a       b", "a\tb"},
		"a single space stays a space": {"", "", "abcdefg h", "abcdefg h"},
		"text that ends in a space":    {"", "", "a ", "a "},
		"nothing":                      {"  ", "  ", "", ""},
	} {
		t.Run(name, func(t *testing.T) {
			require.Equal(t, test.want, wrap(test.first, test.next, test.text))
		})
	}
}

func TestManualPage(t *testing.T) {
	page := shop.ManCommands()
	require.Contains(t, page, ".SS \"shop audit\"\nCount everything.\n(new)\n.SS ")
	require.Contains(t, page, ".TP\n.BI \"\\-\\-count \" \"<integer> (0 \\- N)\"\nHow many there are (default: 1).\n")
	require.Contains(t, page, ".TP\n.BI \"\\-\\-cooled \" \"<boolean>\"\nKeep it cold.\n(new)\n")
	require.Contains(t, page, ".PP\nOf type\n.BR food :\n.TP\n.BI \"\\-\\-expires \"")
	require.Contains(t, page, ".SS \"shop sell\"\nAnother word for\n.BR \"shop stock sell\" .\n")
	require.Equal(t, "\\&.x\n\\&'y \\e \\-", Roff(".x\n'y \\ -"), "no line is taken for a request")
	require.Equal(t, "One.\nTwo two.", RoffParagraph("One. Two\n  two."))
}

func TestCompletionNeedsAShell(t *testing.T) {
	for _, point := range []string{"", "x", "-1"} {
		var out strings.Builder
		stdio := Stdio{Out: &out, Getenv: func(name string) string {
			return map[string]string{"COMP_LINE": "shop ", "COMP_POINT": point}[name]
		}}
		shop.Complete(stdio, []string{"shop", "", "shop"}, nil)
		require.Empty(t, out.String())
	}
}

func TestCompletion(t *testing.T) {
	for line, want := range map[string]string{
		"shop ":                              "audit help list stock stop",
		"shop st":                            "stock stop",
		"shop stock ":                        "add sell",
		"shop stoc a":                        "add",
		"shop sell ":                         "cup saucer",
		"shop sell s":                        "saucer",
		"shop stock add cup ":                "food tool",
		"shop stock add cup tool --co":       "--cooled --count --country",
		"shop stock add cup tool ":           "--cooled --count --country --expires --fragile --like --weight",
		"shop stock add cup tool --fragile ": "0 1",
		"shop list --output-format j":        "json json-pretty",
		"shop list --colour ":                "blue red",
		"shop help s":                        "stock stop",
		"shop burn ":                         "",
		"shop 'list ":                        "",
	} {
		var out strings.Builder
		words := strings.Split(line, " ")
		stdio := Stdio{Out: &out, Getenv: func(name string) string {
			return map[string]string{"COMP_LINE": line + " behind the cursor", "COMP_POINT": itoa(len(line))}[name]
		}}
		shop.Complete(stdio, []string{"shop", words[len(words)-1], words[len(words)-2]}, func(kind string) []string {
			require.Equal(t, "item", kind)
			return []string{"cup", "saucer"}
		})
		require.Equal(t, strings.Fields(want), append([]string{}, strings.Fields(out.String())...), line)
	}
}
