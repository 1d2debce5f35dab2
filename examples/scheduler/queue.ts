import { Effect, Schema } from "effect"
import { ReplicatedStateMachine } from "synod"

export const Task = Schema.Struct({ id: Schema.String, customer: Schema.String, document: Schema.String })
export type Task = typeof Task.Type

export class Queue extends ReplicatedStateMachine.Tag<Queue>()("Queue", {
  command: Schema.Struct({ action: Schema.Literals(["add", "remove"]), task: Task }),
  result: Schema.Int, // the number of waiting tasks
  state: Schema.Array(Task),
  initial: [],
  apply: (tasks, { action, task }) => {
    const others = tasks.filter(({ id }) => id !== task.id)
    const next = action === "add" ? [...others, task] : others
    return [next, next.length]
  }
}) {}

export const submit = (task: Task) => Effect.flatMap(Queue, (queue) => queue.propose({ action: "add", task }))
export const remove = (task: Task) => Effect.flatMap(Queue, (queue) => queue.propose({ action: "remove", task }))
export const waiting = Effect.flatMap(Queue, (queue) => queue.read((tasks) => tasks))
