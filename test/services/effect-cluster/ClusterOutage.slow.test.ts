/** Workflows continue after an outage of the consensus, also if it outlasts the leases of the shards. */
import { describe, expect, it } from "@effect/vitest"
import * as Clock from "effect/Clock"
import * as ClusterWorkflowEngine from "effect/cluster/ClusterWorkflowEngine"
import { RunnerAddress } from "effect/cluster/RunnerAddress"
import * as ShardingConfig from "effect/cluster/ShardingConfig"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import * as Scope from "effect/Scope"
import * as Activity from "effect/workflow/Activity"
import * as DurableClock from "effect/workflow/DurableClock"
import * as Workflow from "effect/workflow/Workflow"
import * as Choice from "synod/core/Choice"
import * as ClusterStorage from "synod/services/ClusterStorage"
import type { ConsensusService } from "synod/services/ReplicatedStateMachine"
import { Consensus, Unavailable } from "synod/services/ReplicatedStateMachine"
import { seedsTo } from "../../scale.js"
import { makeConnections } from "../../swarm/workloads/cluster/connections.js"
import { soleConsensus } from "../soleConsensus.js"
import { going, quiet } from "../support.js"
import { promptDigests } from "./promptDigests.js"

promptDigests()

const workflow = (name: string) =>
  Workflow.make(name, { payload: { id: Schema.String }, success: Schema.String, idempotencyKey: ({ id }) => id })
const [Order, Pay] = [workflow("Order"), workflow("Pay")]
const activity = (name: string, millis: number) => Activity.make({ name, execute: Effect.sleep(millis) })

const application = Layer.merge(
  Pay.toLayer(({ id }) => Effect.as(activity("charge", 2_000), id)),
  Order.toLayer(({ id }) =>
    activity("pack", 500).pipe(
      Effect.andThen(DurableClock.sleep({ name: "wait", duration: 1_000, inMemoryThreshold: 1 })),
      Effect.andThen(Pay.execute({ id }))
    )
  )
)

/** The outage begins after the last order was accepted, with the command that `begins` selects. */
interface Outage {
  readonly runners: number
  readonly orders: number
  readonly millis: number
  readonly canRead: boolean
  readonly begins: (command: string) => boolean
  /** Whether the runners stop during the outage, and start again after it. */
  readonly restarts?: boolean
}

/** Returns the orders that have not ended some time after the outage. */
const stalledBy = ({ begins, canRead, millis, orders, restarts, runners }: Outage) =>
  Effect.gen(function*() {
    const [shared, shardingAt, clock] = [soleConsensus(), makeConnections(), yield* Clock.Clock]
    let [end, isArmed] = [undefined as number | undefined, false]
    const isOut = () => end !== undefined && clock.currentTimeMillisUnsafe() < end
    const refusal = Effect.delay(new Unavailable({ reason: "NoLeader" }), 500)
    const consensus: ConsensusService = {
      ...shared,
      replicate: (machine) =>
        Effect.map(shared.replicate(machine), (replica) => ({
          ...replica,
          read: (f, options) => Effect.suspend(() => isOut() && !canRead ? refusal : replica.read(f, options)),
          propose: (command) =>
            Effect.suspend(() => {
              if (isArmed && begins(JSON.stringify(command))) end ??= clock.currentTimeMillisUnsafe() + millis
              return isOut() ? refusal : replica.propose(command)
            })
        }))
    }
    const start = Effect.forEach([1, 2].slice(0, runners), (port) =>
      application.pipe(
        Layer.provideMerge(ClusterWorkflowEngine.layer),
        Layer.provideMerge(shardingAt(port)),
        Layer.provide(ClusterStorage.layer()),
        Layer.provide(ShardingConfig.layer({
          runnerAddress: Option.some(RunnerAddress.make({ host: "localhost", port })),
          shardsPerGroup: 4,
          shardLockExpiration: 12_000,
          entityMessagePollInterval: 1_000,
          entityReplyPollInterval: 1_000,
          refreshAssignmentsInterval: 1_000,
          sendRetryInterval: 1_000,
          entityTerminationTimeout: 1_000
        })),
        Layer.provide(Layer.succeed(Consensus, consensus)),
        Layer.build
      ))
    const scope = yield* Scope.fork(yield* Effect.scope, "sequential")
    let [first] = yield* Scope.provide(start, scope)
    yield* Effect.sleep("4 seconds")
    const ids = Array.from({ length: orders }, (_, id) => String(id))
    let open = yield* Effect.forEach(ids, (id) => Effect.delay(Order.execute({ id }, { discard: true }), 500)).pipe(
      Effect.provide(first!)
    )
    isArmed = true
    yield* Effect.repeat(Effect.sleep(500), { until: () => end !== undefined })
    if (restarts) {
      yield* Scope.close(scope, Exit.void)
      expect(isOut(), "the stop ends during the outage").toBe(true)
    }
    while (isOut()) yield* Effect.sleep(500)
    if (restarts) [first] = yield* start
    for (let round = 0; round < 12 && open.length > 0; round++) {
      yield* Effect.sleep("5 seconds")
      const isOpen = (id: string) =>
        Effect.map(
          Order.poll(id),
          (found) => !Option.exists(found, (result) => result._tag === "Complete" && result.exit._tag === "Success")
        )
      open = yield* Effect.provide(Effect.filter(open, isOpen), first!)
    }
    return open
  })

const story = (says: string, outage: Outage) =>
  it.effect(
    says,
    () => quiet(going(Effect.scoped(Effect.map(stalledBy(outage), (open) => expect(open).toEqual([]))), 500))
  )

describe("A workflow continues after an outage", () => {
  const one = { runners: 1, orders: 1, canRead: true }
  story("that begins while its clock resumes it", { ...one, millis: 1_000, begins: (text) => text.includes("Reset") })

  story("that takes the shards from it and its child", {
    ...one,
    millis: 15_000,
    begins: (text) => text.includes("charge")
  })

  story("during which the runner of its child stops", {
    ...one,
    millis: 60_000,
    canRead: false,
    restarts: true,
    begins: (text) => text.includes("charge")
  })

  for (const seed of seedsTo(1, 4)) {
    const choice = Choice.random(seed)
    let commands = choice.below(30, "commands")
    story(`law: whenever it begins, and however long it lasts (seed ${seed})`, {
      runners: 1 + choice.below(2, "runners"),
      orders: 6,
      millis: [2_000, 9_000, 15_000, 15_000][choice.below(4, "length")]!,
      canRead: choice.below(2, "reads") === 0,
      begins: () => commands-- <= 0
    })
  }
})
