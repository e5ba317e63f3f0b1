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
		fmt.Fprintf(w, `{"account_details":[{"stream_detail":[%s{}]}]}`, strings.Repeat("{},", 5_000_000))
	}))
	defer page.Close()
	at, err := NewServer(page.URL)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := at.Jsz(t.Context()); err == nil || !strings.Contains(err.Error(), "elements in account_details.stream_detail") {
		t.Errorf("Jsz with 5,000,000 streams = %v, want a memory limit error", err)
	}
}
