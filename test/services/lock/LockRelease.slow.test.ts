/** The end of `withLock`: the caller continues immediately, and the log has the release before the next request. */
import { describe, expect, it } from "@effect/vitest"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import * as Scope from "effect/Scope"
import * as Network from "synod/network/Network"
import * as MemoryLog from "synod/services/consensus/MemoryLog"
import { SharedLog } from "synod/services/consensus/SharedLog"
import type { DistributedLockService } from "synod/services/DistributedLock"
import { DistributedLock } from "synod/services/DistributedLock"
import * as LogConsensus from "synod/services/LogConsensus"
import { scaled } from "../../scale.js"
import { story } from "../consensus/shared-log/cluster.js"

interface Nodes {
  readonly engine: MemoryLog.MemoryLog
  readonly a: DistributedLockService
  readonly b: DistributedLockService
  readonly stopA: Effect.Effect<void>
  /** How often the nodes have appended to the log. */
  readonly appends: () => number
}

/** Two nodes on a log that takes up to 10 ms for each request and for each answer. */
const onLog = (says: string, tell: (nodes: Nodes) => Effect.Effect<unknown, unknown, Scope.Scope>) =>
  it.effect(`law: ${says}`, () =>
    story(
      Effect.gen(function*() {
        const engine = MemoryLog.make({ faults: { delay: 10 }, timeout: "1 minute" })
        const network = Layer.succeedContext(yield* Layer.build(Network.layerMemory()))
        let appends = 0
        const counted = (node: string): SharedLog["Service"] => {
          const log = engine.connect(node)
          const open = (name: string) =>
            Effect.map(log.open(name), (found) => ({
              ...found,
              append: (entries: ReadonlyArray<Uint8Array>) => {
                appends++
                return found.append(entries)
              }
            }))
          return { ...log, open }
        }
        const start = (node: string) =>
          Effect.gen(function*() {
            const own = yield* Scope.fork(yield* Effect.scope, "sequential")
            const layer = DistributedLock.layer({ lease: "10 minutes" }).pipe(
              Layer.provide(LogConsensus.layer({ node, cluster: "test", seed: 1 })),
              Layer.provide([network, Layer.succeed(SharedLog, counted(node))])
            )
            const locks = Context.get(yield* Layer.buildWithScope(layer, own), DistributedLock)
            yield* locks.withLock("warm")(() => Effect.void)
            yield* locks.inspect("warm")
            return { locks, stop: Scope.close(own, Exit.void) }
          })
        const [a, b] = [yield* start("a"), yield* start("b")]
        yield* Effect.sleep(1_000)
        yield* tell({ engine, a: a.locks, b: b.locks, stopA: a.stop, appends: () => appends })
      }),
      1
    ))

/** Whether another owner gets the lock immediately. */
const isFree = (locks: DistributedLockService) =>
  Effect.scoped(Effect.map(locks.tryAcquire("x", { owner: "other" }), Option.isSome))

describe("the release of a lock", () => {
  onLog(
    "a caller that takes a lock in a loop appends to the log once for each round",
    ({ a, appends }) =>
      Effect.gen(function*() {
        const before = appends()
        const tokens: Array<bigint> = []
        for (let i = 0; i < 20; i++) yield* a.withLock("x")(({ token }) => Effect.sync(() => tokens.push(token)))
        yield* a.inspect("x")
        expect(appends() - before).toBe(21) // the last release is alone
        expect(new Set(tokens).size).toBe(20)
        expect(tokens).toEqual(tokens.toSorted((x, y) => x < y ? -1 : 1))
      })
  )

  onLog(
    "withLock does not wait for the log, and the end of a Scope does",
    ({ a, b, engine }) =>
      Effect.gen(function*() {
        const ends = (fiber: Fiber.Fiber<unknown, unknown>) =>
          Effect.andThen(
            Effect.sleep(500),
            Effect.sync(() => fiber.pollUnsafe() !== undefined)
          )
        expect(yield* ends(yield* Effect.forkChild(a.withLock("x")(() => engine.pause)))).toBe(true)
        yield* engine.resume
        const own = yield* Scope.make()
        yield* Scope.provide(a.acquire("x"), own)
        yield* engine.pause
        const closing = yield* Effect.forkChild(Scope.close(own, Exit.void))
        expect(yield* ends(closing)).toBe(false)
        yield* engine.resume
        yield* Fiber.join(closing)
        expect(yield* isFree(b)).toBe(true)
      })
  )

  onLog("its own node sees it at once, and other nodes when the log has it", ({ a, b }) =>
    Effect.gen(function*() {
      for (let i = 0; i < scaled(5, 20); i++) {
        yield* a.withLock("x")(() => Effect.void)
        expect((yield* a.inspect("x")).holders).toEqual([])
        yield* a.withLock("x")(() => Effect.void)
        yield* Effect.sleep(1) // the release is on its way, and the next request could overtake it
        expect(yield* isFree(a)).toBe(true)
        yield* a.withLock("x")(() => Effect.void)
        yield* Effect.repeat(isFree(b), { until: (free) => free })
      }
    }))

  onLog("a node that stops right after withLock leaves no lock behind", ({ a, b, stopA }) =>
    Effect.gen(function*() {
      yield* a.withLock("x")(() => Effect.void)
      yield* stopA
      yield* b.withLock("x", { timeout: "1 minute" })(() => Effect.void) // the lease is longer
    }))
})
