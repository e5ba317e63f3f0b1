package compare

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"runtime"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	"storebench/profiles"
	"storebench/results"
	"storebench/results/evaluate"
	"storebench/results/measure"
)

// surveySchema is the version of the survey as it is written.
const surveySchema = 1

// Survey is what runs say of many volumes, side by side.
type Survey struct {
	Schema    int          `json:"survey_schema"`
	Tool      results.Tool `json:"tool"`
	By        []string     `json:"by"` // labels of runs: those of one volume have the same values
	Workloads []Ranking    `json:"workloads"`
	Notes     []string     `json:"notes,omitempty"`
	Unread    []string     `json:"unread,omitempty"` // documents that could not be read, and why
}

// Ranking is the volumes that were asked for the same, the best first.
type Ranking struct {
	Profile  string            `json:"profile"`
	Workload profiles.Workload `json:"workload"`
	Slots    []int             `json:"slots"` // that the volumes are judged at
	Volumes  []Volume          `json:"volumes"`
}

// Volume is what all runs of a volume say of it.
type Volume struct {
	Labels map[string]string `json:"labels"`
	Runs   []RankedRun       `json:"runs"` // in order of time
	// Verdict is that of the rounds of all runs together.
	Verdict results.Verdict `json:"verdict"`
	// Headroom is that of the middle run, and that of the verdict where the volume does not carry what was asked.
	Headroom  *float64  `json:"headroom,omitempty"`
	Latencies []Latency `json:"latencies,omitempty"`
}

// RankedRun is one run of a volume.
type RankedRun struct {
	RunName
	File string `json:"file"`
	// Tightest is the limit that Headroom is of, by its title, or what speaks most against the volume.
	Tightest string `json:"tightest,omitempty"`
	// Headroom is that of the verdict, as every report of this run has it.
	Headroom *float64 `json:"headroom,omitempty"`

	tight *float64 // the headroom to sort by where none stands for the verdict
}

// Source is a run with the file that it was read from.
type Source struct {
	File string
	Run  *results.Run
}

// ErrSurvey is in the error of runs that cannot be put side by side.
var ErrSurvey = errors.New("nothing to put side by side")

// NewSurvey puts volumes side by side. Runs with the same values of the labels in by are of
// the same volume; the first of them that runs have is its class. Where runs have none of
// them, path, device and host tell their volumes apart.
func NewSurvey(tool results.Tool, sources []Source, by []string) (*Survey, error) {
	s := &Survey{Schema: surveySchema, Tool: tool}
	sources = s.once(sources)
	if len(sources) < 2 {
		return nil, fmt.Errorf("%w: a ranking takes runs of at least two volumes, and this is %s", ErrSurvey, measure.Counted(len(sources), "run"))
	}
	runs := make([]*results.Run, len(sources))
	for i, src := range sources {
		runs[i] = src.Run
	}
	runs, names, note := located(runs, by)
	if note != "" {
		s.Notes = append(s.Notes, note)
	}
	for i, run := range runs {
		sources[i].Run = run
	}
	for _, label := range names {
		if slices.ContainsFunc(runs, func(run *results.Run) bool { return run.Labels[label] != "" }) {
			s.By = append(s.By, label)
		}
	}
	if err := s.apart(runs, by); err != nil {
		return nil, err
	}
	var work errgroup.Group
	work.SetLimit(runtime.GOMAXPROCS(0))
	for _, asked := range results.GroupBy(sources, func(src Source) string { return workloadOf(src.Run) }) {
		first := asked[0].Run
		s.noteVersions(asked)
		s.Workloads = append(s.Workloads, Ranking{Profile: first.Profile.Name, Workload: first.Profile.Workload, Slots: first.Slots.Judged})
		volumes := results.GroupBy(asked, func(src Source) string { return s.volumeOf(src.Run) })
		all := make([]Volume, len(volumes))
		s.Workloads[len(s.Workloads)-1].Volumes = all
		for i, runs := range volumes {
			work.Go(func() error {
				all[i] = s.volume(runs)
				return nil
			})
		}
	}
	_ = work.Wait() // none fails
	for i := range s.Workloads {
		slices.SortStableFunc(s.Workloads[i].Volumes, byRank)
	}
	return s, nil
}

// noteVersions says where runs for one workload were asked for, or judged, by different versions.
func (s *Survey) noteVersions(asked []Source) {
	var runs []*results.Run
	for _, src := range asked {
		runs = append(runs, src.Run)
	}
	if seen := seenValues(runs, profileVersion); len(seen) > 1 {
		s.Notes = append(s.Notes, fmt.Sprintf("runs of profile %s were made with different versions of it: %s; their limits may differ", runs[0].Profile.Name, strings.Join(seen, ", ")))
	}
	if seen := seenValues(runs, rulesVersion); len(seen) > 1 {
		s.Notes = append(s.Notes, fmt.Sprintf("runs of profile %s were made with different judging rules: %s; here all are judged by %d", runs[0].Profile.Name, strings.Join(seen, ", "), results.Rules))
	}
}

// once leaves out runs that judge no volume, and runs that are there twice.
func (s *Survey) once(sources []Source) []Source {
	files := map[string]string{}
	return slices.DeleteFunc(slices.Clone(sources), func(src Source) bool {
		first, twice := files[src.Run.ID]
		switch {
		case src.Run.Kind() != results.Check:
			s.Notes = append(s.Notes, src.File+" is no check of a volume: left out")
			return true
		case twice:
			s.Notes = append(s.Notes, fmt.Sprintf("%s is the same run as %s: counted once", src.File, first))
			return true
		}
		files[src.Run.ID] = src.File
		return false
	})
}

// apart refuses labels that do not tell any two volumes apart, and names those that would.
func (s *Survey) apart(runs []*results.Run, by []string) error {
	if len(s.By) > 0 && len(seenValues(runs, s.volumeOf)) > 1 {
		return nil
	}
	help := howToLabel
	if would := differing(runs); len(would) > 0 {
		help = "the runs differ by --by " + strings.Join(would, ",")
	}
	return fmt.Errorf("%w: the labels %s do not tell the volumes of %s apart; %s", ErrSurvey, strings.Join(by, ", "), measure.Counted(len(runs), "run"), help)
}

// workloadOf is equal for runs that asked for the same.
func workloadOf(run *results.Run) string {
	return fmt.Sprintf("%s %+v %v", run.Profile.Name, run.Profile.Workload, run.Slots.Judged)
}

// volumeOf is equal for runs of the same volume.
func (s *Survey) volumeOf(run *results.Run) string { return identity(s.labelsOf(run)) }

func (s *Survey) labelsOf(run *results.Run) map[string]string {
	labels := map[string]string{}
	for _, name := range s.By {
		labels[name] = run.Labels[name]
	}
	return labels
}

// volume puts the runs of a volume together.
func (s *Survey) volume(sources []Source) Volume {
	v := Volume{Labels: s.labelsOf(sources[0].Run)}
	var runs []*results.Run
	var verdict results.Verdict
	for _, src := range sources {
		runs, verdict = append(runs, src.Run), evaluate.Run(src.Run)
		one := RankedRun{RunName: nameOf(src.Run, verdict), File: src.File, Headroom: verdict.Headroom}
		if f := cmp.Or(verdict.Tightest(), closestToFailing(verdict)); f != nil {
			one.Tightest, one.tight = cmp.Or(f.Title, f.Name), f.Headroom
		}
		v.Runs = append(v.Runs, one)
	}
	slices.SortStableFunc(v.Runs, func(a, b RankedRun) int { return a.Started.Compare(b.Started) })
	whole := runs[0]
	if len(runs) > 1 {
		whole, verdict = evaluate.Merged(runs)
	}
	v.Verdict, v.Latencies = abridged(verdict), latenciesOf(whole, runs)
	v.Headroom = v.Verdict.Headroom
	if v.Sustains() {
		v.Headroom = v.Middle().Headroom
	}
	return v
}

// Middle is the run whose headroom is the middle one of those that have one: of an even number the smaller.
func (v Volume) Middle() RankedRun {
	runs := slices.DeleteFunc(slices.Clone(v.Runs), func(run RankedRun) bool { return run.Headroom == nil })
	if len(runs) == 0 {
		runs = slices.Clone(v.Runs)
	}
	slices.SortStableFunc(runs, func(a, b RankedRun) int { return cmp.Compare(sortKey(a.tight), sortKey(b.tight)) })
	return runs[(len(runs)-1)/2]
}

// sortKey is a headroom to sort by.
func sortKey(headroom *float64) float64 {
	if headroom == nil {
		return math.Inf(-1)
	}
	return *headroom
}

// closestToFailing is what a volume is closest to failing by, or fails by most: a rule that it
// breaks, else the limit with the least headroom. It is nil where nothing was measured.
func closestToFailing(v results.Verdict) *results.Finding {
	var least *results.Finding
	for i := range v.Findings {
		f := &v.Findings[i]
		switch {
		case f.Limit == nil && f.Status == results.Fail:
			return f
		case f.Headroom != nil && (least == nil || *f.Headroom < *least.Headroom):
			least = f
		}
	}
	return least
}

// minHeadroom is the least headroom of a limit, nil where none has one.
func minHeadroom(v results.Verdict) (least *float64) {
	for _, f := range v.Findings {
		if f.Headroom != nil && (least == nil || *f.Headroom < *least) {
			least = f.Headroom
		}
	}
	return least
}

// abridged leaves out what stands in the profile: a survey has many verdicts.
func abridged(v results.Verdict) results.Verdict {
	for i := range v.Findings {
		f := &v.Findings[i]
		f.Meaning = ""
		if f.Limit != nil {
			limit := *f.Limit
			limit.Why = ""
			f.Limit = &limit
		}
	}
	v.Informative, v.FirstTouch = nil, nil
	return v
}

// byRank sorts volumes: first those that carry what was asked, then those of which that is not
// known, then those that do not; each by headroom.
func byRank(a, b Volume) int {
	return cmp.Or(
		cmp.Compare(a.tier(), b.tier()),
		cmp.Compare(sortKey(b.Headroom), sortKey(a.Headroom)),
		cmp.Compare(sortKey(b.Middle().tight), sortKey(a.Middle().tight)),
		cmp.Compare(sortKey(minHeadroom(b.Verdict)), sortKey(minHeadroom(a.Verdict))), // both fail by more than a limit
	)
}

func (v Volume) tier() results.Status {
	if v.Sustains() {
		return results.Pass
	}
	return max(results.Inconclusive, v.Verdict.Status)
}

// Sustains says whether a volume is known to carry all that was asked.
func (v Volume) Sustains() bool { return v.Verdict.Status <= results.Warn }
