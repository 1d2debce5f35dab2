/** The owner of a lock, when fibers fork fibers while they hold it. */
import { describe, expect, it } from "@effect/vitest"
import * as Context from "effect/Context"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Latch from "effect/Latch"
import * as Layer from "effect/Layer"
import * as Result from "effect/Result"
import type * as Scope from "effect/Scope"
import type { DistributedLockService, LockOptions } from "synod/services/DistributedLock"
import { DistributedLock } from "synod/services/DistributedLock"
import { isSoak } from "../../scale.js"
import { going } from "../support.js"
import { lockCluster } from "./lockSupport.js"

const grounds: ReadonlyArray<readonly [string, Effect.Effect<DistributedLockService, unknown, Scope.Scope>]> = [
  ["memory", Effect.map(Layer.build(DistributedLock.layerMemory), (context) => Context.get(context, DistributedLock))],
  ["Raft", Effect.map(lockCluster(), ({ nodes }) => nodes.a.locks)]
]
const kinds: ReadonlyArray<readonly [string, LockOptions]> = [
  ["", {}],
  [", handed over in a cohort", {
    fairness: { cohort: 100 }
  }]
]

/** Counts the simultaneous holders, and records the tokens. */
const counter = () => {
  const seen = { inside: 0, most: 0, tokens: new Set<bigint>() }
  const work = ({ token }: { readonly token: bigint }) =>
    Effect.gen(function*() {
      seen.tokens.add(token)
      seen.most = Math.max(seen.most, ++seen.inside)
      yield* Effect.sleep(20)
      seen.inside--
    })
  return { seen, work }
}

for (const [ground, service] of grounds) {
  for (const [kind, options] of isSoak || ground === "memory" ? kinds : kinds.slice(1)) {
    const law = (
      says: string,
      story: (locks: DistributedLockService) => Effect.Effect<unknown, unknown, Scope.Scope>
    ) => it.effect(`law: ${says}`, () => going(Effect.scoped(Effect.flatMap(service, story)), 20))

    describe(`owners of locks over ${ground}${kind}`, () => {
      const forks: ReadonlyArray<
        readonly [string, (work: Effect.Effect<void, unknown>) => Effect.Effect<unknown, unknown, Scope.Scope>]
      > = [
        ["run by Effect.all", (work) => Effect.all([work, work, work], { concurrency: "unbounded" })],
        [
          "forked",
          (work) => Effect.flatMap(Effect.all([Effect.forkChild(work), Effect.forkChild(work)]), Fiber.joinAll)
        ],
        [
          "forked beside the body",
          (work) => Effect.flatMap(Effect.forkChild(work), (fiber) => Effect.andThen(work, Fiber.join(fiber)))
        ],
        [
          "forked as daemons",
          (work) => Effect.flatMap(Effect.all([Effect.forkDetach(work), Effect.forkScoped(work)]), Fiber.joinAll)
        ],
        ["under timeouts", (work) => Effect.all([Effect.timeout(work, "1 minute"), work], { concurrency: 2 })],
        [
          "in a race",
          (work) =>
            // the first side waits for the second, so that both work
            Effect.flatMap(Latch.make(), (done) => {
              let left = 2
              const side = Effect.andThen(work, () => --left === 0 ? done.open : done.await)
              return Effect.race(side, side)
            })
        ]
      ]
      for (const [how, fork] of isSoak || ground === "memory" ? forks : forks.slice(0, 1)) {
        law(`fibers under a lock exclude each other from another: ${how}`, (locks) =>
          Effect.gen(function*() {
            const { seen, work } = counter()
            yield* locks.withLock("order", options)(() => fork(locks.withLock("stock", options)(work)))
            expect(seen.most).toBe(1)
            expect(seen.tokens.size).toBeGreaterThan(1)
          }))
      }

      law(
        "code in the body enters again, in whatever fiber it runs",
        (locks) =>
          locks.withLock("order", options)(({ token }) =>
            Effect.gen(function*() {
              const again = locks.withLock("order", options)((grant) => Effect.succeed([grant.token, grant.holds]))
              expect(yield* again).toEqual([token, 2])
              expect(yield* Effect.timeout(again, "1 minute")).toEqual([token, 2])
              expect(yield* locks.withLock("stock", options)(() => Effect.timeout(again, "1 minute"))).toEqual([
                token,
                2
              ])
              const both = yield* Effect.all(
                [1, 2].map(() => locks.withLock("order", options)((grant) => Effect.as(Effect.sleep(20), grant.token))),
                { concurrency: 2 }
              )
              expect(both).toEqual([token, token])
              const [stock, order] = yield* Effect.scoped(
                Effect.timeout(locks.acquireAll(["stock", "order"]), "1 minute")
              )
              expect([stock!.name, order!.name, order!.token]).toEqual(["stock", "order", token])
            })
          )
      )

      law("a fiber that outlives the body owns nothing", (locks) =>
        Effect.gen(function*() {
          const { seen, work } = counter()
          const enter = locks.withLock("order", options)(work)
          const late = yield* locks.withLock("order", options)(() => Effect.forkDetach(Effect.delay(enter, 50)))
          yield* Effect.sleep(45)
          yield* enter
          yield* enter
          yield* Fiber.join(late)
          expect([seen.most, seen.tokens.size]).toEqual([1, 3])
        }))

      law(
        "a lock that a forked fiber has entered again is free when that has left, too",
        (locks) =>
          Effect.gen(function*() {
            const { seen, work } = counter()
            const [entered, leave] = [yield* Deferred.make<void>(), yield* Deferred.make<void>()]
            const stay = locks.withLock("order", options)((grant) =>
              Effect.andThen(Deferred.succeed(entered, undefined), Effect.andThen(Deferred.await(leave), work(grant)))
            )
            const late = yield* locks.withLock("order", options)(() =>
              Effect.tap(Effect.forkDetach(stay), Deferred.await(entered))
            )
            expect(yield* Effect.flip(locks.withLock("order", { ...options, timeout: 100 })(work))).toMatchObject({
              _tag: "LockTimeout"
            })
            const next = yield* Effect.forkChild(
              Effect.all([1, 2].map(() => locks.withLock("order", options)(work)), { concurrency: 2 })
            )
            yield* Deferred.succeed(leave, undefined)
            yield* locks.withLock("order", options)(work)
            yield* Fiber.join(late)
            yield* Fiber.join(next)
            expect([seen.most, seen.tokens.size]).toEqual([1, 4])
            yield* Effect.sleep(100)
            expect((yield* locks.inspect("order")).holders).toEqual([])
          })
      )
    })
  }

  describe(`owners of locks over ${ground}`, () => {
    const law = (
      says: string,
      story: (locks: DistributedLockService) => Effect.Effect<unknown, unknown, Scope.Scope>
    ) => it.effect(`law: ${says}`, () => going(Effect.scoped(Effect.flatMap(service, story)), 20))

    for (const onSessionLost of [undefined, "signal"] as const) {
      law(
        `a fiber is the same owner after a body${onSessionLost === undefined ? "" : " that it ran itself"}`,
        (locks) =>
          Effect.gen(function*() {
            const owner = locks.withLock("x", { onSessionLost })((grant) => Effect.succeed(grant.owner))
            const before = yield* owner
            const forked = yield* locks.withLock("y", { onSessionLost })(() => Effect.forkDetach(Effect.sleep(10)))
            yield* Fiber.join(forked)
            expect(yield* owner).toEqual(before)
            const alone = yield* Fiber.join(yield* Effect.forkChild(owner))
            expect(alone.holder).not.toContain("/")
          })
      )
    }

    law(
      "readers share, and a reader that would write learns of the deadlock, in any fiber",
      (locks) =>
        locks.withLock("x", { mode: "shared" })(() =>
          Effect.gen(function*() {
            const [read, write] = [locks.withLock("x", { mode: "shared" }), locks.withLock("x")].map((enter) =>
              enter(({ holds }) => Effect.succeed(holds))
            )
            expect([yield* read!, yield* Effect.timeout(read!, "1 minute")]).toEqual([2, 2])
            for (const one of [write!, Effect.timeout(write!, "1 minute")]) {
              expect(yield* Effect.flip(one)).toMatchObject({ _tag: "LockDeadlock" })
            }
          })
        )
    )

    law(
      "an owner with a name is inside its own locks only, and what its bodies acquire is theirs",
      (locks) =>
        Effect.gen(function*() {
          const { seen, work } = counter()
          const named = locks.withLock("x", { owner: "one" })(() => locks.withLock("stock")(work))
          yield* Effect.all([named, named], { concurrency: 2 })
          expect(seen.most).toBe(1)
          yield* locks.withLock("x", { owner: "one" })(() =>
            Effect.gen(function*() {
              const enter = (owner: string | undefined) =>
                locks.withLock("x", { owner, timeout: 100 })(({ holds }) => Effect.succeed(holds))
              expect([yield* enter(undefined), yield* enter("one"), yield* Effect.timeout(enter("one"), "1 minute")])
                .toEqual([2, 2, 2])
              expect(yield* Effect.flip(enter("two"))).toMatchObject({ _tag: "LockTimeout" })
            })
          )
        })
    )

    law("a circle through forked fibers ends: one of them learns of the deadlock", (locks) =>
      Effect.gen(function*() {
        const [one, two] = [yield* Deferred.make<void>(), yield* Deferred.make<void>()]
        const cross = (first: string, second: string, own: Deferred.Deferred<void>, other: Deferred.Deferred<void>) =>
          locks.withLock(first)(() =>
            Deferred.succeed(own, undefined).pipe(
              Effect.andThen(Deferred.await(other)),
              Effect.andThen(Effect.all([locks.withLock(second)(() => Effect.void), Effect.void], { concurrency: 2 }))
            )
          )
        const ends = yield* Effect.all(
          [cross("a", "b", one, two), cross("b", "a", two, one)].map((way) => Effect.result(way)),
          { concurrency: 2 }
        )
        expect(ends.map((end) => Result.isFailure(end) ? end.failure : "done").map(String).toSorted()).toEqual([
          expect.stringContaining("would close a cycle"),
          "done"
        ])
      }))

    type Work = Effect.Effect<unknown, unknown>
    const forked = (work: Work): Work => Effect.flatMap(Effect.forkChild(work), Fiber.join)
    /** As a text, the id of this fiber is greater than those of all later ones. */
    const early = (work: Work): Work =>
      forked(Effect.withFiber((fiber) => {
        Object.assign(fiber, { id: 9e8 })
        return work
      }))
    const bodies: Record<string, (locks: DistributedLockService, work: Work) => Work> = {
      "a fiber that has entered again": ({ withLock }, work) => withLock("a")(() => forked(withLock("a")(() => work))),
      "an owner with a name": ({ withLock }, work) => withLock("a", { owner: "one/two" })(() => work),
      "a much older fiber": ({ withLock }, work) => withLock("c")(() => early(withLock("a")(() => work)))
    }
    for (const [body, holding] of Object.entries(bodies)) {
      law(`a circle through a fork of ${body} ends`, (locks) =>
        Effect.gen(function*() {
          const take = (name: string, after: number) =>
            Effect.delay(forked(locks.withLock(name, { timeout: "5 seconds" })(() => Effect.void)), after)
          const ways = [holding(locks, take("b", 500)), locks.withLock("b")(() => take("a", 700))]
          const ends = yield* Effect.all(ways, { concurrency: 2, mode: "result" })
          expect(ends.filter(Result.isFailure)).toMatchObject([{ failure: { _tag: "LockDeadlock" } }])
        }))
    }

    law("bodies that fork the next one do not add up", (locks) =>
      Effect.gen(function*() {
        const done = yield* Deferred.make<string>()
        const next = (left: number): Effect.Effect<void> =>
          locks.withLock("x")(({ owner }) => {
            const end = Effect.asVoid(Deferred.succeed(done, owner.holder))
            return left === 0 ? end : Effect.asVoid(Effect.forkDetach(next(left - 1)))
          }).pipe(Effect.orDie)
        yield* next(50)
        expect((yield* Deferred.await(done)).length).toBeLessThan(30)
      }))

    law(
      "a fiber that waits for a lock of its own body's owner learns of the deadlock",
      (locks) =>
        locks.withLock("x")(() =>
          Effect.gen(function*() {
            yield* locks.acquire("y") // counted for the body, and not for the fibers that it forks
            const forked = Effect.all([locks.withLock("y")(() => Effect.void), Effect.void], { concurrency: 2 })
            expect(yield* Effect.flip(forked)).toMatchObject({ _tag: "LockDeadlock" })
          })
        )
    )
  })
}
