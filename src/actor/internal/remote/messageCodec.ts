/**
 * Encodes and decodes messages and answers with the Schemas of the message classes. The sender uses the class of the
 * message. The receiver looks for the tag among the classes of the actor, so bytes from the network can only create
 * messages that a handler expects.
 */
import * as Schema from "effect/Schema"
import { fingerprint } from "../../../core/Canonical.js"
import * as Codec from "../../../network/Codec.js"
import { CodecError } from "../../../network/Codec.js"
import { tagOf, untyped } from "../../../network/codec/tree/Schemas.js"
import { around, declarationOf, shortened, translatorOf } from "../../../network/internal/channels/declarations.js"
import type { Definition, Tagged } from "../types.js"
import type { Frame, Of } from "./frames.js"

/** The codecs of one message class and its answers. */
interface ClassCodecs {
  readonly message: Codec.Codec<unknown>
  readonly success: Codec.Codec<unknown>
  readonly failure: Codec.Codec<unknown>
  readonly schema: ClassSchema
}

/**
 * The description of how a node encodes a message class and its answers. Equal `of` numbers mean equal descriptions. A
 * part without a Schema is empty.
 */
export interface ClassSchema extends Readonly<Record<Part, string>> {
  readonly of: number
}
type Part = "message" | "success" | "failure"

/**
 * The description that the sender used, by number. `schema` looks it up; this is needed only if the number differs
 * from that of the receiver's class.
 */
export interface SenderSchema {
  readonly as: number
  readonly schema: () => ClassSchema
}

/** An encoded message. It also represents a message that was never decoded in a dead letter. */
export interface Written extends Tagged {
  readonly bytes: Uint8Array
}

export type AnyClass = Definition["messages"][number]

const byClass = new WeakMap<object, ClassCodecs>()

const codecsOf = (Class: object): ClassCodecs => {
  const known = byClass.get(Class)
  if (known !== undefined) return known
  const codecs = {
    message: messageCodec(Class),
    success: codecOf(Reflect.get(Class, "success")),
    failure: codecOf(Reflect.get(Class, "failure"))
  }
  const found = { ...codecs, schema: describeClass(codecs) }
  byClass.set(Class, found)
  return found
}

/**
 * A message that this node passes on without decoding it. Its answer or failure is a `Uint8Array`. `schema` describes
 * the sender's class until the answer has arrived, and then the class that has encoded the answer.
 */
export class Sealed implements Written {
  constructor(readonly _tag: string, readonly bytes: Uint8Array, public schema: ClassSchema) {}
}

/** A `Sealed` that a router passes on. It waits for credit, as the messages of this node do. */
export class Routed extends Sealed {}

/** The maximum length of a declaration, in characters; see `shortened`. */
export const longestDeclaration = 65_536

const describeClass = (codecs: Readonly<Record<Part, Codec.Codec<unknown>>>): ClassSchema => {
  const declared = (part: Part) => shortened(declarationOf(codecs[part]) ?? "", longestDeclaration)
  const parts = { message: declared("message"), success: declared("success"), failure: declared("failure") }
  return { of: Number.parseInt(fingerprint(parts).slice(0, 13), 16), ...parts } // 52 bits: a safe integer
}

/**
 * Returns the codec of a message class. A class made by `Schema.TaggedClass` is its own Schema; one made by
 * `Actor.Message` contains the Schema of its fields.
 */
const messageCodec = (Class: object): Codec.Codec<unknown> => {
  if (Schema.isSchema(Class)) return codecOf(Class)
  // `Actor.Message` creates such classes; any other class has no Schema, and its codec throws first
  const Message = Class as new(fields: unknown) => Tagged
  return around(codecOf(Reflect.get(Class, "schema")), (fields) => ({
    encode: fields.encode,
    decode: (reader) => new Message(fields.decode(reader))
  }))
}

const codecOf = (schema: unknown): Codec.Codec<unknown> =>
  // decoding a ref requires a system, which `reading` provides
  Schema.isSchema(schema) ? Codec.fromSchema(untyped(schema)) : noCodec

const refuse = (): never => {
  throw new Codec.CodecError({ reason: "a class without a Schema has no encoding", offset: -1 })
}
const noCodec: Codec.Codec<unknown> = { encode: refuse, decode: refuse }

const raw: Codec.Codec<unknown> = { encode: (bytes, writer) => writer.raw(bytes as Uint8Array), decode: refuse }
byClass.set(Sealed, {
  message: { encode: (message, writer) => raw.encode((message as Sealed).bytes, writer), decode: refuse },
  success: raw,
  failure: raw,
  schema: { of: 0, message: "", success: "", failure: "" }
})
byClass.set(Routed, byClass.get(Sealed)!)

/** Whether the sender has encoded a message with another class than this one. */
export const isForeign = (Class: AnyClass | undefined, senderSchema: SenderSchema): boolean =>
  Class === undefined || codecsOf(Class).schema.of !== senderSchema.as

/** A writer that is reused, because a new one costs more than the encoding of a small message. */
let spare: Codec.Writer | undefined
const largestSpare = 65_536

export const encode = <A>(codec: Codec.Codec<A>, value: A): Uint8Array => {
  const writer = spare ?? new Codec.Writer()
  spare = undefined // the code of a Schema may send messages too
  codec.encode(value, writer)
  const bytes = writer.finish()
  writer.reset()
  if (writer.bytes.length <= largestSpare) spare = writer
  return bytes
}

/** Returns the codec of a message. It throws `CodecError` if the class has no Schema. */
export const codecFor = (message: Tagged): Codec.Codec<unknown> => codecsOf(message.constructor).message

/** Encodes a message. Throws like `codecFor`. */
export const write = (message: Tagged): Written => ({ _tag: message._tag, bytes: encode(codecFor(message), message) })

/** Returns the class of an actor that has this tag. */
export const classOf = (classes: ReadonlyArray<AnyClass>, tag: string): AnyClass | undefined =>
  classes.find((candidate) => tagOf(candidate) === tag)

/**
 * Decodes a message from a range of bytes. Throws `CodecError` if the actor has no class for it, if the bytes are
 * invalid, or if its class does not accept the sender's encoding. Without `senderSchema`, the same class wrote it.
 */
export const read = (
  Class: AnyClass | undefined,
  { _tag, bytes }: Written,
  senderSchema: SenderSchema | undefined,
  start: number,
  end: number
): Tagged => {
  if (Class === undefined) throw new Codec.CodecError({ reason: `no handler for ${_tag}`, offset: 0 })
  return readAs(Class, "message", bytes, senderSchema, start, end) as Tagged // it is a message class
}

const readAs = (
  Class: AnyClass | Tagged["constructor"],
  part: Part,
  bytes: Uint8Array,
  senderSchema: SenderSchema | undefined,
  start = 0,
  end = bytes.length
): unknown => {
  const found = codecsOf(Class)
  const codec = found[part]
  if (senderSchema === undefined || senderSchema.as === found.schema.of) {
    return Codec.decodeSync(codec, bytes, start, end)
  }
  try {
    const decode = translatorOf(codec, senderSchema.schema()[part]) ?? codec.decode
    return Codec.decodeSync({ encode: codec.encode, decode }, bytes, start, end)
  } catch (error) {
    if (!(error instanceof Codec.CodecError)) throw error
    const what = part === "message" ? "" : `, ${part}`
    throw new Codec.CodecError({ ...error, reason: `${String(tagOf(Class))}${what}: ${error.reason}` })
  }
}

/** Returns how this node encodes a message and its answers. */
export const schemaOf = (message: Tagged): ClassSchema =>
  message instanceof Sealed ? message.schema : codecsOf(message.constructor).schema

/** Encodes an answer. Throws `CodecError` if the class of the request does not allow it. */
export const writeAnswer = (request: Tagged, part: "success" | "failure", value: unknown): Uint8Array =>
  encode(codecsOf(request.constructor)[part], value)

/** Decodes an answer. Throws `CodecError` under the same conditions as `read`. */
export const readAnswer = (
  request: Tagged,
  part: "success" | "failure",
  bytes: Uint8Array,
  senderSchema: SenderSchema | undefined
): unknown => {
  if (!(request instanceof Sealed)) return readAs(request.constructor, part, bytes, senderSchema)
  if (senderSchema !== undefined) request.schema = senderSchema.schema()
  return bytes
}

// Descriptions of message encodings, for nodes with different versions of a message class:
//
// ```
// sender -> Meaning    once per session: a number, and the declarations of a class and its answers
//        -> Meant      a frame with an encoded message of this class, and the number
//        <- Unknown    the Meaning was lost and must be sent again
// ```
//
// The number is a hash of the declarations. If the receiver's own class has the same number, it needs no Meaning and
// uses its own codec. An answer is sent as `SenderSchema` only if the two classes differ.

/** The maximum number of descriptions that are stored for one node. The oldest is removed first. */
const maxSchemas = 1_024

export class MessageSchemas {
  /** The numbers of the descriptions that were sent to the other side. */
  private readonly told = new Set<number>()
  private readonly learned = new Map<number, ClassSchema>()

  constructor(private readonly send: (frame: Frame) => void) {}

  /** Sends the description of a message's class, unless the other side has it. Returns its number. */
  introduce(message: Tagged): number {
    const schema = schemaOf(message)
    if (!this.told.has(schema.of)) {
      this.told.add(schema.of)
      this.send({ _tag: "Meaning", ...schema })
    }
    return schema.of
  }

  learn({ failure, message, of, success }: Of<"Meaning">): void {
    if (Math.max(failure.length, message.length, success.length) > longestDeclaration) return
    this.learned.set(of, { of, message, success, failure })
    if (this.learned.size > maxSchemas) this.learned.delete(this.learned.keys().next().value!)
  }

  repeat(of: number): void {
    this.told.delete(of)
  }

  senderSchema(as: number): SenderSchema {
    return {
      as,
      schema: () => {
        const schema = this.learned.get(as)
        if (schema !== undefined) return schema
        this.send({ _tag: "Unknown", of: as })
        throw new CodecError({ reason: "the sender uses a different Schema, whose description was lost", offset: -1 })
      }
    }
  }

  /** Forgets all descriptions when the session ends. */
  lose(): void {
    this.told.clear()
    this.learned.clear()
  }
}
