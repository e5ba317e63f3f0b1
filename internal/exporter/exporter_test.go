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

	"storebench/internal/engine/watch"
	"storebench/internal/nats/monitor"
	"storebench/results/measure"
	"storebench/results/system"
)

var update = flag.Bool("update", false, "write the golden files anew")

// scene is all that serves metrics, without a volume.
type scene struct {
	registry *prometheus.Registry
	machine  *machine
	canary   *canary
	events   *events
	slots    *slots
	said     *bytes.Buffer
}

func newScene() *scene {
	s := &scene{registry: prometheus.NewRegistry(), said: &bytes.Buffer{}}
	speaker := &speaker{out: s.said}
	ours := prometheus.WrapRegistererWith(prometheus.Labels{"path": "/data"}, s.registry)
	s.machine = newMachine(ours)
	s.canary = newCanary(ours, watch.Canary{Dir: "/data", Every: time.Second}, s.machine, speaker)
	s.events = newEvents(ours, "nats.log", speaker)
	s.slots = newSlots(ours, nil, speaker)
	return s
}

var (
	healthy = watch.Beat{Free: &system.Free{Bytes: 1 << 30, Size: 2 << 30, Inodes: 100, InodesKnown: true}, Wrote: &watch.Write{Total: .002, Fsync: .001}}
	full    = watch.Beat{Free: &system.Free{Bytes: 1 << 20, Size: 2 << 30}}
)

// scrape asks for the metrics in a format.
func (s *scene) scrape(t *testing.T, path, accept string) *httptest.ResponseRecorder {
	t.Helper()
	request := httptest.NewRequest(http.MethodGet, path, nil)
	request.Header.Set("Accept", accept)
	answer := httptest.NewRecorder()
	handler(s.registry, s.machine, s.canary).ServeHTTP(answer, request)
	return answer
}

// families reads what is served as Prometheus would.
func (s *scene) families(t *testing.T, accept string) map[string]*dto.MetricFamily {
	t.Helper()
	answer := s.scrape(t, "/metrics", accept)
	all := map[string]*dto.MetricFamily{}
	decoder := expfmt.NewDecoder(answer.Body, expfmt.ResponseFormat(answer.Header()))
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

// TestMetrics compares the names and labels of all series with a file that the alerts and
// the dashboard are held against, and has them checked as promtool does.
func TestMetrics(t *testing.T) {
	s := newScene()
	s.canary.beat(watch.Beat{Volume: &system.Volume{FileSystem: "ext4", MountPoint: "/data", Device: system.Device{Name: "sda"}}})
	s.canary.beat(healthy)
	s.machine.add(measure.Context{Device: &measure.Device{Busy: .5}, Pressure: &measure.Pressure{IO: .1}, CPU: &measure.CPU{}}, time.Second)
	s.events.count(map[string]int64{"write-error": 2})
	s.slots.wait = &monitor.DiskWait{Waits: 3, Time: time.Second}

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
		t.Fatalf("%v; go test -update writes it", err)
	}
	if diff := cmp.Diff(string(want), series.String()); diff != "" {
		t.Errorf("series (-want +got):\n%s", diff)
	}
}

// TestHistogram: who asks for protobuf gets native histograms beside the classic ones.
func TestHistogram(t *testing.T) {
	s := newScene()
	for range 10 {
		s.canary.beat(healthy)
	}
	h := s.families(t, asProto)["storebench_canary_fsync_seconds"].GetMetric()[0].GetHistogram()
	if h.GetSampleCount() != 10 || len(h.GetBucket()) != len(buckets) || len(h.GetPositiveSpan()) == 0 {
		t.Errorf("%d samples, %d classic buckets, native spans %v", h.GetSampleCount(), len(h.GetBucket()), h.GetPositiveSpan())
	}
	if open := s.scrape(t, "/metrics", string(expfmt.NewFormat(expfmt.TypeOpenMetrics))).Body.String(); !strings.HasSuffix(open, "# EOF\n") {
		t.Error("it is no OpenMetrics")
	}
}

// TestReadiness: /healthz tells a volume that answers from one that hangs, fails or is full.
func TestReadiness(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newScene()
		is := func(code int, text string) {
			t.Helper()
			answer := s.scrape(t, "/healthz", "")
			if answer.Code != code || !strings.Contains(answer.Body.String(), text) {
				t.Errorf("%d %q, want %d %q", answer.Code, answer.Body, code, text)
			}
		}
		is(503, "no durable write ended yet")
		s.canary.beat(healthy)
		is(200, "ok")
		time.Sleep(Unready)
		is(200, "ok")
		time.Sleep(2 * time.Second)
		is(503, "no durable write ended for 12s")
		if age := s.families(t, asText)["storebench_canary_age_seconds"].GetMetric()[0].GetGauge().GetValue(); age != 12 {
			t.Errorf("age %v", age)
		}
		s.canary.beat(full)
		is(503, "full")
		s.canary.beat(watch.Beat{Fault: errors.New("input/output error")})
		s.canary.beat(watch.Beat{Fault: errors.New("input/output error")})
		is(503, "input/output error")
		if n := strings.Count(s.said.String(), "input/output error"); n != 1 {
			t.Errorf("the fault was told %d times:\n%s", n, s.said)
		}
		s.canary.beat(healthy)
		is(200, "ok")
	})
}

// TestMemory: what a year of writes leaves in memory is no more than what a day does.
func TestMemory(t *testing.T) {
	s := newScene()
	random := rand.New(rand.NewPCG(1, 1))
	heap := func(beats int) uint64 {
		for range beats {
			b, seconds := healthy, random.ExpFloat64()*random.ExpFloat64()/10
			b.Wrote = &watch.Write{Total: 2 * seconds, Fsync: seconds}
			s.canary.beat(b)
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
		t.Errorf("%d bytes after a day, %d after three", before, after)
	}
}
