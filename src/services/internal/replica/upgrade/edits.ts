/**
 * What an edit of a machine's Schemas needs besides a translation: a declaration, or a new version.
 *
 * @internal
 */
import * as Either from "effect/Either"
import { keyTestOf } from "../../../../codec/conformance/narrowing.js"
import type { Description } from "../../../../codec/description/description.js"
import { placesIn } from "../../../../codec/description/places.js"
import { bare } from "../../../../codec/description/typeNames.js"
import { declaring, editedSideOf, editsOf, readEdited } from "../../../../codec/translation/declared.js"
import { type Difference, differenceOf, isUnsafe } from "../../../../codec/translation/differences.js"
import { adviceOn, checkEdits, type Edits, isUndeclared } from "../../../../codec/translation/edits.js"
import { type Finding, findingsOf, some } from "../../../../codec/translation/relation.js"
import { type EditedSide, relateSides } from "../../../../codec/translation/sides.js"
import type { Codec } from "../../../../network/Codec.js"
import { InvalidDescription, isDescribed } from "../../../../network/SchemaChange.js"

/** Returns the codec of a state with what its definition declares. Throws a `RangeError` if that does not fit. */
export const withDeclared = <S>(name: string, state: Codec<S>, { removed, renamed }: Edits): Codec<S> => {
  if (removed === undefined && renamed === undefined) return state
  const problem = isDescribed(state)
    ? checkEdits(editedSideOf(state).node, { removed, renamed })
    : "`removed` and `renamed` need a state with a Schema"
  if (problem !== undefined) throw new RangeError(`machine ${JSON.stringify(name)}: ${problem}`)
  return declaring(state, {
    removed: (removed ?? []).toSorted(),
    renamed: Object.fromEntries(Object.entries(renamed ?? {}).toSorted(([a], [b]) => a < b ? -1 : 1))
  })
}

type Stored = Description | string

const sideOf = <A>(side: Codec<A> | Stored): EditedSide =>
  typeof side !== "string" && "encode" in side
    ? editedSideOf(side)
    : Either.getOrThrowWith(readEdited(side), (reason) => new InvalidDescription({ reason }))

const relationOf = <A>(before: Stored, after: Codec<A> | Stored) =>
  relateSides(sideOf(before), sideOf(after), { isDry: true })

export const findingsBetween = <A>(before: Stored, after: Codec<A> | Stored): ReadonlyArray<Finding> =>
  findingsOf(relationOf(before, after))

/** Whether a codec needs its `renamed` to read what was written under a description. */
export const isRenaming = <A>(written: string, codec: Codec<A>): boolean =>
  editsOf(codec) !== undefined &&
  some(relationOf(written, codec), ({ names = [] }) => [...names].some(([former, present]) => former !== present))

/** The differences of some findings, each with what to write. */
const advised = (found: ReadonlyArray<Finding>, is: (one: Finding) => boolean): ReadonlyArray<Difference> => {
  const all = found.filter(is).map((one) => ({ ...differenceOf(one), message: adviceOn(one, found) }))
  return all.filter(({ message }, i) => all.findIndex((other) => other.message === message) === i)
}

/** The fields of a state that have vanished without a declaration. */
export const undeclaredIn = (found: ReadonlyArray<Finding>): ReadonlyArray<Difference> => advised(found, isUndeclared)

/** Why some states would be refused. */
export const refusalsIn = (found: ReadonlyArray<Finding>): ReadonlyArray<Difference> => advised(found, isUnsafe)

/** Where the replicas cannot agree by themselves on the Schema against which a value is checked. */
export interface Setting {
  readonly isSigned: boolean
  readonly isOnDisk: boolean
}

/**
 * The edits after which replicas of two releases may disagree whether a command has failed. `apply` needs a new version
 * if it returns the new values.
 */
export const uncoveredEdits = (
  part: "result" | "state",
  before: Stored,
  after: Stored,
  { isOnDisk, isSigned }: Setting
): ReadonlyArray<Difference> =>
  findingsBetween(before, after).filter(({ change }) => change === "widened").flatMap((one) => {
    const why = isSigned
      ? "Over Pbft"
      : part === "result"
      ? isOnDisk && "With a state on disk"
      : losesKeyFilter(one, before) && "Without the filter on these keys"
    if (why === false) return []
    const difference = differenceOf(one)
    return [{
      ...difference,
      message: `${difference.message} ${why}, a replica of the earlier release fails a command that gives such a ` +
        "value, and the others execute it. If `apply` can return one, raise `version`, and throw for it in the lower " +
        "version."
    }]
  })

/** Whether the keys of a record lose a filter that a replica cannot test by its description. */
const losesKeyFilter = ({ after, before, path }: Finding, written: Stored): boolean =>
  path.endsWith("[key]") && placesIn(sideOf(written).node).some((place) =>
    place.path.endsWith("[key]") &&
    bare(place.node).rules.some((rule) =>
      "name" in rule && keyTestOf(rule) === undefined && before.includes(rule.name) && !after.includes(rule.name)
    )
  )
