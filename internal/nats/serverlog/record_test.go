package serverlog

import (
	"strings"
	"testing"
	"time"
)

// TestRecords: a record with a line for each field is one line, and what only begins like one loses none.
func TestRecords(t *testing.T) {
	const text = "Filestore [ORDERS] WriteFullState took 1m6.1s (73 bytes)"
	read := func(log string) (all []Event) {
		if err := (Parser{}).Read(strings.NewReader(log), func(e Event) { all = append(all, e) }); err != nil {
			t.Fatal(err)
		}
		return all
	}
	for _, record := range []string{
		"{\n\t\"MESSAGE\" : \"" + text + "\",\n\t\"_HOSTNAME\" : \"host7\",\n\t\"__REALTIME_TIMESTAMP\" : \"1795329068000000\"\n}\n",
		"  {\r\n    \"labels\": {\r\n      \"pod\": \"host7\"\r\n    },\r\n    \"log\": \"[7] 2026/11/22 06:31:08.000000 [WRN] " + text + "\"\r\n  },\r\n",
	} {
		all := read(record + record)
		for _, e := range all {
			if len(all) != 2 || e.Kind != StateWriteSlow || e.Source != "host7" || !e.At.Equal(time.Unix(1795329068, 0)) {
				t.Errorf("%q: %+v", record, e)
			}
		}
	}
	for _, log := range []string{"{\n%\n", "{\n  %\n}\n", "{\n  \"port\": 4222\n}\n%\n", "%\n{\n"} {
		all, slow := read(strings.Replace(log, "%", "[7] [WRN] "+text, 1)), 0
		for _, e := range all {
			if e.Kind == StateWriteSlow {
				slow++
			}
		}
		if slow != 1 || len(all) != strings.Count(log, "\n") {
			t.Errorf("%q: %+v", log, all)
		}
	}
}
