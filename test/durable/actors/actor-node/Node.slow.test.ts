/** `ActorNode` and the members of its store, on simulated nodes. */
import { describe, expect, it } from "@effect/vitest"
import { Duration, Effect, Fiber, Layer, Stream } from "effect"
import { MultiPaxos } from "synod"
import * as NodeId from "synod/core/NodeId"
import { ActorArchive, ActorNode, ActorStore, DurableActor, DurableActors, Raft } from "synod/durable"
import { replicaProblemOf } from "synod/durable/actors/internal/stores/replicas"
import * as Nodes from "synod/lab/testing/Nodes"
import { KeyValue, put } from "synod/services/KeyValue"
import { inSoak, scaled } from "../../../scale.js"
import { simulated } from "../stores/support.js"
import { add, Counter, Hang, roster, rosterIs } from "./support.js"

const nodeOf = (options: ActorNode.Options = {}) => ActorNode.layer([Counter], { partitions: 4, ...options })
const joining = (...peers: Array<string>) => nodeOf({ peers, join: true })
const soon = <A, E, R>(effect: Effect.Effect<A, E, R>) =>
  Nodes.eventually(effect, { within: "1 minute", interval: 200 })
const problem = Effect.map(ActorStore.ActorStore, replicaProblemOf)
const seeds = Array.from({ length: scaled(1) }, (_, i) => i + 1)

const three = Effect.gen(function*() {
  const cluster = yield* Nodes.make()
  const start = (name: string) => cluster.start(name, nodeOf({ peers: ["a", "b", "c"] }))
  const [a, b, c] = yield* Effect.all([start("a"), start("b"), start("c")])
  yield* a.run(add())
  return { a, b, c, cluster }
})

/** Counts at four actors, and checks each answer, until the returned effect runs. */
const traffic = (node: Nodes.Node<DurableActors.DurableActors>) =>
  Effect.gen(function*() {
    let isOver = false
    const fiber = yield* Effect.forkScoped(Effect.gen(function*() {
      for (let n = 0;; n++) {
        expect(yield* soon(node.run(add(`actor ${n % 4}`, `key ${n}`)))).toBe(1 + Math.floor(n / 4))
        if (isOver && n % 4 === 3) return
        yield* Effect.sleep(100)
      }
    }))
    return Effect.andThen(Effect.sync(() => isOver = true), Fiber.join(fiber))
  })

describe("a node", () => {
  it("keeps its actors through a kill, ends a step that hangs, and leaves nothing behind", () =>
    simulated(Effect.gen(function*() {
      const node = yield* (yield* Nodes.make()).start("alone", ActorNode.layer([Counter], { stepTimeout: undefined }))
      expect(yield* node.run(add())).toBe(1)
      yield* node.run(ActorStore.addMember("too early"))
      yield* node.restart()
      const hang = Effect.flatMap(DurableActor.ref(Counter, "ann"), DurableActor.ask(new Hang(), { timeout: 40_000 }))
      expect((yield* Effect.flip(node.run(hang))).message).toContain("stepTimeout")
      expect(yield* node.run(add())).toBe(2)
      expect(yield* node.stop).toEqual({ fibers: [], timers: [] })
    })))

  it("keeps join as the last member, and never founds a cluster with it", () =>
    simulated(Effect.gen(function*() {
      const cluster = yield* Nodes.make()
      const [a, b] = [yield* cluster.start("a", nodeOf()), yield* cluster.start("b", joining("a", "b"))]
      yield* soon(a.run(rosterIs("a b")))
      yield* a.run(add())
      yield* soon(a.run(ActorStore.removeMember("b")))
      yield* b.kill
      yield* a.restart({ layer: joining("a") })
      expect(yield* a.run(add())).toBe(2)
      yield* b.restart({ disk: "blank", layer: joining("b") })
      expect((yield* Effect.flip(b.run(add()))).message).toContain("names only b")
      yield* b.restart({ layer: joining("a", "b") })
      expect(yield* soon(b.run(add("ann", "once")))).toBe(3)
    })))

  it("takes the number of partitions from the others while its data are on their way", () =>
    simulated(Effect.gen(function*() {
      const { a, b, c, cluster } = yield* three
      const layer = nodeOf({ peers: ["a", "b", "c"], partitions: undefined })
      yield* c.stop
      yield* Effect.sleep(2_000)
      yield* c.setDiskFaults({ delay: { min: 3_000, max: 3_000 } })
      yield* c.restart({ disk: "blank", layer })
      expect((yield* c.run(ActorStore.ActorStore)).partitions).toBe(4)
      yield* c.setDiskFaults({})
      expect(yield* c.run(add())).toBe(2)

      // a node that nobody could tell asks for a restart
      yield* soon(a.run(rosterIs("a b c")))
      yield* cluster.cut(c, [a, b])
      yield* c.restart({ disk: "blank" })
      yield* c.run(Effect.void)
      yield* cluster.heal
      yield* Effect.sleep(7_000)
      expect(yield* c.run(problem)).toEqual({ detail: expect.stringContaining("start it again"), isFinal: true })
      yield* c.restart()
      expect(yield* c.run(add())).toBe(3)
    })))

  it("takes the number of partitions from a peer that cannot serve", () =>
    simulated(Effect.gen(function*() {
      const { a, b, c } = yield* three
      yield* soon(a.run(rosterIs("a b c")))
      yield* Effect.all([b.kill, c.kill])
      yield* Effect.sleep(2_000)
      yield* c.restart({ disk: "blank", layer: nodeOf({ peers: ["a", "b", "c"], partitions: undefined }) })
      expect((yield* c.run(ActorStore.ActorStore)).partitions).toBe(4)
      yield* b.restart()
      expect(yield* soon(c.run(add("ann", "once")))).toBe(2)
    })))

  it("serves nothing from the time it meets a peer with other data, until each such peer has given them up", () =>
    simulated(Effect.gen(function*() {
      const cluster = yield* Nodes.make()
      const start = (name: string) => Effect.tap(cluster.start(name, nodeOf()), (node) => node.run(add()))
      const [a, b, c] = yield* Effect.all([start("a"), start("b"), start("c")])
      const layer = nodeOf({ peers: ["a", "b", "c"], join: true, timeout: 5_000 })
      for (const node of [a, b, c]) yield* node.restart({ layer })
      const expectRefusal = (node: typeof a) =>
        Effect.gen(function*() {
          expect((yield* Effect.flip(node.run(add("bob")))).message).toContain("another cluster")
          const { isLive, isReady, problems } = yield* node.run(DurableActors.health)
          expect([isLive, isReady, problems.join()]).toEqual([true, false, expect.stringContaining("another cluster")])
        })
      yield* Effect.sleep(2_000)
      yield* Effect.forEach([a, b, c], expectRefusal, { concurrency: 3 })
      yield* c.kill
      yield* b.restart({ disk: "blank", layer: joining("a", "b") })
      yield* soon(a.run(rosterIs("a b")))
      yield* Effect.forEach([a, b], expectRefusal)
      // a start without peers is no way around the decision
      yield* Effect.all([a.kill, b.kill, c.restart({ layer: nodeOf() })])
      yield* expectRefusal(c)
      yield* Effect.all([a.restart(), b.restart(), c.restart({ disk: "blank", layer })])
      expect(yield* soon(c.run(add("ann", "once")))).toBe(2)
    })))

  it("refuses the folder of a cluster without its peers, whether it has founded, grown or joined it", () =>
    simulated(Effect.gen(function*() {
      const { a, cluster } = yield* three
      const [x, y] = [yield* cluster.start("x", nodeOf()), yield* cluster.start("y", joining("x", "y"))]
      yield* soon(y.run(rosterIs("x y")))
      for (const [node, members] of [[a, "a, b, c"], [x, "x, y"], [y, "x, y"]] as const) {
        yield* node.restart({ layer: nodeOf() })
        expect((yield* Effect.flip(node.run(add()))).message).toContain(`a cluster of ${members}: name these`)
      }
    })))
})

describe("the members", () => {
  it.each(seeds)("go from 1 to 3, 5, 3 and 1 under traffic, seed %i", (seed) =>
    simulated(
      Effect.gen(function*() {
        const cluster = yield* Nodes.make()
        const a = yield* cluster.start("a", nodeOf())
        yield* a.run(add())
        const end = yield* traffic(a)
        const layer = joining("a", "b", "c")
        yield* a.restart({ layer })
        const [b, c] = [yield* cluster.start("b", layer), yield* cluster.start("c", layer)]
        yield* soon(a.run(rosterIs("a b c")))
        const [d, e] = [yield* cluster.start("d", joining("a", "d")), yield* cluster.start("e", joining("b", "e"))]
        yield* soon(a.run(rosterIs("a b c d e")))
        yield* e.stop
        expect(yield* b.run(ActorStore.removeMember("e"))).toBe(true)
        expect(yield* c.run(ActorStore.removeMember("e"))).toBe(false)
        expect(yield* d.run(ActorStore.removeMember("d"))).toBe(true)
        yield* d.stop
        yield* c.kill // two of five would be no majority
        expect(yield* a.run(add())).toBe(2)
        for (const name of ["c", "b"]) yield* a.run(ActorStore.removeMember(name))
        yield* b.stop
        yield* a.restart({ layer: nodeOf() })
        expect(yield* a.run(add())).toBe(3)
        yield* end
      }),
      seed
    ))

  it.each(seeds)("complete each change that is repeated under faults, seed %i", (seed) =>
    simulated(
      Effect.gen(function*() {
        const { a, b, c, cluster } = yield* three
        const end = yield* traffic(a)
        const d = yield* cluster.start("d", joining("a", "b", "c", "d"))
        const faults = yield* Effect.forkChild(cluster.nemesis({ duration: "10 seconds" }))
        const { addMember, removeMember, replaceMember } = ActorStore
        for (const change of [replaceMember("c", "d"), addMember("c"), removeMember("d")]) {
          const attempt = Effect.suspend(() => [a, b][cluster.choice.below(2, "node")]!.run(change))
          yield* Effect.delay(soon(Effect.asVoid(attempt)), 1_000)
        }
        yield* Fiber.join(faults)
        for (const node of [a, b, c]) yield* soon(node.run(rosterIs("a b c")))
        yield* Effect.all([b.kill, d.kill])
        yield* end
      }),
      seed
    ))

  it("name the setting that a new node lacks, and admit it with that", () =>
    simulated(Effect.gen(function*() {
      const cluster = yield* Nodes.make()
      yield* (yield* cluster.start("a", nodeOf())).run(add())
      const b = yield* cluster.start("b", nodeOf({ peers: ["a", "b"] }))
      expect((yield* b.run(Effect.delay(problem, 3_000)))?.detail).toContain("SYNOD_JOIN=true")
      yield* b.restart({ layer: joining("a", "b") })
      yield* soon(b.run(rosterIs("a b")))
    })))

  it("keep a running majority, unless a change is forced", () =>
    simulated(Effect.gen(function*() {
      const { a, b, c } = yield* three
      yield* c.stop
      expect(yield* Effect.flip(a.run(ActorStore.removeMember("b")))).toMatchObject({
        reason: "Refused",
        detail: expect.stringContaining("c did not answer")
      })
      yield* b.kill
      yield* Effect.sleep(3_000)
      expect(yield* Effect.flip(a.run(ActorStore.removeMember("b")))).toMatchObject({ reason: "Unavailable" })
      expect(yield* a.run(ActorStore.members)).toMatchObject(
        [true, false, false].map((isConnected) => ({ isConnected, isLeader: false }))
      )
      yield* b.restart()
      expect(yield* Effect.flip(a.run(ActorStore.removeMember("b", { force: true })))).toMatchObject({
        reason: "Incomplete"
      })
      yield* c.restart()
      yield* soon(Effect.asVoid(a.run(ActorStore.removeMember("b")))) // an entry without a majority may be lost
      yield* soon(a.run(rosterIs("a c")))
    })))

  it("lose an old node only when its replacement votes", () =>
    simulated(Effect.gen(function*() {
      const { a, b, c, cluster } = yield* three
      yield* c.kill
      for (const [old, by] of [["typo", "d"], ["c", "c"], ["c", " d"], ["c", ""]] as const) {
        expect(yield* Effect.flip(a.run(ActorStore.replaceMember(old, by)))).toMatchObject({ reason: "Invalid" })
      }
      const replace = a.run(ActorStore.replaceMember("c", "d"))
      expect(yield* Effect.flip(replace)).toMatchObject({ reason: "Incomplete" })
      expect(yield* a.run(roster)).toBe("a b c d?")
      const d = yield* cluster.start("d", joining("a", "b", "d"))
      expect([yield* replace, yield* replace]).toEqual([true, false])
      yield* b.kill
      expect(yield* d.run(add())).toBe(2)
    })))

  it.each([true, ...inSoak(false)])(
    "take the actors of a removed node that keeps running, leader: %s",
    (leads) =>
      simulated(Effect.gen(function*() {
        const { a, b, c } = yield* three
        yield* Effect.sleep(3_000)
        const { node } = (yield* a.run(ActorStore.members)).find(({ isLeader }) => isLeader === leads)!
        const [gone, other] = [[a, b, c].find(({ name }) => name === node)!, node === "a" ? b : a]
        yield* other.run(ActorStore.removeMember(node))
        const all = Effect.forEach([..."abcdefgh"], (id) => add(id), { concurrency: "unbounded" })
        let waited = 0
        for (let round = 0; round < 10; round++) {
          const [took] = yield* Effect.delay(Effect.timed(other.run(all)), 700)
          waited += Duration.toMillis(took)
        }
        expect(waited).toBeLessThan(3_000)
        const { isLive, isReady, problems } = yield* gone.run(DurableActors.health)
        expect([isLive, isReady, problems.join()]).toEqual([true, false, expect.stringContaining("was removed")])
      }))
  )

  it("tell a node that was removed while it was down, and take it back", () =>
    simulated(Effect.gen(function*() {
      const { a, c } = yield* three
      yield* c.stop
      yield* a.run(ActorStore.removeMember("c"))
      yield* c.restart()
      yield* Effect.sleep(4_000)
      expect((yield* c.run(problem))?.detail).toContain("was removed")
      expect((yield* Effect.flip(c.run(ActorStore.members))).message).toContain("was removed")
      expect(yield* a.run(ActorStore.addMember("c"))).toBe(true)
      yield* soon(c.run(rosterIs("a b c")))
      expect(yield* a.run(ActorStore.addMember("c"))).toBe(false)
      expect(yield* c.run(add())).toBe(2)
    })))

  it.each([["Raft", Raft.layer], ["Multi-Paxos", MultiPaxos.layer]] as const)(
    "change in all machines of %s",
    (_, algorithm) =>
      simulated(Effect.gen(function*() {
        const cluster = yield* Nodes.make()
        const start = (node: string) =>
          cluster.start(
            node,
            DurableActors.layer([Counter]).pipe(
              Layer.provideMerge(Layer.merge(ActorStore.layerConsensusWith({ partitions: 4 }), KeyValue.layer)),
              Layer.provide(algorithm({ node, nodes: ["a"], joins: node !== "a" }))
            )
          )
        const [a, b] = [yield* start("a"), yield* start("b")]
        yield* a.run(ActorStore.addMember("b"))
        yield* soon(a.run(rosterIs("a b")))
        yield* b.run(Effect.andThen(put("colour", "blue"), add()))
        const change = { _tag: "AddLearner", id: NodeId.make("c") } as const
        yield* a.run(Effect.flatMap(KeyValue, ({ replica }) => replica.changeMembership([change])))
        expect((yield* a.run(ActorStore.members))[2]).toMatchObject({ node: "c", differsIn: ["actor-store"] })
        for (const name of ["c", "b"]) expect(yield* a.run(ActorStore.removeMember(name))).toBe(true)
        yield* b.stop
        expect(yield* a.run(Effect.andThen(put("colour", "red"), add()))).toBe(2)
        expect(yield* Effect.flip(a.run(ActorStore.removeMember("a")))).toMatchObject({ reason: "Refused" })
      }))
  )
})

describe("a full disk", () => {
  const full = { failure: { code: "ENOSPC" } } as const

  it.each(seeds)("stops a single node only until it has room, seed %i", (seed) =>
    simulated(
      Effect.gen(function*() {
        const node = yield* (yield* Nodes.make()).start("a", nodeOf())
        const end = yield* traffic(node)
        for (const round of [1, 2]) {
          yield* Effect.sleep(1_000)
          yield* node.setDiskFaults(full)
          yield* Effect.sleep(round * 10_000)
          expect(yield* node.run(problem)).toEqual({ detail: expect.stringContaining("disk is full"), isFinal: false })
          const { message } = yield* Effect.flip(node.run(Stream.runDrain(ActorArchive.backupStream())))
          expect(message).toMatch(/disk is full.*by itself.*--stale/)
          expect(message).not.toContain("has stopped")
          yield* node.setDiskFaults({})
          expect(yield* node.run(add())).toBe(round)
          expect(yield* node.run(problem)).toBeUndefined()
        }
        yield* end
        yield* node.setDiskFaults(full)
        yield* Effect.sleep(3_000)
        expect(yield* node.stop).toEqual({ fibers: [], timers: [] })
      }),
      seed
    ))

  it.each(seeds)("at any members loses no step, seed %i", (seed) =>
    simulated(
      Effect.gen(function*() {
        const { a, b, c, cluster } = yield* three
        const end = yield* traffic(b)
        for (let round = 0; round < 5; round++) {
          for (const node of [a, b, c]) {
            yield* node.setDiskFaults(
              [{}, full, { failure: { ...full.failure, probability: 0.1 } }][cluster.choice.below(3, "disk")]!
            )
          }
          yield* Effect.sleep(2_500)
        }
        for (const node of [a, b, c]) yield* node.setDiskFaults({})
        for (const [i, node] of [a, b, c].entries()) expect(yield* soon(node.run(add("ann", node.name)))).toBe(2 + i)
        yield* end
      }),
      seed
    ))

  it("fails a start with that cause, and loses nothing", () =>
    simulated(Effect.gen(function*() {
      const node = yield* (yield* Nodes.make()).start("a", nodeOf())
      for (const [i, options] of [{ disk: "blank" } as const, {}].entries()) {
        yield* node.stop
        yield* node.setDiskFaults(full)
        yield* node.restart(options)
        expect((yield* Effect.flip(node.run(add()))).message).toContain("the disk is full")
        yield* node.setDiskFaults({})
        yield* node.restart()
        expect(yield* node.run(add())).toBe(1 + i)
      }
    })))

  it("never lets a read go back", () =>
    simulated(Effect.gen(function*() {
      const cluster = yield* Nodes.make()
      const start = (node: string) =>
        cluster.start(node, Layer.provide(ActorStore.layerConsensus, Raft.layer({ node, nodes: ["a", "b"] })))
      const [a, b] = [yield* start("a"), yield* start("b")]
      const store = yield* a.run(ActorStore.ActorStore)
      const write = (key: string) => a.run(store.coordinate([{ table: "schemas", key, value: Uint8Array.of(1) }], []))
      yield* write("first")
      yield* a.setDiskFaults(full)
      yield* Effect.ignore(write("second"))
      yield* b.kill
      yield* a.setDiskFaults({})
      yield* Effect.sleep(2_000)
      const read = a.run(Effect.suspend(() => store.get([{ table: "schemas", partition: 0, key: "first" }])))
      expect(yield* Effect.flip(read)).toMatchObject({ _tag: "ActorStoreError" })
      yield* b.restart()
      expect(yield* soon(read)).toEqual([Uint8Array.of(1)])
    })))

  it("is the only failure of a disk that a node tries again", () =>
    simulated(Effect.gen(function*() {
      const cluster = yield* Nodes.make()
      for (const codes of [["EIO"], ["ENOSPC", "EIO"]] as const) {
        const node = yield* cluster.start(codes[0], nodeOf())
        yield* node.run(add())
        for (const faults of [...codes.map((code) => ({ failure: { code } })), {}]) {
          yield* node.setDiskFaults(faults)
          yield* Effect.sleep(9_000)
        }
        expect(yield* node.run(problem)).toEqual({ detail: expect.stringContaining("EIO"), isFinal: true })
      }
    })))
})
