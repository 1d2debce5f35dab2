/**
 * The events of a system, as data. An event has every choice that was open, so a list of events determines a run.
 *
 * @since 0.1.0
 */
import { encode } from "../../core/Canonical.js"
import type { NodeId } from "../../core/NodeId.js"
import type { Vocabulary } from "../../core/Protocol.js"
import type { Envelope } from "./SystemModel.js"

/**
 * What a node does in a round. `outcome` is the number of the combination of its choices. `reached` has the positions
 * of its messages that left before it crashed.
 *
 * @since 0.1.0
 * @category models
 */
export type Part =
  | { readonly _tag: "Step"; readonly node: NodeId; readonly outcome: number }
  | { readonly _tag: "Crash"; readonly node: NodeId; readonly outcome: number; readonly reached: ReadonlyArray<number> }
  /** The node crashed before it received anything. */
  | { readonly _tag: "CrashBefore"; readonly node: NodeId }
  | { readonly _tag: "Restart"; readonly node: NodeId; readonly outcome: number }

/**
 * - `Ignore`: a node consumes a message without effect.
 * - `Drop`: a message is lost. If `crashed` names a node, its crash has lost the message, which needs no budget.
 * - `Durable`: the first `frames` writes of a node are reported as durable.
 * - `Crash`: the node crashes. `left` is the number of the resulting disk, which has some of the unfinished writes.
 * - `Stabilise`: the global stabilisation time (GST). `Tick`: the clock advances.
 *
 * @since 0.1.0
 * @category models
 */
export type Event<P extends Vocabulary> =
  | { readonly _tag: "Deliver"; readonly envelope: Envelope<P["message"]>; readonly outcome: number }
  | {
    readonly _tag: "Ignore" | "Drop" | "Duplicate"
    readonly envelope: Envelope<P["message"]>
    /** @since 0.8.0 */
    readonly crashed?: NodeId
  }
  | {
    readonly _tag: "Request"
    readonly client: number
    readonly node: NodeId
    readonly request: P["request"]
    readonly outcome: number
  }
  | { readonly _tag: "Fire"; readonly node: NodeId; readonly timer: P["timer"]; readonly outcome: number }
  | { readonly _tag: "Durable"; readonly node: NodeId; readonly frames: number; readonly outcome: number }
  | { readonly _tag: "Crash"; readonly node: NodeId; readonly left: number }
  | { readonly _tag: "Restart"; readonly node: NodeId; readonly outcome: number }
  | { readonly _tag: "Partition"; readonly cut: number }
  | { readonly _tag: "Heal" | "Stabilise" | "Tick" }
  | { readonly _tag: "Round"; readonly parts: ReadonlyArray<Part> }

/**
 * Returns the name of an event in a trace.
 *
 * @since 0.1.0
 * @category rendering
 */
export const describe = <P extends Vocabulary>(event: Event<P>): string => {
  switch (event._tag) {
    case "Deliver":
      return `deliver ${envelope(event.envelope)}${choice(event.outcome)}`
    case "Ignore":
    case "Drop":
    case "Duplicate":
      return event.crashed === undefined
        ? `${event._tag.toLowerCase()} ${envelope(event.envelope)}`
        : `lose ${envelope(event.envelope)} in the crash of ${event.crashed}`
    case "Request":
      return `request of client ${event.client} at ${event.node} ${encode(event.request)}${choice(event.outcome)}`
    case "Fire":
      return `timer ${encode(event.timer)} of ${event.node}${choice(event.outcome)}`
    case "Durable":
      return `durable ${event.node}${event.frames === 1 ? "" : ` ${event.frames} frames`}${choice(event.outcome)}`
    case "Crash":
      return `crash ${event.node}${event.left === 0 ? "" : ` with ${event.left} frames`}`
    case "Restart":
      return `restart ${event.node}${choice(event.outcome)}`
    case "Partition":
      return `partition ${event.cut}`
    case "Heal":
    case "Stabilise":
    case "Tick":
      return event._tag.toLowerCase()
    case "Round":
      return `round${event.parts.map(part).join("")}`
  }
}

/**
 * Returns the kind of an event: what happens, and the name of the message or timer, such as `deliver Vote`.
 *
 * @since 0.2.0
 * @category rendering
 */
export const kindOf = <P extends Vocabulary>(event: Event<P>): string => {
  switch (event._tag) {
    case "Deliver":
    case "Ignore":
    case "Drop":
    case "Duplicate":
      return `${"crashed" in event ? "lose" : event._tag.toLowerCase()} ${nameOf(event.envelope.message)}`
    case "Fire":
      return `timer ${nameOf(event.timer)}`
    default:
      return event._tag.toLowerCase()
  }
}

/**
 * Returns the name of a message or a timer: the text itself, its `_tag`, or the name of the first item of a list.
 *
 * @since 0.2.0
 * @category rendering
 */
export const nameOf = (value: unknown): string => {
  if (typeof value === "string") return value
  if (Array.isArray(value)) return nameOf(value[0])
  return typeof value === "object" && value !== null && "_tag" in value ? String(value._tag) : encode(value)
}

const envelope = <M>({ from, message, to }: Envelope<M>): string => `${from} -> ${to} ${encode(message)}`

const choice = (outcome: number): string => outcome === 0 ? "" : ` (choice ${outcome})`

const part = (of: Part): string => {
  switch (of._tag) {
    case "Step":
      return of.outcome === 0 ? "" : `, ${of.node}${choice(of.outcome)}`
    case "Crash":
      return `, crash ${of.node} after messages ${encode(of.reached)}${choice(of.outcome)}`
    case "CrashBefore":
      return `, crash ${of.node}`
    case "Restart":
      return `, restart ${of.node}${choice(of.outcome)}`
  }
}
