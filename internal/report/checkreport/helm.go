package checkreport

import (
	"fmt"
	"math"

	"storebench/internal/results/capacity"
	"storebench/internal/results/evaluate"
)

// helmValues returns the settings as values of the NATS Helm chart, without those that the chart's defaults satisfy.
// It uses the chart's plain keys, because anything under merge overrides those in all of the user's files.
func helmValues(pod capacity.PodSettings) string {
	const (
		mib                = 1 << 20
		defaultGracePeriod = 60
		newKey             = " # chart 2.14.3 or later" // an older one ignores the key
	)
	values := fmt.Sprintf(`# Minimums for the NATS Helm chart. Keep your own values if they are larger,
# as long as GOMEMLIMIT stays within 90%% of the memory limit.
container:
  env: {GOMEMLIMIT: %.0fMiB}
  resources:
    requests: {memory: %.0fMi}
    limits: {memory: %.0[2]fMi}`, math.Ceil(pod.GoMemLimit/mib), math.Ceil(pod.MemoryLimit/mib))
	if pod.FailureThreshold > evaluate.DefaultFailureThreshold {
		values += fmt.Sprintf("\n  startupProbe: {failureThreshold: %d}%s", pod.FailureThreshold, newKey)
	}
	if pod.GracePeriod > defaultGracePeriod {
		values += fmt.Sprintf("\npodTemplate:\n  terminationGracePeriodSeconds: %d%s", pod.GracePeriod, newKey)
	}
	return values
}
