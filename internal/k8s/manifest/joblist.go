package manifest

import (
	"slices"
	"strings"
)

// JobsLabel is the label of a run that lists the jobs that were written together with its own. Each
// is CLASS, CLASS/NODE or CLASS/ZONE, and commas separate them.
const JobsLabel = "storebench/jobs"

// RecordJobs makes each job label its run with the list of all, because one that never starts leaves
// no trace in the logs.
func RecordJobs(jobs []Job) {
	var entries []string
	for _, j := range jobs {
		entries = append(entries, strings.ReplaceAll(j.Title(), " ", "/"))
	}
	for i := range jobs {
		container := findContainer(&jobs[i].Object.Spec.Template.Spec)
		container.Args = append(container.Args, "--label", JobsLabel+"="+strings.Join(entries, ","))
	}
}

// MissingJobs takes the labels of some runs, and returns the titles of the jobs that they list but
// that produced none of them.
func MissingJobs(runs []map[string]string) (titles []string) {
	ran := map[string]bool{}
	for _, labels := range runs {
		class := labels["storage-class"]
		ran[class] = true
		ran[class+"/"+labels["node"]] = true
		ran[class+"/"+labels["zone"]] = true
	}
	for _, labels := range runs {
		for entry := range strings.SplitSeq(labels[JobsLabel], ",") {
			if entry != "" && !ran[entry] {
				titles = append(titles, strings.ReplaceAll(entry, "/", " "))
			}
		}
	}
	slices.Sort(titles)
	return slices.Compact(titles)
}
