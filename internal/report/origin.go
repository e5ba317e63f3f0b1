package report

// This file says where a report comes from: when it was measured, in which run, and with which nats-server.

import (
	"slices"
	"strings"
	"time"

	"storebench/internal/profiles/workload"
	"storebench/internal/report/export"
	"storebench/internal/report/page"
	"storebench/internal/report/prose"
	"storebench/internal/results"
)

// NATSServer says which nats-server a run used.
type NATSServer struct {
	// Code is the version that is built into storebench, with the name of any fork, or that of a running cluster.
	Code string `json:"code"`
	// Defaults is another version whose defaults that code imitated.
	Defaults string `json:"defaults,omitempty"`
	// BinaryVersion and Binary are set if the test servers ran a binary of the user's.
	BinaryVersion string `json:"binary_version,omitempty"`
	Binary        string `json:"binary,omitempty"`
}

func NewNATSServer(rec *results.Recording, settings workload.Server) NATSServer {
	s := NATSServer{Code: rec.Tool.NATSCode()}
	if settings.Version != rec.Tool.NATSServer {
		s.Defaults = settings.Version
	}
	if c := rec.TestCluster; c != nil {
		s.BinaryVersion = c.Server
		s.Binary = c.Binary
	}
	return s
}

// NATSServerOf returns the nats-server that a run used.
func NATSServerOf(run *results.Run) NATSServer {
	if run.ChecksCluster() {
		return NATSServer{Code: run.Cluster.Version}
	}
	return NewNATSServer(&run.Recording, run.Workload.Server)
}

// describeCode returns a text such as "nats-server 2.15.3 with the defaults of 2.12.4".
func (s NATSServer) describeCode() string {
	return "nats-server " + s.Code + prose.WithPrefix(" with the defaults of ", s.Defaults)
}

// describeBinary returns a text such as "your nats-server 2.12.4 (PATH) for the test servers", or "".
func (s NATSServer) describeBinary() string {
	if s.BinaryVersion == "" {
		return ""
	}
	return prose.WithDetail("your nats-server "+s.BinaryVersion, s.Binary) + " for the test servers"
}

func (s NATSServer) String() string {
	return s.describeCode() + prose.WithPrefix(", and ", s.describeBinary())
}

// Lines returns the lines of a header. The settings follow the version.
func (s NATSServer) Lines(settings ...string) (lines page.Lines) {
	lines.Add("Server", page.JoinNonEmpty(append([]string{s.describeCode()}, settings...)...))
	lines.Add("Binary", s.describeBinary())
	return lines
}

var serverGauge = Gauge("nats_server_info", "Always 1. Its labels say which nats-server ran.")

// WithServer names the server in the CSV and in the metrics of r.
func (r Report) WithServer(s NATSServer) Report {
	for i, record := range r.Records {
		field := s.String()
		if i == 0 { // the header
			field = "nats_server"
		}
		r.Records[i] = slices.Insert(record, len(record)-len(originColumns), field)
	}
	labels := export.Labels{"nats_code": s.Code, "nats_defaults": s.Defaults, "nats_binary": prose.WithDetail(s.BinaryVersion, s.Binary)}
	r.Metrics.Add(serverGauge, labels, new(1.0))
	return r
}

// StampSeparator stands between the parts of a stamp.
const StampSeparator = " · "

// Stamp returns the date, the ID and the server of a recording.
func Stamp(rec *results.Recording, server NATSServer) string {
	return strings.Join([]string{prose.FormatMinute(rec.Started) + " UTC", "run " + rec.ID, server.String()}, StampSeparator)
}

// StampOfNow returns the stamp of a report that has no run, such as the requirements.
func StampOfNow(tool results.Tool) string {
	return prose.FormatMinute(time.Now()) + " UTC" + StampSeparator + "storebench " + tool.Version
}
