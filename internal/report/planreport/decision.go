package planreport

// This file has what a manager needs in order to decide: what to buy, what that costs, how long it lasts, why, and the biggest risk.

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"storebench/internal/profiles/workload"
	"storebench/internal/report/checkreport"
	"storebench/internal/report/page"
	"storebench/internal/report/prose"
	"storebench/internal/results"
	"storebench/internal/results/capacity"
	"storebench/internal/results/evaluate"
	"storebench/internal/results/volumetype"
	"storebench/internal/text/units"
)

// decision returns the lines with which a page begins.
func (r Requirements) decision() (lines page.Lines) {
	switch {
	case r.request.Volume.Size == 0:
		lines.Add("Buy", r.describePurchase())
		lines.Add("Cost", r.describeCost())
		lines.Add("Lasts", r.describeLife())
	case r.keepsGivenVolume():
		text := "No other volume is needed"
		if r.Given == nil {
			text += ", if each has " + prose.DescribeRates(r.Amounts())
		}
		lines.Add("Buy", prose.Sentences(text, r.describeMemory()))
		lines.Add("Yours", r.describeGiven())
		lines.Add("Lasts", r.describeLife())
	default:
		lines.Add("Buy", r.describePurchase())
		lines.Add("Cost", r.describeCost())
		lines.Add("Lasts", r.describePlannedLife())
		lines.Add("Replaces", prose.Sentences(r.describeGiven(), r.describeEndOfGiven()))
	}
	reasons := r.Reasons
	if month := r.sizedMonth(); month > 0 {
		reasons = slices.Insert(slices.Clone(reasons), 0, fmt.Sprintf("These needs are for the load of month %d.", month))
	}
	name := "Why"
	for _, reason := range reasons {
		lines.Add(name, reason)
		name = ""
	}
	lines.Add("Risk", r.describeBiggestRisk())
	return lines
}

// sized returns the verdict of the month that the requirements are for.
func (r Requirements) sized() capacity.Predicted {
	if r.sizedMonth() > 0 {
		return r.Forecast.Last
	}
	return r.Today
}

// keepsGivenVolume reports whether the user has named a volume, and that one is usable for the whole period.
func (r Requirements) keepsGivenVolume() bool {
	return r.request.Volume.Size > 0 && r.sized().Verdict.StatusOf(evaluate.Finding.AboutOneVolume) <= results.Warn
}

// forAllServers returns a text such as "3 volumes of AWS EBS gp3, each with 100 GiB, 3,000 IOPS and 125 MiB/s".
func (r Requirements) forAllServers(v capacity.Volume, size string) string {
	with := " with "
	servers := r.Workload.ServerCount()
	if servers > 1 {
		with = ", each with "
	}
	return units.Plural(servers, "volume") + " of " + prose.VolumeName(v) + with + page.JoinNames([]string{
		size, prose.QuantityUnits[volumetype.IOPS].Amount(math.Floor(v.IOPS)), throughputUnit(v).Amount(v.Throughput),
	})
}

// describeGiven returns the volumes that the user has named, and their price.
func (r Requirements) describeGiven() string {
	v := r.Given
	if v == nil {
		return prose.Sentences("Each server has a " + r.volumeName())
	}
	text := r.forAllServers(*v, prose.QuantityUnits[volumetype.Size].Amount(float64(v.MinSize)))
	if v.Price == nil {
		return prose.Sentences(text)
	}
	return prose.Sentences(text, "That costs "+r.monthlyTotal(*v.Price)+", "+describePriceBasis(*v.Price))
}

// describePurchase returns the volumes and the memory to buy.
func (r Requirements) describePurchase() string {
	first := r.First()
	if first.Name == "" {
		return prose.Sentences(r.headline(), r.describeInstance(), r.describeNoVolume())
	}
	size := prose.QuantityUnits[volumetype.Size].Amount(float64(first.MinSize))
	var unknown string
	if !r.SizeKnown {
		size = "at least " + size
		unknown = "Add the space for the streams that have no limit"
	}
	var others string
	if len(r.With(capacity.Recommended)) > 1 {
		others = "The table has the volumes of other clouds"
	}
	return prose.Sentences(r.forAllServers(first, size), unknown, r.describeMemory(), others)
}

// memory returns what a server needs on the volume to buy or to keep.
func (r Requirements) memory() capacity.MemorySettings {
	if r.keepsGivenVolume() {
		return capacity.NeededMemoryOn(r.sized().Run)
	}
	return r.Recommended.MemorySettings
}

// describeMemory returns the memory to buy.
func (r Requirements) describeMemory() string {
	m := r.memory()
	server := r.Workload.Server
	isEnough := server.HasMemoryLimit() && float64(server.Memory) >= m.MemoryLimit
	servers := "each server"
	if r.Workload.ServerCount() == 1 {
		servers = "the server"
	}
	if isEnough && !r.sized().Verdict.Has(evaluate.RuleMemory) {
		return prose.Capitalize(servers) + " keeps its " + server.Memory.Human() + " of memory"
	}
	if isEnough {
		m = capacity.MemorySettings{MemoryLimit: float64(server.Memory), GoMemLimit: workload.GoMemLimitFor(float64(server.Memory))}
	}
	deployed := m.WithRoomFor(r.Workload)
	text := fmt.Sprintf("Give %s %s of memory, with GOMEMLIMIT=%v",
		servers, prose.FormatBytes(int64(deployed.MemoryLimit)), units.Size(deployed.GoMemLimit))
	if deployed.MemoryLimit > m.MemoryLimit {
		text += ". That is more than it needs for JetStream, to leave room for clients and the page cache"
	}
	return text
}

// describeCost returns the price of the purchase, and that of the least that works.
func (r Requirements) describeCost() string {
	first := r.First()
	if first.Price == nil {
		return ""
	}
	text := r.monthlyTotal(*first.Price) + " for the volumes, " + describePriceBasis(*first.Price)
	if !r.SizeKnown {
		text = "At least " + text
	}
	if least := r.UsableVolumes[0].Price; r.monthlyTotal(*least) != r.monthlyTotal(*first.Price) {
		text += ". The least that works costs " + r.monthlyTotal(*least) + ", and may get more warnings"
	}
	return prose.Sentences(text)
}

// monthlyTotal returns the price of the volumes of all servers.
func (r Requirements) monthlyTotal(p volumetype.Price) string {
	return formatDollars(float64(r.Workload.ServerCount())*math.Round(100*p.Monthly)/100) + " a month"
}

// formatDollars returns a price with its cents, so that a reader can add up those of several volumes.
func formatDollars(dollars float64) string {
	cents := int64(math.Round(100 * dollars))
	return fmt.Sprintf("$%s.%02d", units.Comma(cents/100), cents%100)
}

func describePriceBasis(p volumetype.Price) string {
	return "at the list price of " + p.Date + prose.WithPrefix(" in ", p.Region)
}

const constantLife = "For as long as the load stays the same. This plan has no growth"

// describePlannedLife returns for how long a volume with the requirements suffices.
func (r Requirements) describePlannedLife() string {
	if r.sizedMonth() == 0 {
		return prose.Sentences(constantLife)
	}
	return fmt.Sprintf("At least through month %d, at a growth of %s.", r.sizedMonth(), describeGrowthRate(r.request.Growth))
}

// describeEndOfGiven returns when the user's volume stops being usable, or "" if no resource explains that.
func (r Requirements) describeEndOfGiven() string {
	out := r.Forecast.RunsOut
	switch {
	case out == nil:
		return ""
	case out.Month == 0:
		return "With those volumes, the servers are short of " + nameResource(out) + " today"
	}
	return fmt.Sprintf("With those volumes, the servers are short of %s from month %d", nameResource(out), out.Month)
}

// describeLife returns for how long the volume of the verdict suffices.
func (r Requirements) describeLife() string {
	var out *capacity.RunOut
	f := r.Forecast
	if f != nil {
		out = f.RunsOut
	}
	var text string
	switch growth := describeGrowthRate(r.request.Growth); {
	case out != nil && out.Month == 0:
		return prose.Sentences("Today's load is already short of " + nameResource(out))
	case r.request.Growth.PerMonth == 0:
		text = constantLife
	case out == nil:
		text = fmt.Sprintf("For more than %d years, at a growth of %s", capacity.Horizon/12, growth)
	default:
		text = fmt.Sprintf("Through month %d, at a growth of %s. After that, the servers may be short of %s", out.Month-1, growth, nameResource(out))
	}
	if !r.SizeKnown {
		text += ". The streams without a limit may fill the volume at any time"
	}
	return prose.Sentences(text, r.describeEarlyWarning())
}

// describeEarlyWarning returns the first new warning that comes before the volume runs out, or "".
func (r Requirements) describeEarlyWarning() string {
	if r.Forecast == nil || !r.Forecast.WarnsFirst() {
		return ""
	}
	warns := r.Forecast.Warns
	return fmt.Sprintf("A warning about %s starts in month %d", nameWarning(warns), warns.Month)
}

// describeBiggestRisk returns a problem that the load has at the end of the period, or else what the plan cannot know. Among
// warnings, it prefers the one that the headline names.
func (r Requirements) describeBiggestRisk() string {
	sized := r.sized()
	problems := sized.Verdict.Problems()
	if r.request.Volume.Size > 0 && !r.keepsGivenVolume() { // the purchase removes what that volume lacks
		problems = slices.DeleteFunc(problems, func(f evaluate.Finding) bool {
			return f.AboutOneVolume() && !f.AboutColdStart() && f.Check().Kind != evaluate.Recovery
		})
	}
	isSerious := func(f evaluate.Finding) bool { return f.Outcome.Status() > results.Warn }
	// The line Buy has the memory that removes its warning.
	isFault := func(f evaluate.Finding) bool { return f.IsFault() && f.Rule != evaluate.RuleMemory }
	leading := r.leadingProblem()
	describe := func(f evaluate.Finding) string {
		p := checkreport.Describe(sized.Run, f)
		switch {
		case f.Rule == evaluate.RuleMemory:
			return "Unless you change today's memory settings, " + prose.Uncapitalize(p.Headline())
		case r.sizedMonth() > 0 && r.Today.Verdict.Status == results.Warn && f.ID() == leading.ID(): // it exists today
			later := prose.WithPrefix(fmt.Sprintf("In month %d, ", r.sizedMonth()), prose.Uncapitalize(p.Cause))
			return prose.Sentences(p.Headline(), later, p.Impact)
		case r.sizedMonth() > 0:
			return fmt.Sprintf("By month %d, %s", r.sizedMonth(), prose.Uncapitalize(prose.Sentences(p.Headline(), cmp.Or(p.Impact, p.Cause))))
		}
		return prose.Sentences(p.Headline(), cmp.Or(p.Impact, p.Cause))
	}
	named := slices.IndexFunc(problems, func(f evaluate.Finding) bool { return isFault(f) && f.ID() == leading.ID() })
	switch {
	case slices.ContainsFunc(problems, isSerious):
		return describe(problems[0])
	case named >= 0 && leading.Rule != evaluate.RuleRetention:
		return describe(problems[named])
	case r.Retention != nil:
		return prose.Sentences(r.describeRetention(), r.describeCostOfRetention())
	case slices.ContainsFunc(problems, isFault):
		return describe(problems[slices.IndexFunc(problems, isFault)])
	}
	return cmp.Or(checkreport.SummarizeServerLoss(r.ServerLoss),
		"The figures come from a model, and no cloud volume was tested. Test one with `storebench check DIR` before you rely on it.")
}

// describeCostOfRetention returns the price of the space that would keep every max_age, or "".
func (r Requirements) describeCostOfRetention() string {
	volume := r.First()
	if r.keepsGivenVolume() {
		volume = *cmp.Or(r.Given, &capacity.Volume{})
	}
	if r.Retention == nil || volume.Price == nil || r.Retention.Size <= float64(volume.MinSize) {
		return ""
	}
	t, _ := volumetype.Find(volume.Name) // it is listed, because it has a price
	extra := t.PriceOf(volumetype.Offer{Size: int64(r.Retention.Size) - volume.MinSize})
	return "That space adds " + r.monthlyTotal(*extra)
}
