import { assert, describe, expect, it } from "@effect/vitest"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as Layer from "effect/Layer"
import * as Logger from "effect/Logger"
import * as References from "effect/References"
import * as Schema from "effect/Schema"
import * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import { ActorNode } from "synod/durable"
import * as Codec from "synod/network/Codec"
import * as Network from "synod/network/Network"
import * as KeyValue from "synod/services/KeyValue"
import * as Raft from "synod/services/Raft"
import * as TwoPhaseCommit from "synod/services/TwoPhaseCommit"
import * as Storage from "synod/storage/Storage"
import { Nodes } from "synod/testing"
import { add, Counter } from "../durable/actors/actor-node/support.js"
import { going, id } from "../services/support.js"
import { it as simulated } from "../simulated.js"

const nodes = ["a", "b"]

const watched = <E>(
  test: (warnings: ReadonlyArray<string>) => Effect.Effect<void, E, Network.Network | Storage.Storage | Scope.Scope>
) =>
  Effect.suspend(() => {
    const warnings: Array<string> = []
    const logger = Logger.make(({ message }) => void warnings.push(String(message)))
    return going(Effect.scoped(test(warnings)), 100).pipe(
      Effect.provide([Network.layerMemory(), Storage.layerMemory, Logger.layer([logger])]),
      Effect.provideService(References.MinimumLogLevel, "Warn")
    )
  })

describe("a restart warns only of real trouble", () => {
  it.effect("a member waits quietly for its peers, and warns if they stay away", () =>
    watched((warnings) =>
      Effect.gen(function*() {
        const start = (node: string) => Layer.build(Layer.provide(KeyValue.layer, Raft.layer({ node, nodes })))
        yield* Effect.scoped(
          Effect.flatMap(Effect.forEach(nodes, start), ([a]) => Effect.provide(KeyValue.put("k", "v"), a!))
        )
        yield* start("a")
        yield* Effect.sleep("8 seconds")
        assert.deepStrictEqual(warnings, [])
        yield* Effect.sleep("5 seconds")
        assert.deepStrictEqual(warnings, ["a: cannot serve: no majority: b (not connected)"])
      })
    ))

  /** Stops the node b while its participant commits, which takes this long. */
  const stopDuringCommit = (millis: number) =>
    Effect.gen(function*() {
      const payload = Codec.fromSchema(Schema.Int)
      const committed: Array<string> = []
      const slow: TwoPhaseCommit.Participant<number> = {
        id: "slow",
        prepare: () => Effect.succeed("Prepared"),
        commit: (tx) => Effect.map(Effect.sleep(millis), () => void committed.push(tx)),
        abort: () => Effect.void,
        recover: Stream.empty
      }
      const layerOf = (node: string) =>
        TwoPhaseCommit.layer({ node, nodes, participants: [TwoPhaseCommit.shared(slow, payload)] })
      const own = yield* Scope.make()
      const { run } = Context.get(yield* Layer.build(layerOf("a")), TwoPhaseCommit.TwoPhaseCommit)
      yield* Layer.buildWithScope(layerOf("b"), own)
      const transaction = run([TwoPhaseCommit.enlist({ node: id("b"), id: "slow", payload }, 1)], { await: "decision" })
      const { tx } = yield* transaction
      const stopping = yield* Effect.forkChild(Scope.close(own, Exit.void))
      const late = yield* Effect.delay(transaction, 100)
      yield* Fiber.join(stopping)
      return { isCommitted: committed.includes(tx), late }
    })

  it.effect("a node of two-phase commit ends its transactions, and declines new ones", () =>
    watched((warnings) =>
      Effect.map(stopDuringCommit(1_000), ({ isCommitted, late }) => {
        assert.isTrue(isCommitted)
        expect(late).toMatchObject({ reason: "VotedNo", culprit: { node: "b", detail: "its node is stopping" } })
        assert.deepStrictEqual(warnings, [])
      })
    ))

  it.effect("a node of two-phase commit stops with a warning if a participant hangs", () =>
    watched((warnings) =>
      Effect.map(stopDuringCommit(3_600_000), ({ isCommitted }) => {
        assert.isFalse(isCommitted)
        assert.include(warnings.join(), "The node stops before its participants have ended 1 of their transactions")
      })
    ))
})

simulated.sim(
  "the last node of durable actors to stop does not warn that the others have left",
  { seeds: 1 },
  Effect.gen(function*() {
    const lines: Array<string> = []
    const logger = Logger.layer([
      Logger.make(({ logLevel, message }) => void lines.push(`${logLevel.toUpperCase()} ${message}`))
    ], { mergeWithExisting: true })
    const layer = Layer.provide(ActorNode.layer([Counter], { partitions: 2, peers: nodes }), logger)
    const cluster = yield* Nodes.make()
    const [a, b] = yield* Effect.forEach(nodes, (node) => cluster.start(node, layer))
    yield* a!.run(add())
    yield* b!.run(add())
    yield* a!.stop
    lines.length = 0
    yield* b!.stop
    expect(lines.filter((line) => line.includes("cannot serve"))).toEqual([
      "INFO b: cannot serve: no majority: a (not connected)"
    ])
  })
)
