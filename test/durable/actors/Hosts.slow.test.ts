import { Effect, Fiber, Layer } from "effect"
import { ActorStore, DurableActors } from "synod"
import { healthOf } from "synod/durable/actors/internal/health"
import { moved } from "synod/protocols/durable-actors/Imports"
import { nodeOf } from "synod/protocols/durable-actors/Types"
import { Nodes } from "synod/testing"
import { describe, expect } from "vitest"
import { scaled } from "../../scale.js"
import { it } from "../../simulated.js"
import { alone, database, host as remoteHost, onRaft } from "./bank.js"
import { call, notes, outcomeOf, puppet, range, story, together } from "./stage.js"

const Cell = puppet("Cell")
const wide = { partitions: 16 }

const health = (node) => node.run(DurableActors.health)
const readiness = (nodes) => Effect.forEach(nodes, (node) => Effect.map(health(node), ({ isReady }) => isReady))
const routes = (store) => Effect.map(store.coordinate([], []), ({ partitions }) => partitions)
const owners = (store) =>
  Effect.map(routes(store), (all) => [...new Set(all.map(({ owner }) => nodeOf(owner)))].toSorted().join(""))
const callAll = (node, words = "pass") => node.run(together(range(24), (id) => call(Cell, `${id}`, words)))
const hostsOf = (host, names) =>
  Effect.forEach([...names], (name) => Effect.tap(host(name, [Cell]), Effect.sleep(1_000)))
/** Looks at the nodes for this many seconds. */
const stayReady = (nodes, seconds) =>
  Effect.forEach(
    range(5 * seconds).flatMap(() => nodes),
    (node) =>
      Effect.map(Effect.delay(health(node), 200 / nodes.length), (one) => expect(one).toMatchObject({ isReady: true }))
  )

describe("hosts that cannot reach each other", () => {
  story("new hosts take nothing until they are connected in both directions", function*({ cluster, host, store }) {
    const [a] = yield* hostsOf(host, "a")
    const before = yield* routes(store)
    const blanks = yield* Effect.forEach(["b", "c"], (name) => cluster.start(name, Layer.empty))
    yield* cluster.cut(a, blanks, { oneWay: true })
    const [b, c] = yield* Effect.forEach(blanks, (blank) => host(blank, [Cell]))
    yield* stayReady([a], 15)
    expect(yield* routes(store)).toEqual(before)
    expect(yield* health(b)).toEqual({
      isReady: false,
      isLive: true,
      problems: [expect.stringMatching(/takes no actors yet: it has no connection from a to this node/)]
    })
    yield* Effect.andThen(cluster.heal, Effect.sleep(2_000))
    expect(yield* owners(store)).toBe("abc")
    expect(yield* readiness([a, b, c])).toEqual([true, true, true])
  }, wide)

  story("the smaller side hands over within a deadline, and returns", function*({ cluster, host, logged, store }) {
    const [a, b, c] = yield* hostsOf(host, "abc")
    yield* cluster.cut(a, [b, c])
    yield* together([callAll(b, "note once"), stayReady([b, c], 8)], (effect) => effect)
    expect(yield* owners(store)).toBe("bc")
    expect(yield* readiness([a])).toEqual([false])
    expect(logged(/has withdrawn.*no connection to b, to c/)).toHaveLength(1)
    yield* Effect.andThen(cluster.heal, Effect.sleep(5_000))
    expect(yield* owners(store)).toBe("abc")
    expect(yield* a.run(together(range(24), (id) => notes(Cell, `${id}`)))).toEqual(range(24).map(() => ["once"]))
  }, { ...wide, seeds: 2 })

  story("the younger of two withdraws, and takes over when the elder dies", function*({ cluster, host, store }) {
    const [b, a] = yield* hostsOf(host, "ba")
    yield* Effect.andThen(cluster.cut(a, b), Effect.sleep(6_000))
    expect(yield* owners(store)).toBe("b")
    yield* b.kill
    yield* callAll(a)
  }, wide)

  story("a host that loses its links one by one ends as the smaller side", function*({ cluster, host, store }) {
    const [a, b, c] = yield* hostsOf(host, "abc")
    yield* Effect.andThen(cluster.cut(a, b), Effect.sleep(10_000))
    expect(yield* owners(store)).toBe("ac")
    yield* callAll(b)
    yield* Effect.andThen(cluster.cut(a, c), Effect.sleep(10_000))
    expect(yield* owners(store)).toBe("bc")
  }, wide)

  story("brief cuts move nothing, and a link that keeps failing little", function*({ cluster, host, logged, store }) {
    const [a, b] = yield* hostsOf(host, "ab")
    const flap = (millis) =>
      Effect.forEach(
        range(8),
        () => Effect.all([cluster.cut(a, b), Effect.sleep(millis), cluster.heal, Effect.sleep(millis)])
      )
    const before = yield* Effect.delay(routes(store), 1_000)
    yield* flap(2_000)
    expect(yield* routes(store)).toEqual(before)
    yield* flap(6_000)
    expect(logged(/takes actors again/)).toHaveLength(2)
  }, wide)

  story("a dead host keeps a new one waiting for lostAfter, and leaves no row", function*({ host, keys }) {
    const [a] = yield* hostsOf(host, "a")
    yield* a.kill
    const b = yield* host("b", [Cell])
    expect(yield* Effect.delay(readiness([b]), 3_000)).toEqual([true])
    yield* Effect.delay(b.stop, 600_000) // the note of the loss stays for so long
    expect(yield* keys("members")).toEqual(["#format"])
  })

  story("a caller needs only one host, and evicts none", function*({ caller, cluster, host, store }) {
    const [a, b] = yield* hostsOf(host, "ab")
    const web = yield* caller("web", [Cell])
    const before = yield* Effect.delay(routes(store), 1_000)
    for (const [from, to] of [[web, a], [b, web]]) {
      yield* Effect.andThen(cluster.heal, cluster.cut(from, to, { oneWay: true }))
      yield* callAll(web)
      expect(yield* health(web)).toMatchObject({ isReady: true, problems: [expect.stringMatching(/no connection/)] })
    }
    yield* Effect.andThen(cluster.cut(web, [a, b]), Effect.sleep(10_000))
    expect(yield* readiness([a, b, web])).toEqual([true, true, false])
    expect(yield* web.run(outcomeOf(call(Cell, "x", "pass")))).toBe("Unreachable")
    expect(yield* routes(store)).toEqual(before)
  }, wide)

  story(
    "after faults, and with cuts that last, each ready host reaches all actors",
    function*({ cluster, host, store }) {
      const nodes = yield* hostsOf(host, "abcde")
      yield* cluster.nemesis({ duration: 15_000, interval: 2_500, faults: ["kill", "stop", "pause", "partition"] })
      for (const from of nodes) {
        for (const to of nodes) {
          if (from !== to && cluster.choice.below(4, "cut") === 0) yield* cluster.cut(from, to, { oneWay: true })
        }
      }
      const before = yield* Effect.delay(routes(store), 25_000)
      const ready = yield* readiness(nodes)
      expect(ready).toContain(true)
      yield* together(nodes.filter((_, i) => ready[i]), (node) => callAll(node))
      expect(yield* Effect.delay(routes(store), 10_000)).toEqual(before)
      yield* Effect.andThen(cluster.heal, Effect.sleep(22_000))
      expect(yield* readiness(nodes)).not.toContain(false)
    },
    { partitions: 8, seeds: scaled(2, 4) }
  )
})

describe("health", () => {
  it.sim(
    "follows the store",
    { seeds: 1 },
    Effect.gen(function*() {
      const cluster = yield* Nodes.make()
      const store = yield* cluster.start("store", database())
      const a = yield* cluster.start("a", remoteHost("a", [Cell]))
      yield* callAll(a)
      yield* Effect.andThen(cluster.cut(a, store), a.run(Effect.flip(call(Cell, "x", "pass"))))
      expect(yield* health(a)).toEqual({
        isReady: false,
        isLive: true,
        problems: [expect.stringMatching(/store has not answered/)]
      })
      yield* Effect.andThen(cluster.heal, Effect.sleep(5_000))
      expect(yield* health(a)).toEqual({ isReady: true, isLive: true, problems: [] })
    })
  )

  const disk = { isBroken: false }
  const wrap = (store) => ({
    ...store,
    commit: (batches) =>
      disk.isBroken ? Effect.fail(new ActorStore.ActorStoreError({ detail: "no space" })) : store.commit(batches)
  })
  story("follows commits while heartbeats pass", function*({ host }) {
    const [a] = yield* hostsOf(host, "a")
    disk.isBroken = true
    yield* a.run(Effect.flip(call(Cell, "x", "note it")))
    expect(yield* health(a)).toMatchObject({ isReady: false, problems: [expect.stringMatching(/a commit/)] })
    disk.isBroken = false
    expect(yield* Effect.delay(readiness([a]), 500)).toEqual([true])
  }, { wrap })

  it.sim(
    "stays good at the others while any replica fails over",
    { seeds: 1 },
    Effect.gen(function*() {
      const cluster = yield* Nodes.make()
      const nodes = yield* together(["a", "b", "c"], (name) => cluster.start(name, onRaft(name, [Cell])))
      const remote = ActorStore.layerRemote({ node: "web", replicas: ["a", "b", "c"] })
      const web = yield* cluster.start("web", Layer.provide(DurableActors.layerCaller([Cell]), remote))
      for (const node of nodes) {
        yield* Effect.delay(node.pause, 3_000)
        yield* stayReady([web, ...nodes.filter((other) => other !== node)], 7)
        yield* node.resume
      }
    })
  )

  it.sim(
    "stays good at a single node that rests",
    { seeds: 1 },
    Effect.gen(function*() {
      const a = yield* (yield* Nodes.make()).start("a", alone([Cell]))
      yield* Effect.andThen(a.run(DurableActors.ready), stayReady([a], 20))
    })
  )

  story("names a seal", function*({ host, store }) {
    const [a] = yield* hostsOf(host, "a")
    yield* store.coordinate(
      [],
      (yield* routes(store)).map(({ epoch }, partition) => ({ partition, epoch, owner: moved }))
    )
    expect(yield* Effect.delay(health(a), 1_000))
      .toEqual({ isReady: false, isLive: true, problems: [expect.stringMatching(/sealed/)] })
  })

  story("ends as a stop begins", function*({ host }) {
    const [a] = yield* hostsOf(host, "a")
    const node = yield* a.run(DurableActors.DurableActors)
    yield* Effect.forkChild(Effect.ignore(a.run(call(Cell, "x", "hang"))))
    const stop = yield* Effect.delay(Effect.forkChild(a.stop), 100)
    yield* Effect.sleep(100)
    expect(healthOf(node)).toEqual({ isReady: false, isLive: true, problems: ["the node is stopping"] })
    yield* Fiber.join(stop)
    expect(healthOf(node).isLive).toBe(false)
  })
})
