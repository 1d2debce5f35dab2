/** Converts the trace of a run to a trace of the explorer, with a lane for each node, or else for each actor and fiber. */
import type { Band, Kind, Message, Step, Trace } from "../../explorer/Trace.js"
import { type Entry, isChange } from "./Transcript.js"

/** The number of last entries that a page shows. It also shows all earlier faults. */
const shown = 500

/** The number of entries that it shows before and after each of the last faults, and the number of these faults. */
const context = 20
const lastFaults = 25

const kinds: { readonly [What in Entry["what"]]?: Kind } = {
  receive: "deliver",
  loss: "drop",
  start: "restart",
  kill: "crash",
  stop: "crash",
  fail: "crash",
  pause: "fault",
  resume: "heal",
  wipe: "fault",
  damage: "fault",
  skew: "fault",
  disk: "fault",
  link: "partition",
  lie: "fault"
}

/** The entries after which a node runs no code, and those after which it runs again. */
const halts: ReadonlySet<Entry["what"]> = new Set(["kill", "stop", "fail", "pause"])
const revivals: ReadonlySet<Entry["what"]> = new Set(["start", "resume"])

export const traceOf = (entries: ReadonlyArray<Entry>, title: string, finding: string | undefined): Trace => {
  const hasNodes = entries.some(({ node }) => node !== undefined)
  const laneOf = ({ node, who }: Entry) => node ?? (hasNodes ? "(test)" : who.replace(/^#\d+ (?=\/)/, ""))
  const events = [...entries.entries()].filter(([, { what }]) => what !== "turn" && what !== "cut")
  const faults = events.flatMap(([, { what }], i) => isChange(what) ? [i] : []).slice(-lastFaults)
  const visible = events.filter(([, { what }], i) =>
    i >= events.length - shown || isChange(what) || faults.some((fault) => Math.abs(fault - i) <= context)
  )
  const arrivals = new Set(visible.map(([, { sent }]) => sent))
  const hiddenArrivals = new Set(events.flatMap(([, { sent }]) => arrivals.has(sent) ? [] : [sent]))
  const hidden = events.length - visible.length
  const start = hidden === 0 ? "start" : `start; ${hidden} messages and log lines are not shown`
  const steps: Array<Step> = [{ kind: "start", label: start, headline: start, state: [], claims: [] }]
  const messages = new Map<number, Message>()
  const copies: Array<Message> = []
  const bands: Array<Band> = []
  const statuses = new Map<string, string>()
  const halted = new Map<string, Band>()
  for (const [index, entry] of visible) {
    const { millis, sent, text, what, who } = entry
    const [lane, step] = [laneOf(entry), steps.length]
    if (halts.has(what) || revivals.has(what)) {
      const band = halted.get(lane)
      if (band !== undefined) bands.push({ ...band, until: step })
      if (revivals.has(what)) halted.delete(lane)
      else halted.set(lane, { kind: "crash", label: `${lane} ${text}`, lane, from: step, until: undefined })
    }
    if (halts.has(what) || revivals.has(what) || what === "ready") statuses.set(lane, text)
    if (what === "send" && !hiddenArrivals.has(index)) {
      const [, to = "", content = ""] = /^to (.*?): (.*)$/s.exec(text) ?? []
      messages.set(index, {
        from: lane,
        to,
        content,
        origin: step,
        sent: step,
        ended: undefined,
        fate: "inFlight",
        isCopy: false
      })
    }
    const message = sent === undefined ? undefined : messages.get(sent)
    if (message !== undefined) {
      const ended: Message = { ...message, to: lane, ended: step, fate: what === "loss" ? "lost" : "delivered" }
      if (message.ended === undefined) messages.set(sent!, ended)
      else copies.push({ ...ended, isCopy: true })
    }
    const verb = what === "send"
      ? "sends "
      : what === "receive"
      ? "receives "
      : what === "loss"
      ? "does not receive "
      : ""
    const label = `${millis} ms: ${who}${isChange(what) && what !== "link" || verb !== "" ? "" : ":"} ${verb}${text}`
    const state = [...statuses].map(([name, value]) => ({ name, kind: "node" as const, value }))
    steps.push({ kind: kinds[what] ?? "action", label, headline: label, lane, state, claims: [] })
  }
  const all = [...messages.values(), ...copies]
  const lanes = new Set([...steps.flatMap(({ lane }) => lane ?? []), ...all.map(({ to }) => to)])
  return {
    title,
    finding,
    lanes: [...lanes],
    steps,
    messages: all,
    bands: [...bands, ...halted.values()],
    operations: [],
    loop: undefined,
    failsAt: finding === undefined ? undefined : steps.length - 1
  }
}
