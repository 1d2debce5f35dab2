/**
 * The messages between plain actors that are on their way. A message for another node arrives as a copy, so it is
 * followed through the frame that carries it.
 */
import type { Address } from "../../../../actor/DeathWatch.js"
import type { Cell } from "../../../../actor/internal/Cell.js"
import type { Ask } from "../../../../actor/internal/Envelope.js"
import type { Envelope, Frame, Payload } from "../../../../actor/internal/remote/frames.js"
import type { Link } from "../../../../actor/internal/remote/Link.js"
import type { Written } from "../../../../actor/internal/remote/messageCodec.js"
import { RemoteRef } from "../../../../actor/internal/remote/RemoteRef.js"
import type { Tagged } from "../../../../actor/internal/types.js"
import { VirtualRef } from "../../../../virtual/internal/VirtualRef.js"
import type { Mark } from "../../../story/marks.js"
import { plain } from "../../../story/values.js"
import { placeOf, type Receiver } from "./words.js"

/** One sending of a message. */
export interface Send {
  readonly message: Tagged
  /** The message in words, as it was sent. */
  readonly text: string
  /** It changes when the message leaves a gate. */
  to: Receiver
  /** Where it was sent. */
  readonly origin: Mark
  /** Who waits for the answer, if it was forwarded. */
  readonly asker: string | undefined
  /** The sending that this one forwards. */
  readonly first?: Send | undefined
  /** Adds a remark to the line that tells of it. */
  readonly remark: (text: string) => void
  /** The node on which it waits. Undefined while it is in the network. */
  holder?: string | undefined
  /** The ask in the mailbox of its receiver. */
  ask?: Ask
  /** Whether the `tell` that its `offer` makes is still to come. */
  isOffered?: boolean
  /** Where it was answered. */
  answer?: Mark
}

/** What a frame carries. */
export interface Cargo {
  readonly sends: ReadonlyArray<Send>
  readonly isAnswer: boolean
}

/** The most messages that it follows at once. Beyond them, a step does not name its sender. */
const maxOpen = 20_000

export class Post {
  /** The messages that are neither handled nor known to be lost. */
  readonly open = new Set<Send>()
  private readonly mailboxes = new WeakMap<Receiver, WeakMap<Tagged, Array<Send>>>()
  /** The messages that have not left their node, by their route and tag. */
  private readonly outgoing = new Map<string, Array<Send>>()
  private readonly carried = new WeakMap<Written, { sends: ReadonlyArray<Send>; starts: Map<number, number> }>()
  /** The decoded copies, until their handlers begin. */
  private readonly copies = new WeakMap<object, Send | "unknown">()
  /** The asks that have left their node, by their route and id. */
  private readonly asks = new Map<string, Send>()

  /** Adds a message to those that wait for `to`, or that wait to leave for it. */
  add(to: Receiver, message: Tagged, send: Send): void {
    if (this.open.size >= maxOpen && !this.open.has(send)) return
    this.open.add(send)
    send.holder = to instanceof RemoteRef || to instanceof VirtualRef ? plain(to.system.node, 60) : placeOf(to).node
    this.queueOf(to, message).push(send)
  }

  /** Returns the sending with which a copy goes on. A router may pass it to a third node. */
  passOn(original: Send, to: Receiver, copy: Tagged): Send {
    if (!(to instanceof RemoteRef)) return original
    this.open.delete(original)
    return { ...original, to, message: copy, first: original }
  }

  /** Returns the messages that `add` has got for this receiver and this object, the oldest first. */
  waiting(to: Receiver, message: Tagged): ReadonlyArray<Send> {
    const queue = this.queueOf(to, message)
    return to instanceof RemoteRef ? queue.filter((send) => send.message === message) : queue
  }

  /** Removes a message that is handled or lost. */
  take(to: Receiver, message: Tagged, test: (send: Send) => boolean): Send | undefined {
    const send = this.waiting(to, message).find(test)
    const queue = this.queueOf(to, message)
    if (send !== undefined) queue.splice(queue.indexOf(send), 1)
    // a copy that has waited for room enters its mailbox unobserved
    const found = send ?? this.copies.get(message)
    this.copies.delete(message)
    if (typeof found !== "object") return undefined
    this.open.delete(found)
    return found
  }

  /** Returns the sending of which a message is the decoded copy. */
  originalOf(message: Tagged): Send | "unknown" | undefined {
    return this.copies.get(message)
  }

  /** Returns the messages that a frame has brought. */
  cargoOf(frame: Frame | Payload): ReadonlyArray<Send> {
    const written = frame._tag === "Tells"
      ? frame.messages
      : frame._tag === "Tell" || frame._tag === "Ask"
      ? frame.message
      : undefined
    return (written && this.carried.get(written)?.sends) ?? []
  }

  /** Called when a frame of an actor system leaves its node. `envelope` is the object that will arrive. */
  depart(from: string, to: string, envelope: Envelope): Cargo | undefined {
    const frame = payloadOf(envelope.frame)
    if (frame._tag === "Answer") {
      const key = routeOf(to, from, frame.id)
      const send = this.asks.get(key)
      this.asks.delete(key)
      return send && { sends: [send], isAnswer: true }
    }
    if (frame._tag !== "Tell" && frame._tag !== "Ask" && frame._tag !== "Tells") return undefined

    const written = frame._tag === "Tells" ? frame.messages : frame.message
    const queue = this.outgoing.get(routeOf(from, to, written._tag)) ?? []
    const count = frame._tag === "Tells" ? frame.count : 1
    const sends = queue.filter((send) => send.to.address.incarnation === frame.incarnation).slice(0, count)
    for (const send of sends) {
      queue.splice(queue.indexOf(send), 1)
      send.holder = undefined
    }
    this.carried.set(written, { sends, starts: new Map() })
    if (frame._tag === "Ask" && sends[0] !== undefined) this.asks.set(routeOf(from, to, frame.id), sends[0])
    if (this.asks.size > maxOpen) this.asks.delete(this.asks.keys().next().value!)
    return { sends, isAnswer: false }
  }

  /** Called when a node has decoded the message that begins at `start`. A router may have it decoded several times. */
  arrive(link: Link, { address }: Cell, written: Written, start: number, copy: object): Send | undefined {
    const batch = this.carried.get(written)
    if (batch !== undefined && !batch.starts.has(start)) batch.starts.set(start, batch.starts.size)
    const send = batch === undefined
      ? this.oldest(routeOf(link.node, link.host.system.node, written._tag), address)
      : batch.sends[batch.starts.get(start)!]
    this.copies.set(copy, send ?? "unknown")
    return send
  }

  /** Returns the messages that go down with a node. */
  forget(node: string): ReadonlyArray<Send> {
    for (const [route, [first]] of this.outgoing) if (first?.holder === node) this.outgoing.delete(route)
    return [...this.open].filter(({ holder }) => holder === node)
  }

  /** Only the network of `Nodes` shows its frames. On another one, the messages are taken to arrive in order. */
  private oldest(route: string, { incarnation }: Address): Send | undefined {
    const queue = this.outgoing.get(route) ?? []
    const index = queue.findIndex(({ to }) => to.address.incarnation === incarnation)
    return queue.splice(Math.max(0, index), 1)[0] // a router hides the receiver
  }

  private queueOf(to: Receiver, message: Tagged): Array<Send> {
    if (to instanceof RemoteRef) {
      const route = routeOf(to.system.node, to.address.node, message._tag)
      if (!this.outgoing.has(route)) this.outgoing.set(route, [])
      return this.outgoing.get(route)!
    }
    const mailbox = this.mailboxes.get(to) ?? new WeakMap<Tagged, Array<Send>>()
    this.mailboxes.set(to, mailbox)
    if (!mailbox.has(message)) mailbox.set(message, [])
    return mailbox.get(message)!
  }
}

const routeOf = (from: string, to: string, what: string | number): string => JSON.stringify([from, to, what])

const payloadOf = (frame: Frame): Frame | Payload =>
  frame._tag === "Meant" || frame._tag === "Traced" ? frame.frame : frame
