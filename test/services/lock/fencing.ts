/** Three nodes with locks, a store and a machine of the application, on each foundation. */
import { Deferred, Effect, Fiber, Layer, Option, Schema } from "effect"
import { ClusterNode, DiskMap, DiskState, DistributedLock, KeyValue, LogConsensus, ReplicatedStateMachine } from "synod"
import * as MemoryLog from "synod/services/consensus/MemoryLog"
import { SharedLog } from "synod/services/consensus/SharedLog"
import { Nodes, TestCluster } from "synod/testing"
import { it } from "../../simulated.js"

export class Notes extends ReplicatedStateMachine.Tag()("Notes", {
  command: Schema.String,
  result: Schema.Int,
  state: Schema.Array(Schema.String),
  initial: [],
  apply: (notes, note) => [[...notes, note], notes.length]
}) {}

export class Stored extends DiskState.Tag()("Stored", {
  engine: DiskMap.engine,
  command: Schema.String,
  result: Schema.Void,
  apply: (map, note) => void map.set("note", note)
}) {}

export const services = Layer.mergeAll(KeyValue.layer, DistributedLock.layer(), Notes.layer)

export const start = Effect.fnUntraced(function*(foundation = "raft", layer = services, replicas = {}) {
  const cluster = yield* Nodes.make()
  const peers = foundation === "pbft" ? ["a", "b", "c", "d"] : ["a", "b", "c"]
  const log = MemoryLog.make()
  const ground = (id) =>
    foundation === "shared log"
      ? Layer.provide(LogConsensus.layer({ node: id, cluster: "test" }), Layer.succeed(SharedLog, log.connect(id)))
      : ClusterNode.layer({ id, peers, algorithm: foundation, replicas })
  const nodes = yield* Effect.forEach(peers, (id) => cluster.start(id, Layer.provideMerge(layer, ground(id))))
  return { cluster, log, nodes }
})

/** The README's function. */
export const visit = (around = (effect) => effect) =>
  DistributedLock.withLock("visits")(() =>
    around(Effect.gen(function*() {
      const visits = Number(Option.getOrElse(yield* KeyValue.get("visits"), () => "0")) + 1
      yield* KeyValue.put("visits", String(visits))
      return visits
    }))
  )

export const story = (name, tell) => it.sim(name, { seeds: 1 }, Effect.gen(tell))
export const soon = (effect) => TestCluster.eventually(effect, { within: "1 minute" })
export const locks = (use) => Effect.flatMap(DistributedLock.DistributedLock, use)

export const exclusive = (body) => DistributedLock.withLock("x")(() => body)
export const shared = (body) => DistributedLock.withLock("x", { mode: "shared" })(() => body)
export const permit = (body) => locks((all) => all.semaphore("s", 2).withPermits(1)(body))
export const scoped = (acquire) => (body) => Effect.scoped(Effect.andThen(acquire, body))

export const note = (text, options) => Effect.flatMap(Notes, (notes) => notes.propose(text, options))
export const notes = Effect.flatMap(Notes, (all) => all.read((state) => state))
export const key = { write: (text) => KeyValue.put("k", text), read: Effect.map(KeyValue.get("k"), Option.toArray) }

/** Cuts the first node off while it writes under a lock, lets the second one take the lock and read, and heals. */
export const afterLateWrite = Effect.fnUntraced(
  function*({ cluster, nodes: [a, b, ...others] }, first, second, { read, write } = { read: notes, write: note }) {
    yield* soon(a.run(read))
    const [isInside, isCut] = [yield* Deferred.make(), yield* Deferred.make()]
    const body = Effect.all([read, Deferred.succeed(isInside, true), Deferred.await(isCut), Effect.exit(write("late"))])
    const late = yield* Effect.forkChild(a.run(Effect.exit(first(body))))
    yield* Deferred.await(isInside)
    yield* cluster.cut(a, [b, ...others])
    yield* Deferred.succeed(isCut, true)
    const seen = yield* soon(b.run(second(read)))
    yield* cluster.heal
    yield* Effect.delay(Fiber.join(late), "15 seconds")
    return { seen, stored: yield* soon(b.run(read)) }
  }
)
export const refused = { seen: [], stored: [] }
