/** Draws the scenes of plain actors: their arrows, the calls of their callers, and the times at which their nodes are down. */
import type { Band, Message, Operation } from "../explorer/Trace.js"
import { type Mark, markOf, statusOf } from "./marks.js"
import type { Scene } from "./scenes.js"

export interface Drawing {
  readonly lanes: ReadonlyArray<string>
  readonly messages: ReadonlyArray<Message>
  readonly operations: ReadonlyArray<Operation>
  readonly bands: ReadonlyArray<Band>
}

/** The first scene is step 1. */
export const drawingOf = (scenes: ReadonlyArray<Scene>): Drawing => {
  const marks = scenes.flatMap(({ isRemark, record }, i) => {
    const mark = isRemark === true ? undefined : markOf(record)
    return mark === undefined ? [] : [{ mark, step: i + 1 }]
  })
  const steps = new Map(marks.map(({ mark, step }) => [mark.id, step]))
  const lanes = new Map(marks.map(({ mark }) => [mark.lane, mark]))

  const messages = marks.flatMap(({ mark: { arrow, lane }, step }): ReadonlyArray<Message> => {
    if (arrow === undefined) return []
    const { content, from, isLost, origin } = arrow
    const sent = steps.get(origin) ?? step
    const fate = isLost === true ? "lost" : "delivered"
    return [{ from, to: lane, content, origin: sent, sent, ended: step, fate, isCopy: false }]
  })
  const unhandled = marks.flatMap(({ mark, step }) =>
    mark.unhandled.map((to): Message => (
      { from: mark.lane, to, content: "", origin: step, sent: step, ended: undefined, fate: "inFlight", isCopy: false }
    ))
  )
  const operations = marks.flatMap(({ mark: { call, lane }, step }): ReadonlyArray<Operation> => {
    const returned = call?.end && steps.get(call.end.id)
    // a call whose end is left out would seem to have none
    if (call === undefined || (call.end !== undefined && returned === undefined)) return []
    return [{
      client: lane,
      request: call.request,
      reply: call.end?.reply,
      invoked: step,
      returned,
      isViolation: false
    }]
  })
  const all = [...lanes.values()]
  return {
    lanes: all.toSorted(byPlace).map(({ lane }) => lane),
    messages: [...messages, ...unhandled],
    operations,
    bands: all.filter(({ role }) => role !== "caller").flatMap((mark) => downtimesOf(mark, scenes))
  }
}

const ranks = { caller: 0, actor: 1, node: 2 }

const byPlace = (a: Mark, b: Mark): number =>
  ranks[a.role] - ranks[b.role] ||
  (a.role === "caller" ? 0 : (a.node ?? "").localeCompare(b.node ?? "", "en")) ||
  a.lane.localeCompare(b.lane, "en", { numeric: true })

const downtimesOf = ({ lane, node }: Mark, scenes: ReadonlyArray<Scene>): ReadonlyArray<Band> => {
  const bands: Array<Band> = []
  let open: Band | undefined
  for (const [i, { isRemark, record, text, who }] of scenes.entries()) {
    const status = isRemark === true ? undefined : statusOf(record)
    // the node may start again among the scenes that are left out
    if (isRemark !== true && (status === undefined || status.node !== node)) continue
    if (open !== undefined) bands.push({ ...open, until: i + 1 })
    const label = `${who} ${text}`
    open = status?.isDown === true ? { kind: "crash", label, lane, from: i + 1, until: undefined } : undefined
  }
  return open === undefined ? bands : [...bands, open]
}
