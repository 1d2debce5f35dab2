/** The recent rechecks that one owner has got, and the long polls in which gateways wait for the next. */
import type { Delivery, Epoch } from "../partition/Epoch.js"
import type { BodyOf } from "../rows/records.js"

/** The longest wait of a poll. */
export const pollMillis = 5_000

/** A gateway that opens its first stream, or turns to a new owner, still gets the rechecks of this time. */
const keptMillis = 30_000

const maxActors = 4_096
const maxPolls = 4_096

interface Poll {
  readonly delivery: Delivery
  /** The serial of the last recheck that its gateway has. It is undefined if that gateway is new to this ring. */
  readonly after: number | undefined
  /** True if its gateway comes from the ring of an earlier owner. */
  readonly hasMoved: boolean
  readonly until: number
}

export class Ring {
  private readonly name: string
  /** The latest recheck of each actor, the oldest first. */
  private readonly recent = new Map<string, { readonly serial: number; readonly at: number }>()
  /** By the names of their gateways, the oldest first. */
  private readonly polls = new Map<string, Poll>()
  private serial = 0
  /** The newest recheck that has left `recent`. */
  private dropped = { serial: 0, at: -Infinity }

  /** `isSuccessor` says that an earlier owner has had rechecks, which are gone. */
  constructor(private readonly epoch: Epoch, private readonly isSuccessor: boolean) {
    this.name = epoch.env.unique()
    if (isSuccessor) this.dropped = { serial: 0, at: epoch.openedAt }
  }

  get hasHadAny(): boolean {
    return this.isSuccessor || this.serial > 0
  }

  add(actor: string): void {
    this.recent.delete(actor)
    this.recent.set(actor, { serial: ++this.serial, at: this.epoch.env.tasks.now() })
    this.trim()
    for (const gateway of this.polls.keys()) this.release(gateway)
  }

  poll(delivery: Delivery, { after, gateway, ring }: BodyOf<"AwaitRechecks">): void {
    const { epoch, polls } = this
    const hasMoved = ring !== undefined && ring !== this.name
    const until = epoch.env.tasks.now() + pollMillis
    const poll = { delivery, after: ring === this.name ? after : undefined, hasMoved, until }
    this.release(gateway)
    if (poll.after !== this.serial) this.answer(poll)
    else if (polls.size < maxPolls) polls.set(gateway, poll)
    else epoch.decline(delivery, "Overloaded", `${maxPolls} gateways wait for rechecks`)
  }

  /** Ends the polls whose time is over. Returns the milliseconds until the next one is. */
  expire(): number {
    const now = this.epoch.env.tasks.now()
    for (const [gateway, { until }] of this.polls) {
      if (until > now) return until - now
      this.release(gateway)
    }
    return Infinity
  }

  private trim(): void {
    const oldest = this.epoch.env.tasks.now() - keptMillis
    for (const [actor, recheck] of this.recent) {
      if (recheck.at > oldest && this.recent.size <= maxActors) return
      this.recent.delete(actor)
      this.dropped = recheck
    }
  }

  private release(gateway: string): void {
    const poll = this.polls.get(gateway)
    this.polls.delete(gateway)
    if (poll !== undefined) this.answer(poll)
  }

  private answer({ after, delivery, hasMoved }: Poll): void {
    this.trim()
    const { dropped, epoch, name: ring, recent, serial: last } = this
    const droppedSince = hasMoved ? -Infinity : epoch.env.tasks.now() - keptMillis
    const hasGap = after === undefined ? dropped.at > droppedSince : dropped.serial > after
    const actors: Array<string> = []
    for (const [actor, { serial }] of recent) if (serial > (after ?? 0)) actors.push(actor)
    epoch.reply(delivery, { _tag: "Rechecks", ring, last, actors: hasGap ? undefined : actors })
  }
}
