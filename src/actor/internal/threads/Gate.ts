/**
 * Holds back the mailbox of an actor on a thread from a crash until its proxy has decided. Only `Confirm` passes, so no
 * handler sees a state that a restart discards.
 */
import type { Cell } from "../Cell.js"
import { Ask } from "../Envelope.js"
import { CLOSED } from "../Status.js"
import type { Tagged } from "../types.js"
import { Confirm } from "./control.js"

const messageOf = (entry: Tagged): Tagged => entry instanceof Ask ? entry.message : entry

export class Gate {
  private state: "open" | "crashed" | "reported" = "open"
  private readonly held: Array<Tagged> = []
  /** The last message from the proxy, until the actor takes it. */
  private passed: Tagged | undefined = undefined
  /** Where the message stood that the proxy has taken back, or -1. Behind the others, repeated crashes could starve it. */
  private place = -1

  /** It replaces `shift` of this one mailbox, so that other actors pay nothing for it. */
  constructor(private readonly cell: Cell) {
    const shift = cell.mailbox.shift.bind(cell.mailbox)
    cell.mailbox.shift = () => {
      if (cell.status === CLOSED) this.open()
      for (let entry = shift(); entry !== undefined; entry = shift()) {
        const message = messageOf(entry)
        if (this.state === "reported" && (message === this.passed || message.constructor === Confirm)) {
          // a proxy that knows of the crash sends a message only if it has resumed
          this.held.splice(this.place < 0 ? this.held.length : this.place, 0, entry)
          this.open()
        } else if (this.isOpen || message.constructor === Confirm) {
          if (message === this.passed) this.passed = undefined
          return entry
        } else this.held.push(entry)
      }
      return undefined
    }
  }

  get isOpen(): boolean {
    return this.state === "open"
  }

  close(): void {
    this.state = "crashed"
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
