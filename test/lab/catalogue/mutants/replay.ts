/**
 * Runs a trace of the checker twice more: by `lab/model/Transitions` on plain systems, and by a simple driver made of
 * the protocol, core's Recorder, core's Gate and the fold of records, which the production driver uses too. The
 * canonical encodings of all three must be equal after every event.
 */
import { expect } from "@effect/vitest"
import { encode } from "synod/core/Canonical"
import { Gate } from "synod/core/Gate"
import type { NodeId } from "synod/core/NodeId"
import type { Outbox, Protocol, Vocabulary } from "synod/core/Protocol"
import { emptyDurable, requestId } from "synod/core/Protocol"
import type { Effect } from "synod/core/Recorder"
import { Recorder } from "synod/core/Recorder"
import type { Event, Part } from "synod/lab/model/Event"
import { describe } from "synod/lab/model/Event"
import type { System, SystemModel } from "synod/lab/model/SystemModel"
import { protocolOf } from "synod/lab/model/SystemModel"
import * as Transitions from "synod/lab/model/Transitions"
import { keyOf } from "../../model/twin.js"

interface Step<S> {
  readonly event: string | undefined
  readonly state: S
}

/** One node of the plain driver. */
class Node<P extends Vocabulary> {
  state: P["state"] | undefined
  durable: P["durable"]
  readonly sent: Array<{ readonly to: NodeId; readonly message: P["message"] }> = []
  private gate = new Gate<Effect<P>>()
  private frames: Array<ReadonlyArray<P["record"]>> = []
  private flushed = 0
  /** Timers that were armed or cancelled in this round. */
  private readonly touched = new Set<string>()
  /** What the next step chooses: no model here chooses twice in one. */
  choice = 0
  private readonly recorder = new Recorder<P>(() => this.choice)

  constructor(
    readonly id: NodeId,
    private readonly nodes: ReadonlyArray<NodeId>,
    readonly protocol: Protocol<P>,
    private readonly isDelayed: boolean
  ) {
    this.durable = emptyDurable(protocol)
  }

  start(): void {
    this.gate = new Gate()
    this.frames = []
    this.flushed = 0
    this.take((_, out) => this.protocol.start({ id: this.id, nodes: this.nodes }, this.durable, out))
  }

  take(call: (state: P["state"], out: Outbox<P>) => P["state"] | undefined): void {
    const { recorder } = this
    recorder.clear()
    this.state = call(this.state, recorder) ?? this.state
    const { afterRecord, effects, records } = recorder
    const frame = records.slice()
    let isWritten = frame.length === 0
    const write = () => {
      isWritten = true
      this.gate.write()
      this.frames.push(frame)
    }
    const leaving: Array<Effect<P>> = []
    for (const [i, effect] of effects.entries()) {
      if (!isWritten && afterRecord[i]!) write()
      if ("gated" in effect && effect.gated && !this.gate.isOpen) this.gate.hold(effect)
      else leaving.push(effect)
    }
    if (!isWritten) write()
    leaving.forEach((effect) => this.leave(effect))
    if (!this.isDelayed && frame.length > 0) this.flush(1)
  }

  flush(count: number): void {
    this.keep(count)
    this.flushed += count
    this.gate.release(this.flushed, (effect) => this.leave(effect))
    this.take((state, out) => this.protocol.onDurable?.(state, this.durable, out))
  }

  /** What a crash leaves on the disk. */
  crash(left: number): void {
    this.keep(left)
    this.state = undefined
  }

  private keep(count: number): void {
    for (const record of this.frames.splice(0, count).flat()) {
      this.durable = this.protocol.durable!.fold(this.durable, record)
    }
  }

  private leave(effect: Effect<P>): void {
    if (effect._tag === "Send") this.sent.push({ to: effect.to, message: effect.message })
    if (effect._tag === "SetTimer" || effect._tag === "CancelTimer") this.touched.add(encode(effect.timer))
  }

  /**
   * A round: all that was sent to the node, by sender and encoding, and then the timers that were armed before and are
   * as they were.
   */
  round(system: System<P, unknown>, part: Part): void {
    const { up, timers } = system.nodes[this.nodes.indexOf(this.id)]!
    if (part._tag === "Restart") return this.start()
    if (part._tag === "CrashBefore") return this.crash(0)
    if (!up) return
    this.choice = part.outcome
    this.touched.clear()
    const inbox = system.network.filter(({ to }) => to === this.id).toSorted((a, b) =>
      this.nodes.indexOf(a.from) - this.nodes.indexOf(b.from) || (encode(a) < encode(b) ? -1 : 1)
    )
    for (const { from, message } of inbox) {
      this.take((state, out) => this.protocol.onMessage(state, from, message, out))
    }
    for (const timer of timers) {
      if (!this.touched.has(encode(timer))) this.take((state, out) => this.protocol.onTimer?.(state, timer, out))
    }
    if (part._tag !== "Crash") return
    this.sent.length = 0 // some of it got out: `Transitions` knows which
    this.crash(0)
  }
}

/** Drives the nodes by one event of the model. */
const drive = <P extends Vocabulary>(
  nodes: ReadonlyMap<NodeId, Node<P>>,
  event: Event<P>,
  before: System<P, unknown>
): void => {
  const of = (id: NodeId) => nodes.get(id)!
  const protocol = (id: NodeId) => of(id).protocol
  if (event._tag === "Fire") of(event.node).choice = event.outcome
  switch (event._tag) {
    case "Deliver": {
      const { from, message, to } = event.envelope
      return of(to).take((state, out) => protocol(to).onMessage(state, from, message, out))
    }
    case "Request":
      return of(event.node).take((state, out) =>
        protocol(event.node).onRequest?.(
          state,
          requestId(event.client, before.clients[event.client]!.asked),
          event.request,
          out
        )
      )
    case "Fire":
      return of(event.node).take((state, out) => protocol(event.node).onTimer?.(state, event.timer, out))
    case "Durable":
      return of(event.node).flush(event.frames)
    case "Crash":
      return of(event.node).crash(event.left)
    case "Restart":
      return of(event.node).start()
    case "Round":
      return event.parts.forEach((part) => of(part.node).round(before, part))
    case "Ignore":
    case "Drop":
    case "Duplicate":
    case "Stabilise":
    case "Tick":
      return
    default:
      throw new Error(`the plain driver knows no ${event._tag}`)
  }
}

/** Requires that the trace is a run of both, and returns the events of it. */
export const replay = <P extends Vocabulary, H>(
  model: SystemModel<P, H>,
  trace: ReadonlyArray<Step<System<P, H>>>
): ReadonlyArray<Event<P>> => {
  const nodes = new Map(
    model.nodes.map((id) => [id, new Node(id, model.nodes, protocolOf(model, id), model.durability === "delayed")])
  )
  for (const node of nodes.values()) node.start()
  let system = Transitions.initial(model).find((one) => keyOf(model, one) === keyOf(model, trace[0]!.state))!
  expect(system).toBeDefined()
  return trace.slice(1).map(({ event: name, state }) => {
    const before = system
    const allowed = Transitions.successors(model, before).filter(({ event }) => describe(event) === name)
    const next = allowed.find(({ after }) => keyOf(model, after) === keyOf(model, state))
    expect(next, name).toBeDefined()
    const { event } = next!
    system = Transitions.apply(model, before, event)
    expect(keyOf(model, system)).toBe(keyOf(model, state))
    for (const node of nodes.values()) node.sent.length = 0
    drive(nodes, event, before)
    for (const [i, local] of state.nodes.entries()) {
      const node = nodes.get(model.nodes[i]!)!
      expect(encode([node.state, node.durable])).toBe(encode([local.state, local.durable]))
      // what it said is under way
      for (const { message, to } of node.sent) {
        expect(state.network.map((one) => encode([one.from, one.to, one.message]))).toContain(
          encode([node.id, to, message])
        )
      }
    }
    return event
  })
}
