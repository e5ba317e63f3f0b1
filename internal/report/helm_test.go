package report_test

import (
	"reflect"
	"testing"

	"go.yaml.in/yaml/v3"

	"storebench/internal/report/checkreport"
	"storebench/internal/results/capacity"
)

// A default or a key under merge would replace a larger value of the user's.
func TestHelmValuesHavePlainKeysAndNoDefaults(t *testing.T) {
	const memory = "env: {GOMEMLIMIT: 768MiB}, resources: {requests: {memory: 1024Mi}, limits: {memory: 1024Mi}}"
	for _, tt := range []struct {
		failureThreshold, gracePeriod int64
		want                          string
	}{
		{0, 60, "{container: {" + memory + "}}"},
		{90, 60, "{container: {" + memory + "}}"},
		{120, 60, "{container: {" + memory + ", startupProbe: {failureThreshold: 120}}}"},
		{90, 70, "{container: {" + memory + "}, podTemplate: {terminationGracePeriodSeconds: 70}}"},
	} {
		pod := capacity.PodSettings{
			FailureThreshold: tt.failureThreshold, GracePeriod: tt.gracePeriod,
			MemorySettings: capacity.MemorySettings{MemoryLimit: 1 << 30, GoMemLimit: 768 << 20},
		}
		code := checkreport.RecoveryPart(&capacity.Recovery{Pod: pod}, "this volume").Code
		var got, want any
		if err := yaml.Unmarshal([]byte(code), &got); err != nil {
			t.Fatal(err)
		}
		if err := yaml.Unmarshal([]byte(tt.want), &want); err != nil {
			t.Fatal(err)
		}
		if !reflect.DeepEqual(got, want) {
			t.Errorf("got\n%s\nwant %s", code, tt.want)
		}
	}
}
