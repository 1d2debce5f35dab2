/**
 * Changes of a Schema whose values are stored. A description says what the bytes of `Codec.fromSchema` mean. `check`
 * compares it with the next Schema, for a test in CI. `decoder` reads old bytes as values of the new Schema.
 *
 * The rules are those of Avro: fields are matched by name, members of a union by tag, and literals by value.
 *
 * @example
 * ```ts
 * import { Schema } from "effect"
 * import { SchemaChange } from "synod"
 *
 * const before = Schema.Struct({ amount: Schema.Int })
 * const after = Schema.Struct({ amount: Schema.Int, note: Schema.optional(Schema.String) })
 * const change = SchemaChange.check(before, after) // { _tag: "Safe", ... }
 * ```
 *
 * @since 0.2.0
 */
import * as Data from "effect/Data"
import * as Result from "effect/Result"
import type * as Schema from "effect/Schema"
import { type Reader, Writer } from "./Bytes.js"
import type { Codec } from "./Codec.js"
import { fromSchema } from "./Codec.js"
import * as composition from "./codec/description/composition.js"
import type * as description from "./codec/description/description.js"
import { describeEdited, editedSideOf, readEdited } from "./codec/translation/declared.js"
import { type Difference, differenceOf, isUnsafe, refusalOf } from "./codec/translation/differences.js"
import { type Finding, findingsOf, has, pathOf, Refusal, some } from "./codec/translation/relation.js"
import { codecErrorOf, isSameSide, relateSides, runOf, translatedBy } from "./codec/translation/sides.js"

/**
 * Describes what the bytes of a codec mean. It is plain JSON, so store it with `JSON.stringify`. Two descriptions with
 * the same fingerprint read all bytes in the same way.
 *
 * @since 0.2.0
 * @category models
 */
export interface Description extends description.Description {}

/**
 * A Schema or a codec. The codec must come from `Codec.fromSchema`, have a `format`, or be a combinator of `Codec` with
 * such a part.
 *
 * @since 0.2.0
 * @category models
 */
export type Shape<A, I> = Schema.Codec<A, I> | Codec<A>

/** @since 0.2.0 */
export type { Difference } from "./codec/translation/differences.js"

/**
 * The result of `check`.
 *
 * - `Safe`: all old values can be read, and keep their meaning. `filled` are new fields, which are absent from old
 *   values or have their default. `skipped` are removed fields. `widened` are types that accept more than before.
 * - `Unsafe`: some old values would be refused.
 *
 * @since 0.2.0
 * @category models
 */
export type Verdict =
  | {
    readonly _tag: "Safe"
    /**
     * Whether `Codec.fromSchema` of the new Schema reads the old bytes as they are. Otherwise only `decoder` reads
     * them.
     */
    readonly isSameLayout: boolean
    readonly filled: ReadonlyArray<Difference>
    readonly skipped: ReadonlyArray<Difference>
    readonly widened: ReadonlyArray<Difference>
  }
  | { readonly _tag: "Unsafe"; readonly differences: ReadonlyArray<Difference> }

/**
 * No old value can be read with the new Schema and keep its meaning.
 *
 * @since 0.2.0
 * @category errors
 */
export class IncompatibleSchema extends Data.TaggedError("IncompatibleSchema")<{
  readonly differences: ReadonlyArray<Difference>
}> {
  override get message(): string {
    return this.differences.map(({ message }) => message).join("\n")
  }
}

/**
 * A stored description is invalid, or a codec has no description.
 *
 * @since 0.2.0
 * @category errors
 */
export class InvalidDescription extends Data.TaggedError("InvalidDescription")<{ readonly reason: string }> {
  override get message(): string {
    return `not the description of a Schema: ${this.reason}`
  }
}

/**
 * Describes what the bytes of a Schema's codec mean. Throws `InvalidDescription` for a codec that was written by hand
 * and has no `format`.
 *
 * @example
 * ```ts
 * import { Schema } from "effect"
 * import { SchemaChange } from "synod"
 *
 * const order = Schema.Struct({ id: Schema.Int })
 * const stored = JSON.stringify(SchemaChange.describe(order)) // for `check` and `decoder`
 * ```
 *
 * @since 0.2.0
 * @category constructors
 */
export const describe = <A, I>(shape: Shape<A, I>): Description => describeEdited(derive(shape))

/**
 * Whether a codec has a description: it or one of its parts was derived from a Schema, or has a `format`.
 *
 * @since 0.2.0
 * @category guards
 */
export const isDescribed = <A>(codec: Codec<A>): boolean => composition.isDescribed(codec)

/**
 * Returns whether values written with `before` keep their meaning when they are read with `after`. Each of them is a
 * Schema, a codec, or a description as JSON text or as the parsed value. Throws `InvalidDescription` for anything else.
 *
 * @example
 * ```ts
 * import { Schema } from "effect"
 * import { SchemaChange } from "synod"
 *
 * const verdict = SchemaChange.check(Schema.Struct({ id: Schema.Int }), Schema.Struct({ id: Schema.String }))
 * if (verdict._tag === "Unsafe") console.log(verdict.differences.map(({ message }) => message))
 * ```
 *
 * @since 0.2.0
 * @category checks
 */
export const check = <A, I, B, J>(
  before: Shape<A, I> | Description | string,
  after: Shape<B, J> | Description | string
): Verdict => {
  const relation = relateSides(sideOf(before), sideOf(after), { isDry: true })
  const found = findingsOf(relation)
  const unsafe = found.filter(isUnsafe).map(differenceOf)
  if (unsafe.length > 0) {
    const messages = unsafe.map(({ message }) => message)
    return { _tag: "Unsafe", differences: unsafe.filter(({ message }, i) => messages.indexOf(message) === i) }
  }
  const of = (...changes: ReadonlyArray<Finding["change"]>) =>
    found.filter(({ change }) => changes.includes(change)).map(differenceOf)
  const isSameLayout = !some(relation, ({ isDirect }) => !isDirect)
  return { _tag: "Safe", isSameLayout, filled: of("filled", "absent"), skipped: of("skipped"), widened: of("widened") }
}

/**
 * How a value is read that contains more than the new Schema, such as a removed field. By default this part is skipped.
 * With `lossless`, the value is refused with a `CodecError`, unless the part is `undefined` or has its default.
 *
 * @since 0.2.0
 * @category models
 */
export interface ReadOptions {
  readonly lossless?: boolean | undefined
}

/**
 * Returns a decoder that reads bytes written with `written` as values of `shape`. Create it once and use it often. If
 * the layout has not changed, it is the decoder of the codec itself.
 *
 * Throws `IncompatibleSchema` if no value could be read, and `InvalidDescription` if `written` is not a valid
 * description. The decoder throws a `CodecError` for a single value that the new Schema does not allow, such as a
 * removed member of a union, or a number beyond a new limit.
 *
 * @example
 * ```ts
 * import { Result, Schema } from "effect"
 * import { Codec, SchemaChange } from "synod"
 *
 * const before = Schema.Struct({ amount: Schema.Int })
 * const after = Schema.Struct({ amount: Schema.Int, note: Schema.optional(Schema.String) })
 * const stored = Codec.encodeSync(Codec.fromSchema(before), { amount: 3 })
 *
 * const decode = Result.getOrThrow(SchemaChange.decoder(SchemaChange.describe(before), after))
 * decode(new Codec.Reader(stored)) // { amount: 3 }
 * ```
 *
 * @since 0.2.0
 * @category decoding
 */
export const decoder = <A, I>(
  written: Description | string,
  shape: Shape<A, I>,
  options?: ReadOptions
): Result.Result<Codec<A>["decode"], IncompatibleSchema> => {
  const codec = "ast" in shape ? fromSchema(shape) : shape
  return Result.map(
    resolve(sideOf(written), derive(codec), options),
    (translate) => translate === undefined ? codec.decode : (input) => translatedBy(translate, codec, input)
  )
}

/**
 * Reads a value in one layout, and writes it in another.
 *
 * @since 0.2.0
 * @category models
 */
export type Translate = (input: Reader, output: Writer) => void

/**
 * Returns a function that converts bytes from one layout to another, or `undefined` if the bytes are the same. Each
 * side is a Schema, a codec or a description. Throws the errors of `decoder`.
 *
 * @example
 * ```ts
 * import { Result, Schema } from "effect"
 * import { Codec, SchemaChange } from "synod"
 *
 * const before = Schema.Struct({ id: Schema.Int, note: Schema.String })
 * const after = Schema.Struct({ id: Schema.Int })
 * const translate = Result.getOrThrow(SchemaChange.translator(before, after))
 *
 * // rewrites a stored value in the new layout, without decoding it
 * export const migrate = (stored: Uint8Array): Uint8Array => {
 *   if (translate === undefined) return stored
 *   const writer = new Codec.Writer()
 *   translate(new Codec.Reader(stored), writer)
 *   return writer.finish()
 * }
 * ```
 *
 * @since 0.2.0
 * @category decoding
 */
export const translator = <A, I, B, J>(
  written: Shape<A, I> | Description | string,
  reader: Shape<B, J> | Description | string,
  options?: ReadOptions
): Result.Result<Translate | undefined, IncompatibleSchema> => resolve(sideOf(written), sideOf(reader), options)

/**
 * Returns a function that finds what a value would lose at a reader with another Schema. Use it to send messages to
 * nodes of another version. The function reads a value in the layout of `own`, and returns the first difference, or
 * `undefined` if the reader's `decoder` accepts the value without a loss. Returns `undefined` instead of a function if
 * no value can lose anything.
 *
 * @example
 * ```ts
 * import { Schema } from "effect"
 * import { Codec, SchemaChange } from "synod"
 *
 * const [own, peer] = [Schema.Struct({ id: Schema.Int, note: Schema.String }), Schema.Struct({ id: Schema.Int })]
 * const lossOf = SchemaChange.loss(own, peer)
 * const bytes = Codec.encodeSync(Codec.fromSchema(own), { id: 1, note: "new" })
 * lossOf?.(new Codec.Reader(bytes)) // the difference at "note"
 * ```
 *
 * @since 0.2.0
 * @category checks
 */
export const loss = <A, I, B, J>(
  own: Shape<A, I> | Description | string,
  theirs: Shape<B, J> | Description | string
): ((input: Reader) => Difference | undefined) | undefined => {
  const [from, to] = [sideOf(own), sideOf(theirs)]
  if (isSameSide(from, to)) return undefined
  const relation = relateSides(from, to, { lossless: true })
  if (!has(relation, ["skipped", "narrowed", "removed", "refused"])) return undefined
  const output = new Writer()
  return (input) => {
    output.reset()
    try {
      relation.run(input, output)
      return undefined
    } catch (error) {
      if (!(error instanceof Refusal)) throw codecErrorOf(error, input)
      const { after, before } = error
      return { path: pathOf(error), before, after, message: `${refusalOf(error)}.` }
    }
  }
}

/** Returns `undefined` if the bytes stay the same. */
const resolve = (
  written: description.Side,
  reader: description.Side,
  options: ReadOptions = {}
): Result.Result<Translate | undefined, IncompatibleSchema> => {
  if (isSameSide(written, reader)) return Result.succeed(undefined)
  const relation = relateSides(written, reader, { lossless: options.lossless })
  const refused = findingsOf(relation, true).filter(({ change }) => change === "refused")
  if (refused.length > 0) return Result.fail(new IncompatibleSchema({ differences: refused.map(differenceOf) }))
  return Result.succeed(runOf(relation))
}

const derive = <A, I>(shape: Shape<A, I>): description.Side => {
  if (!("ast" in shape || "encode" in shape)) {
    throw new InvalidDescription({ reason: "expected a Schema or a codec; the class of a message has its `schema`" })
  }
  const codec: Codec<A> = "ast" in shape ? fromSchema(shape) : shape
  if (isDescribed(codec)) return editedSideOf(codec)
  throw new InvalidDescription({ reason: "a codec written by hand needs a format, which names its layout and version" })
}

const sideOf = <A, I>(side: Shape<A, I> | Description | string): description.Side =>
  typeof side !== "string" && ("ast" in side || "encode" in side)
    ? derive(side)
    : Result.getOrThrowWith(readEdited(side), (reason) => new InvalidDescription({ reason }))
