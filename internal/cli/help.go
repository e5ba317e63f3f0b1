package cli

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"storebench/internal/command"
)

// helpWidth is the maximum length of a line of help.
const helpWidth = 80

// The columns at which the descriptions of commands and flags start.
const (
	commandColumn = 14
	flagColumn    = 28
)

const (
	helpAllFlag    = "help-all"
	rareAnnotation = "rare" // marks a flag that only --help-all lists
)

// helpSection is a titled list of flags in a command's help.
type helpSection struct {
	title string
	flags []string // in display order
}

// runSection is the title of the help section that also lists the flags that no section names.
const runSection = "Run"

// helpSections are the help sections of the commands that have --help-all.
var helpSections = []helpSection{
	{"Workload", slices.Concat([]string{"profile"}, groupFlagNames(), []string{"servers", "growth", "months", "workload-from"})},
	{"Connection", command.LoginFlagNames()},
	{"Server", []string{
		"nats-config", "server-version", "sync", "cipher", "io-semaphore", "memory-limit", "gomemlimit", "nats-server",
	}},
	{runSection, []string{"probe", "skip", "concurrency", "duration", "max-footprint"}},
	{"Pass or fail", []string{"threshold", "fail-on", "history", "fail-on-regression", "fail-fast"}},
	{"Output", []string{"output", "json", "histogram", "quiet", "verbose", "label", "help", helpAllFlag}},
}

// addHelpAll adds --help-all to cmd. The help of such a command is divided into helpSections, and its plain
// --help omits the rare flags and the details.
func addHelpAll(cmd *cobra.Command) {
	requestHelp := func(string) error { return cmd.Flags().Set("help", "true") }
	cmd.Flags().BoolFunc(helpAllFlag, "list all flags, with details", requestHelp)
}

// markRare lists the named flags of cmd only under --help-all.
func markRare(cmd *cobra.Command, names ...string) {
	for _, name := range names {
		cmd.Flags().Lookup(name).Annotations = map[string][]string{rareAnnotation: nil}
	}
}

// writeHelp prints the help of cmd, wrapped at helpWidth.
func writeHelp(w io.Writer, cmd *cobra.Command) {
	fmt.Fprintf(w, "%s\n\nUsage:\n", wrapText(cmp.Or(cmd.Long, cmd.Short)))
	fmt.Fprintln(w, wrapper{firstPrefix: "  ", indent: "      "}.join(strings.Fields(cmd.UseLine())))
	if cmd.HasAvailableSubCommands() {
		fmt.Fprintf(w, "  %s COMMAND\n", cmd.CommandPath())
	}
	if cmd.HasExample() {
		fmt.Fprintf(w, "\nExamples:\n%s\n", wrapExamples(cmd.Example))
	}
	writeCommands(w, cmd)
	writeFlags(w, cmd.Flags())
	if cmd.HasAvailableSubCommands() {
		fmt.Fprintf(w, "\nRun \"%s COMMAND --help\" for the flags of a command.\n", cmd.CommandPath())
	}
}

// helpRow is an entry in a list of commands or flags.
type helpRow struct{ term, description string }

// writeCommands prints the subcommands of cmd by group.
func writeCommands(w io.Writer, cmd *cobra.Command) {
	ungrouped := &cobra.Group{ID: "", Title: "Commands:"}
	for _, group := range append(slices.Clone(cmd.Groups()), ungrouped) {
		var rows []helpRow
		for _, sub := range cmd.Commands() {
			if sub.GroupID == group.ID && sub.IsAvailableCommand() {
				rows = append(rows, helpRow{sub.Name(), sub.Short})
			}
		}
		writeSection(w, group.Title, rows, commandColumn)
	}
}

// writeFlags prints the visible flags: in helpSections if the command has --help-all, and otherwise in one
// list.
func writeFlags(w io.Writer, flags *pflag.FlagSet) {
	if flags.Lookup(helpAllFlag) == nil {
		const brief = false
		allNames := flagsOutside(flags, nil)
		rows := flagRows(flags, allNames, brief)
		writeSection(w, "Flags:", rows, flagColumn)
		return
	}
	brief := !flags.Changed(helpAllFlag)
	for _, section := range helpSections {
		writeSection(w, section.title+":", flagRows(flags, section.namesIn(flags), brief), flagColumn)
	}
}

// namesIn returns the names that the section lists in the help of a command with these flags.
func (s helpSection) namesIn(flags *pflag.FlagSet) []string {
	if s.title == runSection {
		return slices.Concat(s.flags, flagsOutside(flags, helpSections))
	}
	return s.flags
}

// flagsOutside returns the sorted names of the flags that none of the sections lists.
func flagsOutside(flags *pflag.FlagSet, sections []helpSection) []string {
	var listed, outside []string
	for _, section := range sections {
		listed = append(listed, section.flags...)
	}
	flags.VisitAll(func(f *pflag.Flag) {
		if !slices.Contains(listed, f.Name) {
			outside = append(outside, f.Name)
		}
	})
	return outside
}

// flagRows returns a row for each named flag that exists and is visible. Brief help omits the rare flags and
// --help itself.
func flagRows(flags *pflag.FlagSet, names []string, brief bool) []helpRow {
	var rows []helpRow
	for _, name := range names {
		f := flags.Lookup(name)
		if f == nil || f.Hidden {
			continue
		}
		_, rare := f.Annotations[rareAnnotation]
		onlyInFullHelp := rare || name == "help"
		if brief && onlyInFullHelp {
			continue
		}
		rows = append(rows, flagRow(f, brief))
	}
	return rows
}

// zeroDefaults are the default values that the help does not print.
var zeroDefaults = []string{"", "0", "0s", "false", "[]"}

// flagRow returns the synopsis and the description of f.
//
// In a flag's usage, a word in backquotes is the placeholder of its value, and a newline marks where the
// details begin. The newline itself is never printed. The usage "message `SIZE`\n; 1K is 1000" gives:
//
//	--size SIZE   message SIZE               (brief)
//	--size SIZE   message SIZE; 1K is 1000   (otherwise)
func flagRow(f *pflag.Flag, brief bool) helpRow {
	placeholder, usage := flagUsage(f)
	if brief {
		usage, _, _ = strings.Cut(usage, "\n")
	}
	usage = strings.ReplaceAll(usage, "\n", "")
	if !slices.Contains(zeroDefaults, f.DefValue) {
		usage += " (default " + f.DefValue + ")"
	}

	synopsis := "--" + f.Name
	if f.Shorthand != "" {
		synopsis = "-" + f.Shorthand + ", " + synopsis
	}
	if needsValue := f.NoOptDefVal == ""; needsValue {
		synopsis += " " + placeholder
	}
	return helpRow{synopsis, usage}
}

// flagUsage returns the placeholder of f's value, such as LIST, and f's description. A placeholder at the
// start of the description is replaced by ordinary words, so that the help reads "--streams N  number of
// streams" rather than "--streams N  N streams".
func flagUsage(f *pflag.Flag) (placeholder, usage string) {
	placeholder, usage = pflag.UnquoteUsage(f)
	if rest, ok := strings.CutPrefix(usage, placeholder+" "); ok {
		words := map[string]string{"N": "number of", "DIR": "directory"}
		usage = cmp.Or(words[placeholder], strings.ToLower(placeholder)) + " " + rest
	}
	return placeholder, usage
}

// writeSection prints a title and its rows, unless there are none. The descriptions start at the given
// column. A term that is too long for the space before that column gets a line of its own.
func writeSection(w io.Writer, title string, rows []helpRow, column int) {
	if len(rows) == 0 {
		return
	}
	fmt.Fprintf(w, "\n%s\n", title)
	const margin = "  " // on both sides of a term
	termWidth := column - 2*len(margin)
	indent := strings.Repeat(" ", column)
	for _, row := range rows {
		prefix := margin + fmt.Sprintf("%-*s", termWidth, row.term) + margin
		if len(prefix) > column {
			fmt.Fprintln(w, margin+row.term)
			prefix = indent
		}
		fmt.Fprintln(w, wrapper{firstPrefix: prefix, indent: indent}.join(strings.Fields(row.description)))
	}
}

// wrapText wraps each paragraph of text at helpWidth.
func wrapText(text string) string {
	paragraphs := strings.Split(strings.TrimSpace(text), "\n\n")
	for i, paragraph := range paragraphs {
		paragraphs[i] = wrapParagraph(paragraph)
	}
	return strings.Join(paragraphs, "\n\n")
}

// wrapParagraph reflows a paragraph if one of its lines is too wide. A paragraph with indented lines is a
// list or a table, whose lines are wrapped one by one instead.
func wrapParagraph(paragraph string) string {
	lines := strings.Split(paragraph, "\n")
	if !slices.ContainsFunc(lines, tooWide) {
		return paragraph
	}
	isIndented := func(line string) bool { return strings.HasPrefix(line, " ") }
	if !slices.ContainsFunc(lines, isIndented) {
		lines = []string{strings.Join(lines, " ")}
	}
	for i, line := range lines {
		if tooWide(line) {
			indent := indentOf(line)
			lines[i] = wrapper{firstPrefix: indent, indent: indent}.join(strings.Fields(line))
		}
	}
	return strings.Join(lines, "\n")
}

// wrapExamples continues long shell commands with a backslash, before a flag or a pipe.
func wrapExamples(text string) string {
	markBreakPoints := strings.NewReplacer(" -", "\n-", " | ", "\n| ")
	lines := strings.Split(text, "\n")
	for i, line := range lines {
		if tooWide(line) {
			parts := strings.Split(markBreakPoints.Replace(strings.TrimSpace(line)), "\n")
			indent := indentOf(line)
			lines[i] = wrapper{firstPrefix: indent, indent: indent + "    ", continuation: ` \`}.join(parts)
		}
	}
	return strings.Join(lines, "\n")
}

// wrapper lays out words in lines of at most helpWidth.
type wrapper struct {
	firstPrefix  string // starts the first line
	indent       string // starts the other lines
	continuation string // ends all lines but the last
}

// join returns the words, separated by spaces or line breaks.
func (w wrapper) join(words []string) string {
	var finished strings.Builder
	line := w.firstPrefix
	for i, word := range words {
		switch {
		case i == 0:
			line += word
		case tooWide(line + " " + word + w.continuation):
			finished.WriteString(line + w.continuation + "\n")
			line = w.indent + word
		default:
			line += " " + word
		}
	}
	return finished.String() + line
}

// tooWide reports whether line exceeds helpWidth.
func tooWide(line string) bool { return utf8.RuneCountInString(line) > helpWidth }

// indentOf returns the leading spaces of line.
func indentOf(line string) string { return line[:len(line)-len(strings.TrimLeft(line, " "))] }
