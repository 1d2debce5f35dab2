/** The translation between two whole codecs or descriptions. */
import { bytesOf, CodecError, Reader } from "../bytes.js"
import type { Side } from "../description/description.js"
import * as description from "../description/description.js"
import { withoutFilters } from "../description/detail.js"
import type { Codec } from "../types.js"
import { isUnsafe, refusalOf } from "./differences.js"
import { type Edits, withEdits } from "./edits.js"
import { findingsOf, Refusal, type Relation, type Run, some, type Terms } from "./relation.js"
import { relate } from "./translation.js"

/** A side, and the fields that its release has removed or renamed. */
export interface EditedSide extends Side {
  readonly edits?: Edits | undefined
}

export interface Options extends Pick<Terms, "isDry" | "onLoss"> {
  readonly lossless?: boolean | undefined
}

export const isSameSide = (a: Side, b: Side): boolean =>
  description.isSame(description.describeSide(a), description.describeSide(b))

export const relateSides = (written: EditedSide, reader: EditedSide, options: Options = {}): Relation => {
  const { isDry = false, lossless = false, onLoss } = options
  // what a description without details does not say is not a change
  const isPlain = [written, reader].some((side) => description.describeSide(side).detail === undefined)
  const nodeOf = ({ edits, node, plain }: EditedSide) =>
    withEdits(!isPlain ? node : isSameSide(written, reader) ? plain : withoutFilters(node), edits)
  return relate(nodeOf(written), nodeOf(reader), {
    isDry,
    onLoss,
    defaults: reader.defaults,
    lossless: lossless ? written.defaults : undefined
  })
}

/** Returns the function of a relation, which throws `CodecError`, or undefined if the bytes stay the same. */
export const runOf = (relation: Relation): Run | undefined =>
  !findingsOf(relation).some(isUnsafe) && !some(relation, ({ isDirect }) => !isDirect)
    ? undefined
    : (input, output) => {
      try {
        relation.run(input, output)
      } catch (error) {
        throw codecErrorOf(error, input)
      }
    }

/** The translation checks the filters that have changed. The others are as strict as they are for `input`. */
export const translatedBy = <A>(translate: Run, codec: Codec<A>, input: Reader): A => {
  const reader = new Reader(bytesOf((writer) => translate(input, writer)))
  reader.breaches = input.breaches
  const value = codec.decode(reader)
  input.breaches = reader.breaches
  return reader.remaining === 0 ? value : reader.fail(`${reader.remaining} bytes too many`)
}

/** Turns any error into a `CodecError`, also one that a default throws, or a stack overflow by endless nesting. */
export const codecErrorOf = (error: unknown, { offset }: Reader): CodecError =>
  error instanceof CodecError
    ? error
    : new CodecError({ reason: error instanceof Refusal ? refusalOf(error) : String(error), offset })
