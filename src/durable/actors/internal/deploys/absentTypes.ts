/**
 * The types that have stored actors, and that a release lacks. Actors are stored under the name of their type, so a type that has
 * got another name would start without data.
 */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Stream from "effect/Stream"
import { bare } from "../../../../network/codec/description/typeNames.js"
import { findingsOf } from "../../../../network/codec/translation/relation.js"
import { relateSides } from "../../../../network/codec/translation/sides.js"
import { IncompatibleActor } from "../errors.js"
import type { Environment } from "../partition/Environment.js"
import { absentTypesRow, type Manifest } from "../rows/records.js"
import { part, unescaped } from "../rows/rowKeys.js"
import type { ActorType } from "../schemas/ActorType.js"
import { messagePartsOf, sideOf, tagIn } from "../schemas/manifests.js"
import { rowsOf } from "../stores/listings.js"
import type { ActorStoreError } from "../stores/types.js"
import { engineEditionOf } from "./workflowEditions.js"

type Names = Effect.Effect<ReadonlyArray<string>, ActorStoreError>

const key = "absent-types"

const absentTypes = ({ formats, store, types }: Environment): Names =>
  Effect.gen(function*() {
    const own = new Set(Array.from(types.keys(), part))
    const absent: Array<string> = []
    for (const name of yield* formats.types) {
      if (own.has(name)) continue
      if (Option.isSome(yield* Stream.runHead(rowsOf(store, "actors", name, 1)))) absent.push(unescaped(name))
    }
    return absent
  })

/** Returns the types that the last host to start has lacked. Without the row, it has lacked none. */
const absentAtLastStart = ({ store }: Environment): Names =>
  Effect.map(
    store.get([{ table: "schemas", partition: 0, key }]),
    ([row]) => row === undefined ? [] : absentTypesRow.decode(row)
  )

/** Warns of the types that an admitted host lacks, and records them for its standby and for the next admission. */
export const noteAbsentTypes = (env: Environment): Effect.Effect<void, ActorStoreError> =>
  Effect.gen(function*() {
    const names = yield* absentTypes(env)
    env.driver.peers.standby.leaveOut(names)
    for (const name of names.map((one) => JSON.stringify(one))) {
      env.tasks.log(
        `the store has actors of ${name}, which is not in DurableActors.layer. Their data are kept under that name`
      )
    }
    if (JSON.stringify(names) === JSON.stringify(yield* absentAtLastStart(env))) return
    yield* env.store.coordinate([{ table: "schemas", key, value: absentTypesRow.encode(names) }], [])
  })

/** Returns why a type may be another one under a new name. It ignores `version`, which may have been reset with the name. */
const likenessOf = ({ chain, manifest }: ActorType, other: Manifest, isDroppedEarlier: boolean): string | undefined => {
  // the engine of workflows has common tags, such as Start and Read, and cannot be renamed
  if ((engineEditionOf(manifest) ?? engineEditionOf(other)) !== undefined) return undefined
  const canRead = (reader: Manifest) => {
    const relation = relateSides(sideOf(other, "state")!, sideOf(reader, "state")!, { isDry: true }) // each type has a state
    return !findingsOf(relation, true).some(({ change }) => change === "refused")
  }
  // unrelated types often have the same plain state, such as a number
  const isStruct = bare(sideOf(other, "state")!.node).base.shape.kind === "struct"
  const classes = messagePartsOf(other)
  const shared = classes.filter((name) => sideOf(manifest, name) !== undefined)
  // a type that has long gone is compared with every new one, so a single likeness would refuse too many
  if (isDroppedEarlier && (!chain.some(canRead) || shared.length < (isStruct ? 1 : classes.length))) return undefined
  if (isStruct && chain.some(canRead)) return `The new type can read the states of ${JSON.stringify(other.type)}`
  return shared[0] && `Both types have the class ${tagIn(shared[0])}`
}

const plain = (name: string): string => name.trim().toLowerCase()

/** Fails if a type that the store has never had seems to be a stored type with a misspelt or a changed name. */
export const admitNewType = (
  env: Environment,
  type: ActorType
): Effect.Effect<void, ActorStoreError | IncompatibleActor> =>
  Effect.gen(function*() {
    const refusal = (name: string, ...advice: ReadonlyArray<string>) =>
      new IncompatibleActor({
        type: type.name,
        differences: [`The type is new, and the store has actors of ${name}, which this release lacks.`, ...advice]
      })
    const absent = yield* absentTypes(env)
    const misspelt = absent.find((other) => plain(other) === plain(type.name))
    if (misspelt !== undefined) {
      const name = JSON.stringify(misspelt)
      return yield* refusal(
        name,
        "The names differ only in capitalization or blanks, and the new type would start without those data.",
        `Name the type ${name}. If you want a type without data, give it a clearly different name.`
      )
    }
    const droppedEarlier = absent.length === 0 ? [] : yield* absentAtLastStart(env)
    for (const other of absent) {
      // a store may have only the ranks of a type, and no starts
      const format = (yield* env.formats.starts(other)).at(-1)?.formats[0] ??
        [...yield* env.formats.ranks(other)].sort(([, a], [, b]) => b - a)[0]![0]
      const likeness = likenessOf(type, yield* env.formats.manifestOf(format), droppedEarlier.includes(other))
      if (likeness === undefined) continue
      const name = JSON.stringify(other)
      return yield* refusal(
        name,
        `${likeness}, so the type may have been renamed. It would start without those data.`,
        `If it is the same type, keep the name ${name}, because actors are stored under the name of their type.`,
        `If the types are unrelated, keep ${name} in the list of types for this deploy, and drop it in a later one.`
      )
    }
  })
