/**
 * The connection of this actor system to the one on another node.
 *
 * ```
 * asker    -> Ask                     the other node asks the actor locally
 *          <- Answer
 *          -> Withdraw                the asker no longer waits
 * watcher  -> Watch                   repeated until Watching or Ended arrives
 *          <- Watching
 *          <- Ended                   repeated until Unwatch arrives
 *          -> Unwatch
 * any node -> Listing, <- Listed      the registered actors: see `Directory`
 *          -> Over                    the received message belongs to a session that has ended
 *          -> Meaning, <- Unknown     how the bytes of a message class are encoded: see `MessageSchemas`
 * ```
 *
 * Every frame belongs to a session. Each side identifies it by its own number, which no other session ever had. A
 * session ends for both sides when one of them declares the other lost or starts again. Asks and watches then end with
 * `NodeLost`, and later frames of the old session are dropped. Sequence numbers only grow within a session, so repeated
 * and reordered frames are dropped as well.
 */
import * as Effect from "effect/Effect"
import type * as Exit from "effect/Exit"
import { TransientMap } from "../../../core/internal/TransientMap.js"
import type { NodeId } from "../../../core/NodeId.js"
import type { Endpoint } from "../../../network/Network.js"
import type { Address, Reason } from "../../DeathWatch.js"
import { onLeave } from "../actorFiber.js"
import type { Cell } from "../Cell.js"
import { Ask, type Watcher } from "../Envelope.js"
import { RemoteAsker } from "../fiber.js"
import { stop } from "../Lifecycle.js"
import { endAsk } from "../MailboxSlowPath.js"
import type { SystemImpl } from "../SystemImpl.js"
import type { Tagged } from "../types.js"
import { reading } from "./addressCodec.js"
import type { Detector } from "./Detector.js"
import { Directory } from "./Directory.js"
import type { Envelope, Frame, Of, Payload, Stop } from "./frames.js"
import { MessageSchemas, schemaOf, type SenderSchema, type Written } from "./messageCodec.js"
import { readOutcome, readReason, writeOutcome, writeReason } from "./outcomes.js"
import type { RemoteNode } from "./RemoteRef.js"

/** The first version of the network protocol in which nodes send descriptions of their encodings. */
const declaring = 4
/** The first version in which nodes send the changes of their listings. */
const current = 5

/** A watch of this node on an actor of the other. */
interface Watch {
  readonly frame: Of<"Watch">
  readonly address: Address
  readonly watcher: Watcher
  isSure: boolean
}

/** A watch of the other node on an actor of this one. */
interface Watched {
  readonly cell: Cell | undefined
  readonly watcher: Watcher
  ended: Reason | undefined
}

export interface Sent {
  readonly path: string
  readonly incarnation: number
  readonly message: Written
}

/** What all peers of a node share. `Remote` implements it. */
export interface Host {
  readonly system: SystemImpl
  readonly endpoint: Endpoint<Envelope>
  readonly detector: Detector
  /** The interval in milliseconds at which missing connections are checked. */
  readonly lookMillis: number
  /** Returns the receiving actor and the decoded message, or the reason why the message became a dead letter. */
  open(
    from: NodeId,
    sent: Sent,
    senderSchema: SenderSchema | undefined
  ): { readonly cell: Cell; readonly message: Tagged } | Reason
  /** Reports a message to a terminated actor, or from a session that has ended, as a dead letter. */
  refuse(sent: Sent): void
}

export class Peer implements RemoteNode {
  private session: number
  /** The session number of the other side, or 0 before its first frame. */
  private theirs = 0
  /** The last session number of the other side that has ended. */
  private over = 0
  private sent = 0
  private heard = 0
  /** Whether the failure detector watches the node. */
  private isAttended = false
  private isAwaitingLink = false
  private readonly asks = new TransientMap<number, Ask>()
  private readonly asked = new TransientMap<number, RemoteAsker>()
  private readonly watches = new Map<number, Watch>()
  private readonly watchIds = new Map<Watcher, number>()
  private readonly watched = new Map<number, Watched>()
  readonly directory: Directory
  private readonly schemas: MessageSchemas

  constructor(private readonly remote: Host, readonly node: NodeId) {
    this.session = remote.system.nextNumber()
    this.directory = new Directory(remote, this)
    this.schemas = new MessageSchemas((frame) => this.send(frame))
  }

  get isReachable(): boolean {
    return this.remote.endpoint.reachable(this.node)
  }

  get isCurrent(): boolean {
    return (this.remote.endpoint.peer?.(this.node)?.protocol ?? 0) >= current
  }

  send(frame: Frame): void {
    this.attend()
    const { session, theirs } = this
    this.remote.endpoint.send(this.node, { session, to: theirs, sequence: ++this.sent, frame })
  }

  /**
   * Sends a frame that contains an encoded message, with a description of its encoding if the other node understands
   * it.
   */
  sendPayload(message: Tagged, frame: Payload): void {
    const { endpoint } = this.remote
    const isUnderstood = (endpoint.peer?.(this.node)?.protocol ?? 0) >= declaring
    if (isUnderstood) this.schemas.sendPayload(schemaOf(message), frame)
    else this.send(frame)
  }

  private attend(): void {
    if (this.isAttended) return
    this.isAttended = true
    this.remote.detector.watch(this.node)
  }

  // ---- from this node

  ask(address: Address, ask: Ask, message: Written): void {
    const id = this.remote.system.nextNumber()
    this.asks.set(id, ask)
    onLeave(ask, () => {
      if (!this.asks.delete(id)) return
      ask.deadlines.remove(ask)
      this.send({ _tag: "Withdraw", id })
    })
    const { incarnation, path } = address
    this.sendPayload(ask.message, { _tag: "Ask", id, path, incarnation, millis: ask.deadlines.millis, message })
  }

  watch(address: Address, watcher: Watcher, stop: Stop): void {
    const { incarnation, path } = address
    const frame: Of<"Watch"> = { _tag: "Watch", id: this.remote.system.nextNumber(), path, incarnation, stop }
    this.watches.set(frame.id, { frame, address, watcher, isSure: false })
    this.watchIds.set(watcher, frame.id)
    this.send(frame)
  }

  unwatch(watcher: Watcher): boolean {
    const id = this.watchIds.get(watcher)
    if (id === undefined) return false
    this.forget(id, watcher)
    this.send({ _tag: "Unwatch", id })
    return true
  }

  private forget(id: number, watcher: Watcher): void {
    this.watches.delete(id)
    this.watchIds.delete(watcher)
  }

  /** Waits until the other node is reachable, and then repeats everything that may have been lost. */
  awaitLink(): void {
    if (this.isAwaitingLink) return
    this.isAwaitingLink = true
    const look = Effect.map(Effect.sleep(this.remote.lookMillis), () => this.isReachable)
    this.remote.system.background(Effect.map(Effect.repeat(look, { until: (isReachable) => isReachable }), () => {
      this.isAwaitingLink = false
      this.directory.release()
      this.repeat()
    }))
  }

  /** Repeats all frames that may have been lost. */
  repeat(): void {
    if (!this.isReachable) return this.awaitLink()
    this.directory.repeat()
    for (const { frame, isSure } of this.watches.values()) if (!isSure) this.send(frame)
    for (const [id, { ended }] of this.watched) {
      if (ended !== undefined) this.send({ _tag: "Ended", id, reason: writeReason(ended) })
    }
  }

  /** Ends the session, and all asks and watches that depend on the other node. */
  lose(): void {
    if (this.theirs !== 0) this.over = this.theirs
    this.theirs = 0
    this.heard = 0
    this.sent = 0
    this.session = this.remote.system.nextNumber()
    this.isAttended = false
    this.remote.detector.forget(this.node)
    this.directory.lose()
    this.schemas.lose()
    const asks = [...this.asks.values()]
    const watches = [...this.watches.values()]
    for (const asker of this.asked.values()) asker.leave()
    for (const { cell, watcher } of this.watched.values()) cell?.watchers?.delete(watcher)
    for (const all of [this.asks, this.asked, this.watches, this.watchIds, this.watched]) all.clear()
    const reason: Reason = { _tag: "NodeLost" }
    for (const ask of asks) endAsk(ask, reason)
    for (const { address, watcher } of watches) watcher({ address, reason })
  }

  // ---- from the other node

  receive({ frame, sequence, session, to }: Envelope): void {
    if (frame._tag === "Over") {
      if (frame.session === this.session) this.lose()
      return
    }
    if ((to !== 0 && to !== this.session) || session === this.over) {
      const payload = frame._tag === "Meant" ? frame.frame : frame
      if (payload._tag === "Tell" || payload._tag === "Ask") this.remote.refuse(payload)
      return this.send({ _tag: "Over", session })
    }
    if (session !== this.theirs) {
      if (this.theirs !== 0) this.lose() // the other side started again
      this.theirs = session
      this.heard = 0
      this.directory.repeat()
    }
    if (sequence <= this.heard) return
    this.heard = sequence
    this.attend()
    this.handle(frame)
  }

  /**
   * Handles a frame with an encoded message. `senderSchema` describes the sender's encoding. Nodes of Synod 0.1.0 do not
   * send it.
   */
  private receivePayload(frame: Payload, senderSchema?: SenderSchema): void {
    switch (frame._tag) {
      case "Tell": {
        const opened = this.remote.open(this.node, frame, senderSchema)
        if ("cell" in opened) opened.cell.tell(opened.message)
        return
      }
      case "Ask":
        return this.onAsk(frame, senderSchema)
      case "Answer": {
        const ask = this.asks.get(frame.id)
        if (ask === undefined) return // the answer is too late
        this.asks.delete(frame.id)
        const read = () => readOutcome(ask.message, ask.target.address, frame.outcome, senderSchema)
        ask.end(reading(this.remote.system, read))
      }
    }
  }

  private handle(frame: Exclude<Frame, Of<"Over">>): void {
    switch (frame._tag) {
      case "Tell":
      case "Ask":
      case "Answer":
        return this.receivePayload(frame)
      case "Meant":
        return this.receivePayload(frame.frame, this.schemas.senderSchema(frame.as))
      case "Meaning":
        return this.schemas.learn(frame)
      case "Unknown":
        return this.schemas.repeat(frame.of)
      case "Withdraw": {
        const asker = this.asked.get(frame.id)
        this.asked.delete(frame.id)
        return asker?.leave()
      }
      case "Watch":
        return this.onWatch(frame)
      case "Watching": {
        const watch = this.watches.get(frame.id)
        if (watch !== undefined) watch.isSure = true
        return
      }
      case "Ended": {
        const watch = this.watches.get(frame.id)
        this.send({ _tag: "Unwatch", id: frame.id })
        if (watch === undefined) return
        this.forget(frame.id, watch.watcher)
        return watch.watcher({ address: watch.address, reason: readReason(frame.reason) })
      }
      case "Unwatch": {
        const watched = this.watched.get(frame.id)
        this.watched.delete(frame.id)
        watched?.cell?.watchers?.delete(watched.watcher)
        return
      }
      case "Changes":
      case "Listing":
        return this.directory.receive(frame)
      case "Listed":
        return this.directory.confirm(frame.version)
      case "Detect":
        return this.remote.detector.receive(this.node, frame.message)
    }
  }

  private onAsk(frame: Of<"Ask">, senderSchema: SenderSchema | undefined): void {
    const { id, millis } = frame
    const opened = this.remote.open(this.node, frame, senderSchema)
    if (!("cell" in opened)) {
      return this.send({ _tag: "Answer", id, outcome: { _tag: "Terminated", reason: writeReason(opened) } })
    }
    const { cell, message } = opened
    const asker = new RemoteAsker()
    this.asked.set(id, asker)
    const { deadlines, now } = this.remote.system.deadlinesOf(millis)
    cell.ask(
      new Ask(cell, message, (exit) => this.answer(id, message, exit, senderSchema), asker, deadlines, now + millis)
    )
  }

  private answer(
    id: number,
    request: Tagged,
    exit: Exit.Exit<unknown, unknown>,
    senderSchema: SenderSchema | undefined
  ): void {
    if (!this.asked.delete(id)) return // the asker no longer waits
    const outcome = writeOutcome(request, exit)
    if (outcome === undefined) return
    const answer: Of<"Answer"> = { _tag: "Answer", id, outcome }
    const isShared = senderSchema === undefined || senderSchema.as === schemaOf(request).of
    if (isShared) this.send(answer)
    else this.sendPayload(request, answer)
  }

  private onWatch(frame: Of<"Watch">): void {
    const { id } = frame
    const watched = this.watched.get(id) ?? this.beginWatch(frame)
    if (watched.ended === undefined) this.send({ _tag: "Watching", id })
    else this.send({ _tag: "Ended", id, reason: writeReason(watched.ended) })
  }

  private beginWatch(frame: Of<"Watch">): Watched {
    const { id } = frame
    const cell = this.remote.system.find(frame)
    const watched: Watched = {
      cell,
      watcher: ({ reason }) => {
        watched.ended = reason
        this.send({ _tag: "Ended", id, reason: writeReason(reason) })
      },
      ended: cell === undefined ? { _tag: "NotFound" } : undefined
    }
    this.watched.set(id, watched)
    if (cell === undefined) return watched
    ;(cell.watchers ??= new Set()).add(watched.watcher)
    if (frame.stop !== "no") stop(cell, frame.stop === "own" ? cell.options.shutdownMillis : frame.stop)
    return watched
  }
}
