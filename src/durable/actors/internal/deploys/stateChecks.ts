/** Checks that a starting release can read the stored states and rows. */
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import { CodecError } from "../../../../network/codec/bytes.js"
import { isUnsafe } from "../../../../network/codec/translation/differences.js"
import { textOf } from "../errors.js"
import type { Environment } from "../partition/Environment.js"
import type * as records from "../rows/records.js"
import { nameOf as actorName } from "../runtime/Waits.js"
import { type ActorType, rowName } from "../schemas/ActorType.js"
import {
  canRead,
  type Chain,
  findingsBetween,
  hasGap,
  kindOf,
  nameOf,
  readerIn,
  stateKindOf,
  tagIn
} from "../schemas/manifests.js"
import { keyAdvice, refusesKeys } from "../schemas/rowChanges.js"
import type { Owned } from "../stores/listings.js"
import { contentsOf } from "./pending.js"
import { adviceFor, type Candidate, type Failure, lacks, refuse } from "./refusals.js"
import { migrationOf } from "./starts.js"

/** The number of states of each partition, and of rows of each collection, that a rollback looks at. */
const sampleSize = 256

/** Returns what may keep a chain from reading the states of a format, or its rows of a collection. */
export const obstaclesOf = (chain: Chain, written: records.Manifest, part: string): ReadonlyArray<string> => {
  if (lacks([written], part) || lacks(chain, part)) return []
  const reader = readerIn(chain, "state", written)
  return reader === undefined || hasGap(chain, written, part)
    ? ["version"]
    : findingsBetween(written, reader, part).filter(isUnsafe).map((one) => `${one.path} ${one.before} ${one.after}`)
}

/** Whether the keys of a collection have another type in a format. `get` would miss such a row without an error. */
const hasOtherKeys = ({ manifest }: ActorType, written: records.Manifest, part: string): boolean =>
  findingsBetween(written, manifest, part).some((one) => one.change === "refused" && refusesKeys(part, one))

const pluralOf = (part: string): string => part === "state" ? "states" : `rows of ${tagIn(part)}`

/** Returns the Schemas that wrote a state or a row, and why the type cannot read it. */
const attempt = ({ formats }: Environment, type: ActorType, { id, state }: Owned) =>
  Effect.map(formats.fetch(type, state), (format) => {
    const written = (format ?? type).manifest
    try {
      if (format !== undefined) type.read(stateKindOf(state), state, format, id)
      for (const [name, entries] of state.tag === "" ? type.movedRows(state, format, id) : []) {
        type.check("collection", name, new Map(entries.slice(0, sampleSize)))
      }
      return { written, problem: undefined }
    } catch (error) {
      const subject = actorName(type.name, id) + (state.tag && `: ${rowName(written, state)}`)
      // the offset in the stored bytes would not help the reader of a refusal
      const reason = error instanceof CodecError ? error.reason : textOf(error)
      return { written, problem: `${subject} cannot be read: ${reason.replace(/\.$/, "")}.` }
    }
  })

/** Fails at the first value that the release would lose for its callers. */
export const admitNew = ({ env, formats, others, type }: Candidate, part: string) => {
  const { chain, name } = type
  const isWorse = (written: records.Manifest, obstacle: string) =>
    others.some((other) => !obstaclesOf(other, written, part).some((one) => one === obstacle || one === "version"))
  const suspects = new Set(
    formats.filter((written) => obstaclesOf(chain, written, part).some((one) => isWorse(written, one))).map(nameOf)
  )
  if (suspects.size === 0) return Effect.void
  const values = Stream.runForEach(
    Stream.filter(contentsOf(env.reads.patient, name, tagIn(part)), ({ state }) => suspects.has(state.format)),
    (one) =>
      Effect.flatMap(attempt(env, type, one), ({ problem, written }) =>
        // a collection that returns finds the rows that were kept under its name
        problem !== undefined &&
          others.some((other) => lacks(other, part) || canRead(other, kindOf(part), written, one.state))
          ? refuse(type, [problem, ...adviceFor(type, written, part, problem)])
          : Effect.void)
  )
  return Effect.andThen(
    Effect.logInfo(`durable actors: the node checks the stored ${pluralOf(part)} of ${name} against its Schemas`),
    values
  )
}

/** A running host may store its first row after this check. */
export const admitKeys = ({ running, type }: Candidate, part: string): Effect.Effect<void, Failure> =>
  running.some(([other]) => other !== undefined && hasOtherKeys(type, other, part))
    ? refuse(type, [`A running host has keys of another type in ${tagIn(part)}.`, keyAdvice])
    : Effect.void

/** A version that was taken back may have stored states, which another migration to that version would skip. */
export const admitVersion = Effect.fnUntraced(
  function*({ env, type }: Candidate, starts: ReadonlyArray<records.Served>) {
    const { manifest: { version }, name } = type
    const manifests = yield* Effect.forEach(starts, (one) => env.formats.manifestOf(one.formats[0]!))
    if (type.chain.length === 1 || (manifests.at(-1)?.version ?? version) >= version) return
    const own = [migrationOf(type), migrationOf(type, String)] // Synod 0.4.0 has stored the hash of the exact source
    const rivals = starts.filter((one, i) => manifests[i]!.version === version && !own.includes(one.migration))
    const hasServed = starts.some((one) => one.number > 0 && type.hasChain(one.formats) && own.includes(one.migration))
    if (rivals.length === 0 || hasServed) return
    const isRival = ({ state }: { readonly state: records.Value }) =>
      rivals.some((one) => one.formats[0] === state.format)
    const found = yield* Stream.runHead(Stream.filter(contentsOf(env.reads.patient, name, ""), isRival))
    if (found._tag === "None") return
    return yield* refuse(type, [
      `${actorName(name, found.value.id)} was converted to version ${version} by a release that was taken back.`,
      "That release had another migration, and this one would skip the actor.",
      `Keep version ${version} and its migration as they were, and correct the values in a migration to version ${
        version + 1
      }.`
    ])
  }
)

/** A few unreadable actors must not keep a team from going back. It also tries a new migration. */
export const admitMost = Effect.fnUntraced(function*({ env, type }: Candidate, part: string, isMigration: boolean) {
  const sampleOf = (tag: string) => contentsOf(env.reads.patient, type.name, tag, sampleSize)
  const all = yield* Stream.runCollect(Stream.mapEffect(sampleOf(tagIn(part)), (one) => attempt(env, type, one)))
  const unreadable = all.filter(({ problem }) => problem !== undefined)
  const misplaced = unreadable.find(({ written }) => hasOtherKeys(type, written, part))
  const first = misplaced ?? unreadable[0]
  if (first === undefined) return
  const count = `Of ${all.length} ${pluralOf(part)} that were read, ${unreadable.length} cannot be used.`
  const text = [count, first.problem!, ...adviceFor(type, first.written, part, first.problem!)]
  // most rows of a collection that is hardly used are still few
  const actors = isMigration || part === "state" ? 0 : yield* Stream.runCount(Stream.take(sampleOf(""), sampleSize))
  if (misplaced !== undefined || 2 * unreadable.length > Math.max(all.length, actors)) {
    return yield* refuse(type, text)
  }
  const what = part === "state" ? "actors" : "rows"
  env.tasks.log(`this release refuses some ${what} of ${type.name}, and keeps their data. ${text.join(" ")}`)
})
