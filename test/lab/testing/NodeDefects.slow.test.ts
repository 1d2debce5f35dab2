import { Cause, Context, Effect, Exit, Fiber, FiberSet, Layer, References, Schema, type Scope } from "effect"
import * as Actor from "synod/actor/Actor"
import * as ActorRef from "synod/actor/ActorRef"
import * as ActorSystem from "synod/actor/ActorSystem"
import * as NodeId from "synod/core/NodeId"
import * as Deterministic from "synod/lab/testing/Deterministic"
import * as Nodes from "synod/lab/testing/Nodes"
import * as Codec from "synod/network/Codec"
import { Network } from "synod/network/Network"
import { type Journal, Storage } from "synod/storage/Storage"
import { describe, expect, it, vi } from "vitest"
import { seedsTo } from "../../scale.js"
import { failureOf, simulate } from "./nodesSupport.js"

// while the tests run, the simulation of any of them may have replaced it
const realSetTimeout = setTimeout

class Tick extends Actor.Message("Tick") {}
const node = NodeId.make("a")
const broken = (): never => {
  throw new Error("money is lost")
}
const die = Effect.sync(broken)
const Crashing = Actor.make("Crashing", { messages: [Tick], initial: () => 0 }).on({ Tick: broken })
const crash = Effect.flatMap(ActorSystem.spawn(Crashing), (actor) => ActorRef.tell(actor, new Tick()))
const inActor = Layer.provide(Layer.effectDiscard(crash), ActorSystem.layerLocal())

const places = {
  "a scoped fiber": Layer.effectDiscard(Effect.forkScoped(Effect.delay(die, 3))),
  "a daemon": Layer.effectDiscard(Effect.forkDetach(Effect.withSpan(die, "audit"))),
  "the default runtime": Layer.effectDiscard(Effect.sync(() => Effect.runFork(Effect.delay(die, 3)))),
  "a FiberSet": Layer.effectDiscard(Effect.flatMap(FiberSet.make(), (set) => FiberSet.run(set, die))),
  "the loser of a race": Layer.effectDiscard(Effect.race(die, Effect.sleep(1))),
  "an interrupted fiber": Layer.effectDiscard(
    Effect.flatMap(
      Effect.forkChild(Effect.ensuring(Effect.never, die)),
      (fiber) => Effect.delay(Fiber.interrupt(fiber), 1)
    )
  ),
  "the layer": Layer.effectDiscard(die),
  "a finalizer": Layer.effectDiscard(Effect.addFinalizer(() => die)),
  "an actor": inActor,
  "an actor without a log": Layer.provide(inActor, Layer.succeed(References.MinimumLogLevel, "None")),
  "a receiver": Layer.effectDiscard(Effect.gen(function*() {
    const endpoint = yield* (yield* Network).join({ node, codec: Codec.fromSchema(Schema.Int), receive: broken })
    endpoint.send(node, 1)
  })),
  "a promise": Layer.effectDiscard(Effect.sync(() => void Promise.resolve().then(broken)))
}

/** A test that never looks at its node, and whose client ignores every failure. */
const careless = (layer: Layer.Layer<never, unknown, Network>, options: Nodes.Options, hasClient: boolean) =>
  Effect.gen(function*() {
    const a = yield* (yield* Nodes.make(options)).start("a", layer)
    if (hasClient) yield* Effect.forkChild(Effect.ignore(a.run(Effect.never)))
    yield* Effect.delay(Effect.exit(a.stop), 10)
  })

describe("a defect inside a node", () => {
  it.each(Object.entries(places))("fails the run from %s, unless the test allows it", async (_, layer) => {
    for (const seed of seedsTo(4)) {
      expect(await failureOf(careless(layer, {}, seed % 2 === 0), seed)).toMatch(/node a at \d+ ms: .*money is lost/)
    }
    const allowsDefect = vi.fn(() => true)
    await simulate(careless(layer, { allowsDefect }, false))
    expect(allowsDefect.mock.calls).toEqual([[new Error("money is lost"), "a"]])
  })

  it("is named before the deadlock that follows from it", async () => {
    const program = Effect.flatMap(Nodes.make(), (cluster) => cluster.start("a", places["a scoped fiber"]))
    expect(await failureOf(Effect.flatMap(program, (a) => a.run(Effect.never)))).toMatch(/money is lost[^]*deadlock/)
  })

  it("belongs to the caller of `run` if it arrives there", async () => {
    for (const seed of seedsTo(5)) {
      await simulate(
        Effect.gen(function*() {
          const a = yield* (yield* Nodes.make()).start("a", Layer.empty)
          let attempts = 0
          const check = Effect.withSpan(Effect.sync(() => expect(++attempts).toBeGreaterThan(3)), "check")
          const nested = Effect.all([Effect.timeout(check, 5), Effect.sleep(2)], { concurrency: 2 })
          yield* Nodes.eventually(a.run(Effect.ensuring(nested, Effect.sleep(3))), { within: 1_000 })
        }),
        seed
      )
    }
  })

  it("is expected if it is the failure of a disk that the test has broken", async () => {
    class Log extends Context.Service<Log, Journal>()("Log") {}
    const log = Layer.effect(Log, Effect.flatMap(Storage, ({ open }) => open({ node, cluster: "test" })))
    const onBrokenDisk = (work: Effect.Effect<unknown, never, Log>) =>
      Effect.gen(function*() {
        const a = yield* (yield* Nodes.make()).start("a", log)
        yield* Effect.delay(a.setDiskFaults({ failure: { code: "EIO" } }), 10)
        yield* a.run(Effect.forkScoped(work))
        yield* Effect.delay(a.restart(), 10)
        yield* Effect.sleep(10)
      })
    await simulate(onBrokenDisk(Effect.orDie(Effect.flatMap(Log, (journal) => journal.append([Uint8Array.of(1)])))))
    expect(await failureOf(onBrokenDisk(die))).toContain("money is lost")
  })

  it("includes a failed layer that the test never sees, and a stop by the nemesis that hangs", async () => {
    expect(await failureOf(careless(Layer.effectDiscard(Effect.fail("no port")), {}, false))).toMatch(
      /layer has failed.*no port/
    )
    await simulate(careless(Layer.effectDiscard(Effect.fail("no port")), {}, true))
    const stopped = (finalizer: Effect.Effect<void>) =>
      Effect.gen(function*() {
        const cluster = yield* Nodes.make()
        yield* cluster.start("a", Layer.effectDiscard(Effect.addFinalizer(() => finalizer)))
        yield* cluster.nemesis({ duration: 4_000, faults: ["stop"] })
      })
    expect(await failureOf(stopped(Effect.never))).toContain("it does not stop")
    await simulate(stopped(Effect.sleep("30 seconds")))
  })
})

it("a defect in a fiber of the test fails the run, whatever a cluster allows", async () => {
  const program = Effect.all([Nodes.make({ allowsDefect: () => true }), Effect.forkChild(die), Effect.sleep(1)])
  expect(await failureOf(program)).toContain("nobody has joined it: money is lost")
})

describe("a failure names", () => {
  const withNode = <A, E>(use: (a: Nodes.Node<never>) => Effect.Effect<A, E, Scope.Scope>) =>
    Effect.flatMap(Effect.flatMap(Nodes.make(), (cluster) => cluster.start("a", Layer.empty)), use)

  it("a pause, a sleep and an inner error", async () => {
    expect(await failureOf(withNode((a) => Effect.andThen(a.pause, a.run(Effect.void))))).toContain("node a is paused")
    const leak = withNode((a) => Effect.andThen(a.run(Effect.forkDetach(Effect.sleep(100))), Effect.delay(a.stop, 1)))
    expect((await simulate(leak)).fibers).toEqual([expect.stringContaining("the end of a sleep")])
    const layer = Layer.effectDiscard(
      Effect.fail(new Error("cannot start", { cause: Cause.fail(new Error("no port")) }))
    )
    const start = withNode((a) => Effect.andThen(a.restart({ layer }), Effect.flip(a.run(Effect.void))))
    expect((await simulate(start)).message).toBe("node a failed to start: cannot start: no port")
  })

  it("a real timer", async () => {
    const wait = Effect.callback<void>((resume) => void realSetTimeout(() => resume(Effect.void), 1))
    expect(await failureOf(withNode((a) => a.run(Effect.timeout(wait, 5_000))))).toContain("a real timer")
  })

  it("the seed and the node of a loop of promises, while it still runs", async () => {
    const write = vi.spyOn(process.stderr, "write").mockReturnValue(true)
    const loop = Effect.promise(async () => {
      for (let i = 0; i < 10_000 && write.mock.calls.length === 0; i++) await Promise.resolve()
    })
    const { exit } = await Effect.runPromise(
      Deterministic.run(withNode((a) => a.run(loop)), { seed: 7, maxTurns: 4_000 })
    )
    const lines = write.mock.calls.flat()
    write.mockRestore()
    expect([Exit.isSuccess(exit), lines]).toEqual([true, [expect.stringMatching(/^seed 7 .* node a has awaited/)]])
  })
})
