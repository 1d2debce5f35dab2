/**
 * The messages of another node for the actors of this one: their decoding, and their way into the mailboxes. A message
 * for a router or a topic passes it at once, and waits at the actors behind it. So one actor has one queue for a node,
 * and no message overtakes an earlier one that took another path. Each actor decodes with its own class.
 *
 * A message from a thread or for a thread may be meant for a third node. It stays encoded, and goes on by `Transit`.
 */
import * as Cause from "effect/Cause"
import * as Spans from "../../../fibers/Spans.js"
import { Reader } from "../../../network/Codec.js"
import type { Reason } from "../../DeathWatch.js"
import type { Cell } from "../Cell.js"
import { Ask } from "../Envelope.js"
import { READY } from "../Status.js"
import { arrived } from "../Tracing.js"
import type { Tagged } from "../types.js"
import { addressOf, type Location, reading } from "./addressCodec.js"
import { Backlog, deliver, isFull } from "./Backlog.js"
import type { Frame, Of, Payload, Trace } from "./frames.js"
import { type Link, windows } from "./Link.js"
import {
  type AnyClass,
  classOf,
  isForeign,
  read,
  Routed,
  Sealed,
  type SenderSchema,
  type Written
} from "./messageCodec.js"
import { Obstacle, terminated } from "./Obstacle.js"
import { RemoteRef } from "./RemoteRef.js"
import { threadToward } from "./threadNames.js"
import { isVirtual } from "./virtual.js"

/** What a frame says about its messages. */
export interface Origin {
  readonly senderSchema: SenderSchema
  readonly trace: Trace | undefined
}

/** A message that has become a dead letter. */
export class Refusal {
  constructor(readonly reason: Reason) {}
}

/** A decoded message, and the actor that receives it. */
interface Arrival {
  readonly cell: Cell
  readonly message: Tagged
}

/** The class with which a message is decoded. Undefined if its actor has none for it. */
type Reading = AnyClass | typeof Sealed | undefined

export class Arrivals {
  /** On a thread, hears of each message before it is delivered. */
  onArrival: ((to: Cell, message: Tagged) => void) | undefined = undefined
  private readonly backlogs = new Map<Cell, Backlog>()
  /** Counts the sessions. A message that still waits when its session ends has no credit to return. */
  private session = 0
  /** The actor of the last message, which is often that of the next one. */
  private last: Cell | undefined = undefined
  private lastPath = ""

  constructor(private readonly link: Link) {}

  /** Returns the receiving actors with their decoded messages. There is at least one entry. */
  open(frame: Of<"Tell" | "Ask">, origin: Origin): ReadonlyArray<Arrival | Refusal> {
    const { system } = this.link.host
    const cell = this.receiverOf(frame)
    if (cell instanceof Obstacle) {
      this.refuse(frame, cell)
      return [new Refusal(cell.reason)]
    }
    const written = frame.message
    if (cell instanceof RemoteRef) {
      const message = this.decode(cell, Sealed, written, origin, 0, written.bytes.length)
      return [message instanceof Refusal ? message : { cell, message }]
    }
    return reading(system, () => this.route(cell, written, origin, 0, written.bytes.length))
  }

  /** Delivers an ask, or a message that was sent without credit. */
  deliver(cell: Cell, message: Tagged): void {
    if (cell instanceof RemoteRef && (message instanceof Ask ? message.message : message).constructor === Sealed) {
      return cell.transit === undefined ? deliver(cell, message) : cell.transit.deliver(cell, message)
    }
    const mayWait = (this.backlogs.size > 0 && this.backlogs.has(cell)) || (isFull(cell) && cell.status === READY)
    if (mayWait) this.backlogOf(cell).push({ message, settle: undefined })
    else deliver(cell, message)
  }

  /** Delivers messages that were sent with credit. */
  deliverBatch(frame: Of<"Tells">): void {
    const { link, session } = this
    const { system } = link.host
    const cell = this.receiverOf(frame)
    const { largestWindow, leastWindow } = windows
    const capacity = cell instanceof RemoteRef || cell instanceof Obstacle ? 0 : cell.options.mailbox.capacity
    const window = Math.max(leastWindow, Math.min(largestWindow, capacity))
    const settle = (count: number): void => {
      if (session === this.session) link.request({ _tag: "Admit", lane: frame.incarnation, count, window })
    }
    if (cell instanceof Obstacle) {
      this.refuse(frame, cell)
      return settle(frame.count)
    }
    let settled = frame.count
    const origin = { senderSchema: link.schemas.senderSchema(frame.as), trace: frame.trace }
    if (cell instanceof RemoteRef) {
      const messages = this.decodeBatch(cell, Sealed, frame, origin) as ReadonlyArray<Sealed>
      if (cell.transit !== undefined) return cell.transit.offer(cell, messages, () => settle(frame.count))
      for (const message of messages) cell.tell(message)
    } else if (cell.extras?.route === undefined) {
      const Class = classOf(cell.definition.messages, frame.messages._tag)
      for (const message of reading(system, () => this.decodeBatch(cell, Class, frame, origin))) {
        if (!this.offer(cell, message, settle)) settled--
      }
    } else {
      forEachRange(frame, (start, end) => {
        const arrivals = reading(system, () => this.route(cell, frame.messages, origin, start, end))
        if (!this.offerToAll(arrivals, settle)) settled--
      })
    }
    if (settled > 0) settle(settled)
  }

  /** Returns whether the message has entered all mailboxes. Otherwise `settle` is called when it has. */
  private offerToAll(arrivals: ReadonlyArray<Arrival | Refusal>, settle: (count: number) => void): boolean {
    let missing = 1
    const entered = (count: number): void => {
      if ((missing -= count) === 0) settle(1)
    }
    for (const arrival of arrivals) {
      missing++
      if (arrival instanceof Refusal || this.offer(arrival.cell, arrival.message, entered)) missing--
    }
    return --missing === 0
  }

  /** Returns whether the message has entered. Otherwise `settle` is called when it has. */
  private offer(cell: Cell, message: Tagged, settle: (count: number) => void): boolean {
    const isFirst = this.backlogs.size === 0 || !this.backlogs.has(cell)
    const waiting = isFirst ? cell.offer(message) : undefined
    if (isFirst && waiting === undefined) return true
    this.backlogOf(cell).push({ message, settle }, waiting)
    return false
  }

  /** Reports the messages of a frame as dead letters, because their actor or their session has ended. */
  refuse(frame: Frame | Payload, obstacle?: Obstacle): void {
    switch (frame._tag) {
      case "Meant":
      case "Traced":
        return this.refuse(frame.frame)
      case "Tell":
      case "Ask":
        return this.deadLetter(frame, frame.message, obstacle)
      case "Tells":
        return forEachRange(frame, (start, end) => this.deadLetter(frame, partOf(frame.messages, start, end), obstacle))
    }
  }

  /** Called when the session ends. Messages that have arrived are still delivered. */
  lose(): void {
    this.session++
    this.last = undefined
    if (this.link.host.isThreadLink) this.flush()
  }

  /** Adds the waiting messages to their mailboxes. When their sender has ended or moved, nothing may overtake them. */
  flush(): void {
    for (const backlog of this.backlogs.values()) backlog.flush()
  }

  /** Returns a running actor of this node, or the ref of an actor to which this node passes messages on. */
  find(location: Location): Cell | undefined {
    const { last } = this
    if (
      last?.incarnation === location.incarnation && last.terminated === undefined && this.lastPath === location.path
    ) {
      return last
    }
    const { isThreadLink, system } = this.link.host
    const address = addressOf(location, system.node)
    if (address.node !== system.node) {
      const isPassed = isThreadLink || threadToward(system.node, address.node) !== undefined
      return isPassed ? system.refAt(address) as Cell : undefined // they have the same methods
    }
    this.lastPath = location.path
    return this.last = system.find(location)
  }

  private receiverOf(location: Location): Cell | Obstacle {
    if (!isVirtual(location.path)) return this.find(location) ?? terminated
    return this.link.host.system.virtual?.receiverAt(this.link.node, location) ?? terminated
  }

  private deadLetter(location: Location, message: Written, obstacle: Obstacle | undefined): void {
    const { system } = this.link.host
    const isGone = !isVirtual(location.path) && this.find(location) === undefined
    const reason = obstacle?.deadLetterReason ?? (isGone ? "terminated" : "unreachable")
    system.deadLetter({ address: addressOf(location, system.node) }, message, reason)
  }

  private backlogOf(cell: Cell): Backlog {
    const known = this.backlogs.get(cell)
    if (known !== undefined) return known
    const backlog: Backlog = new Backlog(this.link.host, cell, () => {
      if (this.backlogs.get(cell) === backlog) this.backlogs.delete(cell)
    })
    this.backlogs.set(cell, backlog)
    return backlog
  }

  /** Follows a message through routers, and decodes it once for each class of the actors behind them. */
  private route(first: Cell, written: Written, origin: Origin, start: number, end: number): Array<Arrival | Refusal> {
    const arrivals: Array<Arrival | Refusal> = []
    let decoded: Map<AnyClass | undefined, Tagged> | undefined
    const visit = (cell: Cell, ofRouter: AnyClass | undefined): void => {
      // the classes of an actor on another node are unknown, and that of the router may lack a field
      if (cell instanceof RemoteRef && isForeign(ofRouter, origin.senderSchema)) {
        const message = this.decode(cell, Routed, written, origin, start, end)
        return void arrivals.push(message instanceof Refusal ? message : { cell, message })
      }
      const Class = cell instanceof RemoteRef ? ofRouter : classOf(cell.definition.messages, written._tag) ?? ofRouter
      const decode = () => decoded?.get(Class) ?? this.decode(cell, Class, written, origin, start, end)
      const { extras } = cell
      if (extras?.route !== undefined) {
        decoded ??= new Map()
        const routed = extras.isRoutedByHash ? decode() : written
        if (routed instanceof Refusal) return void arrivals.push(routed)
        if (routed !== written) decoded.set(Class, routed)
        const routees = extras.route(routed)
        if (routees.length > 0) return routees.forEach((routee) => visit(routee, Class))
      }
      const message = decode()
      if (message instanceof Refusal) return void arrivals.push(message)
      decoded?.set(Class, message)
      arrivals.push({ cell, message })
    }
    visit(first, undefined)
    return arrivals
  }

  private decodeBatch(cell: Cell, Class: Reading, frame: Of<"Tells">, origin: Origin): ReadonlyArray<Tagged> {
    const messages: Array<Tagged> = []
    forEachRange(frame, (start, end) => {
      const message = this.decode(cell, Class, frame.messages, origin, start, end)
      if (!(message instanceof Refusal)) messages.push(message)
    })
    return messages
  }

  private decode(
    cell: Cell,
    Class: Reading,
    written: Written,
    { senderSchema, trace }: Origin,
    start: number,
    end: number
  ): Tagged | Refusal {
    const { host, node } = this.link
    try {
      const message = Class === Sealed || Class === Routed
        ? new (Class as typeof Sealed)(written._tag, written.bytes.slice(start, end), senderSchema.schema())
        : read(Class as AnyClass | undefined, written, senderSchema, start, end)
      if (host.system.isTraced) arrived(message, trace && Spans.fromTrace(trace))
      this.onArrival?.(cell, message)
      return message
    } catch (error) {
      // the sender of a `tell` does not learn it otherwise
      host.warn(`actors: a message of ${node} is refused: ${String(error)}`)
      host.system.deadLetter(cell, partOf(written, start, end), "undecodable")
      return new Refusal({ _tag: "Failed", cause: Cause.die(error) })
    }
  }
}

/** Calls `visit` with the range of each message in a batch. Throws `CodecError` if a length is wrong. */
const forEachRange = ({ count, messages }: Of<"Tells">, visit: (start: number, end: number) => void): void => {
  const reader = new Reader(messages.bytes)
  for (let left = count; left > 0; left--) {
    const length = reader.u32()
    if (length > reader.remaining) reader.fail("a message is longer than its batch")
    visit(reader.offset, reader.offset += length)
  }
}

const partOf = ({ _tag, bytes }: Written, start: number, end: number): Written => ({
  _tag,
  bytes: bytes.slice(start, end)
})
