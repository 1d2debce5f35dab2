/** Every background loop of a node on a shared log continues when the engine stops refusing it. */
import { describe, expect, it } from "@effect/vitest"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import * as Random from "effect/Random"
import * as Result from "effect/Result"
import * as Schedule from "effect/Schedule"
import type * as Scope from "effect/Scope"
import * as Deterministic from "synod/lab/testing/Deterministic"
import * as Network from "synod/network/Network"
import * as MemoryLog from "synod/services/consensus/MemoryLog"
import { type Log, SharedLog, type SharedLogService } from "synod/services/consensus/SharedLog"
import { LogRefused, LogUnavailable } from "synod/services/consensus/SharedLogError"
import * as DistributedLock from "synod/services/DistributedLock"
import * as KeyValue from "synod/services/KeyValue"
import * as LogConsensus from "synod/services/LogConsensus"
import { ownVersion } from "../../../../src/network/internal/version.js"
import { encodeNote } from "../../../../src/services/consensus/internal/shared-log/notes.js"
import { logged } from "../../../network/logged.js"
import { seedsTo } from "../../../scale.js"
import { id, quiet } from "../../support.js"

const operations = ["append", "head", "read", "campaign", "save", "load", "compact"] as const
const reasons = ["Authentication", "Permission", "Version", "Configuration", "TooLarge", "NotCovered", "Away"] as const
type Operation = typeof operations[number]
type Reason = typeof reasons[number]

/** An engine that refuses the operations in `refused`. A refused campaign also ends the leaderships of its client. */
const refusing = () => {
  const memory = MemoryLog.make()
  const refused = new Map<string, Reason>()
  const errorOf = (reason: Reason) =>
    reason === "Away"
      ? new LogUnavailable({ engine: "test", detail: "away" })
      : new LogRefused({ engine: "test", reason, detail: "not now" })
  const guarded = (node: string, log: Log, leased: Log): Log => {
    const guard = <A, E, R>(operation: Operation, effect: Effect.Effect<A, E, R>) =>
      Effect.suspend((): Effect.Effect<A, E | LogRefused | LogUnavailable, R> => {
        const reason = refused.get(`${node} ${operation}`)
        return reason === undefined ? effect : errorOf(reason)
      })
    return {
      ...log,
      append: (entries) => guard("append", log.append(entries)),
      head: guard("head", log.head),
      read: (after, limit) => guard("read", log.read(after, limit)),
      campaign: (name) =>
        Effect.catchTag(guard("campaign", leased.campaign(name)), "LogUnavailable", () => leased.campaign(name)),
      snapshot: { save: (one) => guard("save", log.snapshot.save(one)), load: guard("load", log.snapshot.load) },
      compact: (through) => guard("compact", log.compact(through))
    }
  }
  return {
    memory,
    connect: (node: string): SharedLogService => ({
      engine: "test",
      open: (name) =>
        Effect.zipWith(
          memory.connect(node).open(name),
          memory.connect(`lease of ${node}`).open(name),
          (log, leased) => guarded(node, log, leased)
        )
    }),
    refuse: (node: string, operation: Operation, reason: Reason) => {
      refused.set(`${node} ${operation}`, reason)
      return operation === "campaign" ? memory.cut(`lease of ${node}`) : Effect.void
    },
    heal: Effect.andThen(Effect.sync(() => refused.clear()), memory.heal)
  }
}
type Engine = ReturnType<typeof refusing>

const consensus = (engine: Engine, node: string) =>
  Layer.provide(
    LogConsensus.layer({ node, cluster: "test", application: "test", seed: 1, snapshotEvery: 4 }),
    Layer.succeed(SharedLog, engine.connect(node))
  )

const start = (engine: Engine, node: string) =>
  Effect.map(
    Layer.build(
      Layer.provide(Layer.merge(KeyValue.layer, DistributedLock.layer({ lease: "6 seconds" })), consensus(engine, node))
    ),
    (context) => ({
      store: Context.get(context, KeyValue.KeyValue),
      locks: Context.get(context, DistributedLock.DistributedLock)
    })
  )

const logOf = (engine: Engine, part: string) =>
  engine.memory.connect("test").open(JSON.stringify(["test", "key-value", part]))

/** Repeats a check for a minute of virtual time. */
const eventually = <A, E, R>(what: string, check: Effect.Effect<A, E, R>, holds: (found: A) => boolean = () => true) =>
  Effect.retry(Effect.filterOrFail(check, holds), Schedule.upTo(Schedule.spaced(500), { duration: "1 minute" })).pipe(
    Effect.catch((error) => Effect.die(new Error(`never again: ${what} (${String(error)})`)))
  )

const run = <A, E>(test: Effect.Effect<A, E, Network.Network | Scope.Scope>, seed = 1) =>
  Effect.flatMap(
    Deterministic.run(Effect.provide(Effect.scoped(test), Network.layerMemory()), { seed, preemption: 0 }),
    ({ exit }) => exit
  )

const nodes = ["a", "b"] as const

/** Commands, leadership, presence, locks, snapshots, compaction and the claim of each name all work. */
const progresses = (engine: Engine, all: ReadonlyArray<Effect.Success<ReturnType<typeof start>>>) =>
  Effect.gen(function*() {
    const statuses = Effect.forEach(all, ({ store }) => store.replica.status)
    yield* eventually("one leader", statuses, (found) =>
      found.filter(({ role }) => role === "leader").length === 1 &&
      found.every(({ leader, members }) => leader === found[0]!.leader && members.length === all.length))
    for (const { locks, store } of all) {
      yield* eventually("a command", store.put("k", "healed"))
      // the body outlasts a lease
      yield* eventually("a lock", locks.withLock("stock", { timeout: "10 seconds" })(() => Effect.sleep(7_000)))
    }
    const commands = yield* logOf(engine, "commands")
    const head = yield* commands.head
    const write = Effect.repeat(all[0]!.store.put("k", "long".repeat(100)), { times: 3 })
    const read = Effect.andThen(write, Effect.result(commands.read(head, 1)))
    yield* eventually("compaction", read, (page) => Result.isFailure(page) && page.failure._tag === "LogCompacted")
    for (const node of nodes) {
      const name = yield* engine.memory.connect("test").open(JSON.stringify(["test", "", node]))
      const taken = yield* Effect.scoped(Effect.timeoutOption(name.campaign("another process"), 100))
      expect(Option.isNone(taken), `the claim of ${node}`).toBe(true)
    }
  })

describe("an engine that refuses for a while", () => {
  it.effect.each(seedsTo(1, 3))(
    "law: every loop continues after any refusals (seed %i)",
    (seed) =>
      run(
        quiet(Effect.gen(function*() {
          const engine = refusing()
          const all = yield* Effect.forEach(nodes, (node) => start(engine, node))
          for (let round = 0; round < 2; round++) {
            for (const operation of operations) {
              const reason = yield* Random.choice(reasons)
              const victims = yield* Random.choice([[], ["a"], ["b"], nodes, nodes])
              for (const node of victims) yield* engine.refuse(node, operation, reason)
            }
            const work = Effect.forEach(all, ({ locks, store }) =>
              Effect.forever(Effect.delay(
                Effect.ignore(Effect.andThen(store.put("k", "1"), locks.withLock("stock")(() => Effect.void))),
                500
              )), { concurrency: "unbounded" })
            yield* Effect.timeoutOption(work, yield* Random.nextIntBetween(1_000, 9_000, { halfOpen: true }))
            yield* engine.heal
          }
          yield* progresses(engine, all)
        })),
        seed
      )
  )

  it.effect("a login that is refused for five seconds is reported once, and ends nothing", () => {
    const lines: Array<string> = []
    return run(Effect.provide(
      Effect.gen(function*() {
        const engine = refusing()
        const all = yield* Effect.forEach(nodes, (node) => start(engine, node))
        for (const node of nodes) for (const one of operations) yield* engine.refuse(node, one, "Authentication")
        yield* Effect.sleep("5 seconds")
        yield* engine.heal
        yield* progresses(engine, all)
        const own = lines.filter((line) => line.includes(`a cannot take the lease of the log ["test","","a"]`))
        expect(own).toEqual([expect.stringMatching(/^WARN.*\(Authentication\): not now/)])
      }),
      logged(lines)
    ))
  })

  it.effect("a node that may not write still learns who runs, and greets as soon as it may", () =>
    run(quiet(Effect.gen(function*() {
      const engine = refusing()
      const { store } = yield* start(engine, "a")
      const notes = yield* logOf(engine, "notes")
      yield* engine.refuse("a", "append", "Permission")
      yield* Effect.sleep("11 seconds")
      const greet = (from: string) =>
        notes.append([encodeNote({ _tag: "Greeting", from: id(from), protocol: ownVersion, declaration: "", term: 0 })])
      yield* greet("b")
      yield* Effect.sleep(500)
      expect((yield* store.replica.status).members).toHaveLength(2)
      yield* engine.heal
      const { positions } = yield* greet("c")
      yield* Effect.sleep(500)
      expect(yield* notes.head).toBeGreaterThan(positions[0]!)
    }))))

  it.effect.each(["Permission", "Away"] as const)(
    "a node that cannot read does not flood the log (%s)",
    (reason) =>
      run(quiet(Effect.gen(function*() {
        const engine = refusing()
        const [a, b] = [yield* start(engine, "a"), yield* start(engine, "b")]
        yield* a.store.put("k", "1")
        yield* engine.refuse("a", "read", reason)
        yield* b.store.put("k", "2")
        const commands = yield* logOf(engine, "commands")
        const before = yield* commands.head
        yield* Effect.all([Effect.flip(a.store.put("k", "3")), Effect.flip(a.store.get("k"))], { concurrency: 2 })
        expect((yield* commands.head) - before).toBeLessThan(5)
        expect((yield* a.store.replica.status).leader).toBeUndefined()
      })))
  )

  it.effect("a node that can append, but cannot ask for the head, appends most commands once", () =>
    run(quiet(Effect.gen(function*() {
      const engine = refusing()
      const { store } = yield* start(engine, "a")
      yield* store.put("k", "1")
      yield* engine.memory.setFaults({ delay: 2 })
      yield* engine.refuse("a", "head", "Away")
      const commands = yield* logOf(engine, "commands")
      const before = yield* commands.head
      yield* Effect.forkChild(Effect.ignore(store.get("k")))
      const write = (i: number) => Effect.delay(Effect.repeat(store.put("k", "2"), { times: 9 }), i)
      yield* Effect.forEach([1, 2, 3, 4], write, { concurrency: 4 })
      expect((yield* commands.head) - before).toBeLessThan(50)
    }))))

  it.effect("a note that cannot be read does not keep a node from the later ones", () =>
    run(quiet(Effect.gen(function*() {
      const engine = refusing()
      const { store } = yield* start(engine, "a")
      const notes = yield* logOf(engine, "notes")
      yield* notes.append([encodeNote({ _tag: "Mail", from: id("b"), to: id("a"), bytes: new Uint8Array([255]) })])
      yield* start(engine, "b")
      yield* eventually("presence", store.replica.status, ({ members }) => members.length === 2)
    }))))

  it.effect("snapshots that take longer than a node waits for an answer still compact the log, and are loaded", () =>
    run(quiet(Effect.gen(function*() {
      const engine = refusing()
      const slowed = (log: Log): Log =>
        !log.name.includes("commands") ? log : {
          ...log,
          snapshot: {
            save: (one) => Effect.delay(log.snapshot.save(one), "12 seconds"),
            load: Effect.tap(log.snapshot.load, (found) => Effect.sleep(Option.isSome(found) ? "12 seconds" : 0))
          }
        }
      const connect = (node: string): SharedLogService => ({
        engine: "test",
        open: (name) => Effect.map(engine.connect(node).open(name), slowed)
      })
      const { store } = yield* start({ ...engine, connect }, "a")
      const commands = yield* logOf(engine, "commands")
      const read = Effect.andThen(store.put("k", "long".repeat(100)), Effect.result(commands.read(0, 1)))
      yield* eventually("compaction", read, Result.isFailure)
      const late = yield* start({ ...engine, connect }, "b")
      yield* eventually("a read", late.store.get("k"), Option.isSome)
    }))))

  it.effect("a start blames the engine, and not another process, if the engine is away during its claim", () =>
    run(quiet(Effect.gen(function*() {
      const engine = refusing()
      yield* Effect.forkChild(Effect.delay(engine.refuse("a", "head", "Away"), 1_000))
      yield* Layer.build(consensus(engine, "a"))
      expect(yield* Effect.flip(Layer.build(consensus(engine, "a")))).toMatchObject({ _tag: "LogUnavailable" })
    }))))
})
