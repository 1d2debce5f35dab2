/* oxlint-disable eslint/no-restricted-properties -- the simulation replaces Date.now */
import { Clock, Context, Effect, Fiber, Layer, Schema } from "effect"
import * as Actor from "synod/actor/Actor"
import * as ActorRef from "synod/actor/ActorRef"
import * as ActorSystem from "synod/actor/ActorSystem"
import * as NodeId from "synod/core/NodeId"
import * as Nodes from "synod/lab/testing/Nodes"
import * as Codec from "synod/network/Codec"
import { type Endpoint, Network } from "synod/network/Network"
import { type Journal, Storage } from "synod/storage/Storage"
import { describe, expect, it } from "vitest"
import { seedsTo } from "../../scale.js"
import { simulate } from "./nodesSupport.js"

class Tick extends Actor.Message("Tick") {}

/** A program that calls `seen` again and again, in every way in which code can continue later. */
const busy = (seen: (way: string) => void) =>
  Layer.effectDiscard(Effect.gen(function*() {
    const repeat = (way: string) => Effect.forever(Effect.delay(Effect.sync(() => seen(way)), 3))
    yield* Effect.addFinalizer(() => Effect.sync(() => seen("finalizer")))
    yield* Effect.forkScoped(repeat("fiber"))
    yield* Effect.forkDetach(repeat("daemon"))
    Effect.runFork(repeat("default runtime"))
    setInterval(() => seen("interval"), 2)
    const chain = () => setTimeout(() => queueMicrotask(() => setImmediate(() => (seen("chain"), chain()))), 1)
    chain()
    void (async () => {
      for (;;) {
        await Promise.resolve()
        await new Promise((resolve) => setTimeout(resolve, 2))
        seen("promise")
      }
    })()
    const Ticker = Actor.make("Ticker", { messages: [Tick], initial: () => 0 }).on({ Tick: () => (seen("actor"), 0) })
    const ticker = yield* ActorSystem.spawn(Ticker)
    yield* Effect.forkScoped(Effect.forever(Effect.delay(ActorRef.tell(ticker, new Tick()), 1)))
  })).pipe(Layer.provide(ActorSystem.layerLocal()))

const ways = ["actor", "chain", "daemon", "default runtime", "fiber", "interval", "promise"]

class Log extends Context.Service<Log, Journal>()("Log") {}
const log = Layer.effect(Log, Effect.flatMap(Storage, ({ open }) => open({ node: NodeId.make("a"), cluster: "test" })))
const append = (n: number) => Effect.flatMap(Log, (journal) => journal.append([Uint8Array.of(n)]))
const recovered = Effect.map(Log, (journal) => journal.recovered.frames.map((frame) => frame[0]![0]))

class Port extends Context.Service<Port, Endpoint<number>>()("Port") {}
const port = (name: string, receive: (n: number) => void) =>
  Layer.effect(
    Port,
    Effect.flatMap(
      Network,
      ({ join }) =>
        join({ node: NodeId.make(name), codec: Codec.fromSchema(Schema.Int), receive: (_, n) => receive(n) })
    )
  )
const send = (to: string, n: number) => Effect.map(Port, (endpoint) => endpoint.send(NodeId.make(to), n))

const pair = Effect.gen(function*() {
  const cluster = yield* Nodes.make()
  const got = { a: [] as Array<number>, b: [] as Array<number> }
  const a = yield* cluster.start("a", port("a", (n) => got.a.push(n)))
  const b = yield* cluster.start("b", port("b", (n) => got.b.push(n)))
  yield* Effect.sleep(1)
  const exchange = (n: number) => Effect.all([a.run(send("b", n)), b.run(send("a", n)), Effect.sleep(10)])
  return { a, b, cluster, exchange, got }
})

describe("a process", () => {
  it("runs nothing after a kill or during a pause, whatever the instant, and other nodes continue", async () => {
    for (const seed of seedsTo(8)) {
      await simulate(
        Effect.gen(function*() {
          const cluster = yield* Nodes.make()
          const [seen, other] = [new Set<string>(), new Set<string>()]
          const a = yield* cluster.start("a", busy((way) => seen.add(way)))
          yield* cluster.start("b", busy((way) => other.add(way)))
          const after = (change: Effect.Effect<unknown>) =>
            Effect.gen(function*() {
              yield* Effect.sleep(seed)
              yield* change
              seen.clear()
              other.clear()
              yield* Effect.sleep(10)
              expect([...other].sort()).toEqual(ways)
              return [...seen].sort()
            })
          expect(yield* after(a.pause)).toEqual([])
          expect(yield* after(a.resume)).toEqual(ways)
          expect(yield* after(a.kill)).toEqual([])
          expect(yield* after(a.restart())).toEqual(ways)
        }),
        seed
      )
    }
  })

  it("runs its finalizers in a stop, which reports what they left", () =>
    simulate(Effect.gen(function*() {
      const cluster = yield* Nodes.make()
      const seen: Array<string> = []
      const leaky = yield* cluster.start("a", busy((way) => seen.push(way)))
      const clean = yield* cluster.start("b", Layer.merge(ActorSystem.layerLocal(), log))
      yield* Effect.sleep(10)
      const { fibers, timers } = yield* leaky.stop
      expect(seen.splice(0)).toContain("finalizer")
      expect(fibers).toEqual([expect.stringMatching(/^a #\d+ waits/)])
      expect(timers).toContainEqual(expect.stringContaining("interval"))
      expect(yield* clean.stop).toEqual({ fibers: [], timers: [] })
      expect([yield* leaky.status, seen]).toEqual(["stopped", []])
    })))

  it("tells the caller of `run` why it is down", () =>
    simulate(Effect.gen(function*() {
      const cluster = yield* Nodes.make()
      const a = yield* cluster.start("a", Layer.empty)
      for (const [end, reason] of [[a.kill, "killed"], [a.stop, "stopped"]] as const) {
        const call = yield* Effect.forkChild(Effect.flip(a.run(Effect.never)))
        yield* Effect.delay(end, 1)
        expect(yield* Fiber.join(call)).toMatchObject({ _tag: "NodeDown", node: "a", reason })
        expect(yield* Effect.flip(a.run(Effect.void))).toMatchObject({ reason })
        yield* a.restart()
      }
      yield* a.restart({ layer: Layer.effectDiscard(Effect.fail("no port")) })
      expect((yield* Effect.flip(a.run(Effect.void))).message).toBe("node a failed to start: no port")
    })))

  it("is interrupted with the caller of `run`, whenever that happens, and leaks nothing by it", async () => {
    for (const seed of seedsTo(10)) {
      await simulate(
        Effect.gen(function*() {
          const a = yield* (yield* Nodes.make()).start("a", Layer.empty)
          let ended = 0
          const call = a.run(Effect.delay(Effect.sync(() => ended++), 5))
          const interrupted = Effect.flatMap(
            Effect.forkChild(call),
            (fiber) => Effect.andThen(Effect.yieldNow, Fiber.interrupt(fiber))
          )
          yield* a.run(Effect.replicateEffect(Effect.race(Effect.sleep(100), Effect.yieldNow), 10))
          yield* Effect.replicateEffect(interrupted, 20)
          yield* Effect.sleep(10)
          expect([ended, yield* a.stop]).toEqual([0, { fibers: [], timers: [] }])
        }),
        seed
      )
    }
  })

  it("owns what `run` acquires", () =>
    simulate(Effect.gen(function*() {
      const a = yield* (yield* Nodes.make()).start("a", Layer.empty)
      let released = 0
      const acquire = Effect.andThen(
        Effect.forkScoped(Effect.never),
        Effect.addFinalizer(() => Effect.sync(() => released++))
      )
      yield* Effect.scoped(Effect.andThen(a.run(acquire), a.restart()))
      yield* a.run(acquire)
      expect([released, yield* a.stop, released]).toEqual([0, { fibers: [], timers: [] }, 1])
    })))

  it("can be killed in a stop that hangs, and by itself", () =>
    simulate(Effect.gen(function*() {
      const cluster = yield* Nodes.make()
      const a = yield* cluster.start("a", Layer.effectDiscard(Effect.addFinalizer(() => Effect.never)))
      yield* Effect.sleep(1)
      const stop = yield* Effect.forkChild(a.stop)
      expect(yield* Effect.delay(a.status, 100)).toBe("stopping")
      yield* a.restart()
      yield* Fiber.join(stop)
      let hasContinued = false
      yield* Effect.flip(a.run(Effect.andThen(a.kill, Effect.sync(() => hasContinued = true))))
      expect(hasContinued).toBe(false)
    })))

  it("has its own clock", () =>
    simulate(Effect.gen(function*() {
      const cluster = yield* Nodes.make()
      const a = yield* cluster.start("a", Layer.empty)
      const read = Effect.map(Clock.currentTimeMillis, (now) => [now, Date.now(), performance.now()])
      const sleeper = yield* Effect.forkChild(a.run(Effect.andThen(Effect.sleep(300), read)))
      yield* Effect.sleep(100)
      yield* a.skew({ offsetMillis: 5_000, rate: 2 })
      expect(yield* Fiber.join(sleeper)).toEqual([5_300, 5_300, 300])
      expect(yield* read).toEqual([200, 200, 200])
      yield* cluster.heal
      expect(yield* a.run(read)).toEqual([200, 200, 300])
      yield* a.skew({ offsetMillis: -30_000 })
      expect(yield* a.run(Effect.delay(read, 100))).toEqual([-29_700, -29_700, 400])
      expect(process.uptime()).toBe(0.3)
    })))

  it("has the status of the last command", () =>
    simulate(Effect.gen(function*() {
      const a = yield* (yield* Nodes.make()).start("a", Layer.empty)
      const after = (command: Effect.Effect<unknown>) => Effect.andThen(command, a.status)
      expect(yield* Effect.forEach([a.stop, a.kill, a.stop], after)).toEqual(["stopped", "killed", "stopped"])
    })))
})

describe("a disk", () => {
  it("keeps acknowledged frames in a kill, and a prefix of the others", async () => {
    const outcomes = new Set<string>()
    for (const seed of seedsTo(20)) {
      const frames = Effect.gen(function*() {
        const a = yield* (yield* Nodes.make()).start("a", log)
        yield* a.run(append(1))
        yield* a.run(
          Effect.map(Log, (journal) => [2, 3].map((n) => journal.unsafeAppend([Uint8Array.of(n)], () => {})))
        )
        yield* a.restart()
        return yield* a.run(recovered)
      })
      outcomes.add((await simulate(frames, seed)).join())
    }
    expect([...outcomes].sort()).toEqual(["1", "1,2", "1,2,3"])
  })

  it("can fail, be damaged and be replaced", () =>
    simulate(Effect.gen(function*() {
      const a = yield* (yield* Nodes.make()).start("a", log)
      yield* a.run(append(1))
      yield* a.setDiskFaults({ failure: { code: "ENOSPC" } })
      expect(yield* Effect.flip(a.run(append(2)))).toMatchObject({ code: "ENOSPC" })
      yield* a.setDiskFaults({})
      yield* a.restart({ disk: "damaged" })
      expect((yield* Effect.flip(a.run(recovered))).message).toContain("is damaged")
      yield* a.restart({ disk: "blank" })
      expect(yield* a.run(recovered)).toEqual([])
    })))
})

describe("a link", () => {
  it("can be cut or slowed in one or both directions", () =>
    simulate(Effect.gen(function*() {
      const { a, b, cluster, exchange, got } = yield* pair
      yield* cluster.cut(a, b, { oneWay: true })
      yield* exchange(1)
      yield* cluster.cut(a, b)
      yield* exchange(2)
      yield* cluster.heal
      yield* cluster.slow(b, a, "1 second", { oneWay: true })
      yield* exchange(3)
      expect(got).toEqual({ a: [1], b: [3] })
      yield* Effect.sleep("1 second")
      expect(got.a).toEqual([1, 3])
    })))

  it("loses the messages in flight in a cut, however short", () =>
    simulate(Effect.gen(function*() {
      const { a, b, cluster, exchange, got } = yield* pair
      yield* cluster.slow(a, b, 100)
      yield* exchange(1)
      yield* Effect.andThen(cluster.cut(a, b, { oneWay: true }), cluster.heal)
      yield* exchange(2)
      expect(got).toEqual({ a: [1, 2], b: [2] })
    })))

  it("can deliver a reordered message long after the healing", () =>
    simulate(Effect.gen(function*() {
      const { a, b, cluster, exchange, got } = yield* pair
      yield* cluster.setLinks(a, b, { reordering: { probability: 1, within: 1_000_000 } })
      yield* exchange(1)
      yield* cluster.heal
      yield* exchange(2)
      yield* Effect.sleep(1_000_000)
      expect(got.b).toEqual([2, 1])
    })))

  it("keeps its order when a delay ends, and is fast again at once", () =>
    simulate(Effect.gen(function*() {
      const { a, b, cluster, exchange, got } = yield* pair
      yield* cluster.slow(a, b, "1 hour")
      for (const n of [1, 2, 3]) yield* exchange(n)
      yield* cluster.heal
      yield* exchange(4)
      expect(got).toEqual({ a: [1, 2, 3, 4], b: [1, 2, 3, 4] })
    })))

  it("delivers after the kill of the sender and after the pause of the receiver, but not to the next process", () =>
    simulate(Effect.gen(function*() {
      const { a, b, got } = yield* pair
      yield* b.pause
      for (const n of [1, 2, 3]) yield* a.run(send("b", n))
      yield* a.restart()
      yield* Effect.sleep(10)
      expect(got.b).toEqual([])
      yield* b.resume
      yield* Effect.sleep(1)
      yield* a.run(send("b", 4))
      yield* b.restart()
      yield* Effect.delay(a.run(send("b", 5)), 1)
      yield* Effect.sleep(10)
      expect(got.b).toEqual([1, 2, 3, 5])
    })))

  it("refuses a node that joins under another name", () =>
    simulate(Effect.gen(function*() {
      const a = yield* (yield* Nodes.make({ allowsDefect: () => true })).start("a", port("b", () => {}))
      expect((yield* Effect.flip(a.run(Effect.void))).message).toContain("joins the network as b")
    })))
})

describe("the nemesis", () => {
  const storm = (options: Partial<Nodes.NemesisOptions>) =>
    Effect.gen(function*() {
      const events: Array<Nodes.Event> = []
      const cluster = yield* Nodes.make({ onEvent: (event) => events.push(event) })
      const got: Array<number> = []
      const start = (name: string) => cluster.start(name, Layer.merge(log, port(name, (n) => got.push(n))))
      const nodes = yield* Effect.forEach(["a", "b", "c"], start)
      const faults = yield* cluster.nemesis({ duration: "10 seconds", interval: 200, ...options })
      yield* Effect.sleep("2 seconds")
      for (const node of nodes) {
        yield* node.run(Effect.all([append(1), ...nodes.map(({ name }) => send(name, 1))]))
        expect(yield* node.run(Clock.currentTimeMillis)).toBe(Date.now())
      }
      yield* Effect.sleep(10)
      expect(got).toHaveLength(9)
      return { events, faults }
    })

  it("draws every fault, heals all of them, and destroys at most the allowed number of disks", async () => {
    const all = new Set<string>()
    for (const seed of seedsTo(6)) {
      const { faults } = await simulate(storm({ maxLostDisks: seed % 3 }), seed)
      expect(faults.filter((fault) => fault === "wipe" || fault === "damage").length).toBeLessThanOrEqual(seed % 3)
      for (const fault of faults) all.add(fault)
    }
    expect(all.size).toBe(12)
  })

  it("heals faults that overlap", async () => {
    for (const seed of seedsTo(6)) {
      await simulate(storm({ duration: "2 seconds", faults: ["failing-disk", "kill-all"] }), seed)
    }
  })

  it("draws only the given faults, and equal ones for equal seeds", async () => {
    const program = storm({ faults: ["pause", "kill"], allows: (_, node) => node !== "c" })
    const { events, faults } = await simulate(program)
    expect(new Set(faults)).toEqual(new Set(["pause", "kill"]))
    expect(events.filter(({ node }) => node === "c").map(({ kind }) => kind)).toEqual(["start", "ready"])
    expect((await simulate(program)).events).toEqual(events)
    expect((await simulate(program, 2)).events).not.toEqual(events)
  })
})

describe("eventually", () => {
  it("repeats after failures, defects and false, and ends at its limit", () =>
    simulate(Effect.gen(function*() {
      const attempts = [Effect.fail("no"), Effect.die("no"), Effect.succeed(false), Effect.succeed(7)]
      expect(yield* Nodes.eventually(Effect.suspend(() => attempts.shift()!), { within: 200 })).toBe(7)
      const refused = yield* Effect.flip(Nodes.eventually(Effect.fail("no leader"), { within: 120 }))
      expect(refused.message).toBe("no success within 120 ms; attempt 3: no leader")
      const hung = yield* Effect.flip(Nodes.eventually(Effect.uninterruptible(Effect.never), { within: 30 }))
      expect([hung.attempts, Date.now()]).toEqual([0, 300])
    })))
})

it("nodes need the deterministic runtime", () =>
  expect(Effect.runPromise(Effect.scoped(Nodes.make()))).rejects.toThrow("it.sim"))
