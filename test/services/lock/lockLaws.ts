/** The guarantees of locks, which hold on every foundation. */
import { describe, expect, it } from "@effect/vitest"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as Option from "effect/Option"
import * as Result from "effect/Result"
import type * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import type { DistributedLockService } from "synod/services/DistributedLock"
import { going } from "../support.js"
import { queued } from "./lockSupport.js"

/** Two clients of the same locks. The locks of a single process have only one client. */
type Ground = Effect.Effect<readonly [DistributedLockService, DistributedLockService], unknown, Scope.Scope>

/** A separate owner, which holds the lock until it is asked to release it. */
const holding = (locks: DistributedLockService, name: string, owner: string) =>
  Effect.gen(function*() {
    const [entered, leave] = [yield* Deferred.make<bigint>(), yield* Deferred.make<void>()]
    const fiber = yield* Effect.forkChild(
      locks.withLock(name, { owner })((grant) =>
        Effect.andThen(Deferred.succeed(entered, grant.token), Deferred.await(leave))
      )
    )
    return {
      entered: Deferred.await(entered),
      leave: Effect.andThen(Deferred.succeed(leave, undefined), Fiber.join(fiber)),
      fiber
    }
  })

export const describeLaws = (name: string, ground: Ground) => {
  const law = (
    says: string,
    story: (a: DistributedLockService, b: DistributedLockService) => Effect.Effect<unknown, unknown, Scope.Scope>
  ) => it.effect(`law: ${says}`, () => going(Effect.scoped(Effect.flatMap(ground, ([a, b]) => story(a, b))), 20))

  describe(`DistributedLock over ${name}`, () => {
    law("one at a time, first come, first served, with growing tokens", (a, b) =>
      Effect.gen(function*() {
        const order: Array<string> = []
        const tokens: Array<bigint> = []
        const first = yield* holding(a, "x", "first")
        yield* first.entered
        const rest = []
        for (const [i, locks] of [b, a, b, a].entries()) {
          rest.push(
            yield* Effect.forkChild(
              locks.withLock("x")((grant) =>
                Effect.sync(() => {
                  order.push(`${i} in`)
                  tokens.push(grant.token)
                }).pipe(Effect.andThen(Effect.sleep(20)), Effect.andThen(Effect.sync(() => order.push(`${i} out`))))
              )
            )
          )
          yield* queued(a, "x", i + 1)
        }
        yield* first.leave
        yield* Fiber.joinAll(rest)
        expect(order).toEqual([0, 1, 2, 3].flatMap((i) => [`${i} in`, `${i} out`]))
        expect(tokens).toEqual(tokens.toSorted((x, y) => x < y ? -1 : 1))
        expect(new Set(tokens).size).toBe(4)
        expect(yield* a.inspect("x")).toEqual({ holders: [], queue: [] })
      }))

    law(
      "a fiber enters its own lock again, also by a fiber that it forked inside; others do not",
      (a) =>
        a.withLock("x")((outer) =>
          Effect.gen(function*() {
            expect(yield* a.withLock("x")((inner) => Effect.succeed([inner.holds, inner.token]))).toEqual([
              2,
              outer.token
            ])
            const forked = yield* Effect.forkChild(a.withLock("x")(({ holds }) => Effect.succeed(holds)))
            expect(yield* Fiber.join(forked)).toBe(2)
            expect(Option.isNone(yield* a.tryAcquire("x", { owner: "another" }))).toBe(true)
            expect(yield* Effect.flip(a.withLock("x", { maxHolds: 1 })(() => Effect.void))).toMatchObject({
              _tag: "HoldLimitExceeded"
            })
          })
        )
    )

    law("a timeout leaves nobody in the queue, and says who was before", (a, b) =>
      Effect.gen(function*() {
        const holder = yield* holding(a, "x", "holder")
        yield* holder.entered
        const late = yield* Effect.flip(Effect.scoped(b.acquire("x", { timeout: 200 })))
        expect(late).toMatchObject({ _tag: "LockTimeout", name: "x", position: 0 })
        expect((yield* a.inspect("x")).queue).toEqual([])
        yield* holder.leave
        yield* Effect.scoped(b.acquire("x", { timeout: 200 }))
      }))

    law(
      "a fiber that is interrupted while it waits leaves the queue, and one that is interrupted inside releases the lock",
      (a, b) =>
        Effect.gen(function*() {
          const holder = yield* holding(a, "x", "holder")
          yield* holder.entered
          const waiter = yield* holding(b, "x", "waiter")
          yield* queued(a, "x", 1)
          yield* Fiber.interrupt(waiter.fiber)
          yield* queued(a, "x", 0)
          yield* Fiber.interrupt(holder.fiber)
          for (const locks of [a, b]) expect((yield* locks.inspect("x")).holders).toEqual([])
        })
    )

    law("a body's end is its own: failure, defect and success give the lock back", (a) =>
      Effect.gen(function*() {
        expect(yield* Effect.flip(a.withLock("x")(() => Effect.fail("mine")))).toBe("mine")
        expect(Exit.isFailure(yield* Effect.exit(a.withLock("x")(() => Effect.die("a bug"))))).toBe(true)
        expect(yield* a.withLock("x")(() => Effect.succeed(7))).toBe(7)
        expect((yield* a.inspect("x")).holders).toEqual([])
      }))

    law("readers are inside together, and a writer alone", (a, b) =>
      Effect.scoped(Effect.gen(function*() {
        yield* a.acquire("x", { mode: "shared", owner: "one" })
        yield* b.acquire("x", { mode: "shared", owner: "two" })
        expect((yield* a.inspect("x")).holders).toHaveLength(2)
        expect(Option.isNone(yield* b.tryAcquire("x", { owner: "three" }))).toBe(true)
        expect(yield* Effect.flip(a.acquire("x", { owner: "one" }))).toMatchObject({ _tag: "LockDeadlock" })
      })))

    law("several names are acquired together, in any order, without a deadlock", (a, b) =>
      Effect.gen(function*() {
        let inside = 0
        const work = (locks: DistributedLockService, names: ReadonlyArray<string>) =>
          Effect.scoped(Effect.gen(function*() {
            const grants = yield* locks.acquireAll(names)
            expect(grants.map((grant) => grant.name)).toEqual(names)
            expect(++inside).toBe(1)
            yield* Effect.sleep(5)
            inside--
          }))
        yield* Effect.all(
          [["x", "y"], ["y", "x"], ["x", "y", "z"], ["z", "y"]].map((names, i) => work(i % 2 === 0 ? a : b, names)),
          { concurrency: "unbounded" }
        )
      }))

    law("who would close a cycle is told, and who is in it", (a, b) =>
      Effect.scoped(Effect.gen(function*() {
        yield* a.acquire("x", { owner: "one" })
        yield* b.acquire("y", { owner: "two" })
        const blocked = yield* Effect.forkChild(Effect.scoped(a.acquire("y", { owner: "one" })))
        yield* queued(a, "y", 1)
        const error = yield* Effect.flip(b.acquire("x", { owner: "two" }))
        expect(error._tag === "LockDeadlock" && error.cycle.map(({ holder }) => holder)).toEqual(["=two", "=one"])
        yield* Fiber.interrupt(blocked)
      })))

    law("a semaphore gives no more than its permits", (a, b) =>
      Effect.gen(function*() {
        let taken = 0
        let most = 0
        const work = (locks: DistributedLockService, permits: number) =>
          locks.semaphore("s", 3).withPermits(permits)(Effect.gen(function*() {
            taken += permits
            most = Math.max(most, taken)
            yield* Effect.sleep(5)
            taken -= permits
          }))
        yield* Effect.all([1, 2, 3, 1, 1, 2, 1].map((permits, i) => work(i % 2 === 0 ? a : b, permits)), {
          concurrency: "unbounded"
        })
        expect(most).toBe(3)
      }))

    law("a watcher sees a lock's story in the order of the log", (a, b) =>
      Effect.gen(function*() {
        const story = yield* Effect.forkChild(Stream.runCollect(Stream.take(a.watch("x"), 6)))
        yield* Effect.sleep(100)
        const one = yield* holding(a, "x", "one")
        yield* one.entered
        yield* Effect.result(Effect.scoped(b.acquire("x", { owner: "two", timeout: 100 })))
        const three = yield* holding(b, "x", "three")
        yield* queued(a, "x", 1)
        yield* one.leave
        yield* three.entered
        const told = [...yield* Fiber.join(story)].map(({ _tag, owner }) => `${owner.holder} ${_tag}`)
        expect(told).toEqual([
          "=one Granted",
          "=two Queued",
          "=two Cancelled",
          "=three Queued",
          "=one Released",
          "=three Granted"
        ])
      }))

    law(
      "a cohort hands over in strict order, and others wait for no more than its hand-overs",
      (a, b) =>
        Effect.gen(function*() {
          const order: Array<string> = []
          const tokens: Array<bigint> = []
          const fairness = { cohort: 2 }
          const first = yield* Effect.forkChild(a.withLock("x", { fairness })(() => Effect.sleep(300)))
          yield* Effect.sleep(100)
          const enter = (locks: DistributedLockService, who: string, options = {}) =>
            Effect.forkChild(
              locks.withLock("x", options)(({ token }) =>
                Effect.sync(() => {
                  order.push(who)
                  tokens.push(token)
                })
              )
            )
          const rest = [yield* enter(b, "other")]
          yield* queued(a, "x", 1)
          for (const who of ["1", "2", "3", "4"]) rest.push(yield* enter(a, who, { fairness }))
          yield* Fiber.joinAll([first, ...rest])
          expect(order).toEqual(["1", "2", "other", "3", "4"])
          expect(tokens).toEqual(tokens.toSorted((x, y) => x < y ? -1 : 1))
        })
    )

    law("each cohort is an owner of its own", (a, b) =>
      Effect.gen(function*() {
        const leave = yield* Deferred.make<void>()
        const enter = (locks: DistributedLockService, name: string, cohort: number) =>
          Effect.forkChild(locks.withLock(name, { fairness: { cohort } })(() => Deferred.await(leave)))
        const isHeld = (name: string) =>
          Effect.repeat(Effect.andThen(Effect.sleep(5), a.inspect(name)), {
            until: ({ holders }) => holders.length === 1
          })
        const fibers = [yield* enter(a, "x", 2), yield* enter(b, "y", 2)]
        yield* Effect.all([isHeld("x"), isHeld("y")])
        fibers.push(yield* enter(a, "y", 2))
        yield* Effect.sleep(100)
        fibers.push(yield* enter(b, "x", 2)) // there is no deadlock, because these are other fibers
        fibers.push(yield* enter(a, "x", 3)) // it does not keep the lock, but joins the end of the queue
        yield* Effect.sleep(100)
        yield* Deferred.succeed(leave, undefined)
        yield* Fiber.joinAll(fibers)
      }))

    law("a cohort forgets who gives up, and lets a fiber in again", (a) =>
      Effect.gen(function*() {
        const options = { fairness: { cohort: 10 } }
        yield* a.withLock("x", options)(({ token }) =>
          Effect.gen(function*() {
            expect(yield* a.withLock("x", options)((again) => Effect.succeed([again.holds, again.token]))).toEqual([
              2,
              token
            ])
            const late = yield* Effect.result(
              a.withLock("x", { ...options, owner: "two", timeout: 50 })(() => Effect.void)
            )
            expect(Result.isFailure(late) && late.failure._tag).toBe("LockTimeout")
          })
        )
        yield* Effect.sleep(100)
        expect((yield* a.inspect("x")).holders).toEqual([])
      }))
  })
}
