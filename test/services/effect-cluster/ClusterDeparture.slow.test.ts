/** A runner that stops or gives up a shard cancels no persisted request. */
import { describe, expect, it } from "@effect/vitest"
import { Persisted } from "effect/cluster/ClusterSchema"
import * as ClusterWorkflowEngine from "effect/cluster/ClusterWorkflowEngine"
import * as Entity from "effect/cluster/Entity"
import { RunnerAddress } from "effect/cluster/RunnerAddress"
import type { Sharding } from "effect/cluster/Sharding"
import * as ShardingConfig from "effect/cluster/ShardingConfig"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import * as Rpc from "effect/rpc/Rpc"
import * as Schema from "effect/Schema"
import * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import * as Activity from "effect/workflow/Activity"
import * as Workflow from "effect/workflow/Workflow"
import type { WorkflowEngine } from "effect/workflow/WorkflowEngine"
import * as Choice from "synod/core/Choice"
import * as ClusterStorage from "synod/services/ClusterStorage"
import type { ConsensusService } from "synod/services/ReplicatedStateMachine"
import { Consensus } from "synod/services/ReplicatedStateMachine"
import { seedsTo } from "../../scale.js"
import { makeConnections } from "../../swarm/workloads/cluster/connections.js"
import { soleConsensus } from "../soleConsensus.js"
import { going, quiet } from "../support.js"
import { promptDigests } from "./promptDigests.js"

promptDigests()

const payload = { id: Schema.String, millis: Schema.Int }
const keyed = { payload, success: Schema.String, primaryKey: ({ id }: { readonly id: string }) => id }
const Bank = Entity.make("Bank", [Rpc.make("Charge", keyed), Rpc.make("List", { ...keyed, stream: true })])
  .annotateRpcs(Persisted, true)
const Shop = Entity.make("Shop", [Rpc.make("Buy", keyed)]).annotateRpcs(Persisted, true)
const Order = Workflow.make("Order", { payload, success: Schema.String, idempotencyKey: ({ id }) => id })

interface Work {
  readonly id: string
  readonly millis: number
}

const work = ({ id, millis }: Work) => Effect.as(Effect.sleep(millis), id)
const charge = (what: Work) => Effect.flatMap(Bank.client, (bank) => bank(`bank ${what.id}`).Charge(what))
type Kind = "charge" | "list" | "buy" | "order"
const calls: Record<Kind, (what: Work) => Effect.Effect<string, unknown, Sharding | WorkflowEngine>> = {
  charge,
  list: (what: Work) => Effect.flatMap(Bank.client, (bank) => Stream.mkString(bank(what.id).List(what))),
  buy: (what: Work) => Effect.flatMap(Shop.client, (shop) => shop(what.id).Buy(what)),
  order: (what: Work) => Order.execute(what)
}

const application = Layer.mergeAll(
  Bank.toLayer({
    Charge: ({ payload }) => work(payload),
    List: ({ lastSentChunk, payload }) => Option.isSome(lastSentChunk) ? Stream.empty : Stream.fromEffect(work(payload))
  }),
  Shop.toLayer({ Buy: ({ payload }) => Effect.orDie(charge(payload)) }),
  Order.toLayer((what) => Activity.make({ name: "pack", success: Schema.String, execute: work(what) }))
)

const world = (config: Partial<ShardingConfig.ShardingConfig["Service"]> = {}) => {
  const [shared, shardingAt] = [soleConsensus(), makeConnections()]
  const start = (port: number) =>
    Effect.gen(function*() {
      let readMillis = 0
      const consensus: ConsensusService = {
        ...shared,
        replicate: (machine) =>
          Effect.map(shared.replicate(machine), (replica) => ({
            ...replica,
            read: (f, options) => Effect.suspend(() => Effect.delay(replica.read(f, options), readMillis))
          }))
      }
      const scope = yield* Scope.fork(yield* Effect.scope, "sequential")
      const context = yield* application.pipe(
        Layer.provideMerge(ClusterWorkflowEngine.layer),
        Layer.provideMerge(shardingAt(port)),
        Layer.provide(ClusterStorage.layer()),
        Layer.provide(ShardingConfig.layer({
          runnerAddress: Option.some(RunnerAddress.make({ host: "localhost", port })),
          shardsPerGroup: 12,
          entityMessagePollInterval: 1_000,
          entityReplyPollInterval: 1_000,
          refreshAssignmentsInterval: 1_000,
          sendRetryInterval: 1_000,
          entityTerminationTimeout: 1_000,
          ...config
        })),
        Layer.provide(Layer.succeed(Consensus, consensus)),
        Layer.buildWithScope(scope)
      )
      /** Makes calls of each kind, and returns those that failed. */
      const failuresOf = (kinds: ReadonlyArray<Kind>, millis: number) =>
        Effect.forEach(
          kinds.flatMap((kind) => ["a", "b", "c", "d", "e", "f"].map((name) => ({ kind, id: `${kind} ${name}` }))),
          ({ id, kind }) =>
            Effect.map(
              Effect.exit(Effect.timeout(Effect.provide(calls[kind]({ id, millis }), context), "2 minutes")),
              (exit) => Exit.isSuccess(exit) && exit.value === id ? [] : [id]
            ),
          { concurrency: "unbounded" }
        ).pipe(Effect.map((failures) => failures.flat()))
      const delayReads = (millis: number) => Effect.sync(() => void (readMillis = millis))
      return { failuresOf, delayReads, leave: Scope.close(scope, Exit.void) }
    })
  return { start, two: Effect.tap(Effect.all([start(1), start(2)]), Effect.sleep("5 seconds")) }
}

const story = (says: string, tell: () => Effect.Effect<unknown, unknown, Scope.Scope>) =>
  it.effect(says, () => quiet(going(Effect.scoped(tell()), 500)))

const kinds = Object.keys(calls) as ReadonlyArray<Kind>

describe("A persisted request", () => {
  story("that a runner has not read when it stops is answered by the next runner", () =>
    Effect.gen(function*() {
      const [caller, other] = yield* world().two
      yield* Effect.andThen(other.delayReads(4_000), Effect.sleep("1 second"))
      const failures = yield* Effect.forkChild(caller.failuresOf(kinds, 0))
      yield* Effect.andThen(Effect.sleep(500), other.leave)
      expect(yield* Fiber.join(failures)).toEqual([])
    }))

  story("is not cancelled by a runner that interrupts its callers when it stops", () =>
    Effect.gen(function*() {
      const [caller, other] = yield* world({ preemptiveShutdown: false }).two
      yield* Effect.andThen(other.delayReads(4_000), Effect.sleep("1 second"))
      const failures = yield* Effect.forkChild(caller.failuresOf(["charge"], 3_000))
      yield* Effect.andThen(Effect.sleep(500), other.leave)
      expect(yield* Fiber.join(failures)).not.toEqual([])
      yield* Effect.sleep("10 seconds")
      expect(yield* caller.failuresOf(["charge"], 3_000)).toEqual([])
    }))

  story("is not cancelled when the shard of the handler that waits for it moves", () =>
    Effect.gen(function*() {
      const { start, two } = world()
      const [caller] = yield* two
      const failures = yield* Effect.forkChild(caller.failuresOf(["buy"], 10_000))
      yield* Effect.andThen(Effect.sleep(500), Effect.all([start(3), start(4)]))
      expect(yield* Fiber.join(failures)).toEqual([])
    }))

  for (const seed of seedsTo(1, 4)) {
    story(`law: is answered, whenever runners come and go (seed ${seed})`, () =>
      Effect.gen(function*() {
        const choice = Choice.random(seed)
        const millis = (steps: number) => 500 * choice.below(steps, "time")
        const { start, two } = world()
        const [caller, other] = yield* two
        yield* other.delayReads(millis(8))
        const failures = yield* Effect.forkChild(Effect.delay(caller.failuresOf(kinds, millis(12)), millis(3)))
        yield* Effect.all([Effect.delay(other.leave, millis(8)), Effect.delay(start(3), millis(8))], { concurrency: 2 })
        expect(yield* Fiber.join(failures)).toEqual([])
      }))
  }
})
