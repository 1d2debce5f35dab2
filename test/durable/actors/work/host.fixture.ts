/** A host with each kind of background work. It begins the tasks that its parent names, and reports their progress. */
import * as NodeRuntime from "@effect/platform-node/NodeRuntime"
import { Effect, Layer, Schema } from "effect"
import { Activity, DurableQueue, Workflow } from "effect/workflow"
import { on } from "node:events"
import process from "node:process"
import { Actor, ActorNode, DurableActor, DurableActors } from "synod/durable"
import * as ActorQueues from "synod/durable/ActorQueues"
import * as ActorWorkflows from "synod/durable/ActorWorkflows"

const report = (event, id = "") => Effect.sync(() => void process.send!({ event, id }))

const work = (id) =>
  Effect.gen(function*() {
    yield* report("started", id)
    yield* Effect.sleep(id.startsWith("slow") ? 20_000 : 10)
    yield* report("ended", id)
  })

class Begin extends Actor.Message("Begin") {}
class Task extends Actor.Message("Task") {}
const Owner = DurableActor.make("Owner", { messages: [Begin], jobs: [Task], state: Schema.Null, initial: () => null })
const OwnerLive = Owner.on((self) => ({
  Begin: () => {
    self.run(new Task())
    return null
  }
}), { Task: (_, { id }) => work(id) })

const fields = { payload: { id: Schema.String }, idempotencyKey: ({ id }) => id }
const Tasks = DurableQueue.make({ name: "Tasks", ...fields })
const Acts = Workflow.make("Acts", { ...fields })
const Undoes = Workflow.make("Undoes", { ...fields, error: Schema.String })
const Hands = Workflow.make("Hands", { ...fields })

const activity = (id) => Activity.make({ name: "task", execute: work(id) })
const undo = (id) =>
  Effect.gen(function*() {
    yield* Workflow.withCompensation(Activity.make({ name: "first", execute: Effect.void }), () => activity(id))
    return yield* Effect.fail("declined")
  })

const layer = Layer.mergeAll(
  Acts.toLayer(({ id }) => activity(id)),
  Undoes.toLayer(({ id }) => undo(id)),
  Hands.toLayer(({ id }) => DurableQueue.process(Tasks, { id })),
  DurableQueue.worker(Tasks, ({ id }) => work(id), { concurrency: 16 })
).pipe(Layer.provideMerge(ActorNode.layer([OwnerLive, ActorWorkflows.engine(), ActorQueues.store()])))

const begin = {
  job: (id) => Effect.flatMap(DurableActor.ref(Owner, id), (ref) => DurableActor.tell(ref, new Begin())),
  activity: (id) => Acts.execute({ id }, { discard: true }),
  compensation: (id) => Undoes.execute({ id }, { discard: true }),
  item: (id) => Hands.execute({ id }, { discard: true })
}

const program = Effect.gen(function*() {
  const orders = on(process, "message")
  yield* DurableActors.ready
  yield* report("ready")
  while (true) {
    const { value: [{ id, kind }] } = yield* Effect.promise(() => orders.next())
    yield* Effect.forkScoped(Effect.matchCauseEffect(begin[kind](id), {
      onSuccess: () => report("accepted", id),
      onFailure: (cause) => Effect.andThen(Effect.logError(cause), report("refused", id))
    }))
  }
})

// the channel closes if the test is killed
process.on("disconnect", () => process.exit(1))

NodeRuntime.runMain(Effect.provide(Effect.scoped(program), layer))
