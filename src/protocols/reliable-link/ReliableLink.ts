/**
 * A transformer that gives a protocol reliable links: each message arrives once and in order, over a network that
 * loses, repeats and reorders.
 *
 * Guarantee: the messages from one node to another arrive as a prefix of those sent, each once and in the order of
 * sending. If both nodes stay up, and a message that is sent again and again arrives eventually, all messages arrive.
 * Model: asynchronous, fair-loss links, crash-stop. A node that restarts without its numbers cannot communicate with
 * the others: `Recoverable` keeps them on disk.
 * Message flow: numbered Data -> Ack of all numbers up to one. A timer resends what was not acknowledged. A message
 * that arrives too early is dropped, and arrives again.
 * Non-goals: order between different senders; a limit on messages to a peer that is gone. At most `window` messages to
 * each peer are in flight, and the others wait here.
 * Source: Cerf and Kahn, "A protocol for packet network intercommunication", 1974; as a transformer: the ordered
 * reliable link of Stateright.
 *
 * @since 0.1.0
 */
import { nextState } from "../../core/internal/nextState.js"
import type { NodeId } from "../../core/NodeId.js"
import type { Millis, Outbox, Protocol, Vocabulary } from "../../core/Protocol.js"
import { perform, Recorder } from "../../core/Recorder.js"

/**
 * `number` counts the messages from one node to another, from 0. `next` is the first missing number. This also applies
 * to messages of a node to itself, because a crash can lose them.
 *
 * @since 0.1.0
 * @category models
 */
export type Message<M> =
  | { readonly _tag: "Data"; readonly number: number; readonly payload: M }
  | { readonly _tag: "Ack"; readonly next: number }

/**
 * A timer of the link, or of the inner protocol.
 *
 * @since 0.1.0
 * @category models
 */
export type Timer<T> =
  | { readonly _tag: "Resend" }
  | { readonly _tag: "Inner"; readonly timer: T }

/**
 * The messages that were not acknowledged. The first one has the number `from`.
 *
 * @since 0.1.0
 * @category models
 */
export interface Outgoing<M> {
  readonly from: number
  readonly waiting: ReadonlyArray<M>
}

/**
 * `expected` is the next number of each sender.
 *
 * @since 0.1.0
 * @category models
 */
export interface State<P extends Vocabulary> {
  readonly inner: P["state"]
  readonly outgoing: ReadonlyMap<NodeId, Outgoing<P["message"]>>
  readonly expected: ReadonlyMap<NodeId, number>
}

/**
 * The vocabulary of a protocol over reliable links.
 *
 * @since 0.1.0
 * @category models
 */
export interface Reliable<P extends Vocabulary> {
  readonly state: State<P>
  readonly message: Message<P["message"]>
  readonly timer: Timer<P["timer"]>
  readonly request: P["request"]
  readonly reply: P["reply"]
  readonly event: P["event"]
  readonly record: P["record"]
  readonly durable: P["durable"]
}

/**
 * `resendInterval` defaults to 100 ms. `window` is the maximum number of messages in flight to one node, and defaults
 * to 64.
 *
 * @since 0.1.0
 * @category models
 */
export interface Options {
  readonly resendInterval?: Millis
  readonly window?: number
}

const defaultInterval = 100
const defaultWindow = 64

/**
 * Puts a protocol on reliable links. Throws a `RangeError` if an option is not positive.
 *
 * @since 0.1.0
 * @category transformers
 */
export const reliable = <P extends Vocabulary>(
  protocol: Protocol<P>,
  { resendInterval = defaultInterval, window = defaultWindow }: Options = {}
): Protocol<Reliable<P>> => {
  for (const [name, value] of Object.entries({ resendInterval, window })) {
    if (!(value > 0)) throw new RangeError(`reliable link: ${name} must be positive, got ${value}`)
  }
  const link = new Link(protocol, resendInterval, window)
  const { durable, onDurable, onRequest, onTimer } = protocol

  return {
    name: protocol.name,
    ...(durable && { durable: { empty: durable.empty, fold: durable.fold } }),
    start: (self, from, out) => {
      const nothing: State<P> = { inner: undefined, outgoing: new Map(), expected: new Map() }
      return link.step(nothing, out, (inner) => protocol.start(self, from, inner))
    },
    onMessage: (state, from, message, out) =>
      message._tag === "Data"
        ? link.onData(state, from, message.number, message.payload, out)
        : link.onAck(state, from, message.next, out),
    onTimer: (state, timer, out) => {
      if (timer._tag === "Inner") {
        return link.step(state, out, (inner) => nextState(onTimer?.(state.inner, timer.timer, inner), state.inner))
      }
      link.sendAgain(state, out)
      return state
    },
    ...(onRequest && {
      onRequest: (state: State<P>, id, request, out) =>
        link.step(state, out, (inner) => onRequest(state.inner, id, request, inner))
    } satisfies Partial<Protocol<Reliable<P>>>),
    ...(onDurable && {
      onDurable: (state: State<P>, written, out) =>
        link.step(state, out, (inner) => onDurable(state.inner, written, inner))
    } satisfies Partial<Protocol<Reliable<P>>>)
  }
}

type Out<P extends Vocabulary> = Outbox<Reliable<P>>
type Inner<P extends Vocabulary> = Recorder<P>

/** Numbers and repeats the messages of a protocol, and gives it those of others once and in order. */
class Link<P extends Vocabulary> {
  constructor(
    private readonly protocol: Protocol<P>,
    private readonly resendInterval: Millis,
    private readonly window: number
  ) {}

  /** Runs a step of the inner protocol, and numbers the messages that it sends. */
  step(state: State<P>, out: Out<P>, run: (inner: Inner<P>) => P["state"]): State<P> {
    const recorder: Inner<P> = new Recorder((n, label) => out.choose(n, label))
    const inner = run(recorder)
    if (inner === state.inner && recorder.isEmpty) return state
    for (const record of recorder.records) out.persist(record)
    const outgoing = new Map(state.outgoing)
    for (const effect of recorder.effects) {
      switch (effect._tag) {
        case "Send": {
          const { message: payload, to } = effect
          const door = effect.gated ? out : out.now
          const { from, waiting } = outgoing.get(to) ?? { from: 0, waiting: [] }
          if (waiting.length < this.window) door.send(to, { _tag: "Data", number: from + waiting.length, payload })
          outgoing.set(to, { from, waiting: [...waiting, payload] })
          break
        }
        case "Reply":
        case "Emit":
          perform<Reliable<P>>(effect, out)
          break
        case "SetTimer":
          out.setTimer({ _tag: "Inner", timer: effect.timer }, effect.min, effect.max)
          break
        case "CancelTimer":
          out.cancelTimer({ _tag: "Inner", timer: effect.timer })
      }
    }
    if (!isWaiting(state.outgoing) && isWaiting(outgoing)) out.setTimer({ _tag: "Resend" }, this.resendInterval)
    return { ...state, inner, outgoing }
  }

  sendAgain({ outgoing }: State<P>, out: Out<P>): void {
    for (const [to, { from, waiting }] of outgoing) {
      for (const [at, payload] of waiting.slice(0, this.window).entries()) {
        out.send(to, { _tag: "Data", number: from + at, payload })
      }
    }
    if (isWaiting(outgoing)) out.setTimer({ _tag: "Resend" }, this.resendInterval)
  }

  onData(state: State<P>, from: NodeId, number: number, payload: P["message"], out: Out<P>): State<P> {
    const expected = state.expected.get(from) ?? 0
    const isNext = number === expected
    if (!isNext && !(number < expected)) return state
    const after = isNext
      ? this.step(
        { ...state, expected: new Map(state.expected).set(from, expected + 1) },
        out,
        (inner) => this.protocol.onMessage(state.inner, from, payload, inner)
      )
      : state
    // after the records of the step, so that an acknowledged message is on disk
    out.send(from, { _tag: "Ack", next: isNext ? expected + 1 : expected })
    return after
  }

  onAck(state: State<P>, from: NodeId, next: number, out: Out<P>): State<P> {
    const before = state.outgoing.get(from)
    if (before === undefined || !(next > before.from && next <= before.from + before.waiting.length)) return state
    const waiting = before.waiting.slice(next - before.from)
    // messages that the window has just admitted
    const begun = this.window - (next - before.from)
    for (const [at, payload] of waiting.slice(0, this.window).entries()) {
      if (at >= begun) out.send(from, { _tag: "Data", number: next + at, payload })
    }
    const outgoing = new Map(state.outgoing).set(from, { from: next, waiting })
    if (!isWaiting(outgoing)) out.cancelTimer({ _tag: "Resend" })
    return { ...state, outgoing }
  }
}

const isWaiting = (outgoing: ReadonlyMap<NodeId, Outgoing<unknown>>): boolean => {
  for (const { waiting } of outgoing.values()) if (waiting.length > 0) return true
  return false
}
