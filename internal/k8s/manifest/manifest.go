// Package manifest generates the Kubernetes manifests that check storage classes: one job per class and
// node or zone. Each pod has an ephemeral claim, which is deleted with the job.
package manifest

import (
	"cmp"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"hash/fnv"
	"io"
	"regexp"
	"slices"
	"strings"
	"text/template"
	"time"
)

// Options configures the jobs.
type Options struct {
	Classes     []string // names of storage classes
	Nodes       []string // one job for each, by the label kubernetes.io/hostname
	Zones       []string // one job for each, by the label topology.kubernetes.io/zone
	Image       string   // with storebench as its entry point
	Size        string   // of the claim, such as 20Gi
	CPU, Memory string   // requests and limits of the pod
	PeerMemory  string   // the part of Memory for Raft peers that are not on the volume
	Namespace   string   // empty for that of the current context
	Profile     string
	Run         string        // the run ID for labels and names; optional
	Args        []string      // extra arguments of storebench check
	Keep        time.Duration // ttlSecondsAfterFinished
	Deadline    time.Duration // activeDeadlineSeconds
	// Start, if set, schedules an interference test. From Start, each volume is checked alone for one Turn.
	// Then all are checked at once.
	Start time.Time
	Turn  time.Duration
}

//go:embed check.yaml.tmpl
var checkText string

var checkTemplate = template.Must(template.New("check").Funcs(template.FuncMap{"quote": quote}).Parse(checkText))

// urlCredentials matches a URL with a user, password or token.
var urlCredentials = regexp.MustCompile(`://[^/\s]*@`)

// quote quotes s as a JSON string, which is valid YAML.
func quote(s string) (string, error) {
	text, err := json.Marshal(s)
	return string(text), err
}

// Each splits o into the options of single jobs.
func (o Options) Each() (all []Options) {
	classes, nodes, zones := o.Classes, o.Nodes, o.Zones
	for _, class := range classes {
		o.Classes = []string{class}
		for _, node := range nodes {
			o.Nodes, o.Zones = []string{node}, nil
			all = append(all, o)
		}
		for _, zone := range zones {
			o.Nodes, o.Zones = nil, []string{zone}
			all = append(all, o)
		}
		if len(nodes)+len(zones) == 0 {
			all = append(all, o)
		}
	}
	return all
}

// Volume names the volume of a single job by its class and location.
func (o Options) Volume() string {
	return strings.Join(slices.Concat(o.Classes, o.Nodes, o.Zones), " ")
}

// JobName returns the name of a single job.
func (o Options) JobName() string { return o.job().Name }

// Write validates o and writes the manifests as a stream of YAML documents.
func Write(w io.Writer, o Options) error {
	if err := o.validate(); err != nil {
		return err
	}
	var jobs []job
	titles := map[string]string{}
	for _, single := range o.Each() {
		j := single.job()
		if other, duplicate := titles[j.Name]; duplicate {
			return fmt.Errorf("%s and %s would both be named %s: name each class, node and zone once", other, j.title(), j.Name)
		}
		titles[j.Name] = j.title()
		jobs = append(jobs, j)
	}
	if !o.Start.IsZero() {
		if len(jobs) < 2 {
			return errors.New("one volume has none to slow it down: name at least two nodes, zones or storage classes")
		}
		o.scheduleInterference(jobs)
	}
	for i, j := range jobs {
		if i > 0 {
			if _, err := io.WriteString(w, "---\n"); err != nil {
				return err
			}
		}
		if err := checkTemplate.Execute(w, j); err != nil {
			return fmt.Errorf("write the manifests of %s: %w", j.Class, err)
		}
	}
	return nil
}

// RunLabel is the label that holds Options.Run.
const RunLabel = "storebench/run"

type label struct{ Name, Value string }

// location constrains a pod to a node or zone. The zero value does not.
type location struct{ kind, label, name string }

func (o Options) location() location {
	switch {
	case len(o.Nodes) > 0:
		return location{"node", "kubernetes.io/hostname", o.Nodes[0]}
	case len(o.Zones) > 0:
		return location{"zone", "topology.kubernetes.io/zone", o.Zones[0]}
	}
	return location{}
}

// job is the template data of one job.
type job struct {
	Options
	Name, Class, Location        string
	Labels                       []label
	Selector                     *label
	When                         string     // the schedule of an interference test
	Alone                        *container // the init container of an interference test
	Check                        container
	KeepSeconds, DeadlineSeconds int64
}

// container runs storebench check.
type container struct {
	Options
	Name string
	Args []string
}

// job returns the template data for the options of a single job.
func (o Options) job() job {
	class, at := o.Classes[0], o.location()
	kind, prefix := "check", "storebench"
	if !o.Start.IsZero() {
		kind, prefix = "together", "storebench-together"
	}
	j := job{
		Options: o, Class: class, Name: objectName(prefix, o.Run, class, at.name),
		KeepSeconds: int64(o.Keep / time.Second), DeadlineSeconds: int64(o.Deadline / time.Second),
	}
	j.Labels = []label{
		{"app.kubernetes.io/name", "storebench"},
		{"app.kubernetes.io/component", kind},
		{"app.kubernetes.io/instance", j.Name},
	}
	if o.Run != "" {
		j.Labels = append(j.Labels, label{RunLabel, o.Run})
	}
	// The report and the run go to the log, the verdict to the termination message.
	args := []string{"--profile", o.Profile, "-o", "log", "-o", "brief=/dev/termination-log", "--label", "storage-class=" + class}
	if at.name != "" {
		j.Location = at.kind + " " + at.name
		j.Selector = &label{at.label, at.name}
		args = append(args, "--label", at.kind+"="+at.name)
	}
	j.Check = container{o, "storebench", append(args, o.Args...)}
	return j
}

func (j job) title() string {
	return strings.TrimSuffix("class "+j.Class+", "+j.Location, ", ")
}

// maxName is the maximum length of a job name, which becomes a label of its pod.
const maxName = 63

// objectName joins parts into a valid name. If it must be changed or truncated, a hash keeps it unique.
func objectName(parts ...string) string {
	full := strings.Join(slices.DeleteFunc(parts, func(part string) bool { return part == "" }), "-")
	name := strings.Map(func(r rune) rune {
		if r >= 'a' && r <= 'z' || r >= '0' && r <= '9' || r == '-' {
			return r
		}
		return '-'
	}, strings.ToLower(full))
	if name == full && len(name) <= maxName {
		return name
	}
	h := fnv.New32a()
	_, _ = h.Write([]byte(full)) // cannot fail
	hash := fmt.Sprintf("-%08x", h.Sum32())
	return strings.TrimRight(name[:min(len(name), maxName-len(hash))], "-") + hash
}

var (
	subdomain  = regexp.MustCompile(`^[a-z0-9]([-a-z0-9.]{0,251}[a-z0-9])?$`)
	labelValue = regexp.MustCompile(`^[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$`)
	quantity   = regexp.MustCompile(`^[0-9]+(\.[0-9]+)?(m|k|M|G|T|P|Ki|Mi|Gi|Ti|Pi)?$`)
	imageName  = regexp.MustCompile(`^[A-Za-z0-9][-A-Za-z0-9._/:@]*$`)
)

// validate rejects values that Kubernetes would reject, and credentials in arguments.
func (o Options) validate() error {
	if len(o.Classes) == 0 {
		return fmt.Errorf("name at least one storage class, such as --storage-class gp3; kubectl get storageclass lists them")
	}
	if o.Keep < 0 || o.Deadline < time.Second {
		return fmt.Errorf("a job is kept for %v and ended after %v: these must be at least 0s and 1s", o.Keep, o.Deadline)
	}
	if slices.ContainsFunc(o.Args, urlCredentials.MatchString) {
		return errors.New("a flag after the two dashes has a password or token, which everybody would see who may read the job: give the workload with --rate, --size and --streams")
	}
	return validateFields([]field{
		{"storage class", o.Classes, subdomain, "gp3"},
		{"node", o.Nodes, labelValue, "worker-1"},
		{"zone", o.Zones, labelValue, "eu-central-1a"},
		{"namespace", []string{cmp.Or(o.Namespace, "default")}, subdomain, "storage-checks"},
		{"image", []string{o.Image}, imageName, "storebench:1.0"},
		{"size", []string{o.Size}, quantity, "20Gi"},
		{"CPU", []string{o.CPU}, quantity, "2"},
		{"memory", []string{o.Memory}, quantity, "4Gi"},
		{"peer memory", []string{o.PeerMemory}, quantity, "1Gi"},
	})
}

// field is an option with the pattern that its values must match.
type field struct {
	name    string
	values  []string
	valid   *regexp.Regexp
	example string
}

func validateFields(fields []field) error {
	for _, f := range fields {
		for _, value := range f.values {
			if !f.valid.MatchString(value) {
				return fmt.Errorf("%s %q: Kubernetes would not take it; it looks like %s", f.name, value, f.example)
			}
		}
	}
	return nil
}
