/** A change of the members is reported as not made only if that is certain. */
import { describe, expect } from "@effect/vitest"
import { Effect, Fiber, Layer } from "effect"
import * as NodeId from "synod/core/NodeId"
import * as Nodes from "synod/lab/testing/Nodes"
import * as KeyValue from "synod/services/KeyValue"
import * as MultiPaxos from "synod/services/MultiPaxos"
import * as Raft from "synod/services/Raft"
import { it } from "../../../simulated.js"

const nodes = ["a", "b", "c"]
const replica = Effect.map(KeyValue.KeyValue, (store) => store.replica)
const status = Effect.flatMap(replica, (own) => own.status)
const soon = (effect) => Nodes.eventually(effect, { within: "1 minute" })

const removal = (node, timeout: number) =>
  Effect.flatMap(replica, (own) => own.changeMembership([{ _tag: "Remove", id: node.name }], { force: true, timeout }))

const begin = (algorithm) =>
  Effect.gen(function*() {
    const cluster = yield* Nodes.make()
    const all = yield* Effect.forEach(
      nodes,
      (node) => cluster.start(node, Layer.provide(KeyValue.layer, algorithm({ node, nodes })))
    )
    for (const node of all) yield* soon(node.run(KeyValue.put("k", "v")))
    yield* Effect.sleep("2 seconds")
    const { leader: name } = yield* all[0].run(status)
    return { cluster, leader: all.find((node) => node.name === name), others: all.filter((node) => node.name !== name) }
  })

describe.each([["Raft", Raft.layer], ["Multi-Paxos", MultiPaxos.layer]])("%s", (_, algorithm) => {
  it.sim(
    "a change whose deadline passes during its first attempt has an unknown outcome",
    { seeds: 1 },
    Effect.gen(function*() {
      const { leader, others } = yield* begin(algorithm)
      for (const node of others) yield* node.pause
      expect((yield* Effect.flip(leader.run(removal(others[0], 50))))._tag).toBe("OutcomeUnknown")
      for (const node of others) yield* node.resume
      yield* soon(Effect.map(others[1].run(status), ({ members }) => members.length === 2))
    })
  )
})

it.sim(
  "a refusal that follows an attempt without an answer is no certain one",
  { seeds: 1 },
  Effect.gen(function*() {
    const { cluster, leader, others: [asked] } = yield* begin(Raft.layer)
    const transfer = Effect.flatMap(replica, (own) => own.transferLeadership({ to: NodeId.make("nobody") }))
    expect(yield* Effect.flip(asked.run(transfer))).toMatchObject({ _tag: "AdministrationRefused" })
    yield* cluster.setLinks(asked, leader, { loss: 1 }, { oneWay: true })
    const call = yield* Effect.forkChild(Effect.flip(asked.run(transfer)))
    yield* Effect.delay(cluster.heal, 100)
    expect((yield* Fiber.join(call))._tag).toBe("OutcomeUnknown")
  })
)
