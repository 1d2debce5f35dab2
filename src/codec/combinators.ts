/**
 * Codecs that combine others, for codecs that are written by hand.
 *
 * @internal
 */
import type { Codec } from "./types.js"

/** The codec of a list: the number of items, and then the items. */
export const list = <A>(item: Codec<A>): Codec<ReadonlyArray<A>> => ({
  encode: (items, writer) => {
    writer.varint(items.length)
    for (const one of items) item.encode(one, writer)
  },
  decode: (reader) => {
    const items: Array<A> = []
    for (let count = reader.count(); count > 0; count--) items.push(item.decode(reader))
    return items
  }
})

/** The codec of an optional value: whether there is one, and then the value. */
export const optional = <A>(item: Codec<A>): Codec<A | undefined> => ({
  encode: (value, writer) => {
    writer.boolean(value !== undefined)
    if (value !== undefined) item.encode(value, writer)
  },
  decode: (reader) => reader.boolean() ? item.decode(reader) : undefined
})
