/** No snapshot of an earlier release erases a value that a node of a later release has shown. */
import { assert } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Random from "effect/Random"
import * as MemoryLog from "synod/services/consensus/MemoryLog"
import { scaled } from "../../../scale.js"
import { it } from "../../../simulated.js"
import { quiet } from "../../support.js"
import { earlier, later, start, startDuringSave } from "./rollout.js"

type Node = Effect.Success<ReturnType<typeof start>>

const below = (count: number) => Random.nextIntBetween(0, count, { halfOpen: true })
const pause = (millis: number) => Effect.flatMap(below(millis), (drawn) => Effect.sleep(drawn))
const problemOf = ({ replica }: Node) =>
  Effect.map(Effect.delay(replica.status, "11 seconds"), ({ snapshotProblem }) => snapshotProblem ?? "")

/** A save takes long, and may arrive after the end of its node. */
const saving = <E>(save: Effect.Effect<void, E>) =>
  Effect.flatMap(
    Effect.forkDetach(Effect.andThen(Effect.flatMap(below(2), (isSlow) => pause(isSlow ? 2_500 : 300)), save)),
    Fiber.join
  )

/** Nodes of both releases start, propose, read, stop and are killed, also during a stop. Returns the credits that they showed. */
const explore = (storesValues: boolean) =>
  Effect.gen(function*() {
    const engine = MemoryLog.make({ seed: yield* below(1e9), step: 2, faults: { delay: 4 } })
    const shown = new Set<number>()
    let count = 0
    const live = (release: typeof earlier) =>
      Effect.gen(function*() {
        const name = `n${++count}`
        // A snapshot of the later release would repair a loss. So the worst kill comes just before it saves what it has shown.
        const isDoomed = release === later && (yield* below(4)) > 0
        const node = yield* start(engine.connect(name), name, release, {
          snapshotEvery: 2,
          saving: (save) =>
            saving(
              Effect.andThen(Effect.suspend(() => isDoomed && shown.size > 0 ? engine.cut(name) : Effect.void), save)
            )
        })
        const proposes = release === earlier || (yield* below(3)) === 0
        const call = Effect.gen(function*() {
          if (proposes) yield* node.replica.propose(storesValues ? ++count : 0)
          for (const credit of yield* node.credits) shown.add(credit)
        })
        const calls = yield* Effect.forkChild(Effect.forever(Effect.andThen(Effect.exit(call), pause(200))))
        yield* pause(900)
        const end = yield* below(3)
        if (end === 0) yield* engine.cut(name)
        const kill = end === 1 ? Effect.andThen(pause(300), engine.cut(name)) : Effect.void
        yield* Effect.all([node.stop, kill], { concurrency: 2 })
        yield* Fiber.interrupt(calls)
      })
    // without a first snapshot, the later release converts no state, and serves before its own snapshot
    const first = yield* start(engine.connect("first"), "first", earlier, (yield* below(3)) === 0 ? {} : { saving })
    yield* first.replica.propose(storesValues ? ++count : 0)
    const stopping = yield* Effect.forkChild(first.stop)
    yield* Effect.forEach(
      [later, earlier, earlier, later, earlier],
      (release, i) => Effect.andThen(pause(300), Effect.delay(Effect.ignore(live(release)), 300 * i)),
      { concurrency: "unbounded" }
    )
    yield* Fiber.join(stopping)
    yield* Effect.sleep("3 seconds")
    return { engine, shown }
  })

it.sim(
  "a snapshot that is on its way while the later release starts erases nothing",
  { seeds: 1, allowsDefect: () => true },
  quiet(Effect.scoped(Effect.gen(function*() {
    assert.deepStrictEqual(yield* startDuringSave(MemoryLog.make().connect("all")), [[7], [7]])
  })))
)

it.sim(
  "a kill during a clean stop loses nothing that the node has shown",
  { seeds: scaled(2), allowsDefect: () => true },
  quiet(Effect.scoped(Effect.gen(function*() {
    const engine = MemoryLog.make({ seed: yield* below(1e9), faults: { delay: 4 } })
    const a = yield* start(engine.connect("a"), "a", earlier)
    yield* a.replica.propose(0)
    yield* a.stop
    const b = yield* start(engine.connect("b"), "b", earlier)
    yield* Effect.sleep("1 second")
    let isStopping = false
    const c = yield* start(engine.connect("c"), "c", later, {
      saving: (save) => isStopping ? Effect.delay(engine.cut("c"), 100) : save
    })
    yield* Effect.delay(c.credits, "1 second")
    yield* b.replica.propose(7)
    isStopping = true
    const [shown] = yield* Effect.all([Effect.orElseSucceed(c.credits, () => []), c.stop], { concurrency: 2 })
    yield* Effect.delay(b.stop, "40 seconds")
    assert.includeMembers([...yield* (yield* start(engine.connect("d"), "d", later)).credits], [...shown])
  })))
)

it.sim(
  "every value that was shown outlasts any starts, saves, stops and kills",
  { seeds: scaled(12), allowsDefect: () => true },
  quiet(Effect.scoped(Effect.gen(function*() {
    const { engine, shown } = yield* explore(true)
    assert.includeMembers([...yield* (yield* start(engine.connect("z"), "z", later)).credits], [...shown])
  })))
)

it.sim(
  "without values, one clean stop under load completes any rollback",
  { seeds: scaled(2), allowsDefect: () => true },
  quiet(Effect.scoped(Effect.gen(function*() {
    const { engine } = yield* explore(false)
    const y = yield* start(engine.connect("y"), "y", earlier)
    const z = yield* start(engine.connect("z"), "z", later)
    yield* z.credits
    const load = yield* Effect.forkChild(Effect.forever(y.replica.propose(0)))
    yield* Effect.delay(z.stop, 50)
    yield* Fiber.interrupt(load)
    assert.strictEqual(yield* problemOf(y), "")
  })))
)

it.sim(
  "a held log is compacted while the later release runs, and refuses commands at its limit otherwise",
  { seeds: 1, allowsDefect: () => true },
  quiet(Effect.scoped(Effect.gen(function*() {
    const engine = MemoryLog.make()
    let doomed = ""
    const run = (name: string, release: typeof later) =>
      start(engine.connect(name), name, release, {
        snapshotEvery: 1,
        saving: (save) => Effect.suspend(() => name === doomed ? Effect.void : save)
      })
    const a = yield* run("a", earlier)
    const propose = (length: number) =>
      Effect.forEach(Array.from({ length }), () => Effect.delay(a.replica.propose(0), 200))
    yield* propose(5)
    const b = yield* run("b", later)
    yield* propose(150)
    const log = yield* engine.connect("judge").open(JSON.stringify(["rollout", "cart", "commands"]))
    assert.strictEqual((yield* Effect.flip(log.read(100, 1)))._tag, "LogCompacted")
    // no snapshot has its last command
    doomed = "b"
    yield* b.replica.propose(0)
    yield* Effect.andThen(engine.cut("b"), b.stop)
    yield* Effect.flip(propose(400))
    assert.match(yield* problemOf(a), /refuses commands.*stop it cleanly/)
    yield* a.credits
    const c = yield* run("c", later)
    yield* Effect.andThen(c.credits, c.stop)
    assert.strictEqual(yield* problemOf(a), "")
    yield* propose(1)
  })))
)

it.sim(
  "a held node names `removed`, and a node that cannot read the later snapshot does not start",
  { seeds: 1, allowsDefect: () => true },
  quiet(Effect.scoped(Effect.gen(function*() {
    const engine = MemoryLog.make({ faults: { delay: 4 } })
    const a = yield* start(engine.connect("a"), "a", earlier)
    yield* a.replica.propose(0)
    const b = yield* start(engine.connect("b"), "b", later)
    yield* Effect.andThen(b.replica.propose(7), b.stop)
    assert.propertyVal(yield* Effect.flip(start(engine.connect("c"), "c", earlier)), "_tag", "RecoveryFailed")
    yield* Effect.sleep("5 seconds")
    assert.match(yield* problemOf(a), /removed: \["credits"].*Only if the state has no such value/)
  })))
)
