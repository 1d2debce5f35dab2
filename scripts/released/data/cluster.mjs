// The storages of Effect Cluster: runners, the lock of a shard, requests and replies.
import { Context, Effect, Layer, Option, Schema } from "effect"
import {
  EntityAddress,
  EntityId,
  EntityType,
  Envelope,
  Message,
  MessageStorage,
  Runner,
  RunnerAddress,
  RunnerStorage,
  ShardId,
  ShardingConfig,
  Snowflake
} from "effect/cluster"
import { Headers } from "effect/http"
import { Rpc } from "effect/rpc"
import { deepStrictEqual } from "node:assert"
import { it } from "node:test"
import { Raft } from "synod"
import * as ClusterStorage from "synod/services/ClusterStorage"
import { dataOf, onDisk, plain, range, small, within } from "./support.mjs"

const { path, recorded } = dataOf("5916967")

const rpc = Rpc.make("Order", {
  payload: { number: Schema.Int, text: Schema.String },
  success: Schema.Int,
  primaryKey: ({ number }) => String(number)
})
const idOf = (i) => Snowflake.make({ machineId: 1, sequence: i, timestamp: 1_750_000_000_000 })
const shards = [1, 2].map((id) => ShardId.make("default", id))
const addressOf = (i) =>
  EntityAddress.make({
    shardId: shards[i % 2],
    entityType: EntityType.EntityType.make("Shop"),
    entityId: EntityId.make(`shop ${i % 3}`)
  })
const order = (i, requestId) => {
  const payload = rpc.payloadSchema.make({ number: i, text: `order ${i} \u00e9` })
  const envelope = Envelope.makeRequest({
    requestId,
    address: addressOf(i),
    tag: "Order",
    payload,
    headers: Headers.fromInput({ tenant: `tenant ${i}` })
  })
  return new Message.OutgoingRequest({
    envelope,
    context: Context.empty(),
    rpc,
    annotations: rpc.annotations,
    lastReceivedReply: Option.none(),
    respond: () => Effect.void
  })
}
const runnerOf = (i) =>
  Runner.make({ address: RunnerAddress.make(`runner-${i}.example`, 7_000 + i), groups: ["default"], weight: i + 1 })

const storage = Layer.provide(ClusterStorage.layer(), ShardingConfig.layer({ shardLockExpiration: "1 hour" }))
const using = (act) =>
  within(
    onDisk(storage, Raft.layer(small), path("cluster")),
    Effect.flatMap(
      Effect.all([MessageStorage.MessageStorage, RunnerStorage.RunnerStorage]),
      ([messages, runners]) => act(messages, runners)
    )
  )

const all = (messages, runners) =>
  Effect.gen(function*() {
    const found = {
      runners: (yield* runners.getRunners).map((
        [{ address, groups, weight }, isHealthy]
      ) => [address.host, address.port, groups, weight, isHealthy]).sort(),
      machineId: yield* runners.register(runnerOf(0), true),
      shardsOfTheOther: (yield* runners.acquire(runnerOf(1).address, shards)).map(String), // the first runner holds one
      waiting: (yield* messages.unprocessedMessages(shards)).map((
        { envelope: { address, headers, payload, requestId, tag } }
      ) => [requestId, String(address.shardId), address.entityId, tag, payload, { ...headers }]),
      replies: yield* messages.repliesForUnfiltered(range(24).map(idOf)),
      ids: yield* Effect.forEach(
        range(24),
        (i) => messages.requestIdForPrimaryKey({ address: addressOf(i), tag: "Order", id: String(i) })
      )
    }
    return plain(found)
  })

it("cluster", async () => {
  deepStrictEqual(await using(all), recorded.cluster)
  deepStrictEqual((await using((messages) => messages.saveRequest(order(1, idOf(500)))))._tag, "Duplicate")
  deepStrictEqual(await using(all), recorded.cluster)
})
