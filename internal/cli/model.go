package cli

import (
	"cmp"
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"storebench/internal/volumetype"
	"storebench/results/measure"
)

// volumeModel is a type of volume that simulate imitates by its published limits.
type volumeModel struct {
	name    string
	size    measure.Size // the one that is bought; the simulated disk has its own
	balance int          // how full its burst credit is at first, in per cent
}

// What the simulated disk keeps up with in each second, on 2 CPUs that others use as well. With a limit of 16,000
// operations single runs of fio were 44 % short.
const (
	reachOperations = 10_000
	reachBytes      = 500 << 20
)

func (m *volumeModel) flags(cmd *cobra.Command) {
	m.size, m.balance = 100<<30, 100
	cmd.Flags().StringVar(&m.name, "model", "", "the limits that a vendor publishes for a type of volume, such as gp2")
	cmd.Flags().TextVar(&m.size, "volume-size", m.size, "with --model: the size that is bought, from which the limits follow")
	cmd.Flags().IntVar(&m.balance, "burst-balance", m.balance, "with --model: how full the burst credit is at first, in per cent; 0 is the day on which it has run out")
}

// models are the names that --model takes.
func models() (names []string) {
	for _, kind := range volumetype.All() {
		if kind.NoModel == "" && !kind.Provisioned {
			names = append(names, kind.Name)
		}
	}
	return names
}

// faults returns the model as texts of faults, and what they rest on; nothing without --model.
func (m *volumeModel) faults(cmd *cobra.Command) (texts []string, about string, err error) {
	if !cmd.Flags().Changed("model") {
		for _, name := range []string{"volume-size", "burst-balance"} {
			if cmd.Flags().Changed(name) {
				return nil, "", fmt.Errorf("--%s belongs to --model, such as --model gp2", name)
			}
		}
		return nil, "", nil
	}
	if m.balance < 0 || m.balance > 100 {
		return nil, "", fmt.Errorf("--burst-balance %d: it takes per cent, from 0 to 100", m.balance)
	}
	kind, err := volumetype.Find(m.name)
	if err != nil {
		return nil, "", fmt.Errorf("--model: %w", err)
	}
	limits, err := kind.At(int64(m.size))
	if err == nil {
		err = canModel(kind, limits)
	}
	if err != nil {
		return nil, "", fmt.Errorf("--model %s --volume-size %v: %w", kind.Name, m.size, err)
	}
	return limitFaults(limits, m.balance), m.about(kind, limits), nil
}

// canModel says why a simulated disk would not do what the volume does.
func canModel(kind volumetype.Type, l volumetype.Limits) error {
	operations := max(l.Reads.Sustained, l.Reads.Burst, l.Writes.Sustained, l.Writes.Burst)
	bytes := max(l.Bytes.Sustained, l.Bytes.Burst)
	switch {
	case kind.NoModel != "":
		return fmt.Errorf("there is no model: %s", kind.NoModel)
	case kind.Provisioned:
		return fmt.Errorf(`its limits are those that you buy: give them as faults, such as --fault "iops 6000 after 6000" --fault "bandwidth 250MiB/s after 250MiB"`)
	case operations > reachOperations || bytes > reachBytes:
		return fmt.Errorf("it does %.0f operations and %s a second; the simulated disk keeps up with %d and %s",
			operations, measure.Size(bytes).Human(), reachOperations, measure.Size(reachBytes).Human())
	}
	return nil
}

// about tells what of the model is published and what is not.
func (m *volumeModel) about(kind volumetype.Type, l volumetype.Limits) string {
	name := kind.Title
	if l.Name != "" {
		name += " " + l.Name
	}
	source := kind.Sources[0]
	text := fmt.Sprintf("%s, bought with %v: operations and bytes a second as published (%s, %s)\n", name, m.size, source.URL, source.Dated)
	if kind.Note != "" {
		text += strings.TrimSuffix(kind.Note, ".") + "\n"
	}
	return text + "Not in the model: latency, of which vendors publish no more than a bound. Add one, such as --fault \"write 1ms\"\n"
}

// limitFaults are published limits as faults of a simulated disk, with the burst credit full to so many
// per cent. A limit counts over a second, since vendors speak of operations in a second.
func limitFaults(l volumetype.Limits, balance int) []string {
	count := func(n float64) string { return strconv.FormatFloat(math.Round(n), 'f', 0, 64) }
	bytes := func(n float64) string { return measure.Size(math.Round(n)).String() }
	per := ""
	if l.OperationSize > 0 {
		per = " per " + measure.Size(l.OperationSize).String()
	}
	operations := func(on string) func(float64) string {
		return func(rate float64) string { return "iops " + count(rate) + on + per }
	}
	var texts []string
	if l.Reads == l.Writes {
		texts = rateFaults(l.Writes, balance, operations(""), count)
	} else {
		texts = append(rateFaults(l.Reads, balance, operations(" on read"), count), rateFaults(l.Writes, balance, operations(" on write"), count)...)
	}
	return append(texts, rateFaults(l.Bytes, balance, func(rate float64) string { return "bandwidth " + bytes(rate) + "/s" }, bytes)...)
}

// rateFaults are one limit: what it does at most, and below that its burst credit.
func rateFaults(r volumetype.Rate, balance int, limit, amount func(float64) string) []string {
	most := cmp.Or(r.Burst, r.Sustained)
	texts := []string{limit(most) + " after " + amount(most)}
	if r.Credit == 0 {
		return texts
	}
	from := ""
	switch {
	case balance == 0:
		from = " from 0"
	case balance < 100:
		from = " from " + amount(r.Credit*float64(balance)/100)
	}
	return append(texts, limit(r.Sustained)+" after "+amount(r.Credit)+from)
}
