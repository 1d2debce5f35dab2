/**
 * Formats traces as logs with vector clocks, for ShiViz (bestchai.bitbucket.io/shiviz).
 *
 * A file begins with the regular expression that parses its lines and an empty line, as ShiViz expects for uploads.
 * Each node is a host, whose clock increases by one with each of its events. A delivery merges the clock that the
 * sender had after the step in which it sent the message. Events that concern all nodes, or none, belong to the host
 * `world`.
 *
 * @since 0.1.0
 */
import type { Trace } from "./Trace.js"

/**
 * The regular expression that parses a line.
 *
 * @since 0.1.0
 * @category constants
 */
export const parser = "(?<host>\\S*) (?<clock>{[^}]*}) (?<event>.*)"

type Clock = ReadonlyMap<string, number>

/**
 * Returns the trace as a log that ShiViz can show.
 *
 * @since 0.1.0
 * @category rendering
 */
export const toShiViz = (trace: Trace): string => {
  const hosts = hostsOf(trace.lanes)
  const clocks = new Map<string, Clock>()
  /** The clock of each lane after each step. */
  const after: Array<Map<string, Clock>> = []
  const lines: Array<string> = []
  for (const [i, step] of trace.steps.entries()) {
    const heard = trace.messages.filter(({ ended, fate }) => ended === i && fate === "delivered")
    const lanes = step.lane !== undefined
      ? [step.lane]
      : heard.length > 0 || i === 0
      ? trace.lanes.filter((lane) =>
        i === 0 || heard.some(({ to }) => to === lane) ||
        trace.messages.some(({ from, sent }) => sent === i && from === lane)
      )
      : []
    const now = new Map<string, Clock>()
    for (const lane of lanes.length === 0 ? [undefined] : lanes) {
      const host = lane === undefined ? hosts.world : hosts.of(lane)
      const clock = new Map(clocks.get(host))
      for (const message of heard) if (message.to === lane) merge(clock, after[message.origin]?.get(message.from))
      clock.set(host, (clocks.get(host)?.get(host) ?? 0) + 1)
      clocks.set(host, clock)
      if (lane !== undefined) now.set(lane, clock)
      lines.push(`${host} ${JSON.stringify(Object.fromEntries(clock))} ${onOneLine(step.label)}`)
    }
    after.push(now)
  }
  return `${parser}\n\n${lines.join("\n")}\n`
}

/** Escapes two characters that JSON leaves as they are, but at which a regular expression ends a line. */
const onOneLine = (label: string): string =>
  JSON.stringify(label).slice(1, -1).replace(/[\u2028\u2029]/g, (end) => `\\u${end.charCodeAt(0).toString(16)}`)

const merge = (clock: Map<string, number>, other: Clock | undefined): void => {
  for (const [host, time] of other ?? []) clock.set(host, Math.max(time, clock.get(host) ?? 0))
}

/** Names the hosts: distinct words without spaces. */
const hostsOf = (lanes: ReadonlyArray<string>): { readonly world: string; readonly of: (lane: string) => string } => {
  const taken = new Set<string>()
  const free = (name: string): string => {
    let host = name
    for (let i = 2; taken.has(host); i++) host = `${name}_${i}`
    taken.add(host)
    return host
  }
  const byLane = new Map(lanes.map((lane) => [lane, free(lane.replace(/[\s{}]+/g, "_"))]))
  const world = free("world")
  return { world, of: (lane) => byLane.get(lane) ?? world }
}
