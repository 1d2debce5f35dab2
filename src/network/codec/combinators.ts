/**
 * States a layout of bytes once, for both writing and reading it. A struct is a table of its fields, in the order of
 * their bytes. A union is a table of its kinds. The number of a kind is part of the format, so never reuse one.
 *
 * ```
 * const message = union<Message>("message", {
 *   Ping: [0, { round: varint }],
 *   Pong: [1, { round: varint, from: nodeId }]
 * })
 * ```
 *
 * @internal
 */
import type { NodeId } from "../../core/NodeId.js"
import { isNodeId } from "../../core/NodeId.js"
import { recordOf } from "./schema/recordCodec.js"
import type { Codec } from "./types.js"

export type Layout<A> = Pick<Codec<A>, "decode" | "encode">

export const varint: Layout<number> = {
  encode: (value, writer) => writer.varint(value),
  decode: (reader) => reader.varint()
}

export const number: Layout<number> = {
  encode: (value, writer) => writer.number(value),
  decode: (reader) => reader.number()
}

export const boolean: Layout<boolean> = {
  encode: (value, writer) => writer.boolean(value),
  decode: (reader) => reader.boolean()
}

export const string: Layout<string> = {
  encode: (value, writer) => writer.string(value),
  decode: (reader) => reader.string()
}

export const blob: Layout<Uint8Array> = {
  encode: (value, writer) => writer.blob(value),
  decode: (reader) => reader.blob()
}

/** A value that takes no bytes. */
export const constant = <const A>(value: A): Layout<A> => ({ encode: () => {}, decode: () => value })

/** One byte: the position of the value. */
export const oneOf = <const A>(what: string, all: ReadonlyArray<A>): Layout<A> => ({
  encode: (value, writer) => writer.u8(all.indexOf(value)),
  decode: (reader) => {
    const at = reader.u8()
    return at < all.length ? all[at]! : reader.fail(`unknown ${what}: ${at}`)
  }
})

/** Refuses to read a value that fails a test. */
export const refine = <A, B extends A>(layout: Layout<A>, is: (value: A) => value is B, reason: string): Layout<B> => ({
  encode: (value, writer) => layout.encode(value, writer),
  decode: (reader) => {
    const value = layout.decode(reader)
    return is(value) ? value : reader.fail(reason)
  }
})

export const nodeId: Layout<NodeId> = refine<string, NodeId>(string, isNodeId, "no node id")

/** A value in the layout of another one. */
export const convert = <A, B>(layout: Layout<B>, read: (stored: B) => A, store: (value: A) => B): Layout<A> => ({
  encode: (value, writer) => layout.encode(store(value), writer),
  decode: (reader) => read(layout.decode(reader))
})

/** The number of items, and then the items. */
export const list = <A>(item: Layout<A>): Layout<ReadonlyArray<A>> => ({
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

/** Whether there is a value, and then the value. */
export const optional = <A>(item: Layout<A>): Layout<A | undefined> => ({
  encode: (value, writer) => {
    writer.boolean(value !== undefined)
    if (value !== undefined) item.encode(value, writer)
  },
  decode: (reader) => reader.boolean() ? item.decode(reader) : undefined
})

export const pair = <A, B>(first: Layout<A>, second: Layout<B>): Layout<readonly [A, B]> => ({
  encode: (value, writer) => {
    first.encode(value[0], writer)
    second.encode(value[1], writer)
  },
  decode: (reader) => [first.decode(reader), second.decode(reader)]
})

/** A list of pairs. */
export const map = <K, V>(key: Layout<K>, value: Layout<V>): Layout<ReadonlyMap<K, V>> =>
  convert(list(pair(key, value)), (pairs): ReadonlyMap<K, V> => new Map(pairs), (all) => [...all])

export type Fields<A> = { readonly [K in keyof A]: Layout<A[K]> }

/** The fields in the order of the table. Its code is generated at the first use, because most tables are never used. */
export const struct = <A>(fields: Fields<A>): Layout<A> => {
  const compiled = () => Object.assign(layout, recordOf(Object.entries(fields)))
  const layout: Layout<A> = {
    encode: (value, writer) => compiled().encode(value, writer),
    decode: (reader) => compiled().decode(reader)
  }
  return layout
}

interface Tagged {
  readonly _tag: string
}

type Member<A, Tag> = A extends { readonly _tag: infer Own } ? Tag extends Own ? A : never : never

/** The number of a kind, and the fields after it. A tag with several kinds takes the first one whose test holds. */
type Kind<A, Left extends PropertyKey> = readonly [
  kind: number,
  fields: Fields<Omit<A, Left | "_tag">> | Layout<A>,
  test?: (value: A) => boolean
]

type Kinds<A extends Tagged, Left extends PropertyKey = never> = {
  readonly [Tag in A["_tag"]]: Kind<Member<A, Tag>, Left> | { readonly any: ReadonlyArray<Kind<Member<A, Tag>, Left>> }
}

interface Row<A> {
  readonly kind: number
  readonly layout: Layout<A>
  readonly test: ((value: A) => boolean) | undefined
  /** The next kind of the same tag. */
  readonly next: Row<A> | undefined
}

/** `shared` are the fields that each kind has first. */
const table = <A extends Tagged>(what: string, kinds: object, shared: object): Layout<A> => {
  const byTag = new Map<string, Row<A>>()
  const byKind: Array<Layout<A> | undefined> = []
  for (const [tag, given] of Object.entries<Kinds<Tagged>[string]>(kinds as Kinds<Tagged>)) {
    const own = ("any" in given ? given.any : [given]) as ReadonlyArray<Kind<A, never>>
    for (const [kind, fields, test] of own.toReversed()) {
      if (byKind[kind] !== undefined) throw new TypeError(`the kind ${kind} of ${what} is used twice`)
      // the type of the table has checked the fields
      const layout = ("decode" in fields ? fields : struct({ _tag: constant(tag), ...shared, ...fields })) as Layout<A>
      byKind[kind] = layout
      byTag.set(tag, { kind, layout, test, next: byTag.get(tag) })
    }
  }
  return {
    encode: (value, writer) => {
      let row = byTag.get(value._tag)
      while (row?.test !== undefined && !row.test(value)) row = row.next
      if (row === undefined) throw new TypeError(`${value._tag} is no kind of ${what}`)
      writer.u8(row.kind)
      row.layout.encode(value, writer)
    },
    decode: (reader) => {
      const kind = reader.u8()
      return (byKind[kind] ?? reader.fail(`unknown kind of ${what}: ${kind}`)).decode(reader)
    }
  }
}

/** One byte for the kind, and then its fields. */
export const union = <A extends Tagged>(what: string, kinds: Kinds<A>): Layout<A> => table(what, kinds, {})

/** A field that all kinds have, then one byte for the kind, and then the other fields. */
export const unionAfter = <A extends Tagged, K extends keyof A & string>(
  what: string,
  [name, first]: readonly [K, Layout<A[K]>],
  kinds: Kinds<A, K>
): Layout<A> => {
  let latest: A[K]
  const rest = table<A>(what, kinds, { [name]: { encode: () => {}, decode: () => latest } })
  return {
    encode: (value, writer) => {
      first.encode(value[name], writer)
      rest.encode(value, writer)
    },
    decode: (reader) => {
      latest = first.decode(reader)
      return rest.decode(reader)
    }
  }
}
