package cli

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"storebench/results/compare"
	"storebench/results/render"
)

// volumeLabels are the labels that tell volumes apart unless the user names others: those that
// people give, and those of the jobs of storebench k8s manifests.
var volumeLabels = []string{"class", "storage-class", "node", "zone"}

// ranking puts the volumes of many runs in order.
type ranking struct {
	by   []string
	link string
}

func (r *ranking) rank(cmd *cobra.Command, paths []string, out *outputs) error {
	if err := checkLink(r.link); err != nil {
		return err
	}
	// All runs stay in memory: half as much garbage is enough beside them.
	defer debug.SetGCPercent(debug.SetGCPercent(50))
	runs, errs := readRuns(cmd.Context(), paths)
	failed := errors.Join(errs...)
	var sources []compare.Source
	for i, run := range runs {
		if run != nil { // what is no run, such as an earlier ranking, may be replaced
			sources, out.found = append(sources, compare.Source{File: paths[i], Run: run}), append(out.found, paths[i])
		}
	}
	survey, err := compare.NewSurvey(tool(), sources, r.by)
	if err != nil {
		return errors.Join(asUsage(err), failed)
	}
	if failed != nil {
		survey.Unread, failed = strings.Split(failed.Error(), "\n"), codeError(exitTool) // each is told in the ranking
	}
	out.names = render.SurveyNames()
	if err := out.check(cmd.Context()); err != nil {
		return err
	}
	unwritten := out.write(cmd.Context(), cmd.OutOrStdout(), tellSurvey(survey, r.link))
	return ending(unwritten, failed)
}

func tellSurvey(survey *compare.Survey, link string) renderer {
	s := render.Survey{Survey: survey}
	if link != "" {
		s.Link = func(run compare.RankedRun) string {
			return strings.NewReplacer("{run}", run.ID, "{file}", withoutEnding(run.File)).Replace(link)
		}
	}
	return func(f render.Format, w io.Writer) error { return f.Survey(w, s) }
}

func checkLink(link string) error {
	if link != "" && !strings.Contains(link, "{run}") && !strings.Contains(link, "{file}") {
		return usagef("--link %q: it needs {run} or {file}, so that each run has a place of its own, such as reports/{run}.html", link)
	}
	return nil
}

// runEndings are those of run documents.
var runEndings = []string{".json", ".json.zst"}

func isRunFile(name string) bool {
	return slices.ContainsFunc(runEndings, func(ending string) bool { return strings.HasSuffix(name, ending) })
}

func withoutEnding(path string) string {
	return strings.TrimSuffix(strings.TrimSuffix(filepath.Base(path), ".zst"), ".json")
}

// runFiles are the files that arguments name: themselves, the runs below a directory, or what
// a pattern fits.
func runFiles(args []string) (paths []string, failed error) {
	for _, arg := range args {
		found, err := filesOf(arg)
		if err != nil {
			return nil, err
		}
		if len(found) == 0 {
			return nil, usagef("%s: no run in it; run documents end in %s", arg, strings.Join(runEndings, " or "))
		}
		paths = append(paths, found...)
	}
	slices.Sort(paths)
	return slices.Compact(paths), nil
}

func filesOf(arg string) ([]string, error) {
	info, err := os.Stat(arg)
	switch {
	case err == nil && !info.IsDir():
		return []string{arg}, nil
	case err != nil:
		found, bad := filepath.Glob(arg)
		if bad != nil || len(found) == 0 {
			return nil, usagef("open the run document: %w", err)
		}
		return found, nil
	}
	var found []string
	err = filepath.WalkDir(arg, func(path string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() && isRunFile(path) {
			found = append(found, path)
		}
		return err
	})
	if err != nil {
		return nil, usagef("look for runs: %w", err)
	}
	return found, nil
}
