/** The storages of an Effect cluster over each consensus algorithm, whose leader is cut off. */
import { describe, expect, it } from "@effect/vitest"
import { MessageStorage } from "effect/cluster/MessageStorage"
import { RunnerAddress } from "effect/cluster/RunnerAddress"
import { RunnerStorage } from "effect/cluster/RunnerStorage"
import * as ShardId from "effect/cluster/ShardId"
import * as ShardingConfig from "effect/cluster/ShardingConfig"
import * as Snowflake from "effect/cluster/Snowflake"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as FaultInjection from "synod/network/FaultInjection"
import * as ClusterStorage from "synod/services/ClusterStorage"
import * as MemoryLog from "synod/services/consensus/MemoryLog"
import * as SharedLog from "synod/services/consensus/SharedLog"
import * as LogConsensus from "synod/services/LogConsensus"
import * as MultiPaxos from "synod/services/MultiPaxos"
import * as Pbft from "synod/services/Pbft"
import * as Raft from "synod/services/Raft"
import { Consensus } from "synod/services/ReplicatedStateMachine"
import { logged } from "../../network/logged.js"
import { story } from "../consensus/shared-log/cluster.js"
import { soleConsensus } from "../soleConsensus.js"
import type { Algorithm } from "../support.js"
import { going, id, memoryGrounds, names, quiet } from "../support.js"
import { order } from "./clusterSupport.js"

const keys = Object.fromEntries(names.map((name) => [name, Pbft.generateKeys()]))
const publicKeys = Object.fromEntries(names.map((name) => [name, keys[name]!.publicKey]))
const pbft: Algorithm = (options) => {
  const { privateKey } = keys[options.node]!
  return Pbft.layer({
    faults: 0,
    ...options,
    patience: 400,
    authentication: { _tag: "Ed25519", privateKey, publicKeys }
  })
}

const algorithms: ReadonlyArray<readonly [string, Algorithm]> = [
  ["Raft", Raft.layer],
  ["Multi-Paxos", MultiPaxos.layer],
  ["PBFT", pbft]
]

const shard = ShardId.make("default", 1)
const address = (port: number) => RunnerAddress.make({ host: "localhost", port })

/** Messages and locks are still there for the others after `cutOff` of the first node. */
const keeps = <E>(consensus: (node: string) => Layer.Layer<Consensus, E>, cutOff: Effect.Effect<void>) =>
  Effect.gen(function*() {
    const storages = yield* Effect.forEach(names, (node) =>
      Layer.build(
        ClusterStorage.layer().pipe(Layer.provide(consensus(node)), Layer.provide(ShardingConfig.layerDefaults))
      ))
    const [messages] = storages.map((context) => Context.get(context, MessageStorage))
    const [first, second, third] = storages.map((context) => Context.get(context, RunnerStorage))
    const request = yield* order(7)
    expect(yield* messages!.saveRequest(request)).toEqual({ _tag: "Success" })
    expect(yield* first!.acquire(address(1), [shard])).toEqual([shard])
    expect(yield* second!.acquire(address(2), [shard])).toEqual([])
    yield* cutOff
    const retried = { times: 10 }
    expect(yield* Effect.retry(third!.acquire(address(3), [shard]), retried)).toEqual([])
    const other = Context.get(storages[1]!, MessageStorage)
    expect(yield* Effect.retry(other.saveRequest(request), retried)).toMatchObject({ _tag: "Duplicate" })
    expect(yield* Effect.retry(other.unprocessedMessages([shard]), retried)).toHaveLength(1)
  }).pipe(Effect.provide(Snowflake.layerGenerator))

describe("ClusterStorage", () => {
  for (const [algorithm, layer] of algorithms) {
    it.effect(`keeps messages and locks over ${algorithm} when a node is cut off`, () =>
      quiet(going(
        Effect.flatMap(memoryGrounds(), ({ a: ground }) =>
          keeps(
            (node) =>
              Layer.provide(layer({ node, nodes: names, seed: node.charCodeAt(0) }), Layer.succeedContext(ground)),
            Context.get(ground, FaultInjection.FaultInjection).isolate(id("a"))
          )),
        50
      )))
  }

  it.effect("keeps messages and locks over a shared log when a node is cut off", () => {
    const engine = MemoryLog.make()
    const consensus = (node: string) =>
      Layer.provide(LogConsensus.layer({ node, cluster: "test" }), SharedLog.layerMemory(engine, node))
    return quiet(story(keeps(consensus, engine.cut("a")), 50))
  })
})

it.effect.each([true, false])("the start warns unless preemptiveShutdown is on (%s)", (preemptiveShutdown) => {
  const lines: Array<string> = []
  const needs = Layer.merge(ShardingConfig.layer({ preemptiveShutdown }), Layer.succeed(Consensus, soleConsensus()))
  return Layer.build(Layer.provide(ClusterStorage.layerRunners(), needs)).pipe(
    Effect.map(() => expect(lines.some((line) => line.includes("preemptiveShutdown"))).toBe(!preemptiveShutdown)),
    Effect.provide(logged(lines))
  )
})
