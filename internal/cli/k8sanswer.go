package cli

import (
	"path/filepath"
	"strings"

	"storebench/internal/k8s/kubectl"
	"storebench/internal/page"
	"storebench/internal/page/html"
	"storebench/profiles"
	"storebench/results"
	"storebench/results/compare"
	"storebench/results/render"
)

// classAnswer says which storage class to take.
type classAnswer struct {
	Tool    results.Tool     `json:"tool"`
	Profile string           `json:"profile"`
	Status  results.Status   `json:"status"`         // pass where a class can be taken, fail where none can
	Take    string           `json:"take,omitempty"` // the first of the volumes, where it can be taken
	Volumes []answeredVolume `json:"volumes"`        // the best first
	// Together says whether the volumes slow each other down.
	Together string   `json:"together,omitempty"`
	Notes    []string `json:"notes,omitempty"`

	choice render.Choice
	dir    string // of the runs
}

// answeredVolume is what was found out about the volume of a class.
type answeredVolume struct {
	Name         string          `json:"name"`
	StorageClass string          `json:"storage_class"`
	Node         string          `json:"node,omitempty"` // that it was checked on
	Verdict      *results.Status `json:"verdict,omitempty"`
	Headroom     *float64        `json:"headroom,omitempty"`
	Why          string          `json:"why,omitempty"`   // there is no answer
	ToDo         string          `json:"to_do,omitempty"` // so that there is one
	Runs         []string        `json:"runs,omitempty"`  // files
	Kept         string          `json:"kept,omitempty"`  // the volume, where its class retains it
	Removal      string          `json:"removal,omitempty"`

	does string // what Removal does
}

// answer judges the runs, and chooses.
func (c *classCheck) answer() classAnswer {
	a := classAnswer{Tool: tool(), Profile: c.pods.Profile, dir: c.dir}
	if asked, err := profiles.Load(c.pods.Profile); err == nil {
		a.Profile = asked.ID()
	}
	var candidates []render.Candidate
	told := map[string]answeredVolume{}
	for _, v := range c.volumes {
		candidate := render.Candidate{Name: v.name}
		if run := v.first(); run != nil {
			report := render.NewReport(run)
			candidate.Report, a.Profile = &report, run.Profile.ID()
			a.noteVersion(run.Tool.Version)
		}
		candidates, told[v.name] = append(candidates, candidate), c.answered(v, candidate)
	}
	a.choice = render.Choose(candidates)
	a.Status, a.Take = a.choice.Status, a.choice.Take
	for _, candidate := range a.choice.Ranked {
		a.Volumes = append(a.Volumes, told[candidate.Name])
	}
	if c.together {
		a.Together = c.interference()
	}
	if c.left != nil {
		a.Notes = append(a.Notes, errorText(c.left))
	}
	return a
}

// first is the run of the volume alone.
func (v *classVolume) first() *results.Run {
	if run := v.runs[onlyCheck]; run != nil {
		return run
	}
	return v.runs[aloneCheck]
}

// noteVersion says once where the image has another storebench.
func (a *classAnswer) noteVersion(image string) {
	release := func(version string) string {
		version, _, _ = strings.Cut(version, "+")
		return version
	}
	if release(image) != release(a.Tool.Version) && len(a.Notes) == 0 {
		a.Notes = append(a.Notes, "the image has storebench "+image+", and this is "+a.Tool.Version+", which judged the runs")
	}
}

func (c *classCheck) answered(v *classVolume, candidate render.Candidate) answeredVolume {
	told := answeredVolume{Name: v.name, StorageClass: v.class, Node: v.job.Node, Why: v.why.What, ToDo: v.why.Do, Runs: v.files}
	if candidate.Report != nil {
		v := &candidate.Report.Verdict
		told.Verdict, told.Headroom = &v.Status, v.Headroom
	}
	if class := c.classOf(v.class); (class.Retains() || class.Manual()) && v.job.Volume != "" {
		told.Kept = v.job.Volume
		told.does, told.Removal = c.removalOf(class, v.job.Volume)
	}
	return told
}

// removalOf is the command that has Kubernetes remove a volume with the disk behind it. One that
// somebody made by hand can be claimed again.
func (c *classCheck) removalOf(class kubectl.Class, volume string) (does, command string) {
	if class.Manual() {
		return "frees", c.kubectl.Command("patch", "pv", volume, "--type=json", "-p", `[{"op":"remove","path":"/spec/claimRef"}]`)
	}
	return "removes", c.kubectl.Command("patch", "pv", volume, "-p", `{"spec":{"persistentVolumeReclaimPolicy":"Delete"}}`)
}

// interference says what the volumes did to each other.
func (c *classCheck) interference() string {
	var alone, together []*results.Run
	for _, v := range c.volumes {
		if v.runs[aloneCheck] != nil && v.runs[togetherCheck] != nil {
			alone, together = append(alone, v.runs[aloneCheck]), append(together, v.runs[togetherCheck])
		}
	}
	compared, err := compare.Interference(tool(), alone, together, volumeLabels)
	if err != nil {
		return "not known: " + errorText(err)
	}
	return compared.Conclusion
}

// kept says that the volume stays, before the command that changes that.
func (v answeredVolume) kept() string {
	return v.StorageClass + " retains its volumes. This " + v.does + " the one of this check:"
}

// Page begins with the class to take.
func (a classAnswer) Page() page.Page {
	word, text := a.choice.Answer(a.Profile)
	p := page.Page{Command: "k8s check", Status: a.Status.String(), Lines: page.Lines{{Name: word, Value: text}}}
	part := page.Part{Title: "Storage classes, the best first", Columns: []string{"class", "verdict", "#headroom", "closest to its limit, or over it", "node"}}
	if a.Status == results.Fail {
		p.Lines.Add("to do", "ask for a faster class, or put less on each server: `storebench plan DIR --requirements` says what the workload asks of a disk, and which volumes that are sold give it")
	}
	var files []string
	for i, v := range a.Volumes {
		if v.Why != "" {
			p.Lines.Add(v.Name, v.Why+page.If(v.ToDo != "", ". To do: %s", v.ToDo))
		}
		if v.Kept != "" {
			p.Lines.Add("kept", v.kept())
			p.Lines.Add("", "`"+v.Removal+"`")
		}
		ranked := a.choice.Ranked[i]
		part.Rows = append(part.Rows, []string{v.Name, ranked.Verdict(), ranked.Headroom(), ranked.Closest(), v.Node})
		files = append(files, v.Runs...)
	}
	p.Lines.Add("together", a.Together)
	p.Lines.Add("note", a.Notes...)
	if len(files) > 0 {
		p.Lines.Add("reports", "`"+a.command(files)+"`")
	}
	p.Parts = []page.Part{part}
	return p
}

// command shows more of the runs in these files.
func (a classAnswer) command(files []string) string {
	switch {
	case a.Together != "":
		return html.Command("storebench", "compare", "--interference", filepath.Join(a.dir, aloneCheck), "--", filepath.Join(a.dir, togetherCheck))
	case len(files) == 1:
		return html.Command("storebench", "report", files[0])
	}
	return html.Command("storebench", "compare", a.dir)
}
