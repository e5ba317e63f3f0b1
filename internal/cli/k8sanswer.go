package cli

import (
	"path/filepath"
	"slices"
	"strings"

	"storebench/internal/k8s/kubectl"
	"storebench/internal/page/html"
	"storebench/results/compare"
)

// compare ranks the volumes, including those without a result.
func (c *classCheck) compare() (*compare.Comparison, error) {
	var groups []compare.Group
	var warnings, files []string
	for _, v := range c.volumes {
		g := compare.Group{Name: v.name, Labels: map[string]string{"storage-class": v.class}, Reason: v.why.What, Fix: v.why.Do}
		if v.job.Node != "" {
			g.Labels["node"] = v.job.Node
		}
		for container, source := range v.runs {
			if container == togetherCheck {
				g.Concurrent = append(g.Concurrent, source)
			} else {
				g.Runs = append(g.Runs, source)
			}
			if source.File != "" {
				files = append(files, source.File)
			}
			if image := source.Run.Tool.Version; withoutBuild(image) != withoutBuild(tool().Version) {
				warnings = []string{"the image has storebench " + image + ", but the runs were evaluated by " + tool().Version}
			}
		}
		groups = append(groups, g)
	}
	comparison, err := compare.New(groups, compare.Options{Tool: tool(), Interference: c.together})
	if err != nil && c.together {
		warnings = append(warnings, "interference was not tested: "+strings.ReplaceAll(errorText(err), "\n", "; "))
		comparison, err = compare.New(groups, compare.Options{Tool: tool()})
	}
	if err != nil {
		return nil, err
	}
	if c.left != nil {
		warnings = append(warnings, errorText(c.left))
	}
	comparison.Warnings, comparison.Hints = warnings, c.retained()
	if len(files) > 0 {
		comparison.Hints = append(comparison.Hints, compare.Hint{Purpose: "For details", Command: c.detailsCommand(files)})
	}
	return comparison, nil
}

// withoutBuild returns a version without its build metadata.
func withoutBuild(version string) string {
	version, _, _ = strings.Cut(version, "+")
	return version
}

// retained returns a cleanup command for each volume that outlives its claim.
func (c *classCheck) retained() (hints []compare.Hint) {
	for _, v := range c.volumes {
		i := slices.IndexFunc(c.classes, func(class kubectl.Class) bool { return class.Metadata.Name == v.class })
		switch pv := v.job.Volume; {
		case i < 0 || pv == "":
		case c.classes[i].Manual(): // nothing would provision it again, so it is only released
			hints = append(hints, compare.Hint{
				Purpose: "To make the volume of " + v.name + " available again",
				Command: c.kubectl.Command("patch", "pv", pv, "--type=json", "-p", `[{"op":"remove","path":"/spec/claimRef"}]`),
			})
		case c.classes[i].Retains():
			hints = append(hints, compare.Hint{
				Purpose: "To delete the retained volume of " + v.name,
				Command: c.kubectl.Command("patch", "pv", pv, "-p", `{"spec":{"persistentVolumeReclaimPolicy":"Delete"}}`),
			})
		}
	}
	return hints
}

// detailsCommand returns the command that shows more about the runs saved in files.
func (c *classCheck) detailsCommand(files []string) string {
	switch {
	case len(files) == 1:
		return html.Command("storebench", "report", files[0])
	case c.together:
		return html.Command("storebench", "compare", "-v", "--interference", filepath.Join(c.dir, aloneCheck), "--", filepath.Join(c.dir, togetherCheck))
	}
	return html.Command("storebench", "compare", "-v", c.dir)
}
