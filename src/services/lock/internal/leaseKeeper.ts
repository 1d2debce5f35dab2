/**
 * The keeper of the leases, which is the node that leads, as far as it knows. Only the keeper looks at a clock, and it
 * reports the end of a lease by a command.
 *
 * Safety does not depend on the leader. A keeper first writes an entry that invalidates every Expire of its
 * predecessors, and then gives each session a complete new lease. It confirms a keep-alive only after a linearizable
 * read, which began after the keep-alive had arrived, has found its own epoch in force. So a confirmed session cannot
 * end before its lease does.
 * Source: leases after C. Gray and D. Cheriton, SOSP 1989; the pause of the keeper itself as in Lifeguard's local
 * health.
 *
 * @internal
 */
import * as Exit from "effect/Exit"
import * as Metrics from "../../../fibers/Metrics.js"
import { countExpired } from "./metrics.js"
import type { Port } from "./session.js"

/** @internal */
export class Keeper {
  private epoch: number | undefined
  private isTakingOver = false
  /** The time of the last keep-alive of each session. */
  private heard = new Map<number, number>()
  /**
   * Sessions whose end was proposed. Their nodes have already given them up, so a late keep-alive does not save them.
   */
  private readonly ending = new Set<number>()
  /** How to answer the keep-alives that wait for the next read, by session. */
  private waiting = new Map<number, (isOpen: boolean) => void>()
  private isReading = false
  private looked: number
  private readonly metrics = Metrics.recorder()

  constructor(private readonly port: Port, private readonly node: string, readonly lookMillis: number) {
    this.looked = port.now()
  }

  get isKeeping(): boolean {
    return this.epoch !== undefined
  }

  /** Called each `lookMillis` while this node leads, and once when it no longer does. */
  look(isLeader: boolean): void {
    const now = this.port.now()
    const slept = now - this.looked - this.lookMillis
    this.looked = now
    if (!isLeader) {
      this.epoch = undefined
      return
    }
    // a keeper that was paused received nothing, which says nothing about the sessions
    if (slept > this.lookMillis) { for (const [session, at] of this.heard) this.heard.set(session, at + slept) }
    this.port.machine.unsafeRead(
      (state) => {
        if (this.epoch === undefined || state.epoch !== this.epoch) return this.takeOver()
        const heard = new Map<number, number>()
        for (const [key, { lease }] of state.sessions) {
          const session = Number(key)
          const at = this.heard.get(session) ?? now
          heard.set(session, at)
          if (now - at > lease) this.expire(session, this.epoch)
        }
        this.heard = heard
      },
      () => {},
      "stale"
    )
  }

  private takeOver(): void {
    if (this.isTakingOver) return
    this.isTakingOver = true
    this.epoch = undefined
    this.port.machine.unsafePropose({ _tag: "Keep", node: this.node }, (outcome) => {
      this.isTakingOver = false
      if (Exit.isFailure(outcome) || outcome.value.answer._tag !== "Keeping") return
      this.epoch = outcome.value.answer.epoch
      this.heard = new Map()
      this.ending.clear()
    }, 1_000)
  }

  private expire(session: number, epoch: number): void {
    if (this.ending.has(session)) return
    this.ending.add(session)
    this.port.machine.unsafePropose({ _tag: "Expire", session, epoch }, (outcome) => {
      if (Exit.isFailure(outcome)) return this.port.later(this.lookMillis, () => this.again(session, epoch))
      this.ending.delete(session)
      if (this.epoch === epoch) countExpired(this.metrics)
    })
  }

  private again(session: number, epoch: number): void {
    if (this.epoch !== epoch) return
    this.ending.delete(session)
    this.expire(session, epoch)
  }

  /** A keep-alive has arrived. `answer` reports whether the session is open, if this node may say so. */
  beat(session: number, answer: (isOpen: boolean) => void): void {
    if (this.epoch === undefined) return
    this.heard.set(session, this.port.now())
    this.waiting.set(session, answer)
    this.confirm()
  }

  /** Answers all waiting keep-alives by one read. With a read for each, they could fill the replica's `maxPending`. */
  private confirm(): void {
    const { epoch, waiting } = this
    if (this.isReading || waiting.size === 0) return
    this.isReading = true
    this.waiting = new Map()
    this.port.machine.unsafeRead(
      (state) =>
        state.epoch === epoch
          ? Array.from(waiting, ([session, answer]) => ({ answer, isOpen: state.sessions.has(String(session)) }))
          : [],
      (outcome) => {
        this.isReading = false
        if (Exit.isSuccess(outcome)) { for (const { answer, isOpen } of outcome.value) answer(isOpen) }
        this.confirm()
      }
    )
  }
}
