package probes

import (
	"fmt"
	"strings"

	"storebench/results/measure"
)

// loadPhrases lists the parameters that describe a load, in output order. A parameter is omitted if
// it has its implicit value.
var loadPhrases = []struct{ parameter, singular, plural, implicit string }{
	{"groups", "1 Raft group", "%s Raft groups", ""},
	{"rate", "1 msg/s", "%s msg/s", ""},
	{"size", "", "%s writes", ""},
	{"message-size", "", "%s messages", ""},
	{"streams", "1 stream", "%s streams", ""},
	{"replicas", "1 replica", "%s replicas", "3"},
	{"stream-retention", "", "%s retention", "limits"},
	{"stream-persist-mode", "", "persist mode %s", "default"},
	{"keys", "1 key", "%s keys", "0"},
	{"erase-rate", "1 erase/s", "%s erases/s", "0"},
	{"atomic-batch", "", "atomic batches of %s", "0"},
	{"blocks", "1 block each", "%s blocks each", ""},
	{"block-size", "", "%s blocks", ""},
	{"subjects", "1 subject each", "%s subjects each", ""},
	{"deletes", "1 interior delete each", "%s interior deletes each", "0"},
	{"stream-size", "", "%s stream", ""},
	{"consumers", "1 consumer", "%s consumers", "0"},
	{"consumer-storage", "", "consumer state in %s", "file"},
	{"delivery", "", "%s consumers", "pull"},
	{"pull-batch", "", "pull batch %s", "100"},
	{"ack-policy", "", "ack policy %s", "explicit"},
	{"concurrency", "1 writer", "%s writers", ""},
	{"queue-depth", "", "queue depth %s", ""},
	{"writes-per-second", "at most 1 write/s", "at most %s writes/s", "0"},
	{"writes", "at most 1 write", "at most %s writes", "0"},
	{"sync", "", "sync %s", "default"},
	{"cipher", "", "cipher %s", "none"},
	{"compression", "", "compression %s", "none"},
	{"io-semaphore", "", "I/O semaphore %s", "4096"},
}

// DescribeLoad returns a description of the load that p generates with its current parameters.
func DescribeLoad(p Probe) string {
	parameters := map[string]string{}
	for _, parameter := range Parameters(p) {
		parameters[parameter.Name] = parameter.Value
	}
	return describeParams(parameters)
}

// describeParams joins the loadPhrases of the given parameters, as in "1,000 msg/s, 4 streams".
func describeParams(parameters map[string]string) string {
	var words []string
	for _, phrase := range loadPhrases {
		value, ok := parameters[phrase.parameter]
		mode := parameters["mode"]
		switch {
		case !ok, value == phrase.implicit:
		case phrase.parameter == "rate" && mode == "closed":
			words = append(words, "as fast as possible")
		case phrase.parameter == "concurrency" && (mode == "alone" || mode == "sync"): // no writers
		case phrase.parameter == "concurrency" && parameters["block-size"] != "" && parameters["message-size"] == "": // readers, not writers
			words = append(words, "concurrency "+measure.FormatParameter(value))
		case value == "1" && phrase.singular != "":
			words = append(words, phrase.singular)
		default:
			words = append(words, fmt.Sprintf(phrase.plural, measure.FormatParameter(value)))
		}
	}
	return strings.Join(words, ", ")
}
