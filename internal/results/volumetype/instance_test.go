package volumetype

import (
	"slices"
	"testing"
)

func TestInstanceTable(t *testing.T) {
	all, err := parseInstances(instancesCSV)
	if err != nil || len(all) < 3000 {
		t.Fatalf("%d instance types: %v", len(all), err)
	}
	for _, i := range all {
		found, _ := FindInstance(i.Name)
		if found != i {
			t.Errorf("the name of %+v finds %+v", i, found)
		}
		sellsVolumes := slices.ContainsFunc(types(), func(t Type) bool { return t.Vendor == i.Vendor })
		// Every vendor allows a few KB to a few hundred KB for each operation, so a wrong unit or column shows here.
		bytesPerOperation := i.Throughput / i.IOPS
		isPlausible := bytesPerOperation > 4e3 && bytesPerOperation < 128e3
		if !sellsVolumes || i.CPUs <= 0 || !isPlausible {
			t.Errorf("%+v has an unknown vendor or implausible figures", i)
		}
	}
}

func TestFindInstance(t *testing.T) {
	const mebibyte = 1 << 20
	d2s := Instance{"Azure", "Standard_D2s_v3", 2, 3200, 48e6, true}
	for name, want := range map[string]Instance{
		"t3.medium":             {"AWS", "t3.medium", 2, 2000, 43.375e6, true},
		"M6I.Large":             {"AWS", "m6i.large", 2, 3600, 81.25e6, true},
		"c9g.large":             {"AWS", "c9g.large", 2, 3600, 95e6, true},
		"m4.large":              {"AWS", "m4.large", 2, 3600, 56.25e6, false},
		"c8gn.48xlarge":         {"AWS", "c8gn.48xlarge", 192, 240000, 7500e6, false}, // one of two EBS cards
		"Standard_D2s_v3":       d2s,
		"standard_d2s_v3":       d2s,
		"D2s_v3":                d2s,
		"D2s v3":                d2s,
		"d2sv3":                 d2s,
		"B2s":                   {"Azure", "Standard_B2s", 2, 1280, 15e6, true},
		"D2s_v5":                {"Azure", "Standard_D2s_v5", 2, 3750, 85e6, true},
		"E2bs_v5":               {"Azure", "Standard_E2bs_v5", 2, 6000, 170e6, true}, // with SCSI
		"E32-8s_v5":             {"Azure", "Standard_E32-8s_v5", 8, 51200, 865e6, true},
		"n2-standard-4":         {"Google Cloud", "n2-standard-4", 4, 15000, 240 * mebibyte, false},
		"e2-highmem-16":         {"Google Cloud", "e2-highmem-16", 16, 20000, 1000 * mebibyte, false},
		"N2-custom-6-8192":      {"Google Cloud", "n2-custom-6-8192", 6, 15000, 240 * mebibyte, false},
		"custom-10-204800-ext":  {"Google Cloud", "custom-10-204800-ext", 10, 15000, 800 * mebibyte, false},
		"n99-custom-4-8192":     {},
		"n2-custom-0-8192":      {},
		"m99g.large":            {},
		"Standard_D2s_v3_extra": {},
		"Standard_":             {},
		"":                      {},
	} {
		got, listed := FindInstance(name)
		if got != want || listed != (want != Instance{}) {
			t.Errorf("%q: got %+v, listed: %t; want %+v", name, got, listed, want)
		}
	}
}

func TestNearestInstance(t *testing.T) {
	for typo, want := range map[string]string{
		"t3.meduim":     "t3.medium",
		"m6i-large":     "m6i.large",
		"Standard_B2sm": "Standard_B2ms",
		"D16-v5":        "Standard_D16_v5",
		"n2-standrd-4":  "n2-standard-4",
		"my own server": "",
		"":              "",
	} {
		if got := NearestInstance(typo); got != want {
			t.Errorf("%q: got %q, want %q", typo, got, want)
		}
	}
}

func TestSlowestInstance(t *testing.T) {
	for _, want := range []Instance{
		{"AWS", "c99g.large", 2, 800, 25e6, true},    // as c5a.large
		{"AWS", "unheard-of", 2, 250, 5.375e6, true}, // as t3.nano
		{"AWS", "", 1, 250, 5.375e6, true},           // which has two CPUs
		{"Azure", "", 0, 160, 10e6, true},            // as B1ls
		{"Azure", "", 2, 1280, 15e6, true},           // as B2s
		{"Azure", "", 3, 2880, 35e6, true},           // as B4ms
		{"Azure", "", 16, 4320, 50e6, true},          // as B16ms
		{"Azure", "", 9999, 160, 10e6, true},
	} {
		if got := SlowestInstance(want.Vendor, want.Name, want.CPUs); got != want {
			t.Errorf("got %+v, want %+v", got, want)
		}
	}
}

// An affinity mask can hide any number of a machine's CPUs.
func TestNoInstanceIsSlowerThanItsBound(t *testing.T) {
	type machine struct {
		vendor string
		cpus   int
	}
	bounds := map[machine]Instance{}
	for _, i := range instances() {
		for _, cpus := range []int{1, i.CPUs / 2, i.CPUs} {
			m := machine{i.Vendor, cpus}
			if bounds[m].Vendor == "" {
				bounds[m] = SlowestInstance(i.Vendor, "", cpus)
			}
			bound := bounds[m]
			if bound.IOPS > i.IOPS || bound.Throughput > i.Throughput || i.Bursts && !bound.Bursts {
				t.Errorf("%+v has the bound %+v", i, bound)
			}
		}
	}
}

func TestLimitsOnAnInstance(t *testing.T) {
	iops := Rate{Sustained: 500, Burst: 3500, Credit: 5.4e6}
	p10 := Limits{Reads: iops, Writes: iops, Throughput: Rate{Sustained: 100e6, Burst: 170e6, Credit: 126e9}}

	got := p10.On(Instance{IOPS: 1280, Throughput: 15e6})
	lowerBurst := Rate{Sustained: 500, Burst: 1280, Credit: 5.4e6}
	want := Limits{Reads: lowerBurst, Writes: lowerBurst, Throughput: Rate{Sustained: 15e6}}
	if got != want {
		t.Errorf("on a small instance: got %+v, want %+v", got, want)
	}
	if got := p10.On(Instance{IOPS: 80000, Throughput: 2e9}); got != p10 {
		t.Errorf("on a large instance: got %+v, want %+v", got, p10)
	}
}
