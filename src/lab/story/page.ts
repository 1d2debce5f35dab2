/** Draws a story with the explorer's diagram: a lane for each actor, and the faults across them. It needs no script. */
import type { JournalRecord } from "../../durable/internal/journal/Journal.js"
import { documentOf, timeline } from "../explorer/internal/page/frame.js"
import { geometryOf, wrapped } from "../explorer/internal/page/geometry.js"
import { cut, element, escape } from "../explorer/internal/page/markup.js"
import type { Band, Kind, Message, Step, Trace } from "../explorer/Trace.js"
import { type Scene, scenesOf } from "./scenes.js"
import { timeOf } from "./text.js"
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

const columns = 72
const [callers, jobs] = ["(callers)", "(jobs)"]

const style = `
main { grid-template-columns: minmax(0, 1fr); }
header { display: block; max-height: 45vh; overflow: auto; }
header p { white-space: pre-wrap; overflow-wrap: anywhere; }
.corner, #steps { width: 590px; }
#steps .label { width: auto; white-space: pre; }
#steps .label span { display: block; }
#steps .detail { color: var(--soft); padding-left: 2ch; }
#steps .unusual { background: var(--gone); }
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
  const trace = traceOf(scenes, title)
  const labels = [
    [],
    ...scenes.map((scene) => [
      ...wrapped(`${hasTimes ? `[${timeOf(scene)}] ` : ""}${`${scene.who} ${scene.text}`.trim()}`, columns).map((
        line
      ) => element("span", {}, escape(line))),
      ...scene.details.flatMap((detail) => wrapped(detail, columns - 2)).map((line) =>
        element("span", { class: "detail" }, escape(line))
      )
    ])
  ]
  const geometry = geometryOf(trace, (step) => labels[step]!.length + 0.5)
  const rows = labels.map((lines, i) =>
    element(
      "li",
      {
        id: i,
        class: scenes[i - 1]?.isUnusual === true ? "unusual" : undefined,
        style: `height: ${geometry.heightOf(i)}px`
      },
      i === 0 ? "" : `<a href="#${i}"><span class="number">${i}</span><span class="label">${lines.join("")}</span></a>`
    )
  )
  const paragraphs = (name: string, lines: ReadonlyArray<string>) =>
    lines.map((line) => element("p", { class: name }, escape(line))).join("\n")
  const header = [
    element("h1", {}, escape(title)),
    paragraphs("finding bad", cut(failure, 4_000).split("\n")),
    paragraphs("finding", omissions),
    folded.length === 0
      ? ""
      : `<details><summary>The runtime: faults, elections and the schedule</summary>${
        paragraphs("tree", folded)
      }</details>`
  ]
  return documentOf(
    title,
    `<header>${header.join("\n")}</header>\n<main>${timeline(trace, geometry, rows.join("\n"))}</main>`,
    style
  )
}

const traceOf = (scenes: ReadonlyArray<Scene>, title: string): Trace => {
  const numbers = new Map(scenes.map(({ record }, i) => [record, i + 1]))
  const stepOf = (kind: Kind, lane?: string): Step => ({ kind, lane, label: "", headline: "", state: [], claims: [] })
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
  const bands = scenes.flatMap(({ record, text, who }, i): ReadonlyArray<Band> =>
    record._tag === "Note" && record.kind === "fault"
      ? [{ kind: "partition", label: cut(`${who} ${text}`, 50), from: i + 1, until: i + 1 }]
      : []
  )
  const actors = scenes.flatMap(({ record, who }) =>
    record._tag === "Note" && typeof record.who === "string" ? [] : [who]
  )
  const lanes = [callers, ...new Set(actors), ...steps.some(({ lane }) => lane === jobs) ? [jobs] : []]
  return { title, finding: undefined, lanes, steps, messages, bands, operations: [], loop: undefined }
}

const laneOf = ({ record, who }: Scene): string | undefined => {
  if (record._tag !== "Note") return record._tag === "Job" ? jobs : who
  return typeof record.who !== "string" ? who : record.kind === "call" ? callers : undefined
}

const kindOf = ({ isRead, record }: Scene): Kind => {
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
