/**
 * The codec of a `PersistentMap`: its size, and then each key with its value. It encodes and decodes in steps, so that
 * a large map does not block the process.
 *
 * @internal
 */
import type { Digest } from "../../../core/Canonical.js"
import { PersistentMap } from "../../../core/PersistentMap.js"
import { Writer } from "../bytes.js"
import type { Codec } from "../types.js"
import type { Values } from "./mapEntries.js"
import { pagedMap } from "./mapPages.js"
import { condensedMap } from "./mapShortForm.js"

/** A pause costs more than a small entry. */
const entriesOfStep = 32
const bytesOfStep = 65_536

/**
 * A long value is digested in parts, which gives the same digest. V8 compiles one long loop before it has seen its end,
 * and then leaves the compiled code at the end of each value.
 */
const digestedBytes = 1_024

/** Returns the codec of maps whose values have the codec `value`. */
export const mapCodec = <V>(
  value: Codec<V>
):
  & Codec<PersistentMap<V>>
  & Required<Pick<Codec<PersistentMap<V>>, "condense" | "decodeSteps" | "digest" | "paged" | "steps">>
  & { readonly values: Values<V> } =>
{
  const scratch = new Writer()
  const add = (one: V, into: Digest): void => {
    if (value.digest !== undefined) {
      for (const _ of value.digest(one, into)) continue
      return
    }
    scratch.reset()
    value.encode(one, scratch)
    const { bytes, length } = scratch
    into.int(length)
    for (let at = 0; at < length; at += digestedBytes) into.part(bytes, at, Math.min(length, at + digestedBytes))
  }
  const values: Values<V> = { codec: value, add, age: 0 }
  return {
    encode: (map, writer) => {
      writer.varint(map.size)
      for (const [key, one] of map) {
        writer.string(key)
        value.encode(one, writer)
      }
    },
    *steps(map, writer) {
      writer.varint(map.size)
      let left = entriesOfStep
      let start = writer.length
      for (const [key, one] of map) {
        writer.string(key)
        if (value.steps !== undefined) yield* value.steps(one, writer)
        else value.encode(one, writer)
        if (--left > 0 && writer.length - start < bytesOfStep) continue
        left = entriesOfStep
        yield
        start = writer.length // it can be reset during a pause
      }
    },
    decode: (reader) => {
      const map = PersistentMap.draft(PersistentMap.empty<V>())
      for (let count = reader.count(); count > 0; count--) map.set(reader.string(), value.decode(reader))
      return map.finish()
    },
    *decodeSteps(reader) {
      const map = PersistentMap.draft(PersistentMap.empty<V>())
      let left = entriesOfStep
      let start = reader.offset
      for (let count = reader.count(); count > 0; count--) {
        const key = reader.string()
        map.set(key, value.decodeSteps === undefined ? value.decode(reader) : yield* value.decodeSteps(reader))
        if (--left > 0 && reader.offset - start < bytesOfStep) continue
        left = entriesOfStep
        start = reader.offset
        yield
      }
      return map.finish()
    },
    digest: (map, into) => map.digest(add, into),
    condense: condensedMap(value),
    paged: pagedMap(values),
    values
  }
}
