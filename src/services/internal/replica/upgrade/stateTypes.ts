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
import * as Either from "effect/Either"
import { narrowing } from "../../../../codec/conformance/narrowing.js"
import { editedSideOf, readEdited } from "../../../../codec/translation/declared.js"
import { withEdits } from "../../../../codec/translation/edits.js"
import type { Codec } from "../../../../network/Codec.js"
import * as SchemaChange from "../../../../network/SchemaChange.js"
import type { OtherState } from "../batch.js"

/** The Schema of the state in each version, as another release has it. */
export interface StateTypes {
  /** Their descriptions. */
  readonly text: string
  readonly minVersion: number
  /** See `Foreign.lacksClassFilter`. */
  readonly lacksClassFilter: boolean
  readonly at: (version: number) => OtherState | undefined
}

/** Compares a description with a codec or another description. `undefined` unless one of them is narrower. */
export const compareStates = <S>(theirs: string | null, own: Codec<S> | string | null): OtherState | undefined => {
  if (theirs === null || own === null || (typeof own !== "string" && !SchemaChange.isDescribed(own))) return undefined
  const nodeOf = (side: Codec<S> | string) => {
    // `check` has read it
    const { edits, node } = typeof side === "string" ? Either.getOrThrow(readEdited(side)) : editedSideOf(side)
    return withEdits(node, edits)
  }
  const checkOf = (narrow: Codec<S> | string, wide: Codec<S> | string) =>
    SchemaChange.check(narrow, wide)._tag === "Safe" ? narrowing(nodeOf(narrow), nodeOf(wide)) : undefined
  const check = checkOf(theirs, own)
  return check !== undefined ? { _tag: "Narrower", check } : checkOf(own, theirs) && { _tag: "Wider" }
}

/** Adds the comparison of the results to that of the states. */
export const withResults = (state: OtherState | undefined, result: OtherState | undefined): OtherState | undefined =>
  state?._tag === "Wider" || result?._tag !== "Narrower"
    ? state
    : { _tag: "Narrower", check: state?.check, checkResult: result.check }

/** A last field in the description of the commands. Version 0.2.0 ignores it. */
const field = `"synod/state":`

/** Adds the Schemas of the state to the mark of commands, which is null if they have no description. */
export const markWith = (mark: string | null, text: string): string =>
  `${mark === null ? "{" : `${mark.slice(0, -1)},`}${field}${text}}`

/** The parts of a mark. */
export const splitMark = (mark: string): readonly [commands: string | null, text: string | undefined] => {
  const at = mark.lastIndexOf(`${field}{"command":null,`)
  return at < 0 ? [mark, undefined] : [at === 1 ? null : `${mark.slice(0, at - 1)}}`, mark.slice(at + field.length, -1)]
}
