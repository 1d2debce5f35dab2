/**
 * Recognizes the messages of a `Task`, so that logs and reports can name the task and its keys. The id of the actor is only
 * the number of a shard, which tells an operator nothing.
 */
import * as Effect from "effect/Effect"
import type { TaskKeys } from "../../../../cluster/contract/actors/data.js"
import { type Addressed, readable } from "../stores/listings.js"
import type { ActorStoreError } from "../stores/types.js"
import type { ActorType } from "./ActorType.js"
import type { Formats } from "./Formats.js"
import { isOfTask, jsonIn, taskMarksOf } from "./manifests.js"

/** What a node knows of the types of actors. */
interface Types {
  readonly types: ReadonlyMap<string, { readonly type: ActorType }>
  readonly formats: Formats
}

/** The ids of the actors of each task. Their number is a stored format. */
export const shardIds: ReadonlyArray<string> = Array.from({ length: 16 }, (_, i) => String(i))

/** True if this node has a task of that name. */
export const isTaskType = ({ types }: Types, name: string): boolean => {
  const type = types.get(name)?.type
  return type !== undefined && taskMarksOf(name).every((tag) => type.has("message", tag))
}

/** Returns the keys of a message or a row of a task. It leaves out the empty ones. */
export const keysIn = ({ key, serialKey }: TaskKeys): TaskKeys => ({ ...key && { key }, ...serialKey && { serialKey } })

/** Returns the keys in a message, if this node has its task. They are missing if it cannot read the message. */
export const declaredTaskOf = (env: Types, { message, type: name }: Addressed): TaskKeys | undefined => {
  if (!isTaskType(env, name)) return undefined
  const { type } = env.types.get(name)!
  if (!env.formats.has(type, message)) return {}
  const [fields = {}] = readable(() => type.read("message", message, env.formats.of(type, message)) as TaskKeys) // they are optional
  return keysIn(fields)
}

/** Returns the keys in a message of a task. It reads the stored Schemas, so the node need not have the task. */
export const storedTaskOf = (
  { formats }: Types,
  { id, message, type }: Addressed
): Effect.Effect<TaskKeys | undefined, ActorStoreError> => {
  if (!/^\d+$/.test(id) || !message.tag.startsWith(`${type}.`) || message.format === "") {
    return Effect.succeed(undefined)
  }
  const read = Effect.map(formats.manifestOf(message.format), (manifest) => {
    const fields: TaskKeys = JSON.parse(jsonIn(manifest, "message", message) ?? "{}")
    // a row of the SQL inbox brings only the Schema of its own message
    const hasKeys = typeof fields.key === "string" && typeof fields.serialKey === "string"
    return hasKeys || isOfTask(manifest) ? keysIn(fields) : undefined
  })
  // the store may lack the format
  return Effect.catchDefect(read, () => Effect.succeed(undefined))
}

/** Returns a task as logs name it, and as the filter `cause` finds it. */
export const taskTitleOf = (type: string, { key, serialKey }: TaskKeys = {}): string => {
  const keys = [
    ...key === undefined ? [] : [`the key ${JSON.stringify(key)}`],
    ...serialKey === undefined ? [] : [`the serial key ${JSON.stringify(serialKey)}`]
  ]
  return `the task ${JSON.stringify(type)}${keys.length === 0 ? "" : ` with ${keys.join(" and ")}`}`
}
