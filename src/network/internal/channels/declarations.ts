/**
 * How nodes tell each other what the bytes of a codec mean, and how a node reads bytes with another meaning. The
 * declaration of a codec of `Codec.fromSchema`, or of one with a `format`, is its description
 * (`SchemaChange.describe`). Other codecs have their own declaration or none.
 */
import * as Result from "effect/Result"
import { createHash } from "node:crypto"
import type { Reader } from "../../Bytes.js"
import { CodecError } from "../../Bytes.js"
import type { Codec } from "../../Codec.js"
import { derivations } from "../../codec/derivations.js"
import { read as readDescription, withoutDetail } from "../../codec/description/description.js"
import * as SchemaChange from "../../SchemaChange.js"

/** A longer declaration is sent as its hash. Peers can compare the hash but cannot translate by it. */
export const maxDeclarationLength = 256 * 1024
const hashed = "sha256:"

const described = new WeakMap<object, string>()

/** `undefined` for a codec that does not declare the meaning of its bytes. */
export const declarationOf = <A>(codec: Codec<A>): string | undefined => {
  if (codec.declaration !== undefined) return codec.declaration
  if (!SchemaChange.isDescribed(codec)) return undefined
  const key = derivations.get(codec)?.ast ?? codec
  const known = described.get(key)
  if (known !== undefined) return known
  const declaration = JSON.stringify(SchemaChange.describe(codec))
  described.set(key, declaration)
  return declaration
}

/**
 * The form of a declaration that has at most `most` characters. The details are left out first, because peers can
 * still translate by the rest.
 */
export const shortened = (declaration: string, most: number): string => {
  const limit = Math.min(most, maxDeclarationLength)
  const text = declaration.length <= limit ? declaration : withoutDetail(declaration)
  return text.length <= limit ? text : hashed + createHash("sha256").update(text).digest("hex")
}

const isSame = (told: string, own: string): boolean =>
  told === own || told === (told.startsWith(hashed) ? shortened(own, 0) : withoutDetail(own))

/** Reads a value that was written in another form. */
export type Read<A> = (reader: Reader) => A

/** The number of translators that a codec keeps. Each translates for the peers of one release, and is built once. */
const mostKept = 8
const kept = new WeakMap<object, Map<string, Read<unknown>>>()

/**
 * Returns how to read what a peer wrote under its declaration. Returns `undefined` if the codec itself can read it:
 * both mean the same, or one has no declaration. Throws `CodecError` if no value would keep its meaning.
 */
export const translatorOf = <A>(codec: Codec<A>, told: string | undefined): Read<A> | undefined => {
  const own = declarationOf(codec)
  if (told === undefined || own === undefined || isSame(told, own)) return undefined
  if (told.startsWith(hashed)) fail("the Schemas differ, and the sender's is too long to be compared by its fields")
  const read = codec.declaration === undefined
    ? bySchema(codec, told)
    : codec.under?.(told) ??
      fail("the sender uses another format, and the receiver's codec has no `under` that could read it")
  return read === codec.decode ? undefined : read
}

/**
 * Returns a codec for values that contain values of another codec, and otherwise only constant bytes. `wrap` creates it
 * from the codec or from a translator, so both have the same declaration.
 */
export const around = <A, B>(
  inner: Codec<A>,
  wrap: (inner: Pick<Codec<A>, "encode" | "decode">) => Codec<B>
): Codec<B> => {
  const codec = wrap(inner)
  const declaration = declarationOf(inner)
  if (declaration === undefined) return codec
  return {
    ...codec,
    declaration,
    under: (told) => {
      const decode = translatorOf(inner, told)
      return decode === undefined ? codec.decode : wrap({ encode: inner.encode, decode }).decode
    }
  }
}

const bySchema = <A>(codec: Codec<A>, told: string): Read<A> => {
  const translators = kept.get(codec) ?? new Map<string, Read<unknown>>()
  kept.set(codec, translators)
  const read = translators.get(told) as Read<A> | undefined ?? translate(codec, told) // it was created for this codec
  translators.delete(told)
  translators.set(told, read)
  if (translators.size > mostKept) translators.delete(translators.keys().next().value!)
  return read
}

/** This takes less than a second. A thousand classes of messages take half of it. */
const mostLooks = 150_000

const translate = <A>(codec: Codec<A>, told: string): Read<A> => {
  try {
    const description = readDescription(told, mostLooks)
    if (Result.isFailure(description)) {
      fail(`the description of the sender's Schema cannot be read: ${description.failure}`)
    }
    return Result.getOrElse(SchemaChange.decoder(told, codec), ({ differences }) => fail(sayAll(differences)))
  } catch (error) {
    // the text is not a description, or its nesting exceeds the stack
    throw error instanceof CodecError ? error : new CodecError({ reason: String(error), offset: -1 })
  }
}

const fail = (reason: string): never => {
  throw new CodecError({ reason, offset: -1 })
}

/** The number of names in a sentence. Further names are counted. */
const mostNamed = 3

const sayAll = (differences: ReadonlyArray<SchemaChange.Difference>): string => {
  const named = differences.slice(0, mostNamed).map(({ after, before, path }) =>
    `${path === "" ? "the message" : path}: the sender writes ${before}, and the receiver expects ${after}`
  )
  return differences.length <= mostNamed
    ? named.join("; ")
    : `${named.join("; ")}; and ${differences.length - mostNamed} more`
}
