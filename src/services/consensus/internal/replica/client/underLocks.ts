/**
 * The commands and reads of a fiber that holds locks. A command carries their holders (`../fences.ts`). A read that must be
 * current first makes the machine refuse the former holders, whose writes could otherwise land between it and the next write.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Option from "effect/Option"
import * as Causes from "../../../../../fibers/Causes.js"
import * as Microtask from "../../../../../fibers/Microtask.js"
import type { HeldLock, Introduction } from "../../../../internal/heldLocks.js"
import { Consensus, type Outcome, type OutcomeUnknown, Unavailable } from "../../../ReplicatedStateMachine.js"
import type { Machine } from "../machine.js"
import type { Client } from "./Client.js"

/** Locks protect the application's machines and `KeyValue`. The others serve the whole node, whichever fiber calls them. */
export const underLocksOf = <S, C, R>(
  { backup, disk, isInitialFixed }: Machine<S, C, R>,
  client: Client<S, C, R>,
  now: () => number
): Effect.Effect<UnderLocks<S, C, R> | undefined> =>
  isInitialFixed !== true || disk !== undefined || backup?._tag === "KeyValue"
    ? Effect.map(Effect.serviceOption(Consensus), (node) => new UnderLocks(client, now, Option.getOrUndefined(node)))
    : Effect.succeed(undefined)

const lost = ({ isTerm, name }: HeldLock) =>
  new Unavailable({
    reason: "LockLost",
    detail: isTerm === true
      ? `this node is no longer the ${name}. Wrap a write that does not depend on that in DistributedLock.unfenced`
      : `this node has lost the lock ${
        JSON.stringify(name)
      }. Close its Scope, or wrap a write that does not need it in DistributedLock.unfenced`
  })

const errorOf = (outcome: Outcome<unknown>) => Exit.isFailure(outcome) ? Causes.onlyError(outcome.cause) : undefined

export class UnderLocks<S, C, R> {
  constructor(
    private readonly client: Client<S, C, R>,
    private readonly now: () => number,
    readonly node: object | undefined
  ) {}

  propose(locks: ReadonlyArray<HeldLock>, command: C, timeout: number): Effect.Effect<R, Unavailable | OutcomeUnknown> {
    return Effect.uninterruptibleMask((restore) => this.write(locks, command, timeout, restore))
  }

  private write(
    locks: ReadonlyArray<HeldLock>,
    command: C,
    timeout: number,
    restore: <A, E>(effect: Effect.Effect<A, E>) => Effect.Effect<A, E>
  ): Effect.Effect<R, Unavailable | OutcomeUnknown> {
    const deadline = this.now() + timeout
    const ends = locks.map((lock) => lock.beginWrite())
    const end = () => ends.forEach((one) => one())
    let isSent = false
    const send = (found: ReadonlyArray<Introduction | undefined>) =>
      Microtask.callback<R, Unavailable | OutcomeUnknown>((resume) => {
        const gone = locks.find(({ isLost }) => isLost)
        if (gone !== undefined) return resume(Effect.fail(lost(gone)))
        isSent = true
        this.client.propose(command, resume, deadline - this.now(), {
          holders: found.flatMap((one) => one?.holder ?? []),
          onEnd: (outcome) => {
            // it may still be executed, so the next holders must refuse this session
            if (errorOf(outcome)?._tag === "OutcomeUnknown") { for (const lock of locks) lock.lose() }
            end()
          },
          onRefusal: (holder) => {
            const lock = locks[found.findIndex((one) => one?.holder === holder)]!
            lock.lose()
            return lost(lock)
          }
        })
      })
    return Effect.onError(
      restore(Effect.flatMap(this.introduce(locks, timeout), send)),
      () => isSent ? Effect.void : Effect.sync(end)
    )
  }

  /** Succeeds with the time that is left for the read. */
  beforeRead(locks: ReadonlyArray<HeldLock>, timeout: number): Effect.Effect<number, Unavailable> {
    const deadline = this.now() + timeout
    const left = () => deadline - this.now()
    return Effect.flatMap(this.introduce(locks, timeout), (found) => {
      const holders = found.flatMap((one) => one?.isNews === true ? one.holder : [])
      return holders.length === 0 ?
        Effect.sync(left) :
        Microtask.callback<number, Unavailable>((resume) =>
          this.client.raiseFences(holders, left(), (outcome) => {
            const error = errorOf(outcome)
            if (error === undefined) return resume(Effect.sync(left))
            resume(Effect.fail(error._tag === "Unavailable" ? error : new Unavailable({ reason: "NoLeader" })))
          })
        )
    })
  }

  private introduce(
    locks: ReadonlyArray<HeldLock>,
    timeout: number
  ): Effect.Effect<ReadonlyArray<Introduction | undefined>, Unavailable> {
    const all = Effect.forEach(locks, (lock) => lock.introduce(this.client.reads.shown()?.machine.fences, timeout))
    return Effect.mapError(all, () => new Unavailable({ reason: "NoLeader" }))
  }
}
