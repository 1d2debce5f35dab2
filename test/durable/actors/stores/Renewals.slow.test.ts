import { Clock, Effect, Layer } from "effect"
import { ActorStore, DurableActors, Network } from "synod"
import { ActorNode } from "synod/durable"
import { hostsIn, notesIn } from "synod/durable/actors/internal/hosts/notes"
import { stored } from "synod/durable/actors/internal/rows/records"
import { note } from "synod/durable/actors/internal/stores/lineage"
import { Nodes } from "synod/testing"
import { expect } from "vitest"
import { inSoak, scaled, sized } from "../../../scale.js"
import { it } from "../../../simulated.js"
import { Account, ask, Balance, onRaft } from "../bank.js"
import { logInto, together } from "../stage.js"

const replicas = ["a", "b", "c"]
const statusAt = (node) => node.run(Effect.flatMap(ActorStore.ActorStore, (store) => store.replicas.status))
const viewAt = (node) => node.run(Effect.flatMap(ActorStore.ActorStore, (store) => store.coordinate([], [])))
const beatsAt = (node) =>
  Effect.map(viewAt(node), (view) => Object.fromEntries(hostsIn(view).map(({ beat, id }) => [id.at(-1), beat])))

/** Three hosts with replicas, the host "d" without one, and a tool. `join` changes how "c" joins the channel of beats. */
const story = (name, body, { join = (options) => options } = {}) =>
  it.sim(
    name,
    { seeds: scaled(1) },
    Effect.gen(function*() {
      const cluster = yield* Nodes.make()
      const log = []
      const changed = Layer.effect(
        Network.Network,
        Effect.map(Network.Network, (network) => ({
          ...network,
          join: (options) => network.join(options.channel === "actor-store/beats" ? join(options) : options)
        }))
      )
      const start = (node, layer) =>
        cluster.start(node, Layer.provide(node === "c" ? Layer.provide(layer, changed) : layer, logInto(log)))
      const remote = (node) => ActorStore.layerRemote({ node, replicas })
      const nodes = yield* together(replicas, (node) => start(node, onRaft(node, [Account])))
      const d = yield* start("d", Layer.provideMerge(DurableActors.layer([Account]), remote("d")))
      const tool = yield* start("tool", remote("tool"))
      yield* d.run(ask(Account, "ann", new Balance()))
      yield* Effect.sleep("3 seconds")
      const leader = nodes[replicas.indexOf((yield* statusAt(nodes[0])).leader)]
      const [follower, other] = nodes.filter((node) => node !== leader)
      const applied = Effect.map(statusAt(other), (status) => status.applied)
      const entriesIn = (time) => Effect.zipWith(applied, Effect.delay(applied, time), (from, to) => to - from)
      const isQuiet = Effect.filterOrFail(entriesIn("2 seconds"), (count) => count === 0)
      const rests = Nodes.eventually(isQuiet, { within: "30 seconds" })
      const expelled = () => [...new Set(log.flatMap((line) => /(\w+) is silent, so/.exec(line)?.[1] ?? []))]
      yield* Effect.gen(() => body({ cluster, d, entriesIn, expelled, follower, leader, nodes, other, rests, tool }))
    })
  )

story("an idle cluster appends nothing, and each node sees each host beat", function*(stage) {
  yield* Effect.sleep("22 seconds") // the replicas compare their states, and again if a heartbeat follows that entry
  expect(yield* stage.entriesIn("25 seconds")).toBe(0)
  for (const node of [...stage.nodes, stage.d, stage.tool]) {
    const since = (yield* Clock.currentTimeMillis) - 700
    expect(Object.values(yield* beatsAt(node)).filter((beat) => beat > since)).toHaveLength(4)
  }
  expect(stage.expelled()).toEqual([])
})

const faults = {
  "a change of the leader": ({ leader }) => Effect.andThen(leader.pause, Effect.delay(leader.resume, 900)),
  "a pause of a follower": ({ follower }) => Effect.andThen(follower.pause, Effect.delay(follower.resume, 900)),
  "a cut between the followers": ({ cluster, follower, other }) => cluster.cut([follower], [other]),
  "a cut in one direction": ({ cluster, follower, other }) => cluster.cut([follower], [other], { oneWay: true }),
  "a slow link": ({ cluster, follower, other }) => cluster.slow([follower], [other], 400)
}

for (const [name, fault] of Object.entries(faults).slice(0, sized(1, Infinity))) {
  story(`${name} expels no host, and the log rests again`, function*(stage) {
    yield* fault(stage)
    yield* Effect.delay(stage.cluster.heal, "6 seconds")
    yield* stage.rests
    expect(stage.expelled()).toEqual([])
  })
}

for (const [victim, millis] of [["d", 3_200], ...inSoak(["follower", 3_200]), ["leader", 4_200]]) {
  for (const end of [...inSoak("kill"), "pause"]) {
    story(`a dead host is expelled in time: ${end} ${victim}`, function*(stage) {
      yield* stage[victim][end]
      yield* Effect.sleep(millis)
      expect(stage.expelled()).toEqual([stage[victim].name])
    })
  }
}

const deaf = [["lacks the channel", { channel: "other" }], ...inSoak(["never answers", { receive: () => {} }])]
for (const [name, change] of deaf) {
  story(`the heartbeats take the log while a replica ${name}`, function*({ entriesIn, expelled }) {
    expect(yield* entriesIn("5 seconds")).toBeGreaterThan(25)
    expect(expelled()).toEqual([])
  }, { join: (options) => ({ ...options, ...change }) })
}

story("the beat of a dead host stays when all replicas lose their memory", function*({ d, nodes, tool }) {
  yield* d.kill
  const before = yield* Effect.delay(beatsAt(tool), 100)
  yield* together(nodes, (node) => node.kill)
  yield* together(nodes, (node) => node.restart())
  expect((yield* Nodes.eventually(beatsAt(tool), { within: "10 seconds" })).d).toBe(before.d)
})

story("a renewal answers with all that was written before it", function*({ cluster, follower, leader }) {
  const write = (node, row) => node.run(Effect.flatMap(ActorStore.ActorStore, (store) => store.coordinate([row], [])))
  const member = (beat) => ({
    table: "members",
    key: "x",
    value: stored.encode({ _tag: "Member", id: "1~+:x", beat, isLeaving: true })
  })
  yield* cluster.slow([leader], [follower], 100, { oneWay: true })
  for (let round = 1; round <= sized(4, 10); round++) {
    yield* Effect.delay(write(leader, note("#round", round)), 730)
    expect(notesIn(yield* write(follower, member(yield* Clock.currentTimeMillis))).get("#round")).toBe(round)
  }
})

story("after any faults, all hosts are members and the log rests", function*({ cluster, d, nodes, rests, tool }) {
  yield* cluster.nemesis({ duration: sized("6 seconds", "15 seconds"), nodes: [...nodes, d] })
  yield* Effect.delay(rests, "5 seconds")
  expect(Object.keys(yield* beatsAt(tool))).toHaveLength(4)
})

it.sim(
  "an idle node notices a full disk within five minutes",
  { seeds: 1 },
  Effect.gen(function*() {
    const cluster = yield* Nodes.make({ allowsDefect: () => true })
    const node = yield* cluster.start("a", ActorNode.layer([Account], { partitions: 2 }))
    const isReady = Effect.map(node.run(DurableActors.health), (health) => health.isReady)
    expect(yield* Effect.delay(isReady, "25 seconds")).toBe(true)
    yield* node.setDiskFaults({ failure: { code: "ENOSPC" } })
    expect(yield* Effect.delay(isReady, "305 seconds")).toBe(false)
  })
)
