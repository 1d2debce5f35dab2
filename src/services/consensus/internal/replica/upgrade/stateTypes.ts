/**
 * The Schema against which the states of a batch are checked (`../values/check.ts`). It decides whether a command fails,
 * so it must be the same at every replica and in every replay, also after an edit has widened a type.
 *
 * It is the Schema of the node that proposed the batch, or a narrower one that a member has at that time. Like the
 * Schema of the commands it follows from the journal or the connection, unless the batch has a mark.
 *
 * | the Schema of the batch | a replica |
 * |---|---|
 * | narrower than its own | also fails a command whose state only its own Schema accepts |
 * | wider than its own | stops if a state fails its own check, because the others may have accepted it |
 *
 * @internal
 */
import * as Result from "effect/Result"
import type { Codec } from "../../../../../network/Codec.js"
import { narrowing } from "../../../../../network/codec/conformance/narrowing.js"
import type { ClassEdit } from "../../../../../network/codec/translation/classChecks.js"
import { editedSideOf, readEdited } from "../../../../../network/codec/translation/declared.js"
import { withEdits } from "../../../../../network/codec/translation/edits.js"
import * as SchemaChange from "../../../../../network/SchemaChange.js"
import type { OtherConstructors, OtherState, OtherTypes } from "../batch.js"
import { classEditsBetween, gainsClass } from "./classEdits.js"
import { widenedIn } from "./edits.js"
import { describe, isSameDescription } from "./otherSchema.js"

/** The Schema of the state in each version, as another release has it. */
export interface StateTypes {
  /** Their descriptions. */
  readonly text: string
  readonly minVersion: number
  /** See `Foreign.lacksClassFilter`. */
  readonly lacksClassFilter: boolean
  readonly at: (version: number) => OtherTypes | undefined
  /** The edits of classes in the last version that both releases have. */
  readonly classEdits: ReadonlyArray<ClassEdit>
}

type Side<A> = Codec<A> | string

const nodeOf = <A>(side: Side<A>) => {
  // `SchemaChange.check` has read it
  const { edits, node } = typeof side === "string" ? Result.getOrThrow(readEdited(side)) : editedSideOf(side)
  return withEdits(node, edits)
}

/** Returns the check of `narrow`, if every value of `narrow` is one of `wide`. */
const checkOf = <A>(narrow: Side<A>, wide: Side<A>) =>
  SchemaChange.check(narrow, wide)._tag === "Safe" ? narrowing(nodeOf(narrow), nodeOf(wide)) : undefined

/** Compares a description with a codec or another description. `undefined` unless one of them is narrower. */
export const compareStates = <S>(theirs: string | null, own: Side<S> | null): OtherState | undefined => {
  if (theirs === null || own === null || (typeof own !== "string" && !SchemaChange.isDescribed(own))) return undefined
  const check = checkOf(theirs, own)
  return check !== undefined ? { _tag: "Narrower", check } : checkOf(own, theirs) && { _tag: "Wider" }
}

const isWidened = <A>(narrow: Side<A>, wide: Side<A>): boolean =>
  SchemaChange.check(narrow, wide)._tag === "Safe" && widenedIn(narrow, wide).length > 0

/** Compares the descriptions of another release with the codecs of a machine. Filters count too (`../outcomes/constructors.ts`). */
export const compareConstructors = <S, R>(
  theirs: { readonly state: string | null; readonly result: string | null },
  own: { readonly state: Codec<S>; readonly result: Codec<R> }
): OtherConstructors | undefined => {
  const compare = <A>(text: string | null, codec: Codec<A>): ReadonlyArray<OtherConstructors> => {
    const description = describe(codec)
    if (text === null || description === null || text === description) return []
    // a fingerprint shows neither defaults, nor whether a struct with a filter is a class
    const classEdits = classEditsBetween(text, description)
    if (classEdits.length === 0 && isSameDescription(text, description)) return []
    return [{
      areStricter: isWidened(text, codec) || gainsClass(description, text),
      areLooser: isWidened(codec, text) || gainsClass(text, description),
      classEdits
    }]
  }
  const parts = [...compare(theirs.state, own.state), ...compare(theirs.result, own.result)]
  const [areStricter, areLooser] = [parts.some((one) => one.areStricter), parts.some((one) => one.areLooser)]
  const classEdits = parts.flatMap((one) => one.classEdits)
  return areStricter || areLooser || classEdits.length > 0 ? { areStricter, areLooser, classEdits } : undefined
}

/** True if a batch must be checked against these Schemas while a member has them. */
export const isNarrower = (types: OtherTypes | undefined): boolean =>
  (types?.state ?? types?.result)?._tag === "Narrower"

/** A last field in the description of the commands. */
const field = `"synod/state":`

/** Adds the Schemas of the state to the mark of commands, which is null if they have no description. */
export const markWith = (mark: string | null, text: string): string =>
  `${mark === null ? "{" : `${mark.slice(0, -1)},`}${field}${text}}`

/** The parts of a mark. */
export const splitMark = (mark: string): readonly [commands: string | null, text: string | undefined] => {
  const at = mark.lastIndexOf(`${field}{"command":null,`)
  return at < 0 ? [mark, undefined] : [at === 1 ? null : `${mark.slice(0, at - 1)}}`, mark.slice(at + field.length, -1)]
}
