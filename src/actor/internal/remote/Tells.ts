/**
 * The messages that this node tells the actors of another. A sender that can wait does so while the actor's lane has no
 * credit, or the link is busy. Senders to one actor continue in the order of their arrival. A publisher does not
 * wait for a node that has stopped answering (see `Silence`).
 *
 * A burst of messages of one class to one actor leaves in batches, so that the address, the step of the protocol and
 * the frame are paid once for each batch. The first messages of a burst leave at once, because their sender may compute
 * for a long time before it lets other code run.
 */
import * as Effect from "effect/Effect"
import type * as Tracer from "effect/Tracer"
import * as Microtask from "../../../fibers/Microtask.js"
import * as Spans from "../../../fibers/Spans.js"
import { type Codec, Writer } from "../../../network/Codec.js"
import { spanOf } from "../Tracing.js"
import type { Tagged, Verdict } from "../types.js"
import { locationOf } from "./addressCodec.js"
import type { Link } from "./Link.js"
import { codecFor, Routed, Sealed, write, type Written } from "./messageCodec.js"
import { type Addressee, type Obstacle, unencodable, unreachable } from "./Obstacle.js"
import { Silence } from "./Silence.js"

const unbatched = 32
const batchMessages = 256
const batchBytes = 16_384

interface Batch {
  readonly to: Addressee
  readonly Class: unknown
  readonly codec: Codec<unknown>
  readonly span: Tracer.AnySpan | undefined
  readonly as: number
  /** Maximum number of messages. */
  readonly room: number
  readonly messages: Array<Tagged>
}

interface Sender {
  readonly to: Addressee
  readonly message: Tagged
  readonly span: Tracer.AnySpan | undefined
  readonly resume: () => void
}

export class Tells {
  /** The waiting senders, by the incarnation of their actor. */
  private readonly lanes = new Map<number, Set<Sender>>()
  private batch: Batch | undefined = undefined
  /** The encoded messages of the batch. */
  private writer = new Writer()
  /** The bytes of all batches so far. */
  private encodedBytes = 0
  /** The number of messages since other code last ran. */
  private burst = 0
  /** The number of messages that still leave at once. It is renewed after a short burst. */
  private singles = unbatched
  private readonly maxBytes: number
  readonly silence: Silence

  constructor(private readonly link: Link) {
    this.maxBytes = Math.min(batchBytes, (link.host.maxMessageBytes ?? Infinity) / 4)
    this.silence = new Silence(link, () => this.admitPublishers())
  }

  /** Sends a message without credit. */
  tell(to: Addressee, message: Tagged, span = this.spanOf(message)): Verdict {
    const { link } = this
    const { system } = link.host
    if (!link.isLinked) return unreachable.dropTell(system, to, message)
    let written: Written
    try {
      written = write(message)
    } catch (error) {
      return unencodable(error).dropTell(system, to, message)
    }
    let verdict: Verdict = "enqueued"
    const { incarnation, path } = locationOf(to.address, link.node)
    link.sendPayload(message, { _tag: "Tell", path, incarnation, message: written }, span, (obstacle) => {
      verdict = obstacle.dropTell(system, to, message)
    })
    return verdict
  }

  /** Sends a message with credit. Returns an Effect if the sender has to wait. */
  offer(to: Addressee, message: Tagged): Effect.Effect<void> | undefined {
    const span = this.spanOf(message)
    const lane = to.address.incarnation
    if ((this.lanes.size === 0 || !this.lanes.has(lane)) && this.sendOrSkip(to, message, span)) return undefined
    return Microtask.callback<void>((resume) => {
      const sender = { to, message, span, resume: () => resume(Effect.void) }
      const senders = this.lanes.get(lane) ?? new Set()
      this.lanes.set(lane, senders.add(sender))
      if (this.link.isSubscriber(to)) this.silence.watch(lane)
      this.admit(lane) // there may be credit: Effect may have run other fibers in between
      return Effect.sync(() => {
        if (senders.delete(sender) && senders.size === 0) this.lanes.delete(lane)
      })
    })
  }

  /** Sends the message of a third node in its lane, even if the lane has no credit or the link is busy. */
  pass(to: Addressee, message: Sealed): void {
    const { batch } = this
    if (batch?.as !== message.schema.of || batch.messages[0]?._tag !== message._tag) this.flush()
    this.send(to, message, this.spanOf(message), false)
  }

  /** Sends a message in its lane without waiting. The receiver keeps it until the mailbox has room. */
  push(to: Addressee, message: Tagged): void {
    this.send(to, message, this.spanOf(message), false)
  }

  /** Lets the senders continue whose actors have moved. */
  divert(): void {
    for (const lane of Array.from(this.lanes.keys())) this.admit(lane)
  }

  /** Lets the senders of a lane continue, as far as they can. */
  admit(lane: number): void {
    const senders = this.lanes.get(lane)
    if (senders === undefined) return
    const before = senders.size
    // a step of the session may call this method again, so the lane is not listed meanwhile
    this.lanes.delete(lane)
    for (const sender of senders) {
      if (sender.to.divert?.(sender.message) === true || this.sendOrSkip(sender.to, sender.message, sender.span)) {
        senders.delete(sender)
        sender.resume()
      } else if (!this.silence.isSilent) break
    }
    if (senders.size > 0) this.lanes.set(lane, senders)
    if (senders.size < before) this.flush()
  }

  /** Called when the link may have room. A lane that was served goes to the end, so that the lanes take turns. */
  admitAll(): void {
    for (const lane of Array.from(this.lanes.keys())) {
      if (this.link.isBusy) return
      this.admit(lane)
    }
  }

  /** Lets the publishers continue that need not wait any longer. Returns whether some still wait. */
  private admitPublishers(): boolean {
    const { lanes, link, silence } = this
    const isPublishing = link.transit.release()
    if (silence.isSilent) { for (const lane of Array.from(lanes.keys())) this.admit(lane) }
    for (const senders of lanes.values()) {
      for (const { to } of senders) if (link.isSubscriber(to)) return true
    }
    return isPublishing
  }

  /** Called when the session ends. */
  lose(): void {
    this.silence.lose()
    const waiting = [...this.lanes.values()]
    this.lanes.clear()
    for (const senders of waiting) {
      for (const { message, resume, to } of senders) {
        if (to.divert?.(message) !== true) unreachable.dropTell(this.link.host.system, to, message)
        resume()
      }
      senders.clear()
    }
  }

  /** Sends the batch. Every other step of the session comes after it. */
  flush(): void {
    const { batch, link, writer } = this
    if (batch === undefined) return
    this.batch = undefined
    const { as, messages, span, to } = batch
    const bytes = writer.finish()
    if (writer.bytes.length > 4 * batchBytes) this.writer = new Writer()
    else writer.reset()
    const [first] = messages
    if (first === undefined) return
    const { incarnation, path } = locationOf(to.address, link.node)
    const count = messages.length
    const trace = span && Spans.toTrace(span)
    const written = { _tag: first._tag, bytes }
    const frame = { _tag: "Tells", position: 0, count, path, incarnation, as, messages: written, trace } as const
    const onDrop = (obstacle: Obstacle): void => {
      for (const message of messages) obstacle.dropTell(link.host.system, to, message)
    }
    link.request({ _tag: "Tell", lane: incarnation, count, data: { frame, onDrop } })
  }

  private spanOf(message: Tagged): Tracer.AnySpan | undefined {
    return this.link.host.system.isTraced ? spanOf(message) : undefined
  }

  /** Like `send`, but a published message skips the wait for a silent node. */
  private sendOrSkip(to: Addressee, message: Tagged, span: Tracer.AnySpan | undefined): boolean {
    const { link, silence } = this
    if (this.send(to, message, span, message.constructor !== Sealed)) {
      silence.onSent(to.address.incarnation)
      return true
    }
    if (!silence.isSilent || !link.isSubscriber(to)) return false

    silence.watch(to.address.incarnation)
    if (link.isLinked && silence.hasAllowance) {
      const before = this.encodedBytes
      this.send(to, message, span, false)
      this.flush() // the next message must not join this batch, as if it had credit
      silence.spend(this.encodedBytes - before)
      return true
    }
    if (link.isLinked && !silence.isGivenUp) return false
    unreachable.dropTell(link.host.system, to, message)
    return true
  }

  /** Returns false if the sender has to wait. */
  private send(to: Addressee, message: Tagged, span: Tracer.AnySpan | undefined, mayWait: boolean): boolean {
    const { batch, link } = this
    if (batch?.to === to && batch.Class === message.constructor && batch.span === span) return this.add(batch, message)
    this.flush()
    if (mayWait && link.isBusy) return false
    if (!link.isLinked) {
      this.tell(to, message, span)
      return true
    }
    const credit = mayWait ? link.creditOf(to.address.incarnation) : batchMessages
    if (credit <= 0) return false
    const room = this.singles-- > 0 ? 1 : Math.min(credit, batchMessages)
    const as = link.schemas.introduce(message)
    // the next routed message may have another tag or description
    const Class = message.constructor === Routed ? undefined : message.constructor
    this.batch = { to, Class, codec: codecFor(message), span, as, room, messages: [] }
    return this.add(this.batch, message)
  }

  private add(batch: Batch, message: Tagged): boolean {
    const { writer } = this
    if (this.burst++ === 0) this.link.host.soon(this.endBurst)
    const start = writer.skip(4)
    try {
      batch.codec.encode(message, writer)
    } catch (error) {
      writer.truncate(start)
      unencodable(error).dropTell(this.link.host.system, batch.to, message)
      return true
    }
    const isFull = writer.length > this.maxBytes
    if (isFull && start > 0) {
      // a message that is too large for the network must not take others with it
      writer.truncate(start)
      this.flush()
      return this.send(batch.to, message, batch.span, message.constructor !== Sealed)
    }
    writer.patchU32(start, writer.length - start - 4)
    this.encodedBytes += writer.length - start
    if (batch.messages.push(message) === batch.room || isFull) this.flush()
    return true
  }

  private readonly endBurst = (): void => {
    if (this.burst < unbatched) this.singles = unbatched
    this.burst = 0
    this.flush()
  }
}
