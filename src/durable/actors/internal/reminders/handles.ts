/** The key of a reminder for operators. Its row moves each time that it fires, so this key has its actor and its name. */
import * as Effect from "effect/Effect"
import { Buffer } from "node:buffer"
import { type ActorRow, actorRow, reminderNameRow } from "../rows/records.js"
import { actorKey, generationPrefix, identityOfReminder, part, reminderNames } from "../rows/rowKeys.js"
import { readable } from "../stores/listings.js"
import type { ActorStoreService } from "../stores/types.js"
import { findResult, isNameOfResult } from "./retries.js"

/** The names that an application gives begin like this, as do handles. The key of a row never does. */
export const isByName = (key: string): boolean => key.startsWith(":")

/** The handle of a waiting result has its identity in place of a name. */
export const handleOf = (type: string, id: string, name: string, key: string): string => {
  const parts = isNameOfResult(name) ? [null, identityOfReminder(key)] : [name.slice(1)]
  return `:${Buffer.from(JSON.stringify([type, id, ...parts])).toString("base64url")}`
}

/** Returns the present key of the reminder with this name. The row of its actor has that, or else the collection of names. */
export const keyOfName = (store: ActorStoreService, partition: number, actor: ActorRow | undefined, name: string) => {
  const inRow = actor?.reminders.find(([other]) => other === name)?.[1]
  const head = actor?.collections?.find((one) => one.name === reminderNames)
  if (inRow !== undefined || head === undefined) return Effect.succeed(inRow)
  const read = store.get([{ table: "actors", partition, key: generationPrefix(head.generation) + part(name) }])
  return Effect.map(read, ([row]) => readable(() => row && reminderNameRow.decode(row)).at(0))
}

/** Returns undefined if there is no such reminder. The `name` of a result is the present key of its row. */
export const findReminder = (store: ActorStoreService, partition: number, handle: string) =>
  Effect.gen(function*() {
    const [parts] = readable((): unknown => JSON.parse(Buffer.from(handle.slice(1), "base64url").toString()))
    const [type, id, given, identity]: ReadonlyArray<unknown> = Array.isArray(parts) ? parts : []
    if (typeof type !== "string" || typeof id !== "string") return undefined
    const get = (key: string) => Effect.map(store.get([{ table: "actors", partition, key }]), ([value]) => value)
    const value = yield* get(actorKey(type, id))
    const [row] = readable(() => value && actorRow.decode(value))
    if (typeof given !== "string") {
      const result = row !== undefined && typeof identity === "string" ? findResult(row, identity) : undefined
      return result && { type, id, name: result[1] }
    }
    const name = `:${given}`
    const head = row?.collections?.find((one) => one.name === reminderNames)
    const exists = row?.reminders.some(([other]) => other === name) === true ||
      (head !== undefined && (yield* get(generationPrefix(head.generation) + part(name))) !== undefined)
    return exists ? { type, id, name } : undefined
  })
