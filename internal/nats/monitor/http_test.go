package monitor

import (
	"io"
	"net/http"
	"net/http/httptest"
	"testing"
)

// An address may have a base path, with or without an endpoint.
func TestBasePath(t *testing.T) {
	endpoints := http.NewServeMux()
	endpoints.HandleFunc("/biz/varz", func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, `{"server_id":"N"}`) })
	port := httptest.NewServer(endpoints)
	defer port.Close()
	for _, path := range []string{"/biz", "/biz/jsz"} {
		s, err := NewServer(port.URL + path)
		if err == nil {
			_, err = s.Varz(t.Context())
		}
		if err != nil {
			t.Errorf("%s: %v", path, err)
		}
	}
}
