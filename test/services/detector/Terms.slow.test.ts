/** The write of a former leader never passes the reads or writes of a later one. */
import { Deferred, Effect, Layer, Option, Schema } from "effect"
import { Actor, ActorNode, ClusterNode, DurableActor, KeyValue, LeaderElection } from "synod"
import { TestCluster } from "synod/testing"
import { describe, expect } from "vitest"
import { it } from "../../simulated.js"
import { key, note, Notes, notes, services, soon, start, story } from "../lock/fencing.js"

const byStore = LeaderElection.layerConsensus(Effect.map(KeyValue.KeyValue, ({ replica }) => replica))
const electing = Layer.provideMerge(byStore, services)

const leading = (body) => LeaderElection.whileLeading(() => body)
const leaderAmong = (nodes) => Effect.raceAll(nodes.map((node) => node.run(leading(Effect.succeed(node)))))

/** The first leader writes when the second one has read. Nothing interrupts it, as if it had not heard of the election. */
const afterLateWrite = Effect.fnUntraced(function*({ cluster, log, nodes }, { read, write }) {
  const first = yield* leaderAmong(nodes)
  const others = nodes.filter((node) => node !== first)
  const [isInside, isReplaced, outcome] = [yield* Deferred.make(), yield* Deferred.make(), yield* Deferred.make()]
  const late = Deferred.into(write("late"), outcome)
  const body = Effect.all([soon(read), Deferred.succeed(isInside, true), Deferred.await(isReplaced), late])
  yield* Effect.forkChild(first.run(leading(Effect.uninterruptible(body))))
  yield* Deferred.await(isInside)

  yield* Effect.andThen(cluster.cut(first, others), log.cut(first.name))
  yield* soon(others[0].run(KeyValue.put("other", "PBFT replaces a leader only for a command")))
  const second = yield* Effect.raceAll(others.map((node) => node.run(leading(Effect.as(soon(read), node)))))
  yield* Effect.andThen(cluster.heal, log.heal)
  yield* Effect.delay(Deferred.succeed(isReplaced, true), "5 seconds")
  const reason = yield* Effect.match(Deferred.await(outcome), {
    onSuccess: () => "written",
    onFailure: (error) => error.reason
  })
  return { reason, stored: yield* soon(second.run(read)) }
})

describe.each(["raft", "multi-paxos", "pbft", "shared log"])("on %s", (foundation) => {
  for (const [name, target] of Object.entries({ "the electing machine": key, another: { read: notes, write: note } })) {
    story(`${name} refuses a former leader`, function*() {
      const outcome = yield* afterLateWrite(yield* start(foundation, electing), target)
      expect(outcome).toEqual({ reason: "LockLost", stored: [] })
    })
  }

  story("a term adds at most two entries to the log, however often its leader reads", function*() {
    const leader = yield* leaderAmong((yield* start(foundation, electing)).nodes)
    const entries = Effect.flatMap(KeyValue.KeyValue, ({ replica }) => Effect.map(replica.stats, (all) => all.entries))
    yield* soon(leader.run(key.write("warm")))
    const before = yield* leader.run(entries)
    yield* leader.run(Effect.replicateEffect(leading(Effect.andThen(key.read, key.write("x"))), 5))
    expect((yield* leader.run(entries)) - before).toBeLessThanOrEqual(2 + 5)
  })
})

it.sim(
  "a counter that leaders read and then write stays exact through partitions and pauses",
  { seeds: 2 },
  Effect.gen(function*() {
    const { cluster, nodes } = yield* start("raft", electing)
    const written = []
    const count = Effect.gen(function*() {
      const next = Number(Option.getOrElse(yield* KeyValue.get("count"), () => "0")) + 1
      yield* Effect.sleep("200 millis")
      yield* KeyValue.put("count", String(next), { timeout: "1 minute" })
      written.push(next)
    })
    const work = leading(Effect.forever(Effect.delay(Effect.uninterruptible(Effect.ignore(count)), 1)))
    for (const node of nodes) yield* Effect.forkChild(node.run(work))
    for (let round = 0; round < 4; round++) {
      const leader = yield* Effect.delay(leaderAmong(nodes), "2 seconds")
      yield* Effect.sleep("1 second")
      yield* round % 2 === 0 ? cluster.cut(leader, nodes.filter((node) => node !== leader)) : leader.pause
      yield* Effect.sleep("6 seconds")
      yield* round % 2 === 0 ? cluster.heal : leader.resume
    }
    yield* Effect.sleep("3 seconds")
    expect(written.length).toBeGreaterThan(40)
    expect(written.filter((one, i) => one <= written[i - 1])).toEqual([])
  })
)

story("the fence of an election does not outlast its log", function*() {
  const { cluster, nodes } = yield* start("raft", electing)
  for (let term = 0; term < 3; term++) {
    const leader = yield* leaderAmong(nodes)
    const others = nodes.filter((node) => node !== leader)
    yield* cluster.cut(leader, others)
    yield* Effect.andThen(leaderAmong(others), cluster.heal)
    yield* Effect.sleep("2 seconds")
  }
  const leader = yield* leaderAmong(nodes)
  yield* soon(leader.run(leading(note("first"))))
  const machine = yield* leader.run(Notes)
  // to `Notes`, the store of another cluster looks like one whose log has begun anew
  const anew = yield* TestCluster.make(Layer.provideMerge(electing, ClusterNode.layer()), { nodes: ["z"] })
  expect(yield* anew.nodes.z.run(leading(machine.propose("second")))).toBe(1)
})

story("a leader changes durable actors", function*() {
  class Add extends Actor.Request("Add", { success: Schema.Int }) {}
  const Counter = DurableActor.make("Counter", { messages: [Add], state: Schema.Int, initial: () => 0 }).on({
    Add: (count) => Actor.reply(count + 1, count + 1)
  })
  const layer = Layer.provideMerge(Layer.merge(electing, ActorNode.layer([Counter])), ClusterNode.layer())
  const { nodes: { a } } = yield* TestCluster.make(layer, { nodes: ["a"] })
  const add = Effect.flatMap(DurableActor.ref(Counter, "c"), (ref) => DurableActor.ask(ref, new Add()))
  expect(yield* a.run(leading(add))).toBe(1)
})
