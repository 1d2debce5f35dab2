/** The bodies of the rows that add a task, and cancel one. */
import * as Effect from "effect/Effect"
import { shardOfAdd } from "../../tasks/internal/calls.js"
import type { Definition } from "../../tasks/internal/declaration.js"
import { shardOfKeys } from "../../tasks/internal/names.js"
import { addOf, type AddOptions, type Address, keysOf } from "../../tasks/internal/options.js"
import { bodyOf } from "./body.js"

export const addTaskBody = (task: Definition, payload: unknown, options: AddOptions): Effect.Effect<string> =>
  Effect.suspend(() => {
    const message = addOf(task, payload, options)
    return bodyOf(task.type, shardOfAdd(task, message), message)
  })

export const cancelTaskBody = (task: Definition, address: Address): Effect.Effect<string> =>
  Effect.suspend(() => {
    const keys = keysOf(task, address)
    return bodyOf(task.type, shardOfKeys(keys), new task.messages.Cancel(keys))
  })
