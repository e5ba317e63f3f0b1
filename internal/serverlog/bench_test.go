package serverlog

import (
	"fmt"
	"strings"
	"testing"
)

func BenchmarkParse(b *testing.B) {
	for name, line := range map[string]string{
		"other": "[1] 2026/11/22 06:31:08.123456 [INF] 10.42.0.9:51034 - cid:77 - Client connection closed: Client Closed",
		"slow":  "[1] 2026/11/22 06:31:08.123456 [WRN] Internal subscription on \"$NRG.P.7vzGqwRW\" took too long: 2.99s",
	} {
		b.Run(name, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				Parse(line)
			}
		})
	}
}

// BenchmarkRead reads 10,000 lines an operation: a busy server's connections, and of every hundred lines one
// warning. storebench logs must take a million in 2 s, and reading them is most of it.
func BenchmarkRead(b *testing.B) {
	var log strings.Builder
	for i := range 10_000 {
		text := fmt.Sprintf("[INF] 10.42.0.9:%d - cid:%d - Client connection closed: Client Closed", 1024+i, i)
		if i%100 == 0 {
			text = `[WRN] Internal subscription on "$NRG.P.7vzGqwRW" took too long: 2.27s`
		}
		fmt.Fprintf(&log, "[7] 2026/11/22 06:31:%02d.%06d %s\n", i/1000, i%1000*1000, text)
	}
	for b.Loop() {
		if err := (Parser{}).Read(strings.NewReader(log.String()), func(Event) {}); err != nil {
			b.Fatal(err)
		}
	}
}
