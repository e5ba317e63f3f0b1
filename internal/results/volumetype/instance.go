package volumetype

import (
	"cmp"
	_ "embed"
	"encoding/csv"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"

	"storebench/internal/text/suggest"
)

// Instance is a type of virtual machine, with what it sustains on all its network disks together.
type Instance struct {
	Vendor     string  `json:"vendor"` // as in Type
	Name       string  `json:"name"`
	CPUs       int     `json:"cpus"`
	IOPS       float64 `json:"iops"`
	Throughput float64 `json:"throughput"` // bytes per second
	// Bursts reports that the instance exceeds those limits while it has credit.
	Bursts bool `json:"bursts"`
}

//go:embed instances.csv
var instancesCSV string

// instances returns the parsed instances.csv. It ignores the parse error, which TestInstanceTable checks.
var instances = sync.OnceValue(func() []Instance {
	all, _ := parseInstances(instancesCSV)
	return all
})

// instancesByKey returns the instances by their instanceKey.
var instancesByKey = sync.OnceValue(func() map[string]Instance {
	byKey := map[string]Instance{}
	for _, i := range instances() {
		byKey[instanceKey(i.Name)] = i
	}
	return byKey
})

func parseInstances(table string) (all []Instance, _ error) {
	reader := csv.NewReader(strings.NewReader(table))
	reader.Comment = '#'
	reader.FieldsPerRecord = 7
	unitBytes := map[string]float64{"MB": 1e6, "MiB": 1 << 20}
	rows, err := reader.ReadAll()
	if err != nil {
		return nil, fmt.Errorf("parse instance types: %w", err)
	}
	for _, row := range rows {
		cpus, cpusErr := strconv.Atoi(row[2])
		iops, iopsErr := strconv.ParseFloat(row[3], 64)
		throughput, throughputErr := strconv.ParseFloat(row[4], 64)
		bursts, burstsErr := strconv.ParseBool(row[6])
		if err := errors.Join(cpusErr, iopsErr, throughputErr, burstsErr); err != nil {
			return nil, fmt.Errorf("parse instance type %s: %w", row[1], err)
		}
		all = append(all, Instance{row[0], row[1], cpus, iops, throughput * unitBytes[row[5]], bursts})
	}
	return all, nil
}

// instanceKey returns what all spellings of a name have in common. Azure writes Standard_D2s_v3, D2s_v3 and "D2s v3".
func instanceKey(name string) string {
	key := strings.ToLower(name)
	key = strings.ReplaceAll(key, "_", "")
	key = strings.ReplaceAll(key, " ", "")
	return strings.TrimPrefix(key, "standard")
}

// FindInstance returns the named instance type, in any of its spellings.
func FindInstance(name string) (_ Instance, listed bool) {
	if name == "" { // most commands need no instance type, and so never parse the table
		return Instance{}, false
	}
	key := instanceKey(name)
	i, listed := instancesByKey()[key]
	if listed {
		return i, true
	}
	return customMachine(key)
}

// customName matches the name of a custom machine type of Google Cloud, with its series and its vCPUs.
var customName = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^(?:(\w+)-)?custom-(\d+)-\d+(?:-ext)?$`)
})

// customMachine returns a machine type such as n2-custom-6-8192. Google's limits depend only on the series and the
// vCPUs, so it gets those of the largest standard type that has no more vCPUs.
func customMachine(name string) (_ Instance, listed bool) {
	match := customName().FindStringSubmatch(name)
	if match == nil {
		return Instance{}, false
	}
	series := cmp.Or(match[1], "n1")
	cpus, _ := strconv.Atoi(match[2]) // it has only digits
	smaller := instancesWhere(func(i Instance) bool { return strings.HasPrefix(i.Name, series+"-standard-") && i.CPUs <= cpus })
	if smaller == nil {
		return Instance{}, false
	}
	custom := slices.MaxFunc(smaller, func(a, b Instance) int { return a.CPUs - b.CPUs })
	custom.Name = name
	custom.CPUs = cpus
	return custom, true
}

// NearestInstance returns the name of the instance type that name is probably a typo of, or "".
func NearestInstance(name string) string {
	var keys []string
	for _, i := range instances() {
		keys = append(keys, instanceKey(i.Name))
	}
	return instancesByKey()[suggest.Nearest(instanceKey(name), keys)].Name
}

// SlowestInstance returns the lowest limits that a vendor's machine may have if its type is not listed, or if it shows
// no name. Those are the limits of its series and size, such as m5.large and m7g.large for m99g.large. Without such
// types, they are those of all types with at least its CPUs, because a process may see only some of the machine's.
func SlowestInstance(vendor, name string, cpus int) Instance {
	machine := Instance{Vendor: vendor, Name: name, CPUs: cpus}
	slowest, found := slowestInstances.Load(machine)
	if !found {
		slowest = findSlowest(vendor, name, cpus)
		slowestInstances.Store(machine, slowest)
	}
	return slowest.(Instance)
}

// slowestInstances has the results of SlowestInstance, for which one evaluation asks hundreds of times.
var slowestInstances sync.Map

func findSlowest(vendor, name string, cpus int) Instance {
	possible := instancesWhere(func(i Instance) bool { return i.Vendor == vendor && seriesAndSize(i.Name) == seriesAndSize(name) })
	if possible == nil {
		possible = instancesWhere(func(i Instance) bool { return i.Vendor == vendor && i.CPUs >= cpus })
	}
	if possible == nil {
		possible = instancesWhere(func(i Instance) bool { return i.Vendor == vendor })
	}
	slowest := Instance{Vendor: vendor, Name: name, CPUs: cpus}
	for _, i := range possible {
		slowest.IOPS = min(cmp.Or(slowest.IOPS, i.IOPS), i.IOPS)
		slowest.Throughput = min(cmp.Or(slowest.Throughput, i.Throughput), i.Throughput)
		slowest.Bursts = slowest.Bursts || i.Bursts
	}
	return slowest
}

func instancesWhere(matches func(Instance) bool) (found []Instance) {
	for _, i := range instances() {
		if matches(i) {
			found = append(found, i)
		}
	}
	return found
}

// seriesAndSize returns the name of an EC2 instance type without its generation and options: m and large for
// m7i-flex.large.
func seriesAndSize(name string) [2]string {
	series, size, _ := strings.Cut(name, ".")
	generation := strings.IndexAny(series, "0123456789")
	if generation >= 0 {
		series = series[:generation]
	}
	return [2]string{series, size}
}

// Limits returns the limits of the instance as those of a volume. Its burst does not count, because it shares that
// credit with every other disk.
func (i Instance) Limits() Limits {
	iops := Rate{Sustained: i.IOPS}
	return Limits{Reads: iops, Writes: iops, Throughput: Rate{Sustained: i.Throughput}}
}

// On returns the limits that a volume has on an instance.
func (l Limits) On(i Instance) Limits {
	l.Reads = l.Reads.atMost(i.IOPS)
	l.Writes = l.Writes.atMost(i.IOPS)
	l.Throughput = l.Throughput.atMost(i.Throughput)
	return l
}

func (r Rate) atMost(limit float64) Rate {
	if limit <= r.Sustained {
		return Rate{Sustained: limit}
	}
	r.Burst = min(r.Burst, limit)
	return r
}
