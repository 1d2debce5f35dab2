/** Messages of Effect 3 that the frozen folder of test/released lacks. */
import { describe, expect, it } from "@effect/vitest"
import { Cause, Context, Duration, Effect, Exit, Fiber, Layer, Option, Result, Schema } from "effect"
import { ClusterSchema, Entity, EntityId, MessageStorage, Sharding } from "effect/cluster"
import { Rpc } from "effect/rpc"
import { Activity, DurableDeferred, Workflow } from "effect/workflow"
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

type Stored = readonly [
  entityType: string,
  entityId: string,
  tag: string,
  key: string,
  payload: unknown,
  exit?: unknown
]

/** A consensus with requests of Effect 3, and their exits if they have any. */
const storing = (...requests: ReadonlyArray<Stored>) =>
  Effect.gen(function*() {
    const consensus = soleConsensus()
    const replica = yield* consensus.replicate(messagesMachine("cluster-messages"))
    for (const [index, [entityType, entityId, tag, key, payload, exit]] of requests.entries()) {
      const shardId = yield* shardOf(entityId)
      const address = { entityType, entityId, shardId }
      const [id, reply, maxBytes] = [`${2 * index + 1}`, `${2 * index + 2}`, 1e6]
      yield* replica.propose({
        _tag: "Save",
        id,
        shard: `default:${shardId.id}`,
        address: addressText(address),
        envelope: JSON.stringify({ _tag: "Request", requestId: id, address, tag, payload, headers: {} }),
        key: `${entityType}/${entityId}/${tag}/${key}`,
        deliverAt: undefined,
        heldBy: workflowOf({ address }),
        maxBytes
      })
      if (exit === undefined) continue
      const body = JSON.stringify({ _tag: "WithExit", requestId: id, id: reply, exit })
      yield* replica.propose({ _tag: "Reply", id, reply, sequence: undefined, isSuspended: false, body, maxBytes })
    }
    return consensus
  })

const shardOf = (entityId: string) =>
  Effect.provide(
    Effect.map(Sharding.Sharding, ({ getShardId }) => ({
      group: "default",
      id: getShardId(EntityId.make(entityId), "default").id
    })),
    runnerOf(soleConsensus())
  )

const oldIdOf = (workflow: string, key: string) =>
  createHash("sha256").update(`${workflow}-${key}`).digest("hex").slice(0, 32)

const success = (value: unknown) => ({ _tag: "Success", value })
const failure = (error: unknown) => ({ _tag: "Failure", cause: { _tag: "Fail", error } })
const completed = (exit: unknown) => success({ _tag: "Complete", exit })

const Value = Schema.Struct({
  either: Schema.Result(Schema.Duration, Schema.String),
  bytes: Schema.Uint8Array,
  exit: Schema.Exit(Schema.Void, Schema.String, Schema.Defect()),
  absent: Schema.UndefinedOr(Schema.Int)
})
const value = {
  either: Result.succeed(Duration.seconds(90)),
  bytes: Uint8Array.of(1, 2),
  exit: Exit.fail("no"),
  absent: undefined
}
const oldValue = {
  either: { _tag: "Right", right: { _tag: "Millis", millis: 90_000 } },
  bytes: [1, 2],
  exit: failure("no")
}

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
        const id = oldIdOf("Order", "a:1")
        const consensus = yield* storing(["Workflow/Order", id, "run", "", earlier, completed(success("earlier"))])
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
        const consensus = yield* storing(["Files", "one", "Put", "", { bytes: [1, 2] }])
        const found: Array<unknown> = []
        const lines: Array<string> = []
        const runWith = (bytes: Schema.Codec<unknown, unknown>) => {
          const put = Rpc.make("Put", { payload: { bytes } }).annotate(ClusterSchema.Persisted, true)
          const files = Entity.make("Files", [put]).toLayer({
            Put: ({ payload }) => Effect.sync(() => void found.push(payload.bytes))
          })
          return Effect.provide(Effect.sleep("5 seconds"), Layer.provide(files, runnerOf(consensus)))
        }
        yield* Effect.provide(runWith(Schema.String), logged(lines))
        expect(lines).toContainEqual(expect.stringContaining("Put of Files was stored by Effect 3"))
        yield* quiet(runWith(Schema.Array(Schema.Int)))
        expect(found).toEqual([[1, 2]])
      }),
      250
    ))
})

const live = <A, E>(name: string, body: () => Generator<Effect.Effect<unknown, E>, A, never>) =>
  it.effect(name, () => going(Effect.gen(body), 250))

describe("the values of the application in messages of Effect 3", () => {
  const persisted = <const Tag extends string, P extends Schema.Struct.Fields, S extends Schema.Top>(
    tag: Tag,
    payload: P,
    schema: S
  ) =>
    Rpc.make(tag, { payload, success: schema, error: schema, primaryKey: () => "key" })
      .annotate(ClusterSchema.Persisted, true)

  live("an unfinished request gets its payload, with the members of unions that it had", function*() {
    const either = Schema.Array(Schema.Union([Schema.Uint8Array, Schema.String, Schema.Array(Schema.Int)]))
    const Files = Entity.make("Files", [persisted("Put", { v: Value, either }, Value)])
    const consensus = yield* storing(["Files", "one", "Put", "key", { v: oldValue, either: [[1], "paid", [256]] }])
    const seen: Array<unknown> = []
    const files = Files.toLayer({ Put: ({ payload }) => Effect.sync(() => (seen.push(payload), payload.v)) })
    const put = (id: string) => Effect.flatMap(Files.client, (client) => client(id).Put({ v: value, either: [[1]] }))
    const replies = Effect.forEach(["one", "new"], put)
    expect(yield* quiet(Effect.provide(replies, Layer.provideMerge(files, runnerOf(consensus))))).toEqual([
      value,
      value
    ])
    expect(seen).toEqual([{ v: value, either: [Uint8Array.of(1), "paid", [256]] }, { v: value, either: [[1]] }])
  })

  live("a repeated request gets its reply, and a reply of Effect 4 is not converted", function*() {
    const consensus = yield* storing(
      ["Files", "good", "Get", "key", {}, success(oldValue)],
      ["Files", "bad", "Get", "key", {}, failure(oldValue)]
    )
    const get = (schema: Schema.Codec<unknown, unknown>, id: string) => {
      const Files = Entity.make("Files", [persisted("Get", {}, schema)])
      return Effect.flatMap(Files.client, (client) => Effect.exit(client(id).Get({}))).pipe(
        Effect.provide(Layer.provideMerge(Files.toLayer({ Get: () => Effect.succeed([1]) }), runnerOf(consensus))),
        quiet
      )
    }
    expect(yield* get(Value, "good")).toEqual(Exit.succeed(value))
    expect(Exit.findErrorOption(yield* get(Value, "bad"))).toEqual(Option.some(value))
    expect(yield* get(Schema.Array(Schema.Int), "new")).toEqual(Exit.succeed([1]))
    expect(Exit.hasDies(yield* get(Schema.Uint8Array, "new"))).toBe(true)
  })

  live("a caller that polls the storage gets the reply", function*() {
    const consensus = yield* storing(["Files", "one", "Get", "key", {}, success(oldValue)])
    const request = { envelope: { requestId: 1n }, rpc: persisted("Get", {}, Value), context: Context.empty() }
    const replies = Effect.flatMap(MessageStorage.MessageStorage, (storage) => storage.repliesFor([request as never]))
    expect(yield* quiet(Effect.provide(replies, runnerOf(consensus)))).toMatchObject([{ exit: Exit.succeed(value) }])
  })

  const tripOf = (schema: Schema.Codec<unknown, unknown>, log: Array<unknown>) => {
    const shape = { success: schema, error: schema }
    const Trip = Workflow.make("Trip", { payload: { id: Schema.String }, idempotencyKey: ({ id }) => id, ...shape })
    const activity = (name: string) => Activity.make({ name, ...shape, execute: Effect.die(`${name} runs again`) })
    const layer = Trip.toLayer(Effect.fnUntraced(function*({ id }) {
      if (id === "open") {
        yield* Workflow.addFinalizer((exit) => Effect.sync(() => log.push(exit._tag)))
        log.push(yield* activity("book"), yield* Effect.flip(activity("pay")))
      }
      return yield* DurableDeferred.await(DurableDeferred.make("go", shape))
    }))
    return { Trip, layer }
  }

  const ofTrip = (key: string, tag: string, name: string, payload: unknown, exit?: unknown): Stored => [
    "Workflow/Trip",
    oldIdOf("Trip", key),
    tag,
    name,
    payload,
    exit
  ]
  const signalFor = (key: string) =>
    ofTrip(key, "deferred", "go", { name: "go", exit: success(oldValue) }, success(success(oldValue)))
  const trips = storing(
    ofTrip("open", "run", "", { id: "open" }),
    ofTrip("open", "activity", "book/1", { name: "book", attempt: 1 }, completed(success(oldValue))),
    ofTrip("open", "activity", "pay/1", { name: "pay", attempt: 1 }, completed(failure(oldValue))),
    signalFor("open"),
    signalFor("early"),
    ofTrip("ended", "run", "", { id: "ended" }, completed(success(oldValue)))
  )

  live("a workflow gets the results of its activities and its signals, and a caller its result", function*() {
    const log: Array<unknown> = []
    const { layer, Trip } = tripOf(Value, log)
    yield* Effect.gen(function*() {
      expect(yield* Effect.forEach(["open", "early", "ended"], (id) => Trip.execute({ id }))).toEqual([
        value,
        value,
        value
      ])
      expect(yield* Trip.poll(oldIdOf("Trip", "ended"))).toMatchObject({ value: { exit: Exit.succeed(value) } })
    }).pipe(Effect.provide(Layer.provideMerge(layer, runnerOf(yield* trips))), quiet)
    expect(log).toEqual([value, value, "Success"])
  })

  live("a process that only polls gets an old result at its second call", function*() {
    const poll = tripOf(Value, []).Trip.poll(oldIdOf("Trip", "ended"))
    const second = Effect.provide(Effect.andThen(Effect.exit(poll), poll), runnerOf(yield* trips))
    expect(yield* quiet(second)).toMatchObject({ value: { exit: Exit.succeed(value) } })
  })

  live("a workflow whose Schema cannot read a result is suspended with the cause, and continues later", function*() {
    const consensus = yield* trips
    const log: Array<unknown> = []
    const lines: Array<string> = []
    const wrong = tripOf(Schema.String, log)
    yield* Effect.sleep("5 seconds").pipe(
      Effect.provide(Layer.provide(wrong.layer, runnerOf(consensus))),
      Effect.provide(logged(lines))
    )
    expect(lines).toContainEqual(
      expect.stringMatching(/suspended.*activity.book.1. Correct the Schema, and call resume/)
    )
    expect(log).toEqual([])

    const { layer, Trip } = tripOf(Value, log)
    const result = Effect.andThen(Trip.resume(oldIdOf("Trip", "open")), Trip.execute({ id: "open" }))
    expect(yield* quiet(Effect.provide(result, Layer.provideMerge(layer, runnerOf(consensus))))).toEqual(value)
  })

  live("a token of Effect 3 reaches an execution that starts before, with or after its signal", function*() {
    const { layer, Trip } = tripOf(Schema.String, [])
    const Go = DurableDeferred.make("go", { success: Schema.String })
    const consensus = yield* storing(ofTrip("ended", "run", "", { id: "ended" }, completed(success("ended"))))
    // a start and a signal that are close then both read the storage before either is in it
    const slow: ConsensusService = {
      ...consensus,
      replicate: (...args) =>
        Effect.map(
          consensus.replicate(...args),
          (replica) => ({ ...replica, propose: (...rest) => Effect.delay(replica.propose(...rest), "1 second") })
        )
    }
    const trip = Effect.fnUntraced(function*(signalMillis: number) {
      const id = String(signalMillis)
      const token = DurableDeferred.tokenFromExecutionId(Go, { workflow: Trip, executionId: oldIdOf("Trip", id) })
      const start = yield* Effect.forkChild(Effect.delay(Trip.execute({ id }, { discard: true }), 10_000))
      yield* Effect.delay(DurableDeferred.succeed(Go, { token, value: id }), signalMillis)
      const result = Effect.delay(Trip.poll(yield* Fiber.join(start)), "20 seconds")
      expect(yield* result).toMatchObject({ value: { exit: { value: id } } })
    })
    const all = Effect.forEach([0, 9_500, 10_500, 20_000], trip)
    yield* quiet(Effect.provide(all, Layer.provideMerge(layer, runnerOf(slow))))
  })
})
