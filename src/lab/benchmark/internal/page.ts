/** Draws reports as one HTML page, which needs no script and no other file. */
import { element, escape, tenth } from "../../explorer/internal/page/markup.js"
import type { Case, Interruption, Report, Sample } from "./report.js"
import { figure, interruptionText, labelOf, notesOf, rowsOf, titleOf } from "./table.js"

interface Line {
  readonly name: string
  /** A point without `y` is a gap. */
  readonly points: ReadonlyArray<{ readonly x: number; readonly y: number | undefined }>
}

interface Chart {
  readonly title: string
  readonly xTitle: string
  readonly lines: ReadonlyArray<Line>
  /** On a chart over seconds. */
  readonly faults?: ReadonlyArray<Interruption>
}

const style = `
body { font: 15px/1.5 system-ui, sans-serif; color: #1f2328; max-width: 900px; margin: 2em auto; padding: 0 1em }
table { border-collapse: collapse; font-variant-numeric: tabular-nums }
th, td { padding: .3em .7em; text-align: right; border-bottom: 1px solid #d0d7de }
figure { margin: 1em 0 } figcaption span { margin-left: 1.2em } li { overflow-wrap: anywhere }
svg { width: 100%; overflow: visible; font-size: 12px }`

const colours = ["#0969da", "#bc4c00", "#1a7f37", "#8250df", "#bf3989", "#57606a"]
const faultColour = "#cf222e"
const plot = { left: 60, right: 880, top: 10, bottom: 180 }

export const toHtml = (reports: ReadonlyArray<Report>): string =>
  `<!doctype html>\n<html lang="en"><meta charset="utf-8"><meta name="viewport" content="width=device-width">` +
  `${text("title", reports.map(({ name }) => name).join(", "))}<style>${style}</style>\n` +
  `${reports.flatMap(sectionOf).join("\n")}\n</html>\n`

const text = (name: string, content: string, attributes: Parameters<typeof element>[1] = {}): string =>
  element(name, attributes, escape(content))

const sectionOf = (report: Report): ReadonlyArray<string> => {
  const rows = rowsOf(report).map((row, index) => row.map((cell) => text(index === 0 ? "th" : "td", cell)).join(""))
  return [
    text("h2", titleOf(report)),
    element("table", {}, rows.map((row) => element("tr", {}, row)).join("")),
    element("ul", {}, notesOf(report).map((note) => text("li", note)).join("")),
    ...againstLoad(report.cases),
    ...report.cases.flatMap(overTime)
  ]
}

const againstLoad = (cases: ReadonlyArray<Case>): ReadonlyArray<string> => {
  const variants = [...new Set(cases.map(({ variant }) => variant))]
  if (variants.length === cases.length) return []
  const lines = variants.flatMap((variant) =>
    (["p50", "p99"] as const).map((part) => ({
      name: variants.length === 1 ? part : `${variant} ${part}`,
      points: cases.filter((one) => one.variant === variant).map((one) => ({
        x: one.rate.median,
        y: one.latency?.[part]
      }))
    }))
  )
  return [draw({ title: "Latency against load, in ms", xTitle: "right results per second", lines })]
}

const overTime = (one: Case): ReadonlyArray<string> => {
  const line = (name: string, y: (sample: Sample) => number | undefined): Line => ({
    name,
    points: one.samples.map((sample) => ({ x: sample.atMillis / 1_000, y: y(sample) }))
  })
  const common = { xTitle: "seconds of the last round", faults: one.interruptions }
  const errors = one.samples.some((sample) => sample.errors > 0)
    ? [line("errors", (sample) => sample.errors || undefined)]
    : []
  const latencies = (["p50", "p99"] as const).map((part) => line(part, ({ latency }) => latency?.[part]))
  return [
    text("h3", labelOf(one)),
    draw({ ...common, title: "Rate", lines: [line("right results per second", ({ rate }) => rate), ...errors] }),
    draw({ ...common, title: "Latency in ms", lines: latencies })
  ]
}

/** Returns round numbers from 0 to at least the largest value. */
const ticksOf = (values: ReadonlyArray<number>): ReadonlyArray<number> => {
  const most = values.reduce((a, b) => Math.max(a, b), 0) || 1
  const power = 10 ** Math.floor(Math.log10(most / 5))
  const step = power * ([1, 2, 5].find((factor) => most / (power * factor) <= 6) ?? 10)
  return Array.from({ length: Math.ceil(most / step) + 1 }, (_, index) => index * step)
}

const draw = ({ faults = [], lines, title, xTitle }: Chart): string => {
  const { bottom, left, right, top } = plot
  const points = lines.flatMap((line) => line.points)
  const xTicks = ticksOf(points.map((point) => point.x))
  const yTicks = ticksOf(points.map((point) => point.y ?? 0))
  const x = (value: number) => tenth(left + (right - left) * Math.min(1, value / xTicks.at(-1)!))
  const y = (value: number) => tenth(bottom - (bottom - top) * value / yTicks.at(-1)!)

  const axes = [
    ...yTicks.map((tick) =>
      element("path", { d: `M${left} ${y(tick)}H${right}`, stroke: "#e3e7eb" }) +
      text("text", figure(tick), { x: left - 8, y: y(tick) + 4, "text-anchor": "end" })
    ),
    ...xTicks.map((tick) => text("text", figure(tick), { x: x(tick), y: bottom + 16, "text-anchor": "middle" })),
    text("text", xTitle, { x: (left + right) / 2, y: bottom + 34, "text-anchor": "middle" })
  ]
  const marks = faults.map((fault, index) => {
    const from = x(fault.atMillis / 1_000)
    const width = x((fault.untilMillis ?? Infinity) / 1_000) - from
    const side = from > (left + right) / 2 ? { x: from - 5, "text-anchor": "end" } : { x: from + 5 }
    return element("rect", { x: from, y: top, width, height: bottom - top, fill: faultColour, opacity: "0.06" }) +
      element("path", { d: `M${from} ${top}V${bottom}`, stroke: faultColour }) +
      text("text", interruptionText(fault), { ...side, y: top + 13 + 15 * (index % 10), fill: faultColour })
  })
  const colourOf = (index: number) => colours[index % colours.length]!
  const paths = lines.map((line, index) => {
    // `h0` shows a point between two gaps as a dot
    const steps = line.points.map((point, at) =>
      point.y === undefined ? "" : `${line.points[at - 1]?.y === undefined ? "M" : "L"}${x(point.x)} ${y(point.y)}h0`
    )
    const pen = { stroke: colourOf(index), "stroke-width": 2, "stroke-linecap": "round", "stroke-linejoin": "round" }
    return element("path", { d: steps.join(""), fill: "none", ...pen })
  })
  const legend = lines.map(({ name }, index) => text("span", `━ ${name}`, { style: `color: ${colourOf(index)}` }))
  const svg = element(
    "svg",
    { viewBox: `0 0 900 ${bottom + 40}`, role: "img", "aria-label": title },
    [...axes, ...paths, ...marks].join("")
  )
  return element("figure", {}, element("figcaption", {}, text("b", title) + legend.join("")) + svg)
}
