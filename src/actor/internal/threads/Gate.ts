/**
 * Holds back the mailbox of an actor on a thread from a crash until its proxy has decided. Only `Confirm` passes, so no
 * handler sees a state that a restart discards. It also keeps the `Tally` of the messages that pass it.
 */
import type { Cell } from "../Cell.js"
import { Ask } from "../Envelope.js"
import { unstashAll } from "../MailboxSlowPath.js"
import { CLOSED } from "../Status.js"
import type { Tagged } from "../types.js"
import { Confirm } from "./control.js"
import type { Tally } from "./Tally.js"

const messageOf = (entry: Tagged): Tagged => entry instanceof Ask ? entry.message : entry

export class Gate {
  private state: "open" | "crashed" | "reported" = "open"
  private readonly held: Array<Tagged> = []
  /** The last message from the proxy, until the actor takes it. */
  private passed: Tagged | undefined = undefined
  /** Where the message stood that the proxy has taken back, or -1. Behind the others, repeated crashes could starve it. */
  private place = -1
  /** The message of the tally whose handler runs. */
  private running: Tagged | undefined = undefined

  /** It replaces `enqueue` and `shift` of this one actor, so that other actors pay nothing for it. */
  constructor(private readonly cell: Cell, private readonly tally: Tally, restarts: () => boolean) {
    const enqueue = cell.enqueue.bind(cell)
    cell.enqueue = (entry) => {
      if (entry !== this.passed) tally.add(entry, 1)
      enqueue(entry)
    }
    const shift = cell.mailbox.shift.bind(cell.mailbox)
    cell.mailbox.shift = () => {
      this.handled()
      if (cell.status === CLOSED) {
        this.open()
        if (restarts()) unstashAll(cell)
      }
      for (let entry = shift(); entry !== undefined; entry = shift()) {
        const message = messageOf(entry)
        if (this.state === "reported" && (message === this.passed || message.constructor === Confirm)) {
          // a proxy that knows of the crash sends a message only if it has resumed
          this.held.splice(this.place < 0 ? this.held.length : this.place, 0, entry)
          this.open()
        } else if (this.isOpen || message.constructor === Confirm) {
          if (message === this.passed) this.passed = undefined
          else this.running = entry
          return entry
        } else this.held.push(entry)
      }
      if (cell.status === CLOSED) tally.counts.fill(0) // the actor itself reports its stash
      return undefined
    }
  }

  get isOpen(): boolean {
    return this.state === "open"
  }

  /** Called when a handler has ended. */
  handled(): void {
    this.tally.add(this.running, -1)
    this.running = undefined
  }

  /** Counts a message that has just entered the stash. Returns the size of the stash. */
  stashed(): number {
    const { stash } = this.cell.more
    this.tally.add(stash.at(-1), 1)
    return stash.length
  }

  /** A crash may have taken its message out of the stash, so the tally starts anew. */
  close(): void {
    const { cell, held, passed, tally } = this
    this.state = "crashed"
    this.running = undefined
    tally.counts.fill(0)
    for (const entry of [...held, ...cell.mailbox.toArray(), ...cell.more.stash]) {
      if (entry !== passed) tally.add(entry, 1)
    }
  }

  /** Called when the proxy learns of the crash. Returns whether its last message was held, and gives that message up. */
  report(): boolean {
    this.state = "reported"
    this.place = this.held.findIndex((entry) => messageOf(entry) === this.passed)
    this.passed = undefined
    if (this.place >= 0) this.held.splice(this.place, 1)
    return this.place >= 0
  }

  /** Called before a message enters a mailbox. */
  readonly onArrival = (to: Cell, message: Tagged): void => {
    if (to === this.cell && message.constructor !== Confirm) this.passed = message
  }

  private open(): void {
    this.state = "open"
    for (let entry = this.held.pop(); entry !== undefined; entry = this.held.pop()) this.cell.mailbox.unshift(entry)
  }
}
