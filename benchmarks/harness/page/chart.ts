/** The chart of the README: a bar for each brief row and other system, on a logarithmic axis. */
import type { Run } from "../Results.js"
import { advantageOf, foundIn, isLoss, span, twoDigits } from "./cells.js"
import { effectMajorsOf } from "./origins.js"
import { absent, eachCase, type Row } from "./speed.js"

const width = 840
const margin = 16
const plot = { left: 470, right: 740, top: 62 }
const lineHeight = 22
const gap = 10

/** The chart has its own background, because the theme of a page can differ from that of the system. */
const style = `
text { font: 13px system-ui, sans-serif; fill: #1f2328 } .title { font-weight: 600; font-size: 15px }
.back { fill: #fff } .note { fill: #59636e } line { stroke: #d1d9e0 } .even { stroke: #59636e }
rect.win { fill: #0969da } .loss { fill: #bc4c00; font-weight: 700 }
@media (prefers-color-scheme: dark) {
  text { fill: #f0f6fc } .back { fill: #0d1117 } .note { fill: #9198a1 } line { stroke: #30363d }
  .even { stroke: #9198a1 } rect.win { fill: #4493f8 } .loss { fill: #f0883e }
}`

const titleOf = (runs: ReadonlyArray<Run>): string => {
  const majors = effectMajorsOf(runs)
  return `How many times as fast Synod is${majors.length === 0 ? "" : ` on Effect ${majors.join(" and ")}`}`
}

const text = (x: number, y: number, content: string, kind = "", anchor = "start"): string =>
  `<text x="${x}" y="${y}" class="${kind}" text-anchor="${anchor}">${
    content.replaceAll("`", "").replaceAll("&", "&amp;").replaceAll("<", "&lt;")
  }</text>`

const kindOf = (ratio: number): string => isLoss(ratio) ? "loss" : "win"

export const chart = (rows: ReadonlyArray<Row>, runs: ReadonlyArray<Run>): string => {
  const all = foundIn(runs)
  let bottom = plot.top
  const bars = rows.filter(({ brief }) => brief !== undefined).flatMap((row) =>
    row.others.map((other, i) => ({
      y: bottom += lineHeight + (i === 0 ? gap : 0),
      label: i === 0 ? row.brief : undefined,
      other,
      ratios: eachCase(row, all, other)?.flatMap((found) => advantageOf(found) ?? []) ?? [],
      sources: eachCase(row, all, other)?.map(({ run }) => run) ?? []
    }))
  )
  const title = titleOf(bars.flatMap(({ sources }) => sources))
  const powers = bars.flatMap(({ ratios }) => ratios.map(Math.log2))
  const [least, most] = [Math.floor(Math.min(-1, ...powers)), Math.ceil(Math.max(1, ...powers))]
  const x = (ratio: number) =>
    Math.round(plot.left + (plot.right - plot.left) * (Math.log2(ratio) - least) / (most - least))
  const axis = Array.from({ length: most - least + 1 }, (_, i) => 2 ** (least + i)).flatMap((tick) => [
    `<line x1="${x(tick)}" x2="${x(tick)}" y1="${plot.top + gap}" y2="${bottom + gap}"${
      tick === 1 ? ` class="even"` : ""
    }/>`,
    text(x(tick), plot.top + 4, tick < 1 ? `1/${1 / tick}` : String(tick), "note", "middle")
  ])
  const drawn = bars.flatMap(({ label, other, ratios, y }) => {
    const names = [
      ...label === undefined ? [] : [text(margin, y, label)],
      text(plot.left - gap, y, other, "note", "end")
    ]
    if (ratios.length === 0) return [...names, text(width - margin, y, absent, "note", "end")]
    const height = 14 / ratios.length
    return [
      ...names,
      ...ratios.map((ratio, i) =>
        `<rect x="${Math.min(x(1), x(ratio))}" y="${(y - 11 + i * height).toFixed(1)}" ` +
        `width="${Math.max(2, Math.abs(x(ratio) - x(1)))}" height="${(height - 0.5).toFixed(1)}" ` +
        `class="${kindOf(ratio)}"/>`
      ),
      text(width - margin, y, span(ratios, twoDigits), kindOf(Math.min(...ratios)), "end")
    ]
  })
  const height = bottom + gap + margin
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" width="${width}" height="${height}" viewBox="0 0 ${width} ${height}">`,
    `<title>${title}</title>`,
    `<style>${style}\n</style>`,
    `<rect width="${width}" height="${height}" rx="6" class="back"/>`,
    text(margin, 28, title, "title"),
    text(margin, 48, "One bar for each workload, on a logarithmic axis", "note"),
    text(x(1) - gap, 44, "← slower", "loss", "end"),
    text(x(1) + gap, 44, "faster →"),
    ...axis,
    ...drawn,
    "</svg>\n"
  ].join("\n")
}
