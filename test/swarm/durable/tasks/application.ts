/** An application with two kinds of tasks, a cron task and the SQL inbox. */
import * as Data from "effect/Data"
import * as Effect from "effect/Effect"
import * as Schedule from "effect/Schedule"
import * as Schema from "effect/Schema"
import * as DurableActor from "../../../../src/durable/actors/DurableActor.js"
import * as DurableActors from "../../../../src/durable/actors/DurableActors.js"
import type { Behavior } from "../../../../src/durable/actors/internal/types.js"
import { relayOn } from "../../../../src/durable/inbox/internal/behavior.js"
import type { Table } from "../../../../src/durable/inbox/internal/Table.js"
import * as Task from "../../../../src/durable/tasks/Task.js"
import type { Stage } from "../Setting.js"

export type Kind = Task.Task<{ readonly id: number }>

/** An error that cannot be stored. Its `status` changes with each attempt. */
export class Failure extends Data.TaggedError("Failure")<{ readonly message: string; readonly status: number }> {}

export interface Context {
  readonly attempt: number
  readonly key: string
}

/** The attempts that the kind `retried` makes before it is given up. */
export const maxAttempts = 3

export interface Host {
  readonly table: Table
  readonly onTask: (id: number, context: Context) => Effect.Effect<void, Failure>
  readonly onGiveUp: (id: number) => Effect.Effect<void, Failure>
  readonly onTime: (time: Date) => Effect.Effect<void, Failure>
}

export const names = { retried: "Retried", once: "AtMostOnce", cron: "Cron" }

export const applicationOf = ({ draws, setting: { options, tempo } }: Stage) => {
  const shared = () => ({
    payload: { id: Schema.Int },
    concurrency: draws.pick([1, 2, undefined, undefined]),
    retention: draws.pick([0, 8 * tempo])
  })
  const retry = Schedule.max([Schedule.spaced(draws.size(tempo / 10, 4 * tempo)), Schedule.recurs(maxAttempts - 1)])
  const reading = Schedule.while(retry, ({ input }) => (input as Partial<Failure>).status !== 410)
  const retried: Kind = Task.make(names.retried, { ...shared(), retry: reading })
  const once: Kind = Task.make(names.once, { ...shared(), atMostOnce: true })
  const expression = `*/${draws.pick([2, 5])} * * * * *`
  const pollMillis = draws.pick([tempo / 2, 4 * tempo])
  // a small outbox also makes the window of a shard small
  const own = { ...options, outboxCapacity: draws.pick([3, 20, undefined]) }
  const hasOnGiveUp = draws.fork("onGiveUp").chance(0.5)

  const layerOf = ({ onGiveUp, onTask, onTime, table }: Host, isCaller: boolean) => {
    const types = [
      ...[retried, once].map((kind) =>
        kind.on(({ id }, context) => onTask(id, context), hasOnGiveUp ? { onGiveUp: ({ id }) => onGiveUp(id) } : {})
      ),
      DurableActor.cron(names.cron, expression, onTime, { retry }),
      // the relay's handlers need only the services that it brings along
      relayOn(Effect.succeed(table), pollMillis) as unknown as Behavior<never>
    ]
    return isCaller ? DurableActors.layerCaller(types, own) : DurableActors.layer(types, own)
  }
  return { retried, once, hasOnGiveUp, layerOf }
}
