/**
 * Workflows with activities, clocks, children and signals.
 *
 * Laws: an accepted workflow reaches its end. Each time it resumes, its finished steps give the same results, also if
 * the storage evicts meanwhile. A workflow that has ended does not run again.
 */
import * as ClusterWorkflowEngine from "effect/cluster/ClusterWorkflowEngine"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"
import * as Activity from "effect/workflow/Activity"
import * as DurableClock from "effect/workflow/DurableClock"
import * as DurableDeferred from "effect/workflow/DurableDeferred"
import * as Workflow from "effect/workflow/Workflow"
import { WorkflowEngine } from "effect/workflow/WorkflowEngine"
import type { Draws } from "../../Draws.js"
import type { Run } from "../../Workload.js"
import { attempt } from "./calls.js"

const workflow = (name: string) =>
  Workflow.make(name, { payload: { id: Schema.String }, success: Schema.Int, idempotencyKey: ({ id }) => id })
const [Trip, Booking] = [workflow("Trip"), workflow("Booking")]
const Approval = DurableDeferred.make("approval")

/** `Workflow.execute` hashes the id with WebCrypto, whose threads a simulation does not control. */
const executionOf = (id: string) => ({ executionId: id, payload: { id } })

const kinds = ["activity", "clock", "child", "signal"] as const

/** Open workflows must fit into the quota. */
const maxTrips = 3

interface Progress {
  readonly steps: ReadonlyArray<typeof kinds[number]>
  readonly results: Array<unknown>
  isAccepted?: boolean
  isApproved?: boolean
  hasEnded?: boolean
}

export const rareEvents = ["a workflow repeats a step", "a signal precedes its workflow"]

export class Trips {
  private readonly trips = new Map<string, Progress>()
  private executions = 0

  constructor(private readonly run: Run) {}

  layer() {
    const { configuration: { tempo }, count, tell, violation } = this.run
    const execute = Effect.delay(Effect.sync(() => ++this.executions), tempo / 2)
    const activity = Activity.make({ name: "work", success: Schema.Int, execute })
    const trip = Trip.toLayer(({ id }) =>
      Effect.gen({ self: this }, function*() {
        const progress = this.trips.get(id)!
        const steps = {
          activity,
          clock: DurableClock.sleep({ name: "wait", duration: 2 * tempo, inMemoryThreshold: 1 }),
          child: (yield* WorkflowEngine).execute(Booking, executionOf(`booking of ${id}`)),
          signal: DurableDeferred.await(Approval)
        }
        for (const [i, step] of progress.steps.entries()) {
          tell(`${id} reaches its ${step}`)
          const result = yield* steps[step]
          if (i < progress.results.length) count("cluster: a workflow repeats a step")
          if ((progress.results[i] ??= result) !== result) {
            violation(
              "a workflow keeps its results",
              `the ${step} of ${id} gave ${progress.results[i]}, then ${result}`
            )
          }
        }
        progress.hasEnded = true
        return 0
      })
    )
    return Layer.provideMerge(Layer.merge(trip, Booking.toLayer(() => activity)), ClusterWorkflowEngine.layer)
  }

  private approve(id: string, progress: Progress) {
    const signal = { workflowName: Trip._tag, executionId: id, deferredName: Approval.name, exit: Exit.void }
    const call = Effect.flatMap(WorkflowEngine, (engine) => engine.deferredDone(Approval, signal))
    return attempt(
      this.run,
      id,
      Effect.map(call, () => {
        progress.isApproved = true
        if (progress.isAccepted !== true) this.run.count("cluster: a signal precedes its workflow")
      })
    )
  }

  /** Starts a workflow, repeats one that has ended, or sends its signal. */
  readonly travel = (draws: Draws) => {
    const id = `trip ${draws.between(1, maxTrips)}`
    const progress = this.trips.get(id) ?? { steps: draws.shuffled(kinds).slice(draws.between(0, 2)), results: [] }
    this.trips.set(id, progress)
    const isOpen = progress.isAccepted === true && progress.hasEnded !== true
    if (isOpen || draws.chance(0.15)) return this.approve(id, progress)
    const call = Effect.flatMap(WorkflowEngine, (engine) => engine.execute(Trip, { ...executionOf(id), discard: true }))
    return attempt(this.run, id, Effect.map(call, () => progress.isAccepted = true))
  }

  /** Sends the missing signals. Returns a workflow that has not ended. */
  readonly obstacle = Effect.gen({ self: this }, function*() {
    const open = [...this.trips].filter(([, { hasEnded, isAccepted }]) => isAccepted === true && hasEnded !== true)
    for (const [id, progress] of open) if (progress.isApproved !== true) yield* this.approve(id, progress)
    return open.map(([id, { results, steps }]) => `${id} waits for its ${steps[results.length]}`)[0]
  })
}
