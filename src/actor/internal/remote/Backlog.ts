/**
 * The messages of another node that wait for room in one mailbox, in the order of their arrival.
 *
 * A message that was sent with credit waits as long as a local sender would, and then returns its credit. Asks and
 * messages of `unsafeTell` would not wait locally. But the network delivers messages in bursts, which fill a mailbox
 * that a local sender would not have filled. So they wait too, as long as the actor makes progress.
 */
import * as Effect from "effect/Effect"
import { enter, hold } from "../Capacity.js"
import type { Cell, Sender } from "../Cell.js"
import { Ask, Note } from "../Envelope.js"
import { endAsk } from "../MailboxSlowPath.js"
import { Ring } from "../Ring.js"
import { READY } from "../Status.js"
import type { Tagged } from "../types.js"
import type { Host } from "./Link.js"
import { RemoteRef } from "./RemoteRef.js"

/** Maximum number of waiting entries without credit. */
const maxUnpaced = 65_536

export interface Entry {
  readonly message: Tagged
  /** Returns the credit of some messages. Undefined if this one was sent without credit. */
  readonly settle: ((count: number) => void) | undefined
}

/** Whether a local sender would wait for this mailbox. A routee on another node has none here. */
export const isFull = (cell: Cell): boolean =>
  cell.accepting && cell.mailbox.length >= cell.bound && cell.options.mailbox.overflow === "suspend"

/** Delivers a message or an ask without waiting. */
export const deliver = (cell: Cell, message: Tagged): void => {
  if (message instanceof Ask) cell.ask(message)
  else cell.tell(message)
}

export class Backlog {
  private readonly entries = new Ring<Entry>()
  /** The entry that waits at the actor. It has no sender if the actor is a routee on another node. */
  private head: { readonly entry: Entry; readonly sender: Sender | undefined } | undefined = undefined
  private unpaced = 0
  /** Whether an entry has left after the last look. */
  private hasProgress = true
  private isAdvancing = false

  constructor(private readonly host: Host, private readonly cell: Cell, private readonly onEmpty: () => void) {
    if (cell.address.node === host.system.node && !(cell instanceof RemoteRef)) {
      ;(cell.more.backlogs ??= new Set()).add(this)
    }
  }

  /** `waiting` is the result of `offer`, if the message was offered already. */
  push(entry: Entry, waiting?: Effect.Effect<void>): void {
    if (waiting !== undefined && !isFull(this.cell)) return this.wait(entry, waiting)
    if (entry.settle === undefined) {
      if (this.unpaced >= maxUnpaced) return deliver(this.cell, entry.message)
      if (this.unpaced++ === 0) {
        this.hasProgress = true
        this.host.poll(this.look)
      }
    }
    this.entries.push(entry)
    this.advance()
  }

  /** Adds all entries to the mailbox, beyond its capacity. Their credit returns when the actor has reached them. */
  flush(): void {
    const { cell, head } = this
    if (head?.sender === undefined) return
    head.sender.waiting = false
    this.head = undefined
    const counts = new Map<(count: number) => void, number>()
    for (let entry: Entry | undefined = head.entry; entry !== undefined; entry = this.entries.shift()) {
      const { message, settle } = entry
      cell.enqueue(message)
      this.entered(message)
      if (settle !== undefined) counts.set(settle, (counts.get(settle) ?? 0) + 1)
    }
    this.unpaced = 0
    const settleAll = (): void => counts.forEach((count, settle) => settle(count))
    cell.note(new Note(() => undefined, settleAll))
    this.advance()
  }

  private advance(): void {
    if (this.isAdvancing) return
    this.isAdvancing = true
    while (this.head === undefined && this.entries.length > 0) this.offer(this.entries.shift()!)
    this.isAdvancing = false
    if (this.head !== undefined) return
    this.cell.extras?.backlogs?.delete(this)
    this.onEmpty()
  }

  private offer(entry: Entry): void {
    const { cell } = this
    const { message, settle } = entry
    if (isFull(cell)) {
      const resume = (): void => {
        this.entered(message)
        this.leave(entry)
      }
      const sender = { message, resume, waiting: true }
      this.head = { entry, sender }
      return enter(cell, sender)
    }
    const waiting = settle === undefined ? void deliver(cell, message) : cell.offer(message)
    if (waiting === undefined) this.leave(entry)
    else this.wait(entry, waiting)
  }

  private wait(entry: Entry, waiting: Effect.Effect<void>): void {
    this.head = { entry, sender: undefined }
    this.host.system.background(Effect.map(waiting, () => this.leave(entry)))
  }

  /** Does the rest of `Cell.ask` for an ask that has entered like a message, or has become a dead letter. */
  private entered(message: Tagged): void {
    if (!(message instanceof Ask)) return
    const { cell } = this
    if (!cell.accepting) return endAsk(message, cell.terminated?.reason ?? { _tag: "Stopped" })
    if (message.deadline < Number.POSITIVE_INFINITY) message.deadlines.add(message)
    hold(cell, message)
  }

  private leave({ settle }: Entry): void {
    this.head = undefined
    this.hasProgress = true
    if (settle === undefined) this.unpaced--
    else settle(1)
    this.advance()
  }

  /** Lets the entries without credit overflow if the actor is stuck. Returns whether such entries still wait. */
  private readonly look = (): boolean => {
    const { cell, entries, head } = this
    const isStuck = !this.hasProgress && cell.status !== READY
    this.hasProgress = false
    if (!isStuck || this.unpaced === 0) return this.unpaced > 0
    const overflowing = entries.toArray().filter(({ settle }) => settle === undefined)
    entries.retain(({ settle }) => settle !== undefined)
    if (head?.sender !== undefined && head.entry.settle === undefined) {
      head.sender.waiting = false
      this.head = undefined
      overflowing.unshift(head.entry)
    }
    this.unpaced = 0
    for (const { message } of overflowing) deliver(cell, message)
    this.advance()
    return false
  }
}
