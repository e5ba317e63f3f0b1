package monitor

import (
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"testing"
)

// TestFound checks that certificates are verified only for addresses that the user gave.
func TestFound(t *testing.T) {
	endpoints := http.NewServeMux()
	endpoints.HandleFunc("/biz/varz", func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, `{"server_id":"N"}`) })
	port := httptest.NewUnstartedServer(endpoints)
	port.Config.ErrorLog = log.New(io.Discard, "", 0)
	port.StartTLS()
	defer port.Close()
	for _, path := range []string{"/biz", "/biz/jsz"} {
		found, _ := NewDiscoveredServer(port.URL + path)
		if _, err := found.Varz(t.Context()); err != nil || !found.Discovered {
			t.Errorf("%s: %v", path, err)
		}
		named, _ := NewServer(port.URL + path)
		if _, err := named.Varz(t.Context()); err == nil || named.Discovered {
			t.Errorf("%s: an unknown certificate was accepted", path)
		}
	}
	if localClient.Transport.(*http.Transport).Proxy != nil {
		t.Error("the local client uses a proxy")
	}
}
