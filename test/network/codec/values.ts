/** Generates Schemas with their values: valid ones, ones that decoding would change, and ones of another type. */
import * as Chunk from "effect/Chunk"
import * as HashMap from "effect/HashMap"
import * as HashSet from "effect/HashSet"
import * as Option from "effect/Option"
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import type { Prng } from "synod/core/Prng"
import { hashMapOf, listOf } from "./containers.js"

type Any = Schema.Codec<unknown, unknown>

export interface Kind {
  readonly schema: Any
  /** Returns a value that shares parts with an earlier one. `leaf` may replace each value without parts. */
  readonly next: (before: unknown, leaf: (valid: unknown) => unknown) => unknown
}

/** The first three have the same hash in Effect, and so have the next two. */
export const keys = ["?u", "@j", "ak", "Xq", "yp", "7", "__proto__", "\ud800"]

const kind = (schema: Schema.Top, next: Kind["next"]): Kind => ({ schema: schema as Any, next })

const cast = <A>(before: unknown, otherwise: A): A => before === undefined ? otherwise : before as A

export const kindOf = (random: Prng, depth: number): Kind => {
  const pick = <A>(...all: ReadonlyArray<A>): A => all[random.below(all.length)]!
  const plain = (schema: Schema.Top, ...all: ReadonlyArray<unknown>) => kind(schema, (_, f) => f(pick(...all)))
  if (depth === 0) {
    return pick(
      plain(Schema.String, "", "a", "\udc00", "\uFEFFa"),
      plain(Schema.Number, 0, -0, NaN, 1.5, 2 ** 60),
      plain(Schema.Natural, 0, 7, -1),
      plain(Schema.NumberFromString, 0, -0, 3),
      plain(Schema.Boolean, true, false),
      plain(Schema.Literals(["x", 1]), "x", 1),
      plain(Schema.Date, new Date(0), new Date(5)),
      plain(Schema.Uint8Array, Uint8Array.of(1), Buffer.of(2)),
      plain(Schema.Unknown, null, [1, { b: 1, a: undefined }], Object.create(null))
    )
  }
  const { next, schema: of } = kindOf(random, depth - 1)
  const other = kindOf(random, random.below(depth))
  const items = (before: Iterable<unknown>, leaf: (valid: unknown) => unknown): Array<unknown> => {
    const all = [...before]
    const at = random.below(all.length + 1)
    return pick(
      () => all.toSpliced(at, 0, next(undefined, leaf)),
      () => all.toSpliced(at, 1, next(all[at], leaf)),
      () => [...all.slice(1), next(undefined, leaf)]
    )()
  }
  const fields = { note: Schema.optional(other.schema), a: of, b: other.schema }
  const record: Kind["next"] = (before, leaf) => {
    const { a, b } = cast<{ a?: unknown; b?: unknown }>(before, {})
    const own = { a: next(a, leaf), b: before === undefined ? other.next(b, leaf) : b }
    return pick<() => object>(
      () => own,
      () => ({ b: own.b, a: own.a }),
      () => ({ ...own, excess: 1 }),
      () => ({ note: undefined, ...own }),
      () => ({ note: other.next(undefined, leaf), ...own })
    )()
  }
  class Box extends Schema.Class<Box>("Box")({ a: of, b: other.schema }) {}
  class Crate extends Box {}
  const key = () => pick(...keys)
  return pick(
    kind(Schema.Struct(fields), record),
    kind(Schema.Struct(fields), record),
    kind(Schema.Array(of), (before, leaf) => items(cast(before, []), leaf)),
    kind(Schema.Chunk(of), (before, leaf) => Chunk.fromIterable(items(cast(before, []), leaf))),
    kind(listOf(of), (before, leaf) => [next(undefined, leaf), ...cast(before, [])]),
    kind(Schema.Tuple([of, other.schema]), (_, leaf) => [next(undefined, leaf), other.next(undefined, leaf)]),
    kind(Schema.NullOr(of), (before, leaf) => random.below(5) === 0 ? null : next(before ?? undefined, leaf)),
    kind(Schema.Option(of), (_, leaf) => Option.some(next(undefined, leaf))),
    kind(
      Schema.Result(of, of),
      (_, leaf) => pick<(one: unknown) => unknown>(Result.fail, Result.succeed)(next(undefined, leaf))
    ),
    kind(Schema.ReadonlySet(of), (before, leaf) => new Set(items(cast(before, []), leaf))),
    kind(Schema.HashSet(Schema.String), (before, leaf) => HashSet.add(cast(before, HashSet.empty()), leaf(key()))),
    kind(Box, (before, leaf) => {
      const { a, b } = record(before, leaf) as Box
      // the constructor refuses a field of another type, whatever its options
      return Object.assign(Object.create(pick(Box, Crate).prototype), { b, a })
    }),
    kind(Schema.Record(Schema.String, of), (before, leaf) => ({
      ...cast(before, {}),
      [pick("b", "a", "7")]: next(undefined, leaf)
    })),
    kind(Schema.ReadonlyMap(Schema.String, of), (before, leaf) => {
      const [all, at] = [new Map(cast<Map<string, unknown>>(before, new Map())), key()]
      return all.set(at, next(all.get(at), leaf))
    }),
    ...[Schema.HashMap, Schema.HashMap, hashMapOf].map((make) =>
      kind(make(Schema.String, of), (before, leaf) => {
        const [all, at] = [cast(before, HashMap.empty<string, unknown>()), key()]
        return HashMap.set(all, at, next(Option.getOrUndefined(HashMap.get(all, at)), leaf))
      })
    )
  )
}

/** All that a program can observe of a value, with the order of iteration. */
export const observed = (value: unknown): unknown => {
  if (typeof value !== "object" || value === null) return value
  const name = Object.getPrototypeOf(value)?.constructor?.name
  if (value instanceof Date) return [name, value.getTime()]
  if (Option.isOption(value)) return [value._tag, ...Option.toArray(value).map(observed)]
  if (Result.isResult(value)) return [value._tag, observed(Result.merge(value))]
  return [
    name,
    Symbol.iterator in value ? Array.from(value as Iterable<unknown>, observed) : observed(Object.entries(value))
  ]
}
