/** The records of the releases that have started, from which the next admission learns what came before it. */
import * as Effect from "effect/Effect"
import type { Write } from "../../../../protocols/durable-actors/Rows.js"
import type { Environment } from "../partition/Environment.js"
import * as records from "../rows/records.js"
import { hashed, part } from "../rows/rowKeys.js"
import type { ActorType } from "../schemas/ActorType.js"
import type { Start } from "../schemas/Formats.js"
import { nameOf } from "../schemas/manifests.js"
import { hasSameJobs, type Variant } from "../schemas/roles.js"
import { portableSourceOf } from "../schemas/sources.js"
import type { ActorStoreError } from "../stores/types.js"

export const migrationOf = (
  { declared: { migration } }: ActorType,
  sourceOf: (f: unknown) => string = portableSourceOf
): string => {
  const others = Object.entries({ ...migration?.collections, ...migration?.rows }).map((
    [name, f]
  ) => [name, sourceOf(f)])
  return hashed([sourceOf(migration?.state), ...others].join())
}

export const rowsOfServed = (
  type: ActorType,
  start: Omit<Start, "formats" | "migration">
): ReadonlyArray<Write<Uint8Array>> => {
  const { isAlone, jobs, number } = start
  const formats = type.chain.map(nameOf)
  const name = `${part(type.name)}/${hashed(formats.join())}`
  const served = records.servedRow.encode({ number, isAlone, formats, migration: migrationOf(type) })
  // no start has the number -1, so the jobs then stay unknown
  const ofJobs = records.servedJobsRow.encode(jobs === undefined ? { number: -1, jobs: [] } : { number, jobs })
  return [
    { table: "schemas", key: `served/${name}`, value: served },
    { table: "schemas", key: `served-jobs/${name}`, value: ofJobs }
  ]
}

export const rowsOfStart = (
  type: ActorType,
  last: Start | undefined,
  isAlone: boolean
): ReadonlyArray<Write<Uint8Array>> => rowsOfServed(type, { number: (last?.number ?? 0) + 1, isAlone, jobs: type.jobs })

/** Whether a host or a start has the Schemas, the migrations and the jobs of a type. */
export const isSame = (type: ActorType, other: Variant | undefined): boolean =>
  other !== undefined && type.hasChain(other.formats) && hasSameJobs(type, other)

/** Records that this release has outlasted the others. Their deploy has ended, or was taken back. */
export const recordSurvival = ({ formats, store, types }: Environment): Effect.Effect<void, ActorStoreError> =>
  Effect.forEach(types.values(), ({ type }) =>
    Effect.flatMap(formats.starts(type.name), (starts) => {
      const last = starts.at(-1)
      return last?.isAlone === true && isSame(type, last) && last.jobs !== undefined
        ? Effect.void
        : Effect.asVoid(store.coordinate(rowsOfStart(type, last, true), []))
    }), { discard: true })
