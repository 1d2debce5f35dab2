/** An application with each kind of background work. Each kind uses a service that closes right after its own layer. */
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"
import * as Activity from "effect/workflow/Activity"
import * as DurableQueue from "effect/workflow/DurableQueue"
import * as Workflow from "effect/workflow/Workflow"
import * as Actor from "../../../../src/actor/Actor.js"
import * as DurableActor from "../../../../src/durable/actors/DurableActor.js"
import * as DurableActors from "../../../../src/durable/actors/DurableActors.js"
import * as ActorQueues from "../../../../src/durable/workflows/ActorQueues.js"
import * as ActorWorkflows from "../../../../src/durable/workflows/ActorWorkflows.js"
import { hasEnded } from "../../../../src/durable/workflows/internal/execution/data.js"
import type { Call } from "../insist.js"
import type { Needs } from "../joints/workflows/Body.js"

export interface Kind {
  readonly name: string
  /** A repeated call adds no further work. */
  readonly begin: (id: string) => Call<unknown>
  readonly isDone: (id: string) => Call<boolean>
  /** Terminates or purges the owner of the work. */
  readonly end: (id: string) => Call<unknown>
}

/** Performs the task with this id. */
export type Work = (id: string) => Effect.Effect<void>

export interface Design {
  readonly options: DurableActors.Options
  /** The number of tasks of each kind that a host runs at once. */
  readonly slots: number
  readonly lease: number
  /** Returns the layers of the workflows and the worker, in groups that close one after the other. */
  readonly group: <A>(layers: ReadonlyArray<A>) => ReadonlyArray<ReadonlyArray<A>>
}

class Begin extends Actor.Message("Begin") {}
class Job extends Actor.Message("Job") {}
class Done extends Actor.Message("Done") {}
class IsDone extends Actor.Request("IsDone", { success: Schema.Boolean }) {}

const Owner = DurableActor.make("Owner", {
  messages: [Begin, IsDone],
  private: [Done],
  jobs: [Job],
  state: Schema.Literals(["new", "begun", "done"]),
  initial: () => "new" as const
})

const ownerOf = (work: Work) =>
  Owner.on((self) => ({
    Begin: (state) => {
      if (state !== "new") return state
      self.run(new Job())
      return "begun" as const
    },
    Done: () => "done" as const,
    IsDone: (state) => Actor.reply(state === "done", state)
  }), { Job: (_, { id }) => Effect.as(work(id), new Done()) })

const job: Kind = {
  name: "a job",
  begin: (id) => Effect.flatMap(DurableActor.ref(Owner, id), (ref) => DurableActor.tell(ref, new Begin())),
  isDone: (id) => Effect.flatMap(DurableActor.ref(Owner, id), (ref) => DurableActor.ask(ref, new IsDone())),
  end: (id) => Effect.flatMap(DurableActor.ref(Owner, id), DurableActors.purge)
}

const fields = { payload: { id: Schema.String }, idempotencyKey: ({ id }: { readonly id: string }) => id }

const Tasks = DurableQueue.make({ name: "Tasks", ...fields })

const activityOf = (name: string, execute: Effect.Effect<void>) => Activity.make({ name, execute })

const ofWorkflow = (name: string, bodyOf: (id: string, work: Work) => Effect.Effect<void, string, Needs>) => {
  const workflow = Workflow.make(name.split(" ")[1]!, { ...fields, error: Schema.String })
  const kind: Kind = {
    name,
    begin: (id) => workflow.execute({ id }, { discard: true }),
    isDone: (id) => Effect.map(ActorWorkflows.describe(workflow, id), ({ status }) => hasEnded(status)),
    end: (id) => ActorWorkflows.terminate(workflow, id)
  }
  return { kind, layerOf: (work: Work) => workflow.toLayer(({ id }) => bodyOf(id, work)) }
}

const workflows = [
  ofWorkflow("an activity", (id, work) => activityOf("task", work(id))),
  ofWorkflow("a compensation", (id, work) =>
    Effect.andThen(
      Workflow.withCompensation(activityOf("first", Effect.void), () => activityOf("task", work(id))),
      Effect.fail("declined")
    )),
  ofWorkflow("an item", (id) => DurableQueue.process(Tasks, { id }))
]

export const kinds: ReadonlyArray<Kind> = [job, ...workflows.map(({ kind }) => kind)]

export const callerOf = ({ options }: Design) =>
  DurableActors.layerCaller([Owner, ActorWorkflows.engine(), ActorQueues.store()], options)

/** `onClosed` is called if a task ends after its service has closed. */
export const hostOf = ({ group, lease, options, slots }: Design, work: Work, onClosed: (id: string) => void) => {
  const withService = <A, E, R>(layerOf: (work: Work) => Layer.Layer<A, E, R>) => {
    let isOpen = true
    const service = Layer.effectDiscard(Effect.addFinalizer(() => Effect.sync(() => isOpen = false)))
    return Layer.provide(layerOf((id) => Effect.map(work(id), () => isOpen ? undefined : onClosed(id))), service)
  }
  const node = withService((own) =>
    DurableActors.layer(
      [ownerOf(own), ActorWorkflows.engine({ maxRunning: slots }), ActorQueues.store({ lease })],
      { ...options, maxRunningJobs: slots }
    )
  )
  const layers = [
    withService((own) => DurableQueue.worker(Tasks, ({ id }) => own(id), { concurrency: slots })),
    ...workflows.map(({ layerOf }) => withService(layerOf))
  ]
  // the node has the engine and the queues, and no body uses a rate limit
  const groups = group(layers as ReadonlyArray<Layer.Layer<never, never, DurableActors.DurableActors>>)
  return groups.reduce((below, some) => Layer.provideMerge(Layer.mergeAll(Layer.empty, ...some), below), node)
}
