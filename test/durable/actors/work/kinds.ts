/** The kinds of background work, behind one interface, so that each rule is tested for all of them. */
import { Effect, Layer, Schema, Stream } from "effect"
import { Activity, DurableQueue, Workflow } from "effect/workflow"
import { Actor, DurableActor, DurableActors } from "synod"
import * as ActorQueues from "synod/durable/ActorQueues"
import * as ActorWorkflows from "synod/durable/ActorWorkflows"
import { ask, tell } from "../bank.js"
import { story } from "../stage.js"

class Begin extends Actor.Message("Begin", { isStream: Schema.Boolean }) {}
class Task extends Actor.Message("Task", { isStream: Schema.Boolean }) {}
class Done extends Actor.Message("Done") {}
class IsDone extends Actor.Request("IsDone", { success: Schema.Boolean }) {}

const Owner = DurableActor.make("Owner", {
  messages: [Begin, IsDone],
  private: [Done],
  jobs: [Task],
  state: Schema.Boolean,
  initial: () => false
})

const fields = { payload: { id: Schema.String }, idempotencyKey: ({ id }) => id }
const Tasks = DurableQueue.make({ name: "Tasks", ...fields })

const activity = (execute) => Activity.make({ name: "task", execute })

const ofJob = (isStream) => ({
  begin: (id) => tell(Owner, id, new Begin({ isStream })),
  isDone: (id) => ask(Owner, id, new IsDone()),
  end: (id) => Effect.flatMap(DurableActor.ref(Owner, id), DurableActors.purge)
})

const ofWorkflow = (name, bodyOf) => {
  const workflow = Workflow.make(name, { ...fields, error: Schema.String })
  const hasEnded = ({ status }) => status === "succeeded" || status === "failed"
  return {
    layer: (work) => workflow.toLayer(({ id }) => bodyOf(id, work)),
    begin: (id) => workflow.execute({ id }, { discard: true }),
    isDone: (id) => Effect.map(ActorWorkflows.describe(workflow, id), hasEnded),
    end: (id) => ActorWorkflows.terminate(workflow, id),
    purge: (id) =>
      workflow.executionId({ id }).pipe(
        Effect.flatMap((executionId) => DurableActor.ref(ActorWorkflows.engine(), `${name}/${executionId}`)),
        Effect.flatMap(DurableActors.purge)
      ),
    workflow
  }
}

/** `begin` adds the work with an id, and `end` terminates or purges its owner. */
export const kinds = {
  job: ofJob(false),
  stream: ofJob(true),
  activity: ofWorkflow("Acts", (id, work) => activity(work(id))),
  compensation: ofWorkflow("Undoes", (id, work) =>
    Effect.andThen(
      Workflow.withCompensation(Activity.make({ name: "first", execute: Effect.void }), () => activity(work(id))),
      Effect.fail("declined")
    )),
  item: ofWorkflow("Hands", (id) => DurableQueue.process(Tasks, { id }))
}

/**
 * A host for all kinds. `work` gets an id, and dies if it ends after the service that only its layer uses has closed. Each
 * kind has `slots` places. The layers close together, or with `inTurns` one after the other. The layer `beside` closes
 * after them, and before the node.
 */
const layerOf = (
  work,
  { beside = Layer.empty, engine = {}, inTurns = false, queues = {}, slots = 50, ...settings } = {}
) => {
  const withService = (layerFor) => {
    let isOpen = true
    const service = Layer.effectDiscard(Effect.addFinalizer(() => Effect.sync(() => void (isOpen = false))))
    const check = Effect.suspend(() => isOpen ? Effect.void : Effect.die("the service has closed"))
    return Layer.provide(layerFor((id) => Effect.andThen(Effect.suspend(() => work(id)), check)), service)
  }
  const node = withService((task) => {
    const owner = Owner.on((self) => ({
      Begin: (isDone, { isStream }) => (self.run(new Task({ isStream })), isDone),
      Done: () => true,
      IsDone: (isDone) => Actor.reply(isDone, isDone)
    }), {
      Task: ({ isStream }, { id }) => {
        const work = Effect.as(task(id), new Done())
        return isStream ? Stream.fromEffect(work) : work
      }
    })
    const types = [owner, ActorWorkflows.engine({ maxRunning: slots, ...engine }), ActorQueues.store(queues)]
    return Layer.provideMerge(beside, DurableActors.layer(types, { maxRunningJobs: slots, ...settings }))
  })
  const layers = [
    withService((task) => DurableQueue.worker(Tasks, ({ id }) => task(id), { concurrency: slots })),
    ...[kinds.activity, kinds.compensation, kinds.item].map(({ layer }) => withService(layer))
  ]
  return inTurns
    ? layers.reduce((below, layer) => Layer.provideMerge(layer, below), node)
    : Layer.provideMerge(Layer.mergeAll(...layers), node)
}

/**
 * Tells a story once for each kind. Its `host(name, work, options)` notes each start in `started`, as "id at host", and
 * each interruption in `interrupted`.
 */
export const forEachKind = (name, tell, options = {}) => {
  for (const [label, kind] of Object.entries(kinds)) {
    story(`${label}: ${name}`, (stage) => {
      const started = []
      const interrupted = []
      const host = (node, work = (_id) => Effect.void, settings = {}) => {
        const noted = (id) => {
          started.push(`${id} at ${node}`)
          return Effect.onInterrupt(work(id), () => Effect.sync(() => interrupted.push(`${id} at ${node}`)))
        }
        return stage.start(node, layerOf(noted, settings))
      }
      return tell({ ...stage, host, interrupted, kind: { ...kind, label }, started })
    }, options)
  }
}
