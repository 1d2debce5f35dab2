/**
 * Exchanges the registered actors with one other node. Each session begins with empty lists, and only changes are sent:
 *
 * ```
 * owner -> Changes    numbered from 1; repeated until confirmed; the other node applies only the next number
 *       <- Listed     the number of the last Changes that were applied
 * ```
 *
 * A change leaves immediately, unless a window of frames is unconfirmed. Then changes wait and leave in batches, and a
 * registration that ends meanwhile is never sent. So bytes and memory are linear in the number of changes, and both
 * nodes agree soon after a partition has healed, whatever was lost.
 *
 * A node also announces the actors of its threads, and tells its threads of the actors of all other nodes.
 *
 * The two directions of a connection open at different times. Frames that arrive before this node can answer are held
 * back, so that every actor that is found can be reached.
 */
import type { NodeId } from "../../../core/NodeId.js"
import type { Observer } from "../Listings.js"
import { Ring } from "../Ring.js"
import type { SystemImpl } from "../SystemImpl.js"
import type { ActorRef } from "../types.js"
import { addressOf, exported, locationOf } from "./addressCodec.js"
import type { Frame, Of } from "./frames.js"
import type { Host } from "./Link.js"
import { threadToward } from "./threadNames.js"
import { topicPrefix } from "./topicPrefix.js"

type Change = Of<"Changes">["entries"][number]

/** The maximum number of unconfirmed frames. */
const window = 32
/** The maximum size of the changes in a frame, unless the network has a lower limit or there is only one. */
const batchBytes = 65_536
/** What a change takes at most beside its key and its path, whose characters take up to three bytes each. */
const changeBytes = 16
/** The maximum number of frames that are held back. The other node repeats the rest. */
const maxHeld = 1_024

/** The connection to the other node (see `Peer`). */
interface Connection {
  readonly node: NodeId
  readonly isReachable: boolean
  send(frame: Frame): void
  awaitLink(): void
}

export class Directory {
  /** The incarnations of the other node's relays of topics. */
  readonly relays = new Set<number>()
  private announcer: Announcer | undefined = undefined
  /** The number of the last frame of the other node that was applied. */
  private known: number | undefined = undefined
  /** Frames that arrived while the other node was unreachable. */
  private held: Array<Of<"Changes">> = []

  private readonly waiters = new Set<{ readonly number: number; readonly resume: () => void }>()

  constructor(
    private readonly host: Host,
    private readonly peer: Connection
  ) {}

  /** The number of the last frame that was sent. */
  get announced(): number {
    return this.announcer?.sent ?? 0
  }

  /** Calls `resume` when the other node's `Changes` with this number have been applied. */
  whenKnown(number: number, resume: () => void): void {
    if (number <= (this.known ?? 0)) resume()
    else this.waiters.add({ number, resume })
  }

  /** Called at the start of a session and at each heartbeat. */
  repeat(): void {
    const { host: { isThreadLink, maxMessageBytes = Infinity, system }, peer } = this
    if (!peer.isReachable) return
    if (this.announcer === undefined) {
      this.announcer = new Announcer(system, peer, isThreadLink, Math.min(batchBytes, maxMessageBytes / 2))
      system.receptionist.observers.add(this.announcer.observer)
    }
    this.announcer.repeat()
  }

  confirm(number: number): void {
    this.announcer?.confirm(number)
  }

  receive(frame: Of<"Changes">): void {
    if (this.peer.isReachable) {
      this.release()
      return this.take(frame)
    }
    if (this.held.length < maxHeld) this.held.push(frame)
    this.peer.awaitLink()
  }

  /** Called when the other node is reachable. Processes the frames that were held back. */
  release(): void {
    const { held } = this
    this.held = []
    for (const frame of held) this.take(frame)
  }

  /** Called when the session ends. */
  lose(): void {
    const { receptionist } = this.host.system
    if (this.announcer !== undefined) receptionist.observers.delete(this.announcer.observer)
    this.announcer = undefined
    this.known = undefined
    this.held = []
    this.relays.clear()
    receptionist.lose(this.peer.node)
  }

  private take(frame: Of<"Changes">): void {
    const { host: { system: { receptionist, refAt } }, peer: { node } } = this
    if (frame.number === (this.known ?? 0) + 1) {
      this.known = frame.number
      for (const entry of frame.entries) {
        if (entry.key.startsWith(topicPrefix)) {
          if (entry.isListed) this.relays.add(entry.incarnation)
          else this.relays.delete(entry.incarnation)
        }
        receptionist.set(node, entry.key, refAt(addressOf(entry, node)), entry.isListed)
      }
    }
    this.peer.send({ _tag: "Listed", number: this.known ?? 0 })
    for (const waiter of this.waiters) {
      if (waiter.number <= (this.known ?? 0) && this.waiters.delete(waiter)) waiter.resume()
    }
  }
}

/** Announces the actors of this node during one session. */
class Announcer {
  /** The changes that were not sent yet, by actor and key. */
  private readonly waiting = new Map<
    string,
    { readonly key: string; readonly ref: ActorRef<never>; readonly isListed: boolean }
  >()
  private readonly unconfirmed = new Ring<Of<"Changes">>()
  /** The number of the last frame that was sent. */
  sent = 0
  /** The last frame that had been sent at the previous heartbeat. */
  private overdue = 0

  /** On the link of a thread no change waits, and the first frame has all actors. So no message overtakes a change. */
  constructor(
    private readonly system: SystemImpl,
    private readonly peer: Connection,
    private readonly isThreadLink: boolean,
    private readonly maxBytes: number
  ) {
    system.receptionist.replay((key, ref, _, source) => this.isAnnounced(source) && this.add(key, ref, true))
  }

  readonly observer: Observer = (key, ref, isListed, source) => {
    if (!this.isAnnounced(source)) return
    this.add(key, ref, isListed)
    this.flush()
  }

  private isAnnounced(source: NodeId | undefined): boolean {
    if (source === undefined) return true
    return source !== this.peer.node && (this.isThreadLink || threadToward(this.system.node, source) !== undefined)
  }

  confirm(number: number): void {
    while ((this.unconfirmed.peek()?.number ?? Infinity) <= number) this.unconfirmed.shift()
    this.flush()
  }

  /** Sends again what may have been lost. */
  repeat(): void {
    const oldest = this.unconfirmed.peek()
    // the first frame is sent even without changes, because it tells the other node about this one
    if (this.sent === 0) this.sendBatch()
    else if (oldest !== undefined && oldest.number <= this.overdue) {
      for (const frame of this.unconfirmed.toArray().slice(0, window)) this.peer.send(frame)
    }
    this.flush()
    this.overdue = this.sent
  }

  private add(key: string, ref: ActorRef<never>, isListed: boolean): void {
    const id = `${ref.address.incarnation} ${ref.address.node}\n${key}`
    // the changes of one registration alternate, so two of them cancel out
    if (!this.waiting.delete(id)) this.waiting.set(id, { key, ref, isListed })
  }

  private flush(): void {
    const most = this.isThreadLink ? Number.POSITIVE_INFINITY : window
    while (this.waiting.size > 0 && this.unconfirmed.length < most && this.peer.isReachable) this.sendBatch()
  }

  private sendBatch(): void {
    const entries: Array<Change> = []
    let bytes = 0
    for (const [id, { isListed, key, ref }] of this.waiting) {
      const { incarnation, path } = locationOf(ref.address, this.system.node)
      bytes += changeBytes + 3 * (key.length + path.length)
      if (bytes > this.maxBytes && entries.length > 0 && !this.isThreadLink) break
      this.waiting.delete(id)
      if (isListed) exported(ref)
      entries.push({ key, path, incarnation, isListed })
    }
    const frame: Of<"Changes"> = { _tag: "Changes", number: ++this.sent, entries }
    this.unconfirmed.push(frame)
    this.peer.send(frame)
  }
}
