import { Effect } from "effect"
import { ActorRef, DistributedLock, LeaderElection } from "synod"
import { bill } from "./billing.ts"
import { deliver } from "./customer.ts"
import { remove, type Task, waiting } from "./queue.ts"
import { Minify, spawnWorker } from "./worker.ts"

const perform = (worker: ActorRef.ActorRef<Minify>, task: Task) =>
  Effect.gen(function*() {
    const result = yield* ActorRef.ask(worker, new Minify({ document: task.document })).pipe(
      Effect.catchTag("Malformed", () => Effect.succeed("malformed"))
    )
    yield* bill(task)
    yield* DistributedLock.unfenced(deliver(task, result)) // its key makes a late repetition harmless
    yield* remove(task) // this comes last, so that the next leader finds a task that was only begun
  })

export const dispatch = Effect.gen(function*() {
  const worker = yield* spawnWorker
  const next = Effect.gen(function*() {
    const [task] = yield* waiting
    if (task !== undefined) yield* perform(worker, task)
    return task !== undefined
  })
  const turn = DistributedLock.withLock("dispatch")(() => next).pipe(
    Effect.catch((error) => Effect.as(Effect.logWarning(`the dispatcher will try again: ${error.message}`), false)),
    Effect.flatMap((hasWorked) => hasWorked ? Effect.void : Effect.sleep("500 millis"))
  )
  return yield* LeaderElection.whileLeading(() => Effect.forever(turn))
})
