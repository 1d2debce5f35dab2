/**
 * The outbox that all drivers use: a buffer that a handler fills and the driver drains in call order. It is reused for
 * each step.
 *
 * @since 0.1.0
 */
import type { NodeId } from "./NodeId.js"
import type { Immediate, Millis, Outbox, RequestId, Vocabulary } from "./Protocol.js"

/**
 * An effect of a handler. `gated` effects pass the durability gate.
 *
 * @since 0.1.0
 * @category models
 */
export type Effect<P extends Vocabulary> =
  | { readonly _tag: "Send"; readonly to: NodeId; readonly message: P["message"]; readonly gated: boolean }
  | { readonly _tag: "Reply"; readonly id: RequestId; readonly reply: P["reply"]; readonly gated: boolean }
  | { readonly _tag: "Emit"; readonly event: P["event"]; readonly gated: boolean }
  | { readonly _tag: "SetTimer"; readonly timer: P["timer"]; readonly min: Millis; readonly max: Millis }
  // the same shape as SetTimer, because drivers read millions of tags
  | { readonly _tag: "CancelTimer"; readonly timer: P["timer"]; readonly min: 0; readonly max: 0 }

/**
 * Collects the effects of a step. It is a class, because V8 may move a literal with functions to its old space, and
 * then its node is not collected early.
 */
class Sink<P extends Vocabulary> implements Immediate<P> {
  constructor(
    readonly effects: Array<Effect<P>>,
    readonly records: Array<P["record"]>,
    /** For each effect, whether a record of this step was persisted before it. */
    readonly afterRecord: Array<boolean>,
    private readonly gated: boolean
  ) {}

  protected push(effect: Effect<P>): void {
    this.effects.push(effect)
    this.afterRecord.push(this.records.length > 0)
  }

  send(to: NodeId, message: P["message"]): void {
    this.push({ _tag: "Send", to, message, gated: this.gated })
  }

  reply(id: RequestId, reply: P["reply"]): void {
    this.push({ _tag: "Reply", id, reply, gated: this.gated })
  }

  emit(event: P["event"]): void {
    this.push({ _tag: "Emit", event, gated: this.gated })
  }
}

/**
 * Records the effects of one step. An effect waits for the records that were persisted before it in the same step.
 *
 * @example
 * ```ts
 * import { type Protocol, Recorder } from "synod"
 *
 * type Ping = Protocol.Types<{ state: number; message: "ping" | "pong" }>
 * const step = (ping: Protocol.Protocol<Ping>, from: Parameters<typeof ping.onMessage>[1]) => {
 *   const out = new Recorder.Recorder<Ping>(() => 0) // every choice is the benign one
 *   const state = ping.onMessage(0, from, "ping", out)
 *   return { state, effects: out.effects } // what a driver would do
 * }
 * ```
 *
 * @since 0.1.0
 * @category models
 */
export class Recorder<P extends Vocabulary> extends Sink<P> implements Outbox<P> {
  readonly now: Immediate<P> = new Sink(this.effects, this.records, this.afterRecord, false)

  constructor(private readonly draw: (n: number, label: string) => number) {
    super([], [], [], true)
  }

  persist(record: P["record"]): void {
    this.records.push(record)
  }

  setTimer(timer: P["timer"], min: Millis, max: Millis = min): void {
    this.push({ _tag: "SetTimer", timer, min, max: max < min ? min : max })
  }

  cancelTimer(timer: P["timer"]): void {
    this.push({ _tag: "CancelTimer", timer, min: 0, max: 0 })
  }

  choose(n: number, label: string): number {
    return n <= 1 ? 0 : this.draw(n, label)
  }

  /** Whether the step had no effects. */
  get isEmpty(): boolean {
    return this.effects.length === 0 && this.records.length === 0
  }

  /**
   * Clears the recorder. It pops the elements, because a step has few effects, and setting an array's length calls the
   * runtime and frees its memory (a tenth of a simulation's time, measured).
   */
  clear(): void {
    while (this.effects.length > 0) {
      this.effects.pop()
      this.afterRecord.pop()
    }
    while (this.records.length > 0) this.records.pop()
  }
}

/**
 * Applies an effect to another outbox. Transformers use it to pass on the effects of the inner protocol.
 *
 * @example
 * ```ts
 * import { type Protocol, Recorder } from "synod"
 *
 * // a node that handles messages and sends none
 * const mute = <P extends Protocol.Vocabulary>(inner: Protocol.Protocol<P>): Protocol.Protocol<P> => ({
 *   ...inner,
 *   onMessage: (state, from, message, out) => {
 *     const recorder = new Recorder.Recorder<P>((n, label) => out.choose(n, label))
 *     const next = inner.onMessage(state, from, message, recorder)
 *     for (const record of recorder.records) out.persist(record)
 *     for (const effect of recorder.effects) if (effect._tag !== "Send") Recorder.perform(effect, out)
 *     return next
 *   }
 * })
 * ```
 *
 * @since 0.1.0
 * @category performing
 */
export const perform = <P extends Vocabulary>(effect: Effect<P>, out: Outbox<P>): void => {
  switch (effect._tag) {
    case "Send":
      return (effect.gated ? out : out.now).send(effect.to, effect.message)
    case "Reply":
      return (effect.gated ? out : out.now).reply(effect.id, effect.reply)
    case "Emit":
      return (effect.gated ? out : out.now).emit(effect.event)
    case "SetTimer":
      return out.setTimer(effect.timer, effect.min, effect.max)
    case "CancelTimer":
      return out.cancelTimer(effect.timer)
  }
}
