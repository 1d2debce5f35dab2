/** What the row of an actor has beside its state, and follows from it: its entries in the indexes, and its JSON. */
import type { Environment } from "../partition/Environment.js"
import { documentOf, keepsJson } from "../partition/json.js"
import type { ActorRow, BuildRow } from "../rows/records.js"
import { hashed, part, reminderNames } from "../rows/rowKeys.js"
import type { ActorType, Format } from "../schemas/ActorType.js"
import type { Index } from "../schemas/Index.js"
import { editsPart, isState } from "../schemas/manifests.js"
import { portableSourceOf } from "../schemas/sources.js"
import type { Declared } from "../types.js"

export type Derived = Pick<ActorRow, "entries" | "json">

/** The values from which steps have made these entries. Most steps change none of them. */
const valuesOf = new WeakMap<object, ReadonlyArray<unknown>>()

/** An object, such as a date, may have changed in place. */
const isSameValue = (a: unknown, b: unknown): boolean =>
  Array.isArray(a) && Array.isArray(b)
    ? a.length === b.length && a.every((part, i) => typeof part !== "object" && part === b[i])
    : typeof a !== "object" && a === b

/** In a step, `before` returns the state that it has found, whose entries are `present`. */
export const entriesOf = (
  type: ActorType,
  state: unknown,
  before?: () => unknown,
  present?: Derived["entries"]
): Derived["entries"] => {
  const values = type.indexes.map((index) => index.valueFor(state))
  if (present !== undefined && valuesOf.get(present)?.every((value, i) => isSameValue(value, values[i]))) return present

  const entries = type.indexes.flatMap((index, i) => {
    const key = index.keyFor(values[i])
    if (before !== undefined) index.check(key, before)
    return index.entryOf(key) ?? []
  })
  if (entries.length === 0) return undefined
  if (before !== undefined) valuesOf.set(entries, values.map((value) => Array.isArray(value) ? [...value] : value))
  return entries
}

export const derivedOf = (
  env: Environment,
  type: ActorType,
  { collections = [], entries: present, id }: ActorRow,
  state: unknown,
  before?: () => unknown
): Derived => {
  const entries = entriesOf(type, state, before, before && present)
  if (!keepsJson(env, type)) return { entries }
  const generations = collections.filter(({ name }) => name !== reminderNames && type.has("collection", name))
    .map(({ generation }) => generation)
  return { entries, json: documentOf({ type: type.name, id, generations, state: type.encoded("state", "", state) }) }
}

export const isSameDerived = (a: Derived, b: Derived): boolean =>
  a.json === b.json && (a.entries === b.entries || a.entries?.join("\n") === b.entries?.join("\n"))

/** The row of `counters` that says what all actors of a type have in a partition. */
export const buildKey = (type: string): string => `~derived/${part(type)}`

export const isOfJson = (fingerprint: string): boolean => fingerprint.startsWith("sql ")

const migrationsOf = ({ migration }: Declared): ReadonlyArray<string> =>
  migration === undefined ? [] : [
    ...[migration.state, ...Object.values({ ...migration.collections, ...migration.rows })].map(portableSourceOf),
    ...migrationsOf(migration.from.declared)
  ]

/** Returns a name of all that decides what this release reads from the stored bytes of some parts. */
const readingOf = ({ chain, declared }: ActorType, isRead: (part: string) => boolean): string => {
  const stages = chain.map((
    { parts, version }
  ) => [version, parts.filter(([part]) => part === editsPart || isRead(part))])
  return hashed(JSON.stringify([stages, migrationsOf(declared)]))
}

/**
 * A default or a migration may give an actor other entries. So a pass checks them when this fingerprint changes. A query waits
 * for that pass after a new version, or when it has found a difference.
 */
export const statesFingerprint = (type: ActorType): string =>
  ofStates.getOrInsertComputed(type, () => `states ${readingOf(type, (part) => part === "state")}`)

const ofStates = new WeakMap<ActorType, string>()

/**
 * The fingerprint of an index says that all actors have entries. This one says that they are right for a version of the type,
 * as far as that can read the states. It outlasts a later version that gives the same entries.
 */
export const versionFingerprints = ({ fingerprints }: Index, { version }: { readonly version: number }) =>
  fingerprints.map((fingerprint) => `${fingerprint} ${version}`)

/** Whether a migration or a default computes a part of the states of a format, each time that they are read. */
export const isComputed = (type: ActorType, format: Format | undefined): boolean =>
  format !== undefined &&
  (format.manifest.version < type.manifest.version ||
    type.findings("state", "", format).some(({ change }) => change === "filled"))

/** Returns the epoch since which a partition has had something for all its actors. Any of its `fingerprints` is enough. */
export const anyCompleteSince = (row: BuildRow | undefined, fingerprints: ReadonlyArray<string>): number | undefined =>
  row?.complete.find(([other]) => fingerprints.includes(other))?.[1]

/** Returns the fingerprints of all that the steps of this node derive. */
export const fingerprintsOf = (env: Environment, type: ActorType): ReadonlyArray<string> => {
  const fingerprints = type.indexes.flatMap((
    index
  ) => [...index.fingerprints, ...versionFingerprints(index, type.manifest)])
  if (fingerprints.length > 0) fingerprints.push(statesFingerprint(type))
  return keepsJson(env, type) ? [...fingerprints, `sql ${readingOf(type, isState)}`] : fingerprints
}

export const outdatedText = (mayBeComputed: boolean): string =>
  "gives other values than those in the store. " +
  (mayBeComputed
    ? "If a default or a migration has no fixed result, store it with DurableActors.migrate. Otherwise let"
    : "Let") +
  " the index depend only on the state, and give it a new `version`"
