/**
 * Applies an event to one node, with every outcome that its choices allow. The checker caches the results, and the
 * plain transitions call it directly.
 */
import { encode } from "../../../core/Canonical.js"
import { Gate } from "../../../core/Gate.js"
import { nextState } from "../../../core/internal/nextState.js"
import type { NodeId } from "../../../core/NodeId.js"
import type { Millis, NodeContext, Outbox, Protocol, RequestId, Vocabulary } from "../../../core/Protocol.js"
import { emptyDurable, requestId } from "../../../core/Protocol.js"
import type { Effect } from "../../../core/Recorder.js"
import { Recorder } from "../../../core/Recorder.js"
import type { Local, SystemModel, Unfinished } from "../SystemModel.js"
import { isDelayed, protocolOf } from "../SystemModel.js"
import * as Armed from "./Armed.js"
import { ownCopies } from "./Flight.js"
import { mostPermuted, ordersOf } from "./orders.js"

/** How one node takes its steps. */
export interface Stepping<P extends Vocabulary> {
  readonly protocol: Protocol<P>
  readonly context: NodeContext
  readonly isDelayed: boolean
  readonly isForgetful: boolean
  readonly isCondensed?: boolean
  /** Whether the node gives requests ids of its own, as a running node does. */
  readonly numbersRequests?: boolean
  /** On a network that is a set, equal waiting messages are kept once. */
  readonly isSet: boolean
  /** The length of a tick in milliseconds, if timers have deadlines. */
  readonly tick: number | undefined
  /** Whether time is synchronous. */
  readonly isInRounds?: boolean
  /** Called for a write of a protocol without `durable`. */
  readonly onLostWrite?: () => void
  /** Called if a round has too many messages or timers to try all their orders. */
  readonly onUntriedOrder?: () => void
  /** Returns equal texts for equal values. Defaults to the canonical encoding. */
  readonly encode?: (value: unknown) => string
  /** Called for each timer that is set. */
  readonly onSetTimer?: (timer: P["timer"], min: Millis, max: Millis) => void
}

/** What a node sends to the network, its clients or the world. */
export type Leaving<P extends Vocabulary> =
  | { readonly _tag: "Send"; readonly to: NodeId; readonly message: P["message"] }
  | { readonly _tag: "Emit"; readonly event: P["event"] }

/** The range with which a timer was set. */
export interface Delay<P extends Vocabulary> {
  readonly timer: P["timer"]
  readonly min: Millis
  readonly max: Millis
}

/** The node after an event, and what it sent, in order. */
export interface Outcome<P extends Vocabulary> {
  readonly local: Local<P>
  readonly leaves: ReadonlyArray<Leaving<P>>
  readonly replies: ReadonlyArray<{ readonly id: RequestId; readonly reply: P["reply"] }>
  /** The state is the same, and the outbox is empty. */
  readonly isIgnored: boolean
  /** The encodings of the timers that were set again before they had fired. */
  readonly restarted?: ReadonlyArray<string>
  /** The timers that were set, in order. */
  readonly delays?: ReadonlyArray<Delay<P>>
}

/** Maximum number of outcomes of one event. */
const maxOutcomes = 10_000

/**
 * Maximum number of steps of one event at one node. Several steps occur for `onDurable` with atomic durability, and for
 * timers of 0 ms in a round.
 */
const maxSteps = 1_000

export const steppingOf = <P extends Vocabulary, H>(model: SystemModel<P, H>, id: NodeId): Stepping<P> => ({
  protocol: protocolOf(model, id),
  context: { id, nodes: model.nodes },
  isDelayed: isDelayed(model),
  isCondensed: model.isCondensed === true,
  numbersRequests: model.clients.length > 0 && model.isCondensed !== true,
  isForgetful: model.forgetful.includes(id),
  isSet: model.network.kind === "set",
  tick: model.time.kind === "partiallySynchronous" ? model.time.tick : undefined,
  isInRounds: model.time.kind === "synchronous"
})

/** A node that was never started. */
export const unborn = <P extends Vocabulary>({ isForgetful, numbersRequests, protocol }: Stepping<P>): Local<P> => ({
  up: false,
  state: undefined,
  timers: [],
  durable: emptyDurable(protocol),
  written: isForgetful ? [] : undefined,
  ...numbersRequests === true && { requests: { next: requestId(1, 0), open: [] } }
})

// ---- events of a node

export const starts = <P extends Vocabulary>(of: Stepping<P>, before: Local<P>): ReadonlyArray<Outcome<P>> => {
  const booting: Local<P> = {
    up: true,
    state: undefined,
    timers: [],
    durable: before.durable,
    written: before.written,
    deadlines: of.tick === undefined ? undefined : [],
    ...before.requests && { requests: before.requests }
  }
  return outcomes(of, booting, [], (run) => {
    run.step((_, out) => of.protocol.start(of.context, before.durable, out))
    // the others send the messages of the first round now, and so may an adversary
    if (of.isInRounds === true) run.endBatch((timer) => mayIdle(of, run.local, timer))
  })
}

export const deliveries = <P extends Vocabulary>(
  of: Stepping<P>,
  before: Local<P>,
  from: NodeId,
  message: P["message"]
): ReadonlyArray<Outcome<P>> =>
  outcomes(of, before, [], (run) => run.step((state, out) => of.protocol.onMessage(state, from, message, out)))

/** `id` is that under which the client waits. The replies of all outcomes have such ids. */
export const requests = <P extends Vocabulary>(
  of: Stepping<P>,
  before: Local<P>,
  id: RequestId,
  request: P["request"]
): ReadonlyArray<Outcome<P>> => {
  const { requests } = before
  const own = requests?.next ?? id
  const asked: Local<P> = requests === undefined ? before : {
    ...before,
    requests: { next: requestId(incarnationOf(own), own % 2 ** 32 + 1), open: [...requests.open, [own, id]] }
  }
  return outcomes(
    of,
    asked,
    [],
    (run) => run.step((state, out) => nextState(of.protocol.onRequest?.(state, own, request, out), state))
  )
}

const incarnationOf = (id: RequestId): number => Math.floor(id / 2 ** 32)

export const firings = <P extends Vocabulary>(
  of: Stepping<P>,
  before: Local<P>,
  timer: P["timer"]
): ReadonlyArray<Outcome<P>> => outcomes(of, before, [], (run) => run.fire(timer))

/** Whether a timer can fire without any effect. An adversary stays silent in this way. */
const mayIdle = <P extends Vocabulary>(of: Stepping<P>, before: Local<P>, timer: P["timer"]): boolean =>
  firings(of, before, timer).some(({ leaves, local }) => leaves.length === 0 && isSame(before, local))

/** Whether a node has the very same state and disk, and the same timers. */
const isSame = <P extends Vocabulary>(before: Local<P>, after: Local<P>): boolean =>
  before.state === after.state && before.durable === after.durable &&
  encode([before.timers, before.endOfBatch]) === encode([after.timers, after.endOfBatch])

/** Returns the number of frames that were written and not reported. */
export const frames = <P extends Vocabulary>({ unfinished }: Local<P>): number =>
  unfinished?.filter(({ _tag }) => _tag === "Frame").length ?? 0

/** Reports the first `count` frames as durable. What waited for them leaves, and then the protocol is informed. */
export const flushes = <P extends Vocabulary>(
  of: Stepping<P>,
  before: Local<P>,
  count: number
): ReadonlyArray<Outcome<P>> => {
  const released: Array<Effect<P>> = []
  gateOf(before).release(count, (effect) => released.push(effect))
  const { local, rest } = synced(of, before, count)
  const after: Local<P> = { ...local, unfinished: rest.length === 0 ? undefined : rest }
  return outcomes(
    of,
    after,
    released,
    (run) => run.step((state, out) => nextState(of.protocol.onDurable?.(state, after.durable, out), state))
  )
}

/**
 * Returns the possible states after a crash: the disk has any prefix of the unfinished frames, or, for a node that may
 * forget, any prefix of everything that it ever wrote.
 */
export const crashes = <P extends Vocabulary>(of: Stepping<P>, before: Local<P>): ReadonlyArray<Local<P>> => {
  const requests = before.requests && { next: requestId(incarnationOf(before.requests.next) + 1, 0), open: [] }
  const down = { up: false, state: undefined, timers: [], ...requests && { requests } }
  if (!of.isForgetful) {
    return Array.from({ length: frames(before) + 1 }, (_, count) => ({
      ...down,
      durable: synced(of, before, count).local.durable
    }))
  }
  const { written = [] } = synced(of, before, frames(before)).local
  return Array.from({ length: written.length + 1 }, (_, count) => {
    const kept = written.slice(0, count)
    return { ...down, durable: fold(of, emptyDurable(of.protocol), kept.flat()), written: kept }
  })
}

/**
 * A synchronous round: every message, then every timer that was set before and still is, then those of 0 ms. The
 * outcomes of the given order come first. Another order of messages or timers adds only outcomes that differ.
 */
export const rounds = <P extends Vocabulary>(
  of: Stepping<P>,
  before: Local<P>,
  inbox: ReadonlyArray<{ readonly from: NodeId; readonly message: P["message"] }>
): ReadonlyArray<Outcome<P>> => {
  const inOrder = (messages: typeof inbox, timers: ReadonlyArray<P["timer"]>) =>
    outcomes(of, before, [], (run) => {
      for (const { from, message } of messages) {
        run.step((state, out) => of.protocol.onMessage(state, from, message, out))
      }
      for (const timer of timers) {
        if (!run.hasArmed(timer) && Armed.has(run.local.timers, timer)) run.fire(timer)
      }
      run.endBatch(() => true)
    })
  if (Math.max(inbox.length, before.timers.length) > mostPermuted) of.onUntriedOrder?.()
  const [first, ...others] = ordersOf(inbox).flatMap((messages) =>
    ordersOf(before.timers).map((timers) => inOrder(messages, timers))
  )
  if (others.length === 0) return first!

  const text = of.encode ?? encode
  const keyOf = ({ leaves, local, replies }: Outcome<P>): string => {
    const sends = leaves.filter(({ _tag }) => _tag === "Send").map((send) => text(send))
    return text([local, sends.toSorted(), leaves.filter(({ _tag }) => _tag === "Emit"), replies])
  }
  const seen = new Set(first!.map(keyOf))
  const found = [...first!]
  for (const outcome of others.flat()) {
    const key = keyOf(outcome)
    if (!seen.has(key)) found.push(outcome)
    seen.add(key)
  }
  return found
}

// ---- steps

/** Runs a script once for every combination of its choices, in the order of the choices. */
const outcomes = <P extends Vocabulary>(
  of: Stepping<P>,
  before: Local<P>,
  released: ReadonlyArray<Effect<P>>,
  script: (run: NodeRun<P>) => void
): ReadonlyArray<Outcome<P>> => {
  const results: Array<Outcome<P>> = []
  const tape: Array<number> = []
  for (;;) {
    const widths: Array<number> = []
    const run = new NodeRun(of, before, (n) => {
      if (!Number.isFinite(n)) throw new RangeError(`choose takes the number of alternatives, but got ${String(n)}`)
      const at = widths.push(n) - 1
      return tape[at] ?? 0
    })
    for (const effect of released) run.leave(effect)
    script(run)
    results.push(run.outcome(before))
    if (results.length > maxOutcomes) {
      throw new RangeError(`a step of ${of.protocol.name} has more than ${maxOutcomes} outcomes`)
    }
    // the next combination: increases the last choice that can grow, and resets those after it
    tape.length = widths.length
    let at = widths.length - 1
    while (at >= 0 && (tape[at] ?? 0) + 1 >= widths[at]!) at--
    if (at < 0) return results
    tape[at] = (tape[at] ?? 0) + 1
    tape.length = at + 1
  }
}

const tooLate = (): never => {
  throw new RangeError(
    "a handler has used its outbox after it has returned, so the check misses that effect: set a timer instead"
  )
}

/** Every effect of a `Recorder` passes one of these methods. */
const closed = { push: tooLate, persist: tooLate }

/** A node while it takes steps. */
class NodeRun<P extends Vocabulary> {
  private readonly recorder: Recorder<P>
  private readonly leaves: Array<Leaving<P>> = []
  private readonly replies: Array<{ readonly id: RequestId; readonly reply: P["reply"] }> = []
  private readonly armed = new Set<string>()
  private readonly restarted: Array<string> = []
  private readonly delays: Array<Delay<P>> = []
  private isTouched = false
  private taken = 0
  /** The timers that were set before the event, and have not fired in it. */
  private waiting: ReadonlyArray<P["timer"]>

  constructor(private readonly of: Stepping<P>, public local: Local<P>, draw: (n: number) => number) {
    this.recorder = new Recorder<P>(draw)
    this.waiting = local.timers
  }

  hasArmed(timer: P["timer"]): boolean {
    return this.armed.has(encode(timer))
  }

  fire(timer: P["timer"]): void {
    this.local = Armed.disarm(this.local, timer)
    this.waiting = this.local.timers
    this.step((state, out) => nextState(this.of.protocol.onTimer?.(state, timer, out), state))
  }

  /** Fires the chosen timers of 0 ms, each until it is no longer set or has fired without effect. */
  endBatch(isChosen: (timer: P["timer"]) => boolean): void {
    const idle: Array<P["timer"]> = []
    for (;;) {
      const before = this.local
      const at = before.endOfBatch?.findIndex((timer) => !Armed.has(idle, timer) && isChosen(timer)) ?? -1
      if (at < 0) return
      const timer = before.endOfBatch![at]
      const sent = this.leaves.length
      this.fire(timer)
      if (this.leaves.length === sent && isSame(before, this.local)) idle.push(timer)
    }
  }

  step(call: (state: P["state"], out: Outbox<P>) => P["state"]): void {
    const { of, recorder } = this
    this.take(call)
    // what a step writes is durable with it, until nothing more is written
    for (let isWritten = recorder.records.length > 0; isWritten && !of.isDelayed;) {
      const { onDurable } = of.protocol
      if (onDurable === undefined) return
      const { durable } = this.local
      this.take((state, out) => onDurable(state, durable, out))
      isWritten = recorder.records.length > 0
    }
  }

  private take(call: (state: P["state"], out: Outbox<P>) => P["state"]): void {
    if (++this.taken > maxSteps) throw new RangeError(`${this.of.protocol.name}: an event leads to ${maxSteps} steps`)
    const { recorder } = this
    recorder.clear()
    const state = call(this.local.state, recorder)
    this.local = { ...this.local, state }
    this.isTouched ||= !recorder.isEmpty
    this.interpret()
  }

  /** Applies effects in call order. Those after a record of this step wait for its frame. */
  private interpret(): void {
    const { afterRecord, effects, records } = this.recorder
    const gate = gateOf(this.local)
    let isFramed = records.length === 0
    for (const [i, effect] of effects.entries()) {
      if (!isFramed && afterRecord[i]!) {
        this.write(gate, records.slice())
        isFramed = true
      }
      if (effect._tag === "SetTimer") this.setTimer(effect.timer, effect.min, effect.max)
      else if (effect._tag === "CancelTimer") this.local = Armed.disarm(this.local, effect.timer)
      else if (!gate.isOpen && (effect.gated || this.isOwn(effect))) this.hold(gate, effect)
      else this.leave(effect)
    }
    if (!isFramed) this.write(gate, records.slice())
  }

  /** A message of a node to itself always waits for the disk, and each copy arrives. */
  private isOwn(effect: Effect<P>): boolean {
    return effect._tag === "Send" && effect.to === this.of.context.id && this.of.isCondensed !== true
  }

  private setTimer(timer: P["timer"], min: Millis, max: Millis): void {
    const key = encode(timer)
    if (!this.armed.has(key) && Armed.has(this.waiting, timer)) this.restarted.push(key)
    this.armed.add(key)
    this.delays.push({ timer, min, max })
    this.of.onSetTimer?.(timer, min, max)
    this.local = Armed.arm(this.local, timer, min, max, this.of.tick)
  }

  private write(gate: Gate<Effect<P>>, records: ReadonlyArray<P["record"]>): void {
    const { local, of } = this
    if (of.protocol.durable === undefined) of.onLostWrite?.()
    if (of.isDelayed) {
      gate.write()
      this.local = { ...local, unfinished: [...local.unfinished ?? [], { _tag: "Frame", records }] }
    } else this.local = report(of, local, [records])
  }

  private hold(gate: Gate<Effect<P>>, effect: Effect<P>): void {
    const held: Unfinished<P> = { _tag: "Held", effect }
    const { unfinished = [] } = this.local
    if (this.of.isSet && effect._tag === "Send") {
      const copies = unfinished.filter((other) =>
        other._tag === "Held" && other.effect._tag === "Send" && other.effect.to === effect.to &&
        encode(other) === encode(held)
      )
      if (copies.length >= (this.isOwn(effect) ? ownCopies : 1)) return
    }
    gate.hold(effect)
    this.local = { ...this.local, unfinished: [...unfinished, held] }
  }

  leave(effect: Effect<P>): void {
    if (effect._tag === "Send") this.leaves.push({ _tag: "Send", to: effect.to, message: effect.message })
    else if (effect._tag === "Emit") this.leaves.push({ _tag: "Emit", event: effect.event })
    else if (effect._tag === "Reply") this.reply(effect.id, effect.reply)
  }

  /** Drops a reply to a request that this node does not have. The checker refuses an id that is no number. */
  private reply(id: RequestId, reply: P["reply"]): void {
    const { requests } = this.local
    if (requests === undefined || typeof id !== "number") return void this.replies.push({ id, reply })
    const at = requests.open.findIndex(([own]) => own === id)
    if (at < 0) return
    this.replies.push({ id: requests.open[at]![1], reply })
    this.local = { ...this.local, requests: { ...requests, open: requests.open.toSpliced(at, 1) } }
  }

  /** Ends the steps, and closes their outbox. */
  outcome(before: Local<P>): Outcome<P> {
    Object.assign(this.recorder, closed)
    Object.assign(this.recorder.now, closed)
    return {
      local: this.local,
      leaves: this.leaves,
      replies: this.replies,
      isIgnored: this.local.state === before.state && !this.isTouched,
      restarted: this.restarted,
      delays: this.delays
    }
  }
}

/** The gate for the unfinished writes of a node. */
const gateOf = <P extends Vocabulary>({ unfinished }: Local<P>): Gate<Effect<P>> => {
  const gate = new Gate<Effect<P>>()
  for (const one of unfinished ?? []) {
    if (one._tag === "Frame") gate.write()
    else gate.hold(one.effect)
  }
  return gate
}

/**
 * Returns the node when its first `count` frames are on disk, and the effects that still wait. The gate releases those
 * in between.
 */
const synced = <P extends Vocabulary>(
  of: Stepping<P>,
  before: Local<P>,
  count: number
): { readonly local: Local<P>; readonly rest: ReadonlyArray<Unfinished<P>> } => {
  const { unfinished = [] } = before
  const done: Array<ReadonlyArray<P["record"]>> = []
  let at = 0
  while (at < unfinished.length) {
    const one = unfinished[at]!
    if (one._tag === "Frame") {
      if (done.length === count) break
      done.push(one.records)
    }
    at++
  }
  return { local: report(of, before, done), rest: unfinished.slice(at) }
}

const report = <P extends Vocabulary>(
  of: Stepping<P>,
  local: Local<P>,
  written: ReadonlyArray<ReadonlyArray<P["record"]>>
): Local<P> => ({
  ...local,
  durable: fold(of, local.durable, written.flat()),
  written: of.isForgetful ? [...local.written ?? [], ...written] : undefined
})

const fold = <P extends Vocabulary>(
  { protocol }: Stepping<P>,
  durable: P["durable"],
  records: ReadonlyArray<P["record"]>
): P["durable"] =>
  protocol.durable === undefined
    ? durable
    : records.reduce<P["durable"]>((before, record) => protocol.durable?.fold(before, record), durable)
