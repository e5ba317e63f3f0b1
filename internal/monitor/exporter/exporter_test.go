package exporter

import (
	"bytes"
	"errors"
	"flag"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil/promlint"
	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"

	"storebench/internal/monitor/watch"
	"storebench/internal/nats/monitor"
	"storebench/results/measure"
	"storebench/results/system"
)

var update = flag.Bool("update", false, "update the golden files")

// fixture has all collectors, without a volume.
type fixture struct {
	registry  *prometheus.Registry
	host      *hostCollector
	canary    *canary
	events    *logCollector
	semaphore *semaphoreCollector
	logged    *bytes.Buffer
}

func newFixture() *fixture {
	s := &fixture{registry: prometheus.NewRegistry(), logged: &bytes.Buffer{}}
	log := &logger{out: s.logged}
	labeled := prometheus.WrapRegistererWith(prometheus.Labels{"path": "/data"}, s.registry)
	s.host = newHostCollector(labeled)
	s.canary = newCanary(labeled, watch.Canary{Dir: "/data", Interval: time.Second}, s.host, log)
	s.events = newLogCollector(labeled, "nats.log", log)
	s.semaphore = newSemaphoreCollector(labeled, nil, log)
	return s
}

var (
	healthy = watch.Event{Free: &system.Free{Bytes: 1 << 30, Size: 2 << 30, Inodes: 100, InodesKnown: true}, Latency: &watch.WriteLatency{Total: .002, Fsync: .001}}
	full    = watch.Event{Free: &system.Free{Bytes: 1 << 20, Size: 2 << 30}}
)

func (s *fixture) scrape(t *testing.T, path, accept string) *httptest.ResponseRecorder {
	t.Helper()
	request := httptest.NewRequest(http.MethodGet, path, nil)
	request.Header.Set("Accept", accept)
	response := httptest.NewRecorder()
	handler(s.registry, s.host, s.canary).ServeHTTP(response, request)
	return response
}

// families scrapes and parses the metrics.
func (s *fixture) families(t *testing.T, accept string) map[string]*dto.MetricFamily {
	t.Helper()
	response := s.scrape(t, "/metrics", accept)
	all := map[string]*dto.MetricFamily{}
	decoder := expfmt.NewDecoder(response.Body, expfmt.ResponseFormat(response.Header()))
	for {
		var family dto.MetricFamily
		err := decoder.Decode(&family)
		if errors.Is(err, io.EOF) {
			return all
		}
		if err != nil {
			t.Fatal(err)
		}
		all[family.GetName()] = &family
	}
}

var (
	asText  = string(expfmt.NewFormat(expfmt.TypeTextPlain))
	asProto = string(expfmt.NewFormat(expfmt.TypeProtoDelim))
)

// TestMetrics lints the series and compares their names and labels with a golden file, against which
// the alerts and the dashboard are tested.
func TestMetrics(t *testing.T) {
	s := newFixture()
	s.canary.observe(watch.Event{Volume: &system.Volume{FileSystem: "ext4", MountPoint: "/data", Device: system.Device{Name: "sda"}}})
	s.canary.observe(healthy)
	s.host.add(measure.Context{Device: &measure.Device{Busy: .5}, Pressure: &measure.Pressure{IO: .1}, CPU: &measure.CPU{}}, time.Second)
	s.events.count(map[string]int64{"write-error": 2})
	s.semaphore.wait = &monitor.DiskWait{Waits: 3, Time: time.Second}

	families := s.families(t, asText)
	for name, want := range map[string]float64{
		"storebench_volume_available_bytes":    1 << 30,
		"storebench_device_busy_seconds_total": .5,
	} {
		m := families[name].GetMetric()
		if len(m) != 1 || m[0].GetGauge().GetValue()+m[0].GetCounter().GetValue() != want {
			t.Errorf("%s is %v, want %v", name, m, want)
		}
	}
	text := s.scrape(t, "/metrics", asText).Body.String()
	problems, err := promlint.New(strings.NewReader(text)).Lint()
	if err != nil || len(problems) > 0 {
		t.Errorf("lint: %v, %v", problems, err)
	}
	compareSeries(t, text)
}

// compareSeries compares series without their values.
func compareSeries(t *testing.T, text string) {
	t.Helper()
	var series strings.Builder
	for line := range strings.Lines(text) {
		if strings.HasPrefix(line, "#") {
			series.WriteString(line)
		} else {
			series.WriteString(line[:strings.LastIndex(line, " ")] + " 0\n")
		}
	}
	path := filepath.Join("testdata", "metrics.prom")
	if *update {
		if err := errors.Join(os.MkdirAll("testdata", 0o755), os.WriteFile(path, []byte(series.String()), 0o644)); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(path)
	if err != nil {
		t.Fatalf("%v; run go test -update", err)
	}
	if diff := cmp.Diff(string(want), series.String()); diff != "" {
		t.Errorf("series (-want +got):\n%s", diff)
	}
}

// TestHistogram checks that a protobuf scrape has both native and classic buckets.
func TestHistogram(t *testing.T) {
	s := newFixture()
	for range 10 {
		s.canary.observe(healthy)
	}
	h := s.families(t, asProto)["storebench_canary_fsync_seconds"].GetMetric()[0].GetHistogram()
	if h.GetSampleCount() != 10 || len(h.GetBucket()) != len(buckets) || len(h.GetPositiveSpan()) == 0 {
		t.Errorf("got %d samples, %d classic buckets, native spans %v; want 10 samples in both kinds of bucket", h.GetSampleCount(), len(h.GetBucket()), h.GetPositiveSpan())
	}
	if body := s.scrape(t, "/metrics", string(expfmt.NewFormat(expfmt.TypeOpenMetrics))).Body.String(); !strings.HasSuffix(body, "# EOF\n") {
		t.Error("OpenMetrics response does not end with # EOF")
	}
}

// TestReadiness checks /healthz for a volume that is healthy, hangs, is full or fails.
func TestReadiness(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newFixture()
		expect := func(code int, text string) {
			t.Helper()
			response := s.scrape(t, "/healthz", "")
			if response.Code != code || !strings.Contains(response.Body.String(), text) {
				t.Errorf("GET /healthz = %d %q, want %d %q", response.Code, response.Body, code, text)
			}
		}
		expect(503, "no durable write completed yet")
		s.canary.observe(healthy)
		expect(200, "ok")
		time.Sleep(unreadyTimeout)
		expect(200, "ok")
		time.Sleep(2 * time.Second)
		expect(503, "no durable write completed for 12s")
		if age := s.families(t, asText)["storebench_canary_age_seconds"].GetMetric()[0].GetGauge().GetValue(); age != 12 {
			t.Errorf("canary age = %v, want 12", age)
		}
		s.canary.observe(full)
		expect(503, "full")
		s.canary.observe(watch.Event{Err: errors.New("input/output error")})
		s.canary.observe(watch.Event{Err: errors.New("input/output error")})
		expect(503, "input/output error")
		if n := strings.Count(s.logged.String(), "input/output error"); n != 1 {
			t.Errorf("error was logged %d times, want 1:\n%s", n, s.logged)
		}
		s.canary.observe(healthy)
		expect(200, "ok")
	})
}

// TestMemory checks that the heap does not grow with the number of writes.
func TestMemory(t *testing.T) {
	s := newFixture()
	random := rand.New(rand.NewPCG(1, 1))
	heap := func(writes int) uint64 {
		for range writes {
			event, seconds := healthy, random.ExpFloat64()*random.ExpFloat64()/10
			event.Latency = &watch.WriteLatency{Total: 2 * seconds, Fsync: seconds}
			s.canary.observe(event)
			s.events.count(map[string]int64{"other": 1})
		}
		for range 20 {
			s.families(t, asProto)
		}
		runtime.GC()
		var m runtime.MemStats
		runtime.ReadMemStats(&m)
		return m.HeapAlloc
	}
	const day = 24 * 60 * 60
	before := heap(day)
	if after := heap(2 * day); after > before+256<<10 {
		t.Errorf("heap grew from %d bytes after one day to %d after three", before, after)
	}
}
