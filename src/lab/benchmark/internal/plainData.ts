/**
 * A codec for plain data without a Schema. JSON would lose sets, maps and `undefined`, and the length of V8's encoding
 * depends on how the engine holds a number.
 */
import { type Codec, CodecError, type Reader, type Writer } from "../../../network/Codec.js"

const constants: ReadonlyArray<unknown> = [undefined, null, false, true]
const tags = { number: 4, bigint: 5, string: 6, bytes: 7, array: 8, set: 9, map: 10, object: 11 }

const encode = (value: unknown, writer: Writer): void => {
  const tagged = (tag: number): Writer => {
    writer.varint(tag)
    return writer
  }
  const list = (tag: number, items: ReadonlyArray<unknown>): void => {
    tagged(tag).varint(items.length)
    for (const item of items) encode(item, writer)
  }

  if (constants.includes(value)) return writer.varint(constants.indexOf(value))
  if (typeof value === "number") return tagged(tags.number).number(value)
  if (typeof value === "bigint") return tagged(tags.bigint).bigint(value)
  if (typeof value === "string") return tagged(tags.string).string(value)
  if (value instanceof Uint8Array) return tagged(tags.bytes).blob(value)
  if (Array.isArray(value)) return list(tags.array, value)
  if (value instanceof Set) return list(tags.set, [...value])
  if (value instanceof Map) return list(tags.map, [...value].flat())
  const prototype: object | null = Object.getPrototypeOf(value)
  if (prototype !== null && prototype !== Object.prototype) {
    const reason = `a ${prototype.constructor.name} is no plain data: give the benchmark \`codecs\``
    throw new CodecError({ reason, offset: -1 })
  }
  list(tags.object, Object.entries(value as object).flat())
}

const decode = (reader: Reader): unknown => {
  const list = () => Array.from({ length: reader.count() }, () => decode(reader))
  const pairs = () => list().flatMap((item, i, all) => i % 2 === 0 ? [[item, all[i + 1]] as const] : [])

  const tag = reader.varint()
  if (tag < constants.length) return constants[tag]
  if (tag === tags.number) return reader.number()
  if (tag === tags.bigint) return reader.bigint()
  if (tag === tags.string) return reader.string()
  if (tag === tags.bytes) return Uint8Array.from(reader.blob())
  if (tag === tags.array) return list()
  if (tag === tags.set) return new Set(list())
  if (tag === tags.map) return new Map(pairs())
  return tag === tags.object ? Object.fromEntries(pairs()) : reader.fail(`unknown tag ${tag}`)
}

export const plainData: Codec<unknown> = { encode, decode }
