/**
 * Reads values of a codec from bytes that another Schema wrote.
 *
 * @internal
 */
import * as Result from "effect/Result"
import type { Codec } from "../../../../../network/Codec.js"
import { CodecError, Reader } from "../../../../../network/Codec.js"
import { bytesOf } from "../../../../../network/codec/bytes.js"
import { classNotesOf } from "../../../../../network/codec/conformance/classValues.js"
import * as description from "../../../../../network/codec/description/description.js"
import { noDefaults } from "../../../../../network/codec/schema/defaults.js"
import { has } from "../../../../../network/codec/translation/relation.js"
import { relate } from "../../../../../network/codec/translation/translation.js"
import * as SchemaChange from "../../../../../network/SchemaChange.js"
import { Unreadable } from "../batch.js"
import { readerUnder } from "./otherLayout.js"

/** Returns null for a codec that was written by hand and has no format. */
export const describe = <A>(codec: Codec<A>): string | null =>
  SchemaChange.isDescribed(codec) ? JSON.stringify({ ...SchemaChange.describe(codec), ...classNotesOf(codec) }) : null

/** Whether equal bytes mean equal values. A codec without a description reads all bytes as its own. */
export const isSameMeaning = <A>(written: string, codec: Codec<A>): boolean =>
  isSameDescription(written, describe(codec))

/** Whether two descriptions mean the same. One may say more than the other, or be missing. */
export const isSameDescription = (a: string | null, b: string | null): boolean =>
  a === null || b === null || a === b || description.isSame(parsed(a), parsed(b))

/** Its content is checked when a value is read under it. */
const parsed = (text: string) => JSON.parse(text) as SchemaChange.Description

/** Returns why the codec does not accept every value of the written Schema, as sentences. */
export const unsafety = <A>(written: string, codec: Codec<A>): string | undefined => {
  const change = SchemaChange.isDescribed(codec) ? SchemaChange.check(written, codec) : undefined
  return change?._tag === "Unsafe" ? change.differences.map(({ message }) => message).join("\n") : undefined
}

/**
 * Returns a codec that reads values of the Schema `written`. This is `codec` itself if it needs no conversion.
 * `isOlder` means that parts which the codec lacks were removed and are skipped. Otherwise a value with such parts is
 * refused.
 */
export const readerOf = <A>(
  what: "command" | "result" | "state",
  written: string | null,
  codec: Codec<A>,
  isOlder: boolean
): Codec<A> => {
  if (written === null || !SchemaChange.isDescribed(codec)) return codec
  try {
    return readerUnder(written, codec, { lossless: !isOlder }, what)
  } catch (error) {
    throw new CodecError({ reason: `the description of their Schemas cannot be read: ${String(error)}`, offset: -1 })
  }
}

/** Returns which part of the codec's Schema is missing in the written one, as a sentence. */
export const lacking = <A>(written: string, codec: Codec<A>): string | undefined => {
  if (!SchemaChange.isDescribed(codec)) return undefined
  const change = SchemaChange.check(written, codec)
  const first = change._tag === "Safe" ? change.filled[0] : undefined
  return first && `${first.path} was removed by the Schemas that wrote it`
}

/** Whether the codec fills or removes parts of the values that were written under another Schema. */
export const isConverted = <A>(written: string | null, codec: Codec<A>): boolean => {
  if (written === null || !SchemaChange.isDescribed(codec) || isSameMeaning(written, codec)) return false
  const change = SchemaChange.check(written, codec)
  return change._tag === "Safe" && change.filled.length + change.skipped.length > 0
}

/** Returns how to write a value under a later Schema, if that Schema fills in defaults and loses nothing. */
export const fillerOf = (written: string, later: string): ((value: Reader) => Uint8Array) | undefined => {
  const change = SchemaChange.check(written, later)
  if (change._tag !== "Safe" || change.filled.length === 0 || change.skipped.length > 0) return undefined
  const [from, to] = [written, later].map((text) => Result.getOrThrow(description.read(text))) // `check` has read them
  const { run } = relate(from!, to!, { defaults: noDefaults })
  return (value) => bytesOf((writer) => run(value, writer))
}

/** Whether no value of the written Schema is one of the codec. False if one of them has no description. */
export const isForeign = <A>(written: string | null, codec: Codec<A>): boolean => {
  const own = describe(codec)
  if (written === null || own === null) return false
  const [before, after] = [description.read(written), description.read(own)]
  if (Result.isFailure(before) || Result.isFailure(after)) return false
  return relate(before.success, after.success, { defaults: noDefaults }).isForeign
}

/** Whether the codec can read the bytes of the other Schema without a conversion, or the other way round. */
export const isSameLayout = <A>(codec: Codec<A>, theirs: string | null): boolean => {
  if (theirs === null || !SchemaChange.isDescribed(codec)) return true
  const isDirect = (translator: ReturnType<typeof SchemaChange.translator>) =>
    Result.isSuccess(translator) && translator.success === undefined
  return isDirect(SchemaChange.translator(theirs, codec)) || isDirect(SchemaChange.translator(codec, theirs))
}

/**
 * Returns a function that says which part of a value would be lost under another Schema. `undefined` if no value loses
 * anything.
 */
export const lossOf = <A>(
  codec: Codec<A>,
  theirs: string | null
): ((value: Reader) => string | undefined) | undefined => {
  if (theirs === null || !SchemaChange.isDescribed(codec)) return undefined
  const loss = SchemaChange.loss(codec, theirs)
  return loss && ((value) => loss(value)?.message.replace(/\.$/, ""))
}

/**
 * Returns the codec of results that other nodes may have computed. A result that the Schema of this node cannot express
 * becomes an `Unreadable`. Only the call that waits for this result fails.
 */
export const resultReaderOf = <R>(written: string | null, codec: Codec<R>): Codec<R> => {
  const reader = readerOf("result", written, codec, true)
  const sliceOf = reader === codec || written === null ? undefined : slicing(written)
  if (sliceOf === undefined) return reader
  return {
    encode: codec.encode,
    decode: (input) => {
      const bytes = sliceOf(input)
      try {
        return reader.decode(new Reader(bytes))
      } catch (error) {
        if (!(error instanceof CodecError)) throw error
        return new Unreadable(error.reason) as R // `resultsCodec` accepts a `Thrown` in the place of any result
      }
    }
  }
}

/**
 * Returns a function that skips one value and returns its bytes. `undefined` if the codec of a part has no description.
 */
const slicing = (written: string): ((input: Reader) => Uint8Array) | undefined => {
  const of = Result.getOrThrow(description.read(written)) // `readerOf` read it
  const copy = relate(of, of, { defaults: noDefaults })
  return has(copy, ["refused"]) ? undefined : (input) => bytesOf((writer) => copy.run(input, writer))
}
