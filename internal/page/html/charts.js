"use strict";
(() => {
  const charts = JSON.parse(document.getElementById("charts").textContent);
  const root = document.documentElement;
  const dashes = [[], [8, 4], [2, 3]];
  const screenHeight = 240, printWidth = 310, printHeight = 190, printWidthAlone = 660;

  // These use the units of the tables.
  const formatNumber = (x) => (+x.toPrecision(3)).toLocaleString("en", { maximumFractionDigits: 6 });
  const formatMillis = (s) => (s === null || s === undefined ? "" : formatNumber(s * 1e3) + " ms");
  const formatBytes = (b) => {
    for (const [unit, size] of [["GiB", 2 ** 30], ["MiB", 2 ** 20], ["KiB", 2 ** 10]]) {
      if (b >= size) return +(b / size).toPrecision(3) + " " + unit;
    }
    return +b.toPrecision(3) + " B";
  };
  const formatters = { seconds: formatMillis, bytes: formatBytes, bytes_per_second: (x) => +(x / 1e6).toPrecision(3) + " MB/s" };
  const tickIncrements = { bytes: Array.from({ length: 60 }, (_, i) => 2 ** i) }; // by unit; the default is decimal

  // formatPercentile formats x = 1/(1-q) as the percentile q.
  const formatPercentile = (x) => (x <= 1 ? "0" : +(100 * (1 - 1 / x)).toPrecision(8)) + "%";

  const color = (name) => getComputedStyle(root).getPropertyValue("--" + name).trim();

  const axis = (overrides) => ({ stroke: color("muted"), grid: { stroke: color("line"), width: 1 }, ticks: { stroke: color("line") }, font: "12px system-ui, sans-serif", ...overrides });

  // filterLogTicks selects the labeled ticks of a log axis: 1, 2 and 5 in each decade, or
  // only 1 if the range is wide.
  const filterLogTicks = (u, all) => {
    const wide = u.scales.y.max / u.scales.y.min > 2e3;
    const mantissa = (s) => s / 10 ** Math.floor(Math.log10(s) + 1e-9);
    return all.map((s) => ((wide ? [1] : [1, 2, 5]).some((n) => Math.abs(mantissa(s) - n) < 1e-6) ? s : null));
  };

  // decades returns the powers of ten that span a range.
  const decades = (from, to) => {
    const all = [];
    for (let e = Math.floor(Math.log10(from)); e <= Math.ceil(Math.log10(to)); e++) all.push(10 ** e);
    return all;
  };

  // loadTicks returns up to six ticks for a log load axis: powers of two for bytes, and
  // otherwise 1, 2 and 5 in each decade.
  const loadTicks = (unit, from, to) => {
    const all = (unit === "bytes" ? tickIncrements.bytes : decades(from, to).flatMap((ten) => [ten, 2 * ten, 5 * ten])).filter((n) => n >= from && n <= to);
    const every = Math.ceil(all.length / 6);
    return all.filter((n, i) => i % every === 0);
  };

  // dropOverlapping drops the x-axis labels that would overlap their left neighbor.
  const dropOverlapping = (pixels) => (u, all) => {
    let last = -pixels;
    return all.map((x) => {
      const at = u.valToPos(x, "x");
      if (at - last < pixels) return null;
      last = at;
      return x;
    });
  };

  const axes = {
    percentile: (chart) => axis({
      splits: () => {
        const last = chart.data[0][chart.data[0].length - 1] || 10;
        return (last > 2e3 ? [1] : [1, 2]).concat(decades(10, last));
      },
      filter: dropOverlapping(56),
      values: (u, all) => all.map((x) => (x === null ? "" : formatPercentile(x))),
    }),
    time: () => axis({ space: 60, values: (u, all) => all.map((s) => s.toLocaleString("en") + " s") }),
    load: (chart) => axis({
      splits: (u) => chart.data[0].length <= 6 || chart.load.verdicts ? chart.data[0] : loadTicks(chart.load.unit, u.scales.x.min, u.scales.x.max),
      filter: dropOverlapping(44),
      values: (u, all) => all.map((n) => (n === null ? "" : chart.load.unit === "bytes" ? formatBytes(n) : n.toLocaleString("en"))),
    }),
  };

  // drawMarks draws stalls as bands, and syncs and load limits as vertical lines.
  const drawMarks = (chart) => (u) => {
    const { ctx, bbox } = u;
    ctx.save();
    ctx.beginPath();
    ctx.rect(bbox.left, bbox.top, bbox.width, bbox.height);
    ctx.clip();
    ctx.fillStyle = color("stall");
    for (const [from, to] of chart.stalls || []) {
      const x = u.valToPos(from, "x", true);
      ctx.fillRect(x, bbox.top, Math.max(2, u.valToPos(to, "x", true) - x), bbox.height);
    }
    ctx.strokeStyle = color("sync");
    ctx.setLineDash([3, 3]);
    for (const at of chart.syncs || []) {
      const x = u.valToPos(at, "x", true);
      ctx.beginPath();
      ctx.moveTo(x, bbox.top);
      ctx.lineTo(x, bbox.top + bbox.height);
      ctx.stroke();
    }
    if (chart.load) {
      const { limit, recommended, verdicts, thresholds } = chart.load;
      const line = (name, width, dash, from, to) => {
        ctx.strokeStyle = color(name);
        ctx.lineWidth = width;
        ctx.setLineDash(dash);
        ctx.beginPath();
        ctx.moveTo(...from);
        ctx.lineTo(...to);
        ctx.stroke();
      };
      for (const [at, ...style] of [[limit, "fail", 2, []], [recommended, "pass", 2, []]]) {
        const x = u.valToPos(at || 0, "x", true);
        if (at >= u.scales.x.min && at <= u.scales.x.max) line(...style, [x, bbox.top], [x, bbox.top + bbox.height]);
      }
      const side = 10 * devicePixelRatio;
      ctx.font = 11 * devicePixelRatio + "px system-ui, sans-serif";
      ctx.textBaseline = "bottom";
      (thresholds || []).forEach((ofSeries, i) => {
        for (const { value, status, label } of ofSeries || []) {
          const y = u.valToPos(value, i ? "share" : "y", true);
          line(status, 1, [2, 3], [bbox.left, y], [bbox.left + bbox.width, y]);
          ctx.fillStyle = color(status);
          ctx.textAlign = i ? "right" : "left"; // next to the axis of its series
          ctx.fillText(label, bbox.left + (i ? 0.99 : 0.01) * bbox.width, y - 2);
        }
      });
      (verdicts || []).forEach((status, i) => {
        ctx.fillStyle = color(status);
        ctx.fillRect(u.valToPos(chart.data[0][i], "x", true) - side / 2, bbox.top + bbox.height - side, side, side);
      });
    }
    ctx.restore();
  };

  // stackColumns returns cumulative sums in reverse order, so that the largest area is drawn
  // first and does not hide the others.
  const stackColumns = ([x, ...columns]) => {
    const sums = x.map(() => 0);
    return [x, ...columns.map((column) => column.map((value, i) => (sums[i] += value))).reverse()];
  };

  const areaOptions = (chart, width, height) => ({
    width, height, legend: { show: false }, padding: [null, 36, null, null],
    cursor: { show: false },
    scales: { x: { time: false }, y: { range: (u, min, max) => [0, max * 1.05] } },
    axes: [axes.time(), axis({ values: (u, all) => all.map((v) => (formatters[chart.unit] || String)(v)), incrs: tickIncrements[chart.unit], size: 72 })],
    series: [{}].concat(chart.series.map((label, i) => ({ label, fill: color("s" + (i % 6)), width: 0, points: { show: false } })).reverse()),
    hooks: { draw: [drawMarks(chart)] },
  });

  const lineOptions = (chart, width, height) => ({
    width, height, legend: { show: false }, padding: [null, 36, null, null],
    cursor: { show: false },
    scales: {
      x: { time: false, distr: chart.kind === "time" ? 1 : 3 },
      y: { distr: 3 },
    },
    axes: [axes[chart.kind](chart), axis({ filter: filterLogTicks, values: (u, all) => all.map(formatMillis), size: 72 })],
    series: [{}].concat(chart.series.map((label, i) => ({
      label, stroke: color("s" + (i % 6)), width: 2, dash: dashes[i % 3],
      points: { show: chart.kind !== "percentile", size: 4 },
    }))),
    hooks: { drawAxes: [drawMarks(chart)] },
  });

  // trialOptions plots a latency on the left axis and a share on the right one. The axes are scaled so that the
  // lowest thresholds of both are level, and leave space for the verdicts below 0.
  const trialOptions = (chart, width, height) => {
    const options = lineOptions(chart, width, height);
    const bounds = chart.load.thresholds.map((all) => (all || []).map((t) => t.value));
    const units = bounds.map((all, i) => (all.length ? Math.min(...all) : Math.max(...chart.data[i + 1]) || 1));
    const top = 1.15 * Math.max(...units.map((unit, i) => Math.max(...bounds[i], ...chart.data[i + 1]) / unit));
    options.scales.x.range = (u, min, max) => [min / 1.08, max * 1.08];
    options.scales.y = { range: [-0.08 * top * units[0], top * units[0]] };
    options.scales.share = { range: [-0.08 * top * units[1], top * units[1]] };
    options.axes[1] = axis({ stroke: color("s0"), values: (u, all) => all.map((s) => (chart.in_seconds ? formatNumber(s) + " s" : formatMillis(s))), size: 72 });
    options.axes[2] = axis({ scale: "share", side: 1, stroke: color("s1"), grid: { show: false }, values: (u, all) => all.map((x) => +(100 * x).toPrecision(3) + "%") });
    options.series[2].scale = "share";
    options.padding[1] = 0;
    for (const series of options.series.slice(1)) Object.assign(series, { spanGaps: true, points: { show: true, size: 7 } });
    return options;
  };

  const plots = new Map();
  const draw = (element, width, height) => {
    plots.get(element)?.destroy();
    if (element.closest("details:not([open])")) { // collapsed
      plots.delete(element);
      return;
    }
    const chart = charts[element.dataset.chart];
    const areas = chart.kind === "stack";
    const options = areas ? areaOptions : chart.load?.verdicts ? trialOptions : lineOptions;
    plots.set(element, new uPlot(options(chart, width, height), areas ? stackColumns(chart.data) : chart.data, element));
  };
  const drawAll = (print) => {
    for (const element of document.querySelectorAll("[data-chart]")) {
      const alone = element.parentElement.matches(":only-child");
      if (!print) draw(element, element.clientWidth, screenHeight);
      else draw(element, alone ? printWidthAlone : printWidth, alone ? screenHeight : printHeight);
    }
  };

  drawAll();
  addEventListener("toggle", () => {
    for (const element of document.querySelectorAll("[data-chart]")) if (!plots.has(element)) draw(element, element.clientWidth, screenHeight);
  }, true);
  let lastWidth = innerWidth;
  addEventListener("resize", () => {
    if (innerWidth === lastWidth || root.classList.contains("print")) return;
    lastWidth = innerWidth;
    drawAll();
  });
  matchMedia("(prefers-color-scheme: dark)").addEventListener("change", () => drawAll());
  addEventListener("beforeprint", () => {
    root.classList.add("print");
    drawAll(true);
  });
  addEventListener("afterprint", () => {
    root.classList.remove("print");
    drawAll();
  });
})();
