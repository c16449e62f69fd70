package wdconfig

import (
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// shipped ends like the file of pve-ha-manager: with a comment, and without a newline.
const shipped = "# choose the driver of the watchdog\n#WATCHDOG_MODULE=ipmi_watchdog"

var examples = Settings{Module: "iTCO_wdt", Profile: "fast", Grace: "10", ClientTimeout: "30", DeviceTimeout: "5"}

// utf16 encodes ASCII as Notepad does.
func utf16(text string) string {
	return "\xff\xfe" + strings.Join(strings.Split(text, ""), "\x00") + "\x00"
}

// fill puts a setting into a form, in which <K> is its name and <V> its value.
func fill(form, key string) string {
	return strings.NewReplacer("<K>", key, "<k>", strings.ToLower(key), "<K-1>", key[:len(key)-1], "<V>", examples[key]).Replace(form)
}

var readForms = []string{
	"<K>=<V>", "<K>=<V>\r\n", "# a\r<K>=<V>\r", " \t<K> = <V> \n", `<K>="<V>"`, "<K>='<V>'\n", `<K>=" <V> "`,
	"<K>=<V> # why not\n", "<K>=\"<V>\"\t# it's better\n", shipped + "\n<K>=<V>\n", "\ufeff# a\n<K>=<V>\n", "<K>=<V>\n<K>=<V>\n",
	"; a\n# f\xfcr\n<K>=<V>\n", "# set <K>=1, or '<K>=2' (<K>=3)\n#<K>=4\n## <K>=5\n<K>=<V>\n",
}

func TestFormsThatAreRead(t *testing.T) {
	for key, value := range examples {
		for _, form := range readForms {
			settings, problems := Parse([]byte(fill(form, key)))
			require.Equal(t, Settings{key: value}, settings, "%q", form)
			require.Empty(t, problems, "%q", form)
		}
	}
}

func TestFormsThatAreNamed(t *testing.T) {
	for form, want := range map[string]Problem{
		shipped + "<K>=<V>\n":           {2, "at the end of a comment"},
		shipped + "export <K>=<V>\n":    {2, "at the end of a comment"},
		shipped + " <K>=<V>\n":          {2, "at the end of a comment"},
		"# (default: none)<k>=<V>\n":    {1, "at the end of a comment"},
		"WATCHDOG_MODULE=a<K>=<V>\n":    {1, "a part of the value of WATCHDOG_MODULE"},
		"WATCHDOG_GRACE=1 <K>=<V>\n":    {1, "a part of the value of WATCHDOG_GRACE"},
		"\r\n\r\nexport <K>=<V>\r\n":    {3, "'export'"},
		"\ufeff<K>=<V>\n":               {1, "byte-order mark"},
		"<k>=<V>\n":                     {1, "unknown setting"},
		"<K-1>=<V>\n":                   {1, "unknown setting"},
		"<K>\u00a0=<V>\n":               {1, `\u00a0" is ignored`},
		"\x1b[1m<K>=<V>\n":              {1, `"\x1b[1m`},
		"<K> <V>\n":                     {1, "NAME=VALUE"},
		"<K>: <V>\n":                    {1, "NAME=VALUE"},
		"<K>=\"<V>\n":                   {1, "quotes"},
		"<K>=\u201c<V>\u201d\n":         {1, `\u201c`},
		"<K>=<V>;\n":                    {1, "must be"},
		"# a \\\n<K>=<V>\n":             {1, "backslash"},
		"<K>=\n\n<K>=<V>\n":             {3, "replaces the one in line 1"},
		"WATCHDOG_MODULE=softdog.ko":    {1, "name of a module"},
		"\nWATCHDOG_CLIENT_TIMEOUT=5\n": {2, "client timeout is 5 s"},
		"WATCHDOG_DEVICE_TIMEOUT=10s":   {1, "number of seconds"},
	} {
		for key := range examples {
			_, problems := Parse([]byte(fill(form, key)))
			require.Len(t, problems, 1, "%q", fill(form, key))
			require.Equal(t, want.Line, problems[0].Line, "%q", form)
			require.Contains(t, problems[0].Text, want.Text, "%q", form)
		}
	}
}

func TestUTF16IsNamed(t *testing.T) {
	for text, line := range map[string]int{utf16("WATCHDOG_PROFILE=fast\r\n"): 1, shipped + "\n" + utf16("WATCHDOG_PROFILE=fast"): 3} {
		settings, problems := Parse([]byte(text))
		require.Empty(t, settings)
		require.Len(t, problems, 1)
		require.Equal(t, line, problems[0].Line)
		require.Contains(t, problems[0].Text, "UTF-16")
	}
}

func TestParseSettings(t *testing.T) {
	// Whatever stands around a setting that is not commented out, it is never lost in silence.
	t.Run("setting is read or named", func(t *testing.T) {
		random := rand.New(rand.NewPCG(57, 0))
		pick := func(choices ...string) string { return choices[random.IntN(len(choices))] }
		for range 5000 {
			key := pick(keys...)
			quote := pick("", "", `"`, "'", "`")
			text := fill(pick("", "\ufeff")+pick("", shipped, shipped+"\n", shipped+"\r\n", "A=b")+pick("", "", " ", "export ", "set ")+
				pick("<K>", "<K>", "<k>", "<K-1>")+pick("=", "=", " = ", "==", ":=")+quote+"<V>"+pick(quote, quote, "")+
				pick("", "", " # a", ";", ",", "\u00a0")+pick("", "\n", "\r\n"), key)
			settings, problems := Parse([]byte(text))
			require.True(t, settings[key] == examples[key] || len(problems) > 0, "%q", text)
		}
	})

	// systemd keeps a comment after a value, and drops the blanks after a closing quote.
	t.Run("comment does not come back through the environment", func(t *testing.T) {
		for _, value := range []string{"fast # why not", "fast# why not"} {
			settings, err := Read(func(key string) string { return Settings{Profile: value}[key] }, t.TempDir()+"/none")
			require.NoError(t, err)
			require.Equal(t, Settings{Profile: "fast"}, settings)
		}
	})
}
