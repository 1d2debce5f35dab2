/**
 * What this node passes on to another one: the messages, asks and watches of its threads, or those for its threads.
 * Each of the two sessions sees an ordinary sender or receiver. The messages stay encoded (see `Sealed`).
 *
 * A message leaves at once, even without credit, so that nothing overtakes it. Its sender gets its own credit back only
 * when the next lane has credit again. So a slow actor slows the sender, and at most the two windows are under way.
 * Only a busy link holds messages back, and then everything waits in one queue. A publisher gets its credit back
 * earlier if the next node has stopped answering (see `Silence`).
 */
import { Ask } from "../Envelope.js"
import { Ring } from "../Ring.js"
import type { Tagged } from "../types.js"
import type { Asks } from "./Asks.js"
import type { Link } from "./Link.js"
import type { Sealed } from "./messageCodec.js"
import { type Addressee, overflow, unreachable } from "./Obstacle.js"
import type { Passage } from "./RemoteRef.js"
import type { Tells } from "./Tells.js"

/** The length of the queue from which messages without credit overflow. */
const maxHeld = 65_536

/** `isLost` is true if the session has ended while the step waited. */
type Step = (isLost: boolean) => void

export class Transit implements Passage {
  private readonly held = new Ring<Step>()
  /** For each lane without credit, the functions that return the credit of its senders. */
  private readonly debts = new Map<number, Array<() => void>>()
  /** The functions that return the credit of publishers, until it is returned. */
  private readonly publishers = new Set<() => void>()

  constructor(private readonly link: Link, private readonly tells: Tells, private readonly asks: Asks) {}

  get isHolding(): boolean {
    return this.held.length > 0
  }

  offer(to: Addressee, messages: ReadonlyArray<Sealed>, settle: () => void): void {
    const { link, publishers, tells: { silence } } = this
    if (!link.isSubscriber(to)) return this.pass(to, messages, settle)

    const lane = to.address.incarnation
    if (!this.isHolding && !link.isBusy && this.hasCredit(lane)) silence.onSent(lane)
    else if (silence.isGivenUp) {
      silence.watch(lane)
      for (const message of messages) unreachable.dropTell(link.host.system, to, message)
      return settle()
    }
    const settleOnce = (): void => {
      if (publishers.delete(settleOnce)) settle()
    }
    publishers.add(settleOnce)
    this.pass(to, messages, settleOnce)
    if (publishers.has(settleOnce)) silence.watch(lane)
  }

  release(): boolean {
    const { publishers, tells: { silence } } = this
    if (silence.isGivenUp) { for (const settle of Array.from(publishers)) settle() }
    return publishers.size > 0
  }

  private pass(to: Addressee, messages: ReadonlyArray<Sealed>, settle: () => void): void {
    const lane = to.address.incarnation
    this.whenFree((isLost) => {
      for (const message of messages) {
        if (isLost) unreachable.dropTell(this.link.host.system, to, message)
        else this.tells.pass(to, message)
      }
      if (isLost || this.hasCredit(lane)) return settle()
      const debts = this.debts.get(lane)
      if (debts === undefined) this.debts.set(lane, [settle])
      else debts.push(settle)
    })
  }

  deliver(to: Addressee, entry: Tagged): void {
    const { system } = this.link.host
    const isAsk = entry instanceof Ask
    const drop = (obstacle = unreachable) =>
      isAsk ? obstacle.dropAsk(system, to, entry) : obstacle.dropTell(system, to, entry)
    if (this.held.length >= maxHeld) return void drop(overflow)
    const step: Step = (isLost) => {
      if (isAsk && !entry.isWanted()) return
      if (isLost) drop()
      else if (isAsk) this.asks.ask(to, entry)
      else this.tells.tell(to, entry)
    }
    // a stream outlasts a broken connection, and its reader cannot see this one
    if (isAsk && entry.message._tag === "synod/Pull") this.whenFree(step)
    else if (this.link.isLinked) this.inTurn(step)
    else drop()
  }

  inTurn(step: Step): void {
    if (this.held.length === 0) step(false)
    else this.held.push(step)
  }

  /** Called when a lane may have credit. */
  repay(lane: number): void {
    const debts = this.debts.get(lane)
    if (debts === undefined || !this.hasCredit(lane)) return
    this.debts.delete(lane)
    for (const settle of debts) settle()
  }

  /** Called when the link may have room. */
  advance(): void {
    while (this.held.length > 0 && !this.link.isBusy) this.held.shift()!(false)
    for (const lane of this.debts.keys()) this.repay(lane)
  }

  /** Sends all that waits, also on a busy link. */
  flush(): void {
    while (this.held.length > 0) this.held.shift()!(false)
  }

  /** Called when the session ends. */
  lose(): void {
    while (this.held.length > 0) this.held.shift()!(true)
    this.advance()
  }

  private whenFree(step: Step): void {
    if (this.held.length === 0 && !this.link.isBusy) step(false)
    else this.held.push(step)
  }

  /** Without a connection, messages fail at once and need no credit. */
  private hasCredit(lane: number): boolean {
    return !this.link.isLinked || this.link.creditOf(lane) > 0
  }
}
