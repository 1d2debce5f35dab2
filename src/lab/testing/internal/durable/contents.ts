/** Writes and reads what the store has of an actor. Neither runs a handler, or counts as a wake. */
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import { TaskItem } from "../../../../durable/actors/internal/activation/TaskItem.js"
import type { Target } from "../../../../durable/actors/internal/calls/calls.js"
import { reminders } from "../../../../durable/actors/internal/calls/inspection.js"
import { nameOf } from "../../../../durable/actors/internal/runtime/Waits.js"
import { type Entry, entryOf } from "../../../../durable/actors/internal/schemas/ActorType.js"
import { contentsOf } from "../../../../durable/actors/internal/stores/listings.js"
import * as Microtask from "../../../../fibers/Microtask.js"

export interface Contents {
  readonly state?: unknown
  readonly collections?: Readonly<Record<string, Iterable<Entry> | undefined>> | undefined
}

export const write = ({ id, node, partition, type }: Target, { collections = {}, state }: Contents) =>
  Microtask.callback<void>((resume) => {
    const { epoch } = node.hosting.partitions.get(partition)!
    node.hosting.offer(
      epoch,
      type.name,
      id,
      new TaskItem(epoch, {
        state: { value: state === undefined ? type.declared.initial(id) : state },
        edit: (draft) => {
          for (const [name, rows = []] of Object.entries(collections)) {
            const { set } = node.hosting.named.collections.collection(name, () => draft)
            for (const [key, value] of rows) set(key, value)
          }
        },
        onEnd: (problem) =>
          resume(
            problem === undefined ? Effect.void : Effect.die(
              new RangeError(`${nameOf(type.name, id)} cannot start with this state and these rows: ${problem}`)
            )
          )
      })
    )
  })

const ownOf = <A extends { readonly id: string }>({ id }: Target, all: Stream.Stream<A, unknown>) =>
  Effect.map(Effect.orDie(Stream.runCollect(all)), (found) => found.filter((one) => one.id === id))

const valuesOf = (target: Target, tag: string) =>
  ownOf(target, contentsOf(target.node.env.store, target.type.name, tag))

export const stateOf = (target: Target): Effect.Effect<unknown> =>
  Effect.map(
    valuesOf(target, ""),
    ([own]) =>
      own === undefined ? target.type.declared.initial(target.id) : target.type.read("state", own.state, undefined)
  )

export const rowsOf = (target: Target, collection: string): Effect.Effect<ReadonlyArray<Entry>> =>
  Effect.map(
    valuesOf(target, collection),
    (rows) => rows.map(({ state }) => entryOf(target.type.read("collection", state, undefined)))
  )

export const remindersOf = (target: Target) =>
  Effect.map(ownOf(target, reminders(target.node)), (all) =>
    all.filter(({ type }) => type === target.type.name)
      .map(({ due, message, name }) => ({ name, due: due.getTime(), message }))
      .sort((a, b) => a.due - b.due))
