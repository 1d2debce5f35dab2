/**
 * The connection of this actor system to the one on another node. It runs `protocols/actor-session/Session`, and gives
 * its events to the parts that know about actors: `Tells`, `Asks`, `Arrivals`, `Watchers`, `Directory` and
 * `Transit`.
 *
 * It numbers the frames that it sends. Within a session it drops a frame whose number is not the highest so far, so
 * that repeated and reordered frames count as lost.
 */
import * as Effect from "effect/Effect"
import type * as Tracer from "effect/Tracer"
import type { NodeId } from "../../../core/NodeId.js"
import { requestId } from "../../../core/Protocol.js"
import { type Effect as StepEffect, Recorder } from "../../../core/Recorder.js"
import * as Spans from "../../../fibers/Spans.js"
import type { Endpoint } from "../../../network/Network.js"
import { creditOf } from "../../../protocols/actor-session/Credits.js"
import * as Session from "../../../protocols/actor-session/Session.js"
import type { Event, Message, Request, SessionTypes, State } from "../../../protocols/actor-session/Types.js"
import type { Address } from "../../DeathWatch.js"
import type { Ask, Watcher } from "../Envelope.js"
import type { Tagged, Verdict } from "../types.js"
import { Arrivals, type Origin, Refusal } from "./Arrivals.js"
import { Asks } from "./Asks.js"
import { Burst } from "./Burst.js"
import type { Detector } from "./Detector.js"
import { Directory } from "./Directory.js"
import type { Envelope, Frame, Payload, Stop } from "./frames.js"
import { type Host, type Link, windows } from "./Link.js"
import { MessageSchemas } from "./messageCodec.js"
import { type Addressee, overflow, unreachable } from "./Obstacle.js"
import { Receipts } from "./Receipts.js"
import type { RemoteNode } from "./RemoteRef.js"
import { Tells } from "./Tells.js"
import { Transit } from "./Transit.js"
import { Watchers } from "./Watchers.js"
import { type Content, fromWire, type OnDrop, type Parcel, toWire } from "./wire.js"

const session = Session.protocol<Content>(windows)
const anyRequest = requestId(0, 0) // no request has a reply

/** While the session opens, senders wait above the first size, and messages are dropped above the second. */
const busyBytes = 1024 * 1024
const maxQueuedBytes = 32 * 1024 * 1024
/** What a waiting frame takes in addition to its encoded messages. */
const frameBytes = 256
/** How often a missing link is polled. Later it is checked at each heartbeat. */
const linkLooks = 200
/** The looks between two `Hello` frames while something waits for the session. */
const helloLooks = 4

/** An envelope of this node. The network does not encode `parcel`, and returns it if it drops the envelope. */
export interface Outgoing extends Envelope {
  readonly parcel?: Parcel | undefined
}

export interface PeerHost extends Host {
  readonly endpoint: Endpoint<Outgoing>
  readonly detector: Detector
  /** Called after a session has ended, or the attempt to open one. */
  onClosed(peer: Peer, hasLeft: boolean): void
}

export class Peer implements Link, RemoteNode {
  readonly schemas = new MessageSchemas((frame) => this.send(frame))
  /** The number of frames that have arrived in sessions. */
  signs = 0
  /** Whether a session is open, or something waits for one. The failure detector then watches the node. */
  isAttended = false
  /** Whether told messages wait for the session to open. */
  hasQueuedTells = false
  private state: State<Content>
  private readonly out = new Recorder<SessionTypes<Content>>(() => 0)
  private sent = 0
  /** The number of the last frame that has arrived, and the other side's session at that time. */
  private heard = 0
  private heardIn = 0
  private queuedBytes = 0
  private looksLeft = 0
  private readonly burst = new Burst(this)
  readonly tells: Tells
  readonly arrivals = new Arrivals(this)
  private readonly asks = new Asks(this, this.arrivals)
  private readonly watchers = new Watchers(this, this.arrivals)
  private readonly receipts = new Receipts(() => this.send({ _tag: "Receipt", heard: this.heard }))
  readonly directory: Directory
  readonly transit: Transit

  constructor(readonly host: PeerHost, readonly node: NodeId) {
    const { system } = host
    this.tells = new Tells(this)
    this.transit = new Transit(this, this.tells, this.asks)
    this.directory = new Directory(host, this)
    this.state = session.start({ id: system.node, nodes: [system.node, node] }, system.nextNumber(), this.out)
    this.perform()
  }

  get isOpen(): boolean {
    return this.state.theirs !== 0
  }

  get isLinked(): boolean {
    return this.host.endpoint.reachable(this.node)
  }

  get isReachable(): boolean {
    return this.isOpen && this.isLinked
  }

  get isInterrupted(): boolean {
    if (!this.isOpen || this.isLinked) return false
    const { endpoint } = this.host
    return endpoint.isAbsent?.(this.node) !== true && endpoint.isRunning?.(this.node) !== false
  }

  get isResponsive(): boolean {
    const { detector, endpoint } = this.host
    return this.isLinked && (!detector.isSuspected(this.node) || endpoint.isRunning?.(this.node) === true)
  }

  get isBusy(): boolean {
    if (this.burst.isWaiting && this.isLinked) return true
    if (!this.isOpen) return this.queuedBytes > busyBytes && this.isLinked
    if (!this.isInterrupted) return this.host.endpoint.isBusy?.(this.node, this.onDrain) === true
    this.awaitLink()
    return true
  }

  // ---- from this node

  tell(to: Addressee, message: Tagged): Verdict {
    return this.tells.tell(to, message)
  }

  offer(to: Addressee, message: Tagged): Effect.Effect<void> | undefined {
    return this.tells.offer(to, message)
  }

  ask(to: Addressee, ask: Ask): void {
    this.asks.ask(to, ask)
  }

  watch(address: Address, watcher: Watcher, stop: Stop): void {
    this.watchers.watch(address, watcher, stop)
    if (!this.isLinked) this.awaitLink()
  }

  unwatch(watcher: Watcher): boolean {
    return this.watchers.unwatch(watcher)
  }

  creditOf(lane: number): number {
    return creditOf(windows, this.state, lane)
  }

  isSubscriber(to: Addressee): boolean {
    return to.isSubscriber === true || this.directory.relays.has(to.address.incarnation)
  }

  send(frame: Frame): void {
    this.request({ _tag: "Send", data: { frame } })
  }

  sendPayload(
    message: Tagged,
    payload: Payload,
    span: Tracer.AnySpan | undefined,
    onDrop: OnDrop
  ): void {
    const as = this.schemas.introduce(message)
    const frame: Frame = span === undefined
      ? { _tag: "Meant", as, frame: payload }
      : { _tag: "Traced", as, trace: Spans.toTrace(span), frame: payload }
    if (this.isOpen || payload._tag === "Answer") return this.request({ _tag: "Send", data: { frame, onDrop } })
    if (this.queuedBytes > maxQueuedBytes) return onDrop(overflow)
    this.queue(payload.message.bytes, payload._tag === "Tell")
    this.request({ _tag: "Send", data: { frame, onDrop } })
  }

  request(request: Request<Content>): void {
    this.tells.flush()
    if (request._tag === "Tell" && !this.isOpen && request.data.frame._tag === "Tells") {
      this.queue(request.data.frame.messages.bytes, true)
    }
    if (!this.burst.holds(request)) this.step(request)
  }

  step(request: Request<Content>): void {
    this.state = session.onRequest(this.state, anyRequest, request, this.out)
    if (this.state.queue !== undefined) this.attend()
    this.perform()
  }

  /** Sends the messages that wait for their batch, and those of other nodes. */
  flush(): void {
    this.transit.flush()
    this.tells.flush()
    this.burst.takeAll((request) => this.step(request))
  }

  /** Repeats what may have been lost, or says hello. Without a session, no message waits for a connection. */
  repeat(): void {
    if (this.isLinked) {
      this.directory.release()
      // during a burst, most watches without a confirmation are still on their way
      if (!this.isOpen || !this.burst.isWaiting) this.request({ _tag: "Repeat" })
      this.directory.repeat()
      this.receipts.repeat()
    } else if (!this.isOpen && this.queuedBytes > 0) this.request({ _tag: "Lose" })
    this.onDrain()
  }

  /** Repeats as soon as the other node can be reached. */
  awaitLink(): void {
    this.looksLeft = linkLooks
    this.host.poll(this.look)
  }

  private readonly look = (): boolean => {
    if (!this.isLinked) {
      if (this.isOpen && !this.isInterrupted) this.onDrain() // the node has ended, so its senders wait no longer
      return --this.looksLeft > 0
    }
    this.repeat()
    return false
  }

  readonly onDrain = (): void => {
    this.transit.advance()
    this.asks.retry()
    this.tells.admitAll()
  }

  private queue(bytes: Uint8Array, isTold: boolean): void {
    this.queuedBytes += bytes.length + frameBytes
    this.hasQueuedTells ||= isTold
  }

  private attend(): void {
    if (this.isAttended) return
    this.isAttended = true
    this.host.detector.watch(this.node)
    if (this.isOpen) return
    let looks = 0
    this.host.poll(() => {
      if (this.isOpen || !this.isAttended) return false
      if (++looks % helloLooks === 0) this.repeat()
      return looks < linkLooks
    })
  }

  // ---- the effects of the protocol

  private perform(): void {
    const { out } = this
    // the protocol counts its own numbers, and no later peer for this node may begin with one of them
    for (const own of out.records) this.host.system.incarnations = Math.max(this.host.system.incarnations, own)
    // an effect may cause another step, so the recorder is cleared first
    const [first] = out.effects
    const others = out.effects.length > 1 ? out.effects.slice(1) : undefined
    out.clear()
    if (first !== undefined) this.apply(first)
    if (others !== undefined) { for (const effect of others) this.apply(effect) }
  }

  private apply(effect: StepEffect<SessionTypes<Content>>): void {
    if (effect._tag === "Send") this.transmit(effect.message)
    else if (effect._tag === "Emit") this.onEvent(effect.event)
  }

  private transmit(message: Message<Content>): void {
    const { frame, session, to } = message
    const sequence = ++this.sent
    const parcel = frame._tag === "Data" || frame._tag === "Tells" ? frame.data : undefined
    this.host.endpoint.send(this.node, { session, to, sequence, frame: toWire(frame, this.heard), parcel })
    if (parcel !== undefined && parcel.isDropped !== true) this.receipts.onSent(sequence, parcel)
  }

  private onEvent(event: Event<Content>): void {
    switch (event._tag) {
      case "Received":
        return this.handle(event.data.frame)
      case "Told":
        return this.handle(event.data.frame)
      case "Credited":
        this.transit.repay(event.lane)
        return this.tells.admit(event.lane)
      case "Opened":
        return this.onOpened()
      case "Closed":
        return this.onClosed(event.hasLeft)
      case "Refused":
        return this.arrivals.refuse(event.data.frame)
      case "Unsent":
        return event.data.onDrop?.(unreachable)
      case "Watched":
        return this.watchers.onWatched(event.id, event.target)
      case "Unwatched":
        return this.watchers.onUnwatched(event.id)
      case "Notified":
        return this.watchers.onNotified(event.id, event.reason)
    }
  }

  private onOpened(): void {
    this.queuedBytes = 0
    this.hasQueuedTells = false
    this.attend()
    this.burst.schedule()
    this.directory.repeat()
    this.transit.advance()
    this.tells.admitAll()
  }

  private onClosed(hasLeft: boolean): void {
    this.queuedBytes = 0
    this.hasQueuedTells = false
    this.isAttended = false
    this.host.detector.forget(this.node)
    const unsent: Array<number> = []
    this.burst.takeAll((request) => {
      if ("data" in request) request.data.onDrop?.(unreachable)
      else if (request._tag === "Watch") unsent.push(request.id)
    })
    const { arrivals, asks, directory, receipts, schemas, tells, transit } = this
    for (const part of [schemas, receipts, arrivals, directory, transit, tells, asks]) part.lose()
    this.host.onClosed(this, hasLeft)
    for (const id of unsent) this.watchers.onNotified(id, undefined)
  }

  // ---- from the other node

  receive({ frame, sequence, session: theirs, to }: Envelope): void {
    if (theirs === this.heardIn && sequence <= this.heard) return
    this.tells.flush()
    if (frame._tag === "Goodbye" && theirs === this.state.theirs && to === this.state.own) {
      this.receipts.onGoodbye(frame.heard)
    }
    this.state = session.onMessage(this.state, this.node, { session: theirs, to, frame: fromWire(frame) }, this.out)
    if (theirs === this.state.theirs) {
      this.heardIn = theirs
      this.heard = sequence
      this.signs++
      if (frame._tag === "Credit") this.tells.silence.end() // unlike a heartbeat, it shows that both directions work
    }
    this.perform()
    // the two directions of a connection open at different times
    if (to === 0 && !this.isLinked) this.awaitLink()
  }

  private handle(frame: Frame): void {
    this.receipts.onReceived(frame)
    switch (frame._tag) {
      case "Receipt":
        this.tells.silence.end()
        return this.receipts.confirm(frame.heard)
      case "Tells":
        return this.arrivals.deliverBatch(frame)
      case "Answer":
        return this.asks.onAnswer(frame, undefined)
      case "Meant":
        return this.handlePayload(frame.frame, { senderSchema: this.schemas.senderSchema(frame.as), trace: undefined })
      case "Traced":
        return this.handlePayload(frame.frame, {
          senderSchema: this.schemas.senderSchema(frame.as),
          trace: frame.trace
        })
      case "Meaning":
        return this.schemas.learn(frame)
      case "Unknown":
        return this.schemas.repeat(frame.of)
      case "Withdraw":
        return this.asks.onWithdraw(frame.id)
      case "Changes":
        return this.directory.receive(frame)
      case "Listed":
        return this.directory.confirm(frame.number)
      case "Detect":
        return this.host.detector.receive(this.node, frame.message)
      case "Handover":
        return this.host.system.virtual?.receive(this.node, frame.message)
      case "Sync":
        this.arrivals.flush()
        return this.send({ _tag: "Synced", number: frame.number })
      case "Synced":
        return this.host.system.virtual?.onSynced(this.node, frame.number)
      case "LastVote":
        return this.host.system.virtual?.onLastVote()
    }
  }

  private handlePayload(frame: Payload, origin: Origin): void {
    switch (frame._tag) {
      case "Tell": {
        for (const opened of this.arrivals.open(frame, origin)) {
          if (!(opened instanceof Refusal)) this.arrivals.deliver(opened.cell, opened.message)
        }
        return
      }
      case "Ask":
        return this.asks.onAsk(frame, origin)
      case "Answer":
        return this.asks.onAnswer(frame, origin.senderSchema)
    }
  }
}
