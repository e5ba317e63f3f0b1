package command

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"storebench/internal/profiles"
	"storebench/internal/report"
	"storebench/internal/report/export"
	"storebench/internal/report/page"
	"storebench/internal/results"
	"storebench/internal/text/cmderr"
	"storebench/internal/text/escape"
)

// Outputs holds the output flags of a command, chiefly the repeatable -o FORMAT[=FILE]. A command calls addTo
// when it is built, prepare before it does its work, and write afterwards.
type Outputs struct {
	// The command sets these.
	Formats []string       // supported format names
	Private bool           // new files get privateMode, since they may name accounts and streams
	Flags   *pflag.FlagSet // all flags of the command
	Inputs  []string       // input files found through directories and patterns

	// The flags set these.
	Specs     []string // values of -o
	summary   bool     // --json
	Quiet     bool
	Verbose   bool
	histogram bool
	FailOn    string

	destinations []destination // set by prepare
}

// destination is a format of the report, and the file or stdout to which it is written.
type destination struct {
	format string
	outputFile
}

// collidesWith reports whether two outputs would spoil each other. GitHub finds its annotations among other lines, so
// they can share stdout with the text report.
func (d destination) collidesWith(other destination) bool {
	formats := []string{d.format, other.format}
	annotatesText := d.isStdout() && slices.Contains(formats, "text") && slices.Contains(formats, githubFormat)
	return d.Path == other.Path && !annotatesText
}

// githubFormat is the annotations for GitHub Actions.
const githubFormat = "github"

// PageFormats are the formats of a command that builds its own page.
var PageFormats = []string{"text", "json", "html", "markdown"}

// AddTo adds -o, which selects among formats, and --json if they include SummaryFormat.
func (o *Outputs) AddTo(cmd *cobra.Command, formats []string) {
	o.Formats = formats
	flags := cmd.Flags()
	o.Flags = flags
	usage := fmt.Sprintf("also write a report to `FILE`, such as report.html\n. Its extension sets the format "+
		"(%s; add .zst to compress). To choose the format yourself, write -o FORMAT=FILE, or -o FORMAT to print "+
		"it instead of the text report. The formats are %s (repeatable)",
		strings.Join(o.extensions(), ", "), strings.Join(formats, ", "))
	flags.StringArrayVarP(&o.Specs, "output", "o", nil, usage)
	if slices.Contains(formats, SummaryFormat) {
		flags.BoolVar(&o.summary, "json", false,
			"print a JSON summary instead of the text report\n (-o FILE.json saves the full result file)")
	}
}

// SummaryFormat is the format that --json prints.
const SummaryFormat = "summary"

// formatByExtension selects the format of -o FILE.
var formatByExtension = map[string]string{
	".csv": "csv", ".html": "html", ".json": "json", ".md": "markdown", ".prom": "prometheus", ".txt": "text",
	".xml": "junit",
}

// extensions returns the file extensions that the command can write, sorted.
func (o *Outputs) extensions() []string {
	var extensions []string
	for ext, format := range formatByExtension {
		if slices.Contains(o.Formats, format) {
			extensions = append(extensions, ext)
		}
	}
	slices.Sort(extensions)
	return extensions
}

// parseSpec returns the format and the file that a value of -o selects. The file is empty for stdout.
//
//	html         that format, on stdout
//	html=out     that format, in the file out
//	report.html  that file, in the format of its extension
func (o *Outputs) parseSpec(spec string) (format, file string, err error) {
	if spec == "/dev/stdout" {
		return "text", "", nil
	}
	format, file, hasEquals := strings.Cut(spec, "=")
	if slices.Contains(o.Formats, format) {
		if hasEquals && file == "" {
			return "", "", cmderr.Usagef("-o %s: missing file name after =", spec)
		}
		return format, file, nil
	}

	// A file name may contain "=", but htlm=report.html is a mistyped format rather than a file name.
	mistypedFormat := hasEquals && !strings.ContainsAny(format, `/\.`)
	ext := ""
	if !mistypedFormat {
		ext = filepath.Ext(strings.TrimSuffix(strings.ToLower(spec), ".zst"))
	}
	extensions := o.extensions()
	switch {
	case slices.Contains(extensions, ext):
		return formatByExtension[ext], spec, nil
	case format == "benchstat":
		return "", "", cmderr.Usagef("-o %s: only a benchmark has benchstat output; use a file ending in %s",
			spec, strings.Join(extensions, ", "))
	}
	return "", "", cmderr.Usagef("-o %s: expected a file ending in %s, or FORMAT[=FILE] with one of %s",
		spec, strings.Join(extensions, ", "), strings.Join(o.Formats, ", "))
}

// AddVerbosityFlags adds -q and -v.
func (o *Outputs) AddVerbosityFlags(cmd *cobra.Command) {
	o.AddQuiet(cmd)
	cmd.Flags().BoolVarP(&o.Verbose, "verbose", "v", false, "also print all checks and the details")
}

// Values of --fail-on.
const (
	FailOnFail  = "fail"
	FailOnWarn  = "warn"
	failOnNever = "never"
)

// AddFailOn adds --fail-on without the level never, for a command that has no --threshold.
func (o *Outputs) AddFailOn(cmd *cobra.Command) {
	AddFlag(cmd, &o.FailOn, "fail-on", OneOf(FailOnFail, FailOnWarn),
		"exit 3 at this `LEVEL` or worse: fail (default) or warn")
}

// AddVerdictFlags adds --threshold and --fail-on.
func (o *Outputs) AddVerdictFlags(cmd *cobra.Command, thresholds *[]profiles.Threshold) {
	parse := func(text string) (profiles.Threshold, error) {
		t, err := profiles.ParseThreshold(text)
		t.Source = "Set with --threshold."
		return t, err
	}
	AddRepeatedFlag(cmd, thresholds, "threshold", parse,
		"fail unless `EXPR` holds, such as 'fsync.p99<10ms'\n or 'write_throughput>100MB/s'")
	AddFlag(cmd, &o.FailOn, "fail-on", OneOf(FailOnFail, FailOnWarn, failOnNever),
		"exit 3 at this `LEVEL`: fail (default), warn or never")
}

// AddQuiet adds -q, for a command without -v.
func (o *Outputs) AddQuiet(cmd *cobra.Command) {
	cmd.Flags().BoolVarP(&o.Quiet, "quiet", "q", false, "print only the answer, in at most six lines")
}

// AddHistogram adds --histogram.
func (o *Outputs) AddHistogram(cmd *cobra.Command) {
	cmd.Flags().BoolVar(&o.histogram, "histogram", false, "also print wide latency histograms")
}

// Prepare validates the flags and resolves the destinations before anything is measured. Text goes
// to stdout unless another format does.
func (o *Outputs) Prepare(ctx context.Context) error {
	if o.Quiet && o.Verbose {
		return cmderr.Usagef("--quiet cannot be used with --verbose")
	}
	specs := o.Specs
	if o.summary {
		specs = append(slices.Clip(specs), SummaryFormat)
	}
	o.destinations = nil
	for _, spec := range specs {
		format, fileName, err := o.parseSpec(spec)
		if err != nil {
			return err
		}
		file, err := resolveOutput(ctx, fileName, o.possibleInputs())
		if err != nil {
			return fmt.Errorf("-o: %w", err)
		}
		dest := destination{format, file}
		if slices.ContainsFunc(o.destinations, dest.collidesWith) {
			return cmderr.Usagef("-o %s: two outputs go to %s", spec, cmp.Or(file.Path, "stdout"))
		}
		o.destinations = append(o.destinations, dest)
	}
	if !slices.ContainsFunc(o.destinations, destination.isStdout) {
		o.destinations = slices.Insert(o.destinations, 0, destination{format: "text"})
	}
	return nil
}

// possibleInputs returns everything that may name an input file, which an output must not overwrite: the arguments,
// the files found through them, the values of all flags but -o, and the environment variables that stand for flags.
func (o *Outputs) possibleInputs() inputFiles {
	inputs := inputFiles{Paths: slices.Concat(o.Flags.Args(), o.Inputs)}
	for _, flag := range new(LoginFlags).table() {
		if o.Flags.Lookup(flag.name) != nil {
			inputs.Paths = append(inputs.Paths, os.Getenv(flag.env))
		}
	}
	o.Flags.Visit(func(f *pflag.Flag) {
		list, isList := f.Value.(pflag.SliceValue)
		switch {
		case f.Name == "output":
		case f.Name == "history":
			inputs.History = f.Value.String()
		case isList:
			inputs.Paths = append(inputs.Paths, list.GetSlice()...)
		default:
			inputs.Paths = append(inputs.Paths, f.Value.String())
		}
	})
	return inputs
}

// WritesFormat reports whether an output has the given format.
func (o *Outputs) WritesFormat(format string) bool {
	return slices.ContainsFunc(o.destinations, func(d destination) bool { return d.format == format })
}

// document is the result of a command that builds its own page. It is also the command's JSON.
type document interface{ Page() page.Page }

// WriteDiagnosis writes d to every output, and returns the exit error of status.
func (o *Outputs) WriteDiagnosis(cmd *cobra.Command, d document, status results.Status) error {
	r := report.OfPage(d.Page(), d, status)
	r.Stamp = report.StampOfNow(ToolInfo())
	return o.Conclude(cmd, r)
}

// Conclude writes r to every output, and returns the command's error; see FinalError.
func (o *Outputs) Conclude(cmd *cobra.Command, r report.Report) error {
	writeErr := o.Write(cmd.Context(), cmd.OutOrStdout(), r)
	return FinalError(writeErr, o.ExitError(r))
}

// options returns the rendering options that the flags select.
func (o *Outputs) options() page.Options {
	options := page.Options{Histogram: o.histogram, WarningsFail: o.FailOn == FailOnWarn}
	if o.Quiet {
		options.Detail = page.Brief
	} else if o.Verbose {
		options.Detail = page.Full
	}
	return options
}

// Write renders r to every destination. stdout comes first, because a file may be on a hung volume.
// Files are saved concurrently, so that their timeouts do not add up.
func (o *Outputs) Write(ctx context.Context, stdout io.Writer, r report.Report) error {
	errs := make([]error, len(o.destinations))
	for i, dest := range o.destinations {
		if dest.isStdout() {
			errs[i] = o.print(stdout, r, dest.format)
		}
	}

	var saving sync.WaitGroup
	for i, dest := range o.destinations {
		if dest.isStdout() {
			continue
		}
		data, err := o.renderFile(r, dest)
		if err != nil {
			errs[i] = err
			continue
		}
		saving.Go(func() { errs[i] = save(ctx, dest.Path, data, o.fileMode(dest)) })
	}
	saving.Wait()

	o.confirmSaved(errs)
	annotateErr := o.annotate(r)
	return errors.Join(append(errs, annotateErr)...)
}

// fileMode returns the permissions of the file of dest.
func (o *Outputs) fileMode(dest destination) fs.FileMode {
	switch {
	case o.Private:
		return privateMode
	case dest.format == "prometheus":
		return collectorMode
	}
	return publicMode
}

// logEscapers keep the names in a format from becoming workflow commands. The other formats always do that.
var logEscapers = map[string]func(string) string{
	"json": escape.WorkflowCommandsInJSON, SummaryFormat: escape.WorkflowCommandsInJSON,
	"csv": escape.WorkflowCommands, "html": escape.WorkflowCommands, "junit": escape.WorkflowCommands,
	"prometheus": export.PrometheusForLog,
}

// print writes r to stdout, which GitHub Actions searches for workflow commands.
func (o *Outputs) print(stdout io.Writer, r report.Report, format string) error {
	escapeForLog := logEscapers[format]
	if escapeForLog == nil || !inGitHubActions() {
		return r.Write(stdout, format, o.options())
	}
	var rendered strings.Builder
	if err := r.Write(&rendered, format, o.options()); err != nil {
		return err
	}
	_, err := io.WriteString(stdout, escapeForLog(rendered.String()))
	return err
}

func inGitHubActions() bool { return os.Getenv("GITHUB_ACTIONS") == "true" }

// renderFile returns the content of the file of dest, compressed if its name ends in .zst.
func (o *Outputs) renderFile(r report.Report, dest destination) ([]byte, error) {
	var data bytes.Buffer
	if err := r.Write(&data, dest.format, o.options()); err != nil {
		return nil, err
	}
	return results.Compress(dest.Path, data.Bytes())
}

// confirmSaved names the regular files that were written, in one line on stderr. errs has the outcome of each
// destination.
func (o *Outputs) confirmSaved(errs []error) {
	var paths []string
	for i, dest := range o.destinations {
		if dest.Regular && errs[i] == nil {
			paths = append(paths, escape.Terminal(dest.Path))
		}
	}
	if paths != nil && !o.Quiet {
		fmt.Fprintln(os.Stderr, "Wrote", strings.Join(paths, ", "))
	}
}

// annotate prints GitHub Actions annotations when running there, unless an output already does.
// It uses stderr, which Actions also reads, to leave stdout unchanged.
func (o *Outputs) annotate(r report.Report) error {
	if !inGitHubActions() || !slices.Contains(o.Formats, githubFormat) || o.WritesFormat(githubFormat) {
		return nil
	}
	return r.Write(os.Stderr, githubFormat, o.options())
}

// PrintLines prints text from a file or a server to stderr, each line after a prefix.
func PrintLines(cmd *cobra.Command, prefix string, lines []string) {
	for _, line := range lines {
		fmt.Fprintln(cmd.ErrOrStderr(), prefix+escape.Terminal(line))
	}
}
