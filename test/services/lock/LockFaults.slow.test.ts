/**
 * Locks while nodes crash, pause and are cut off. The log keeps all its guarantees, and fencing tokens protect the
 * resource from paused holders.
 */
import { describe, expect, it } from "@effect/vitest"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as Ref from "effect/Ref"
import * as Result from "effect/Result"
import * as Scope from "effect/Scope"
import * as Choice from "synod/core/Choice"
import { onlyError } from "synod/fibers/Causes"
import * as History from "synod/lab/consistency/History"
import * as Linearizability from "synod/lab/consistency/Linearizability"
import * as Locks from "synod/lab/consistency/Locks"
import type { Value } from "synod/lab/consistency/Specification"
import type { LockGrant } from "synod/services/DistributedLock"
import * as FencedResource from "synod/services/FencedResource"
import { going, names, quiet } from "../support.js"
import type { LockCluster } from "./lockSupport.js"
import { lockCluster, queued } from "./lockSupport.js"

const story = (says: string, tell: (cluster: LockCluster) => Effect.Effect<unknown, unknown, Scope.Scope>) =>
  it.effect(says, () => quiet(going(Effect.scoped(Effect.flatMap(lockCluster({ lease: 1_000 }), tell)), 50)))

const others = (cut: string) => names.filter((name) => name !== cut)

describe("a lost holder", () => {
  story(
    "law: it is interrupted before its lease is over, and only then does the next owner get the lock",
    (cluster) =>
      Effect.gen(function*() {
        const cut = yield* cluster.follower
        const [other] = others(cut)
        const gone = { from: 0, until: 0 }
        const holder = yield* Effect.forkChild(
          cluster.nodes[cut].locks.withLock("x")(() =>
            Effect.ensuring(
              Effect.never,
              Effect.map(Clock.currentTimeMillis, (now) => {
                gone.until = now
              })
            )
          )
        )
        yield* Effect.sleep(1_500) // longer than a lease: keep-alives are confirmed
        expect((yield* cluster.nodes[other!].locks.inspect("x")).holders).toHaveLength(1)
        gone.from = yield* Clock.currentTimeMillis
        yield* cluster.isolate(cut)
        const entered = yield* cluster.nodes[other!].locks.withLock("x")(() => Clock.currentTimeMillis)
        expect(yield* Effect.flip(Fiber.join(holder))).toMatchObject({ _tag: "SessionLost", name: "x" })
        expect(gone.until).toBeLessThan(entered)
        expect(entered - gone.from).toBeLessThanOrEqual(1_200)
        yield* cluster.heal
        yield* cluster.nodes[cut].locks.withLock("x")(() => Effect.void) // under a new session
      })
  )

  for (const fairness of ["global", { cohort: 8 }] as const) {
    story(
      `law: a client whose session ends while it waits continues under the next one (${JSON.stringify(fairness)})`,
      (cluster) =>
        Effect.gen(function*() {
          const cut = yield* cluster.follower
          const { locks } = cluster.nodes[others(cut)[0]!]
          const held = yield* Scope.make()
          yield* Scope.provide(locks.acquire("x"), held)
          const waiter = yield* Effect.forkChild(
            cluster.nodes[cut].locks.withLock("x", { fairness })(({ token }) => Effect.succeed(token))
          )
          yield* queued(locks, "x", 1)
          yield* cluster.isolate(cut)
          yield* queued(locks, "x", 0) // its keeper has ended the session
          yield* cluster.heal
          yield* queued(locks, "x", 1)
          yield* Scope.close(held, Exit.void)
          expect(yield* Fiber.join(waiter)).toBeGreaterThan(0n)
        })
    )
  }

  story("law: without a majority nothing is granted, and nothing is left behind", (cluster) =>
    Effect.gen(function*() {
      const cut = yield* cluster.leader
      yield* cluster.isolate(cut)
      const { locks } = cluster.nodes[cut]
      const error = yield* Effect.flip(Effect.scoped(locks.acquire("x", { timeout: 300 })))
      expect(error).toMatchObject({ _tag: "LockUnavailable", reason: "NoQuorum" })
      yield* cluster.heal
      yield* Effect.sleep(3_000)
      expect(yield* locks.inspect("x")).toEqual({ holders: [], queue: [] })
    }))

  story("law: a leader that crashes takes no lock with it", (cluster) =>
    Effect.gen(function*() {
      const { locks } = cluster.nodes[yield* cluster.follower]
      yield* locks.withLock("x")(() =>
        Effect.gen(function*() {
          for (let i = 0; i < 2; i++) {
            yield* cluster.nodes[yield* cluster.leader].crash(new Error("a bug"))
            yield* Effect.sleep(1_500)
          }
          expect((yield* locks.inspect("x")).holders).toHaveLength(1)
        })
      )
    }))
})

describe("a hand-over", () => {
  story(
    "law: a release lets the next client in while no commit is possible, and the tokens grow",
    (cluster) =>
      Effect.gen(function*() {
        const leader = yield* cluster.leader
        const [one, two] = others(leader).map((name) => cluster.nodes[name].locks)
        const holder = yield* Scope.make()
        const tokens = [(yield* Scope.provide(one!.acquire("x"), holder)).token]
        const waiters = []
        for (const [i, locks] of [two!, one!].entries()) {
          waiters.push(
            yield* Effect.forkChild(locks.withLock("x")(({ token }) => Effect.sync(() => void tokens.push(token))))
          )
          yield* queued(cluster.nodes[leader].locks, "x", i + 1)
        }
        yield* Effect.sleep(200) // the other nodes learn about the queue
        yield* cluster.isolate(leader)
        const released = yield* Effect.forkChild(Scope.close(holder, Exit.void))
        yield* Effect.repeat(Effect.sleep(1), { until: () => tokens.length === 3 })
        expect(released.pollUnsafe()).toBeUndefined()
        expect(tokens).toEqual(tokens.toSorted((a, b) => a < b ? -1 : 1))
        yield* Fiber.joinAll([released, ...waiters])
        expect(yield* one!.inspect("x")).toEqual({ holders: [], queue: [] })
      })
  )
})

describe("the leader crashes while a command is under way", () => {
  /** The leader crashes in the turn in which each command begins. The result is the same as without the crash. */
  const kinds: ReadonlyArray<
    readonly [
      string,
      (
        locks: LockCluster["nodes"]["a"]["locks"],
        crash: Effect.Effect<void>
      ) => Effect.Effect<unknown, unknown, Scope.Scope>
    ]
  > = [
    ["acquire", (locks, crash) => Effect.all([Effect.scoped(locks.acquire("x")), crash], { concurrency: 2 })],
    ["release", (locks, crash) => locks.withLock("x")(() => crash)],
    ["cancel", (locks, crash) =>
      Effect.gen(function*() {
        yield* locks.acquire("x", { owner: "one" })
        yield* Effect.forkChild(Effect.delay(crash, 199))
        const error = yield* Effect.flip(locks.acquire("x", { owner: "two", timeout: 200 }))
        expect(error).toMatchObject({ _tag: "LockTimeout" })
      })],
    ["try", (locks, crash) => Effect.all([Effect.scoped(locks.tryAcquire("x")), crash], { concurrency: 2 })],
    [
      "acquireAll",
      (locks, crash) => Effect.all([Effect.scoped(locks.acquireAll(["x", "y"])), crash], { concurrency: 2 })
    ]
  ]
  for (const [kind, run] of kinds) {
    story(`law: ${kind} ends as if it had not`, (cluster) =>
      Effect.gen(function*() {
        const { locks } = cluster.nodes[yield* cluster.follower]
        yield* Effect.scoped(locks.acquire("warm"))
        const leader = yield* cluster.leader
        yield* Effect.scoped(run(locks, cluster.nodes[leader].crash(new Error("a bug"))))
        expect((yield* locks.inspect("x")).queue).toEqual([])
        expect((yield* locks.inspect("x")).holders).toEqual([])
      }))
  }
})

describe("fencing", () => {
  /**
   * Each client reads the value, waits, and writes the next one. One of them waits for longer than its lease, on a node
   * that is cut off. Returns the number of accepted writes, and the final value.
   */
  const counted = (
    cluster: LockCluster,
    read: Effect.Effect<number>,
    write: (grant: LockGrant, value: number) => Effect.Effect<boolean>
  ) =>
    Effect.gen(function*() {
      let accepted = 0
      const add = (name: typeof names[number], think: number) =>
        cluster.nodes[name].locks.withLock("x", { onSessionLost: "signal" })((grant) =>
          Effect.gen(function*() {
            const value = yield* read
            yield* Effect.sleep(think)
            if (yield* write(grant, value + 1)) accepted++
          })
        )
      const paused = yield* cluster.follower
      const slow = yield* Effect.forkChild(add(paused, 3_000))
      yield* Effect.sleep(300)
      yield* cluster.isolate(paused)
      yield* Effect.all(others(paused).flatMap((name) => [add(name, 10), add(name, 10)]), { concurrency: "unbounded" })
      yield* Fiber.join(slow)
      yield* cluster.heal
      return { accepted, sum: yield* read }
    })

  story(
    "law: a holder that sleeps through the end of its lease loses no update of others",
    (cluster) =>
      Effect.gen(function*() {
        const resource = yield* FencedResource.make(0)
        const { accepted, sum } = yield* counted(cluster, resource.get, (grant, value) =>
          Effect.map(
            Effect.result(resource.run(grant.token)(() => value)),
            Result.isSuccess
          ))
        expect([accepted, sum]).toEqual([4, 4])
      })
  )

  story(
    "the control: without tokens the same holder overwrites what others wrote",
    (cluster) =>
      Effect.gen(function*() {
        const resource = yield* Ref.make(0)
        const { accepted, sum } = yield* counted(
          cluster,
          Ref.get(resource),
          (_, value) => Effect.as(Ref.set(resource, value), true)
        )
        expect([accepted, sum]).toEqual([5, 1])
      })
  )
})

describe("a history", () => {
  story("law: what clients saw through crashes and cuts is a fenced lock", (cluster) =>
    Effect.gen(function*() {
      const recorder = History.makeRecorder<Locks.LockInput, Value>()
      const choice = Choice.random(5)
      const end = { isReached: false }
      let granted = 0
      const client = (number: number) =>
        Effect.gen(function*() {
          const own = choice.fork(`client ${number}`)
          const { locks } = cluster.nodes[names[number % 3]!]
          for (let round = 0; !end.isReached; round++) {
            const holder = `${number}.${round}`
            const about = { key: `k${own.below(2, "key")}`, holder }
            recorder.invoke(holder, { _tag: "Acquire", ...about })
            const options = { owner: holder, timeout: 1_000 }
            const body = (grant: LockGrant) =>
              Effect.gen(function*() {
                granted++
                recorder.ok(holder, Number(grant.token))
                yield* Effect.sleep(own.below(60, "work"))
                recorder.invoke(holder, { _tag: "Release", ...about })
              })
            const isScoped = number % 2 === 0
            const exit = yield* Effect.exit(
              isScoped
                ? Effect.scoped(Effect.flatMap(locks.acquire(about.key, options), body))
                : locks.withLock(about.key, options)(body)
            )
            // A release is unconfirmed at the end of withLock, and if the session ends before. It is still a release, but
            // its time is unknown.
            if (Exit.isSuccess(exit)) {
              if (isScoped) recorder.ok(holder, true)
              else recorder.info(holder)
            } else if (onlyError(exit.cause)?._tag === "LockTimeout") recorder.ok(holder, false)
            else if (onlyError(exit.cause)?._tag === "LockUnavailable") recorder.fail(holder)
            else recorder.info(holder)
            yield* Effect.sleep(own.below(40, "think"))
          }
        })
      const nemesis = Effect.gen(function*() {
        yield* Effect.sleep(500)
        yield* cluster.nodes[yield* cluster.leader].crash(new Error("a bug"))
        yield* Effect.sleep(1_000)
        yield* cluster.isolate(yield* cluster.leader)
        yield* Effect.sleep(1_000)
        yield* cluster.heal
        yield* Effect.sleep(1_000)
        end.isReached = true
      })
      yield* Effect.all([nemesis, ...Array.from({ length: 6 }, (_, i) => client(i))], { concurrency: "unbounded" })
      expect(granted).toBeGreaterThan(50)
      expect(Linearizability.check(Locks.fencedLock(), recorder.history())).toMatchObject({ verdict: "consistent" })
    }))
})
