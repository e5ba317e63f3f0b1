//go:build e2e && linux

package monitor

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestOversizedResponse(t *testing.T) {
	page := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, `{"server_id":"`)
		for chunk := strings.Repeat("x", 1<<20); ; { // until the client disconnects
			if _, err := fmt.Fprint(w, chunk); err != nil {
				return
			}
		}
	}))
	defer page.Close()
	at, err := NewServer(page.URL)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := at.Jsz(t.Context()); err == nil || !strings.Contains(err.Error(), "larger than 256 MiB") {
		t.Errorf("Jsz with an endless response = %v, want a size error", err)
	}
}
