/** What the row of an actor has beside its state, and follows from it: its entries in the indexes, and its JSON. */
import { documentOf, keepsJson } from "../rows/json.js"
import type { ActorRow } from "../rows/records.js"
import { hashed, part, reminderNames } from "../rows/rowKeys.js"
import type { Environment } from "../runtime/Environment.js"
import type { ActorType } from "../schemas/ActorType.js"
import { isState } from "../schemas/manifests.js"

export type Derived = Pick<ActorRow, "entries" | "json">

export const entriesOf = (type: ActorType, state: unknown): Derived["entries"] => {
  const entries = type.indexes.flatMap((index) => index.entryOf(state) ?? [])
  return entries.length === 0 ? undefined : entries
}

export const derivedOf = (
  env: Environment,
  type: ActorType,
  { collections = [], id }: ActorRow,
  state: unknown
): Derived => {
  const entries = entriesOf(type, state)
  if (!keepsJson(env, type)) return { entries }
  const generations = collections.filter(({ name }) => name !== reminderNames && type.has("collection", name))
    .map(({ generation }) => generation)
  return { entries, json: documentOf({ type: type.name, id, generations, state: type.encoded("state", "", state) }) }
}

export const isSameDerived = (a: Derived, b: Derived): boolean =>
  a.json === b.json && a.entries?.join("\n") === b.entries?.join("\n")

/** The row of `counters` that says what all actors of a type have in a partition. */
export const buildKey = (type: string): string => `~derived/${part(type)}`

export const isOfJson = (fingerprint: string): boolean => fingerprint.startsWith("sql ")

/** Returns the fingerprints of all that the steps of this node derive. */
export const fingerprintsOf = (env: Environment, type: ActorType): ReadonlyArray<string> => {
  const { parts, version } = type.manifest
  const json = () => `sql ${hashed(JSON.stringify([version, parts.filter(([name]) => isState(name))]))}`
  return [...type.indexes.map(({ fingerprint }) => fingerprint), ...keepsJson(env, type) ? [json()] : []]
}
