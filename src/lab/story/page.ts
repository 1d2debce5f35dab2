/** Draws a story with the explorer's diagram: a lane for each actor, and the faults across them. It needs no script. */
import type { JournalRecord } from "../../durable/actors/internal/journal/Journal.js"
import { documentOf, timeline } from "../explorer/internal/page/frame.js"
import { geometryOf, wrapped } from "../explorer/internal/page/geometry.js"
import { cut, element, escape } from "../explorer/internal/page/markup.js"
import type { Band, Kind, Message, Step, Trace } from "../explorer/Trace.js"
import { drawingOf } from "./drawing.js"
import { isCrashOf } from "./excerpt.js"
import { markOf } from "./marks.js"
import { type Scene, scenesOf } from "./scenes.js"
import { joined, timeOf } from "./text.js"
import { plain } from "./values.js"

interface Heading {
  readonly title: string
  readonly failure: string
}

interface Options extends Heading {
  readonly hasTimes?: boolean
  readonly omissions?: ReadonlyArray<string>
  /** The lines of the runtime, which the reader must open. */
  readonly folded?: ReadonlyArray<string>
}

const columns = 80
const maxHeadlines = 8
const [callers, jobs] = ["(callers)", "(jobs)"]

const style = `
main { grid-template-columns: minmax(0, 1fr); }
header { display: block; max-height: 45vh; overflow: auto; }
header p { white-space: pre-wrap; overflow-wrap: anywhere; }
.corner, #steps { width: 650px; }
#steps .label { width: auto; white-space: pre; }
#steps .label span { display: block; }
#steps .detail { color: var(--soft); padding-left: 2ch; }
#steps .unusual { background: var(--gone); }
#steps .change { all: unset; display: block; color: var(--mark); font-weight: 600; padding-left: 2ch; }
#steps .failure { background: var(--gone); color: var(--bad); }
#steps .failure .label { font-weight: 700; }
#steps li:target { background: var(--choice); }
#cursor { display: none; }
#diagram { cursor: default; }
@media (max-width: 900px) { .corner, #steps { position: static; } }
`

export const pageOf = (records: ReadonlyArray<JournalRecord>, heading: Heading): string =>
  pageOfScenes(scenesOf(records), heading)

export const pageOfScenes = (
  scenes: ReadonlyArray<Scene>,
  { failure, folded = [], hasTimes = false, omissions = [], title }: Options
): string => {
  const ending = failure === "" ? [] : [spans(wrapped(`FAILS: ${plain(failure.trim().split("\n")[0]!)}`, columns))]
  const drawn = traceOf(scenes, title)
  const trace = { ...drawn, steps: [...drawn.steps, ...ending.map(() => stepOf("crash"))] }
  const labels = [
    [],
    ...scenes.map((scene) => [
      ...spans(wrapped(`${hasTimes ? `[${timeOf(scene)}] ` : ""}${`${scene.who} ${scene.text}`.trim()}`, columns)),
      ...detailsOf(scene)
    ]),
    ...ending
  ]
  const crash = scenes.findIndex((scene) => isCrashOf(failure, scene))
  const focus = crash >= 0 ? crash + 1 : ending.length > 0 ? labels.length - 1 : undefined
  const geometry = geometryOf(trace, (step) => labels[step]!.length + 0.5)
  const rows = labels.map((lines, i) =>
    element(
      "li",
      {
        id: i,
        class: i > scenes.length ? "failure" : scenes[i - 1]?.isUnusual === true ? "unusual" : undefined,
        style: `height: ${geometry.heightOf(i)}px`
      },
      i === 0 ? "" : element(
        "a",
        // a browser scrolls to it, also without a script
        { href: `#${i}`, autofocus: i === focus ? "" : undefined },
        `<span class="number">${i > scenes.length ? "" : i}</span><span class="label">${lines.join("")}</span>`
      )
    )
  )
  const paragraphs = (name: string, lines: ReadonlyArray<string>) =>
    lines.map((line) => element("p", { class: name }, escape(line))).join("\n")
  const header = [
    element("h1", {}, escape(title)),
    paragraphs("finding bad", headlinesOf(failure)),
    paragraphs("finding", omissions),
    folded.length === 0
      ? ""
      : `<details><summary>What the runtime and the simulator did meanwhile</summary>${
        paragraphs("tree", folded)
      }</details>`
  ]
  return documentOf(
    title,
    `<header>${header.join("\n")}</header>\n<main>${timeline(trace, geometry, rows.join("\n"))}</main>`,
    style
  )
}

/** A long failure, such as a list with a line for each item, would leave little room for the diagram. */
const headlinesOf = (failure: string): ReadonlyArray<string> => {
  const lines = cut(failure, 4_000).split("\n")
  return lines.length <= maxHeadlines ? lines : [lines[0]!, lines.slice(1).map((line) => line.trim()).join(" ").trim()]
}

const spans = (lines: ReadonlyArray<string>, name?: string): ReadonlyArray<string> =>
  lines.map((line) => element("span", { class: name }, escape(line)))

/** Plain actors take many small steps, so their details share lines. */
const detailsOf = ({ details, isRemark, record }: Scene): ReadonlyArray<string> => {
  const wrap = (texts: ReadonlyArray<string>) => texts.flatMap((text) => wrapped(text, columns - 2))
  const mark = isRemark === true ? undefined : markOf(record)
  if (mark === undefined) return spans(wrap(details), "detail")
  const { changes = [] } = mark
  return [
    ...spans(wrap(joined(changes, columns - 4)), "change"),
    ...spans(wrap(joined(details.slice(changes.length), columns - 4)), "detail")
  ]
}

const stepOf = (kind: Kind, lane?: string): Step => ({ kind, lane, label: "", headline: "", state: [], claims: [] })

const traceOf = (scenes: ReadonlyArray<Scene>, title: string): Trace => {
  const numbers = new Map(scenes.map(({ record }, i) => [record, i + 1]))
  const steps = [stepOf("start"), ...scenes.map((scene) => stepOf(kindOf(scene), laneOf(scene)))]
  const messages = scenes.flatMap((scene, i): ReadonlyArray<Message> => {
    const { cause, record, who } = scene
    // a message arrives where its handler begins
    const ended = 1 + (record._tag === "Step" && record.hasBegun === true
      ? scenes.findLastIndex((one, at) => at < i && one.who === who && one.text.startsWith("begins "))
      : i)
    const arrow = (from: string, to: string, tag: string, sent = ended): ReadonlyArray<Message> => [
      { from, to, content: plain(tag), origin: sent, sent, ended, fate: "delivered", isCopy: false }
    ]
    if (record._tag === "Job") return record.status === "started" ? arrow(who, jobs, record.job._tag) : []
    if (record._tag === "Note" || !["ask", "tell", "send"].includes(record.source)) return []
    if (record.source !== "send" && typeof record.from !== "object") return arrow(callers, who, record.tag)
    const from = cause === undefined ? scene.from : laneOf(cause)
    return from === undefined ? [] : arrow(from, who, record.tag, cause && numbers.get(cause.record))
  })
  const drawing = drawingOf(scenes)
  // the lanes of plain actors have no room for the text of a fault, which its row has too
  const bands = scenes.flatMap(({ isRemark, record, text, who }, i): ReadonlyArray<Band> =>
    isRemark !== true && record._tag === "Note" && record.kind === "fault"
      ? [{
        kind: "partition",
        label: drawing.lanes.length > 0 ? "" : cut(`${who} ${text}`, 50),
        from: i + 1,
        until: i + 1
      }]
      : []
  )
  const actors = scenes.flatMap(({ record, who }) =>
    record._tag === "Note" && typeof record.who === "string" ? [] : [who]
  )
  const lanes = [
    ...actors.length > 0 || drawing.lanes.length === 0 ? [callers] : [],
    ...drawing.lanes,
    ...new Set(actors),
    ...steps.some(({ lane }) => lane === jobs) ? [jobs] : []
  ]
  return {
    title,
    finding: undefined,
    lanes,
    steps,
    messages: [...messages, ...drawing.messages],
    bands: [...bands, ...drawing.bands],
    operations: drawing.operations,
    loop: undefined
  }
}

const laneOf = ({ isRemark, record, who }: Scene): string | undefined => {
  if (isRemark === true) return undefined
  if (markOf(record) !== undefined) return markOf(record)!.lane
  if (record._tag !== "Note") return record._tag === "Job" ? jobs : who
  return typeof record.who !== "string" ? who : record.kind === "call" ? callers : undefined
}

const kindOf = ({ isRead, isRemark, record }: Scene): Kind => {
  if (isRemark === true) return "tick"
  if (markOf(record) !== undefined) return markOf(record)!.kind
  if (record._tag === "Job") {
    return record.status === "started"
      ? "request"
      : record.status === "succeeded"
      ? "durable"
      : "drop"
  }
  if (record._tag === "Note") {
    return ({ "fault": "fault", "dead letter": "drop", "outside": "tick", "call": "ignore", "time": "timer" } as const)[
      record.kind
    ]
  }
  if (record.outcome === "crashed" || record.fate === "lost" || record.fate === "unfinished") return "crash"
  return record.source === "reminder" ? "timer" : isRead === true ? "ignore" : "deliver"
}
