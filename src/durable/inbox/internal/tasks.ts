/** The bodies of the rows that add a task, and cancel one. */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import { DurableActors } from "../../actors/internal/node.js"
import { reservedBytes } from "../../actors/internal/settings.js"
import { addsOf, checkSizes, rowsOf } from "../../tasks/internal/calls.js"
import type { Definition } from "../../tasks/internal/declaration.js"
import { laneOf, shardOfKeys } from "../../tasks/internal/names.js"
import { type Address, keysOf, type RowOptions } from "../../tasks/internal/options.js"
import { type Bodies, bodiesOf, bodyOf } from "./body.js"

/** The limit of a store in PostgreSQL, which has the largest commits. A writer without a node cannot know a lower one. */
const defaultStepBytes = 8_388_608 - reservedBytes

export const addTaskBodies = (task: Definition, items: Parameters<typeof addsOf>[1]): Effect.Effect<Bodies> =>
  Effect.gen(function*() {
    const node = Option.getOrUndefined(yield* Effect.serviceOption(DurableActors))
    const adds = addsOf(task, items)
    yield* Effect.orDie(checkSizes(task, adds, node?.env.settings.maxStepBytes ?? defaultStepBytes))
    return yield* bodiesOf(task.type, rowsOf(task, adds))
  })

export const addTaskBody = (task: Definition, payload: unknown, options: RowOptions): Effect.Effect<string> =>
  Effect.map(addTaskBodies(task, [{ ...options, payload }]), ({ heads, tail }) => heads[0] + tail)

export const cancelTaskBody = (task: Definition, address: Address): Effect.Effect<string> =>
  Effect.suspend(() => {
    const keys = keysOf(task, address)
    return bodyOf(task.type, shardOfKeys(keys), new task.messages.Cancel(keys), laneOf(keys))
  })
