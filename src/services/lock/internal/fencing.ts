/**
 * The side of the lock service in the protection of other machines (`core/internal/fence.ts`).
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import { admits, fenceOf } from "../../../core/internal/fence.js"
import type { Command, Grant, Result, State } from "../../../protocols/lock/index.js"
import * as Standstill from "../../../time/Standstill.js"
import type { LocalReplica } from "../../consensus/internal/replica/soleReplica.js"
import type { Applied } from "../../consensus/ReplicatedStateMachine.js"
import type { Fences, HeldLock, Holder, Introduction } from "../../internal/heldLocks.js"
import type { LockSession } from "./session.js"

/** What this node knows of the ends of sessions. @internal */
export class Endings {
  /** No session has ended after `last`, and up to the revision `followed`. */
  private last = 0
  private followed = 0
  /** The commands of a session share it, so that a batch names it once. */
  private holder: Holder | undefined

  constructor(readonly service: string, readonly machine: LocalReplica<State, Command, Result>) {}

  note(applied: ReadonlyArray<Applied<Command, Result>>): void {
    for (const { result, revision } of applied) {
      if (revision <= this.followed) continue
      if (result.answer._tag === "Ended" || revision > this.followed + 1) this.last = revision
      this.followed = revision
    }
  }

  /** Returns the holder for a session that is open in this state, and the revision of the last end that its fence knows. */
  holderIn(state: State, session: number): { readonly holder: Holder; readonly since: number } {
    const { machine, service } = this
    // the listener of the client runs only in the next microtask
    if (this.followed < state.revision) machine.unsafeWatch(this.followed + 1, (some) => this.note(some), () => {})()
    if (this.followed < state.revision) this.last = this.followed = state.revision

    const since = Math.min(this.last, state.revision)
    if (this.holder?.session !== session || this.holder.fence.revision < since) {
      this.holder = { service, session, fence: fenceOf(state), replaces: 0 }
    }
    return { holder: this.holder, since }
  }
}

/** One body of `withLock`, or one `acquire`. @internal */
export class FencedHold implements HeldLock {
  isOver = false
  private wasLost = false
  private writes = 0
  private onSettled: (() => void) | undefined
  /** Set once this node has seen a state that has the grant, and so the end of each former holder. */
  private known: ReturnType<Endings["holderIn"]> | undefined

  /** A lock within one process has no `endings`. */
  constructor(
    private readonly held: { readonly lockSession: LockSession; readonly grants: ReadonlyArray<Grant> },
    private readonly endings: Endings | undefined
  ) {}

  get name(): string {
    return this.held.grants.map(({ name }) => name).join(", ")
  }

  get isLost(): boolean {
    return this.isOver ? this.wasLost : this.held.lockSession.isOver()
  }

  introduce(fences: Fences | undefined, timeout: number): Effect.Effect<Introduction | undefined, "Unreachable"> {
    const { endings, held: { grants, lockSession } } = this
    if (endings === undefined || lockSession.isOver()) return Effect.succeed(undefined)
    const theirs = fences?.get(endings.service)
    const isForeign = (state: State) => !admits(theirs, lockSession.id) || (theirs?.revision ?? 0) > state.revision
    const introduction = (state: State, replaces: number): Introduction => {
      const { holder, since } = this.known ??= endings.holderIn(state, lockSession.id)
      return replaces > 0
        ? { holder: { ...holder, fence: fenceOf(state), replaces }, isNews: true }
        : { holder, isNews: (theirs?.revision ?? 0) < since }
    }
    const hasGrants = ({ locks }: State) =>
      grants.every(({ at, name }) => locks.get(name)?.holds.some((hold) => hold.at === at))

    let local: Introduction | undefined
    endings.machine.unsafeRead(
      (state) => {
        if ((this.known !== undefined || hasGrants(state)) && !isForeign(state)) local = introduction(state, 0)
      },
      () => {},
      "stale"
    )
    if (local !== undefined) return Effect.succeed(local)

    // This read follows that of the fence. If it contradicts the fence, the log of the locks has begun anew.
    const latest = endings.machine.read((state) => {
      if (state.sessions.has(String(lockSession.id))) {
        return introduction(state, isForeign(state) ? theirs!.revision : 0)
      }
      lockSession.end()
      return undefined
    }, { timeout })
    return Effect.mapError(latest, () => "Unreachable")
  }

  lose(): void {
    if (this.endings !== undefined) this.held.lockSession.end()
  }

  beginWrite(): () => void {
    this.writes++
    return () => {
      if (--this.writes === 0) this.onSettled?.()
    }
  }

  /** Ends the hold, and waits until no write that was sent under it can pass those of the next holder. */
  end(): Effect.Effect<void> {
    this.wasLost = this.isLost
    this.isOver = true
    return this.writes === 0 ? Effect.void : Standstill.untilDone((done) => {
      if (this.writes === 0) return done()
      const forget = this.held.lockSession.onOver(done)
      this.onSettled = () => {
        forget()
        done()
      }
    })
  }
}
