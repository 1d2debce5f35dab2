/** Messages of Effect 3 that the frozen folder of test/released lacks. */
import { describe, expect, it } from "@effect/vitest"
import { Cause, Effect, Exit, Layer, Schema } from "effect"
import { ClusterSchema, Entity } from "effect/cluster"
import { Rpc } from "effect/rpc"
import { DurableDeferred, Workflow } from "effect/workflow"
import { createHash } from "node:crypto"
import * as ClusterStorage from "synod/services/ClusterStorage"
import { messagesMachine } from "synod/services/effect-cluster/internal/codecs"
import { readReply } from "synod/services/effect-cluster/internal/inherited"
import { addressText, workflowOf } from "synod/services/effect-cluster/internal/workflows"
import type { ConsensusService } from "synod/services/ReplicatedStateMachine"
import { Consensus } from "synod/services/ReplicatedStateMachine"
import { logged } from "../../network/logged.js"
import { soleConsensus } from "../soleConsensus.js"
import { going, quiet } from "../support.js"
import { nodeOf } from "./clusterWorkload.js"
import { promptDigests } from "./promptDigests.js"

promptDigests()

/** A consensus with one request of Effect 3, and its exit if it has one. */
const storing = (entityType: string, entityId: string, tag: string, payload: unknown, exit?: unknown) =>
  Effect.gen(function*() {
    const consensus = soleConsensus()
    const replica = yield* consensus.replicate(messagesMachine("cluster-messages"))
    const address = { entityType, entityId, shardId: { group: "default", id: 1 } }
    const [id, maxBytes] = ["1", 1e6]
    yield* replica.propose({
      _tag: "Save",
      id,
      shard: "default:1",
      address: addressText(address),
      envelope: JSON.stringify({ _tag: "Request", requestId: id, address, tag, payload, headers: {} }),
      key: `${entityType}/${entityId}/${tag}/`,
      deliverAt: undefined,
      heldBy: workflowOf({ address }),
      maxBytes
    })
    if (exit === undefined) return consensus
    const body = JSON.stringify({ _tag: "WithExit", requestId: id, id: "2", exit })
    yield* replica.propose({ _tag: "Reply", id, reply: "2", sequence: undefined, isSuspended: false, body, maxBytes })
    return consensus
  })

const runnerOf = (consensus: ConsensusService, options?: ClusterStorage.Options) =>
  nodeOf(Layer.provide(ClusterStorage.layerMessages(options), Layer.succeed(Consensus, consensus)), 1, 500)

describe("ClusterStorage, with data of Effect 3", () => {
  it("reads a tree of causes as a list", () => {
    const right = { _tag: "Sequential", left: { _tag: "Die", defect: "bug" }, right: { _tag: "Empty" } }
    const left = { _tag: "Parallel", left: { _tag: "Fail" }, right: { _tag: "Interrupt", fiberId: { _tag: "None" } } }
    const exit = { _tag: "Failure", cause: { _tag: "Parallel", left, right } }
    const reply = readReply(JSON.stringify({ _tag: "WithExit", exit }), "Shop/one")
    const codec = Schema.toCodecJson(Schema.Struct({ exit: Schema.Exit(Schema.Never, Schema.Void, Schema.Defect()) }))
    expect(Schema.decodeUnknownSync(codec)(reply).exit).toMatchObject({
      cause: { reasons: [{ _tag: "Fail", error: undefined }, { _tag: "Interrupt" }, { _tag: "Die", defect: "bug" }] }
    })
  })

  it.effect("refuses a workflow whose key it cannot find, until an option gives it", () =>
    quiet(going(
      Effect.gen(function*() {
        const idempotencyKey = ({ shop, number }: Record<string, unknown>) => `${shop}:${number}`
        const payload = { shop: Schema.String, number: Schema.Int }
        const Order = Workflow.make("Order", { payload, success: Schema.String, idempotencyKey })
        const Paid = DurableDeferred.make("Paid")
        const earlier = { shop: "a", number: 1 }
        const id = createHash("sha256").update("Order-a:1").digest("hex").slice(0, 32)
        const value = { _tag: "Complete", exit: { _tag: "Success", value: "earlier" } }
        const consensus = yield* storing("Workflow/Order", id, "run", earlier, { _tag: "Success", value })
        const withOptions = (options?: ClusterStorage.Options) =>
          Effect.provide(Layer.provideMerge(Order.toLayer(() => Effect.succeed("new")), runnerOf(consensus, options)))

        const exit = yield* withOptions()(Effect.exit(Order.execute(earlier)))
        expect(Exit.isFailure(exit) && Cause.pretty(exit.cause)).toMatch(/Order from Effect 3.*option workflowKey/)
        const token = yield* DurableDeferred.tokenFromPayload(Paid, { workflow: Order, payload: earlier })
        const signal = DurableDeferred.succeed(Paid, { token, value: undefined })
        expect(Cause.pretty(yield* withOptions()(Effect.flip(Effect.sandbox(signal))))).toContain("workflowKey")

        const both = Effect.all([Order.execute(earlier), Order.execute({ shop: "a", number: 2 })])
        expect(yield* withOptions({ workflowKey: (_, json) => idempotencyKey(json) })(both)).toEqual(["earlier", "new"])
      }),
      250
    )))

  it.effect("keeps a request that its entity cannot decode, until the Schema reads it", () =>
    going(
      Effect.gen(function*() {
        const consensus = yield* storing("Files", "one", "Put", { bytes: [1, 2] })
        const found: Array<unknown> = []
        const lines: Array<string> = []
        const runWith = (bytes: Schema.Codec<unknown, unknown>) => {
          const put = Rpc.make("Put", { payload: { bytes } }).annotate(ClusterSchema.Persisted, true)
          const files = Entity.make("Files", [put]).toLayer({
            Put: ({ payload }) => Effect.sync(() => void found.push(payload.bytes))
          })
          return Effect.provide(Effect.sleep("5 seconds"), Layer.provide(files, runnerOf(consensus)))
        }
        yield* Effect.provide(runWith(Schema.Uint8Array), logged(lines))
        expect(lines).toContainEqual(expect.stringContaining("Put of Files was stored by Effect 3"))
        yield* quiet(runWith(Schema.Array(Schema.Int)))
        expect(found).toEqual([[1, 2]])
      }),
      250
    ))
})
