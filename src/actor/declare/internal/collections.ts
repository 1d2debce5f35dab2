/** The interfaces of collections and indexes. `DurableActor` exports them. */
import type * as DateTime from "effect/DateTime"
import type * as Effect from "effect/Effect"
import type * as Option from "effect/Option"
import type * as Schema from "effect/Schema"

/** A key of a collection, or a value of an index. */
export type Key = string | number | boolean | Date | DateTime.DateTime | ReadonlyArray<Key>

type Prefix<K> = K extends string ? string : K extends ReadonlyArray<unknown> ? Readonly<Partial<K>> : never

/** A tuple sorts after its first parts alone. As `to` or `after` they would surprise, so these take a whole one. */
type Whole<K> = K | (K extends string ? string : K extends ReadonlyArray<unknown> ? Readonly<K> : never) | undefined

type Bound<K> = Whole<K> | Prefix<K>

/**
 * Selects the keys that satisfy all given bounds.
 *
 * @since 0.4.0
 * @category models
 */
export interface Range<K> {
  readonly equals?: K | (K extends ReadonlyArray<unknown> ? Readonly<K> : never)
  /** The beginning of a string, or the first parts of a tuple. */
  readonly prefix?: Prefix<K> | undefined
  /** `from` and `to` are included. `after` and `before` are not. `from` and `after` are the lower bounds, also in reverse. */
  readonly from?: Bound<K>
  readonly to?: Whole<K>
  readonly after?: Whole<K>
  readonly before?: Bound<K>
  /** Whether the greatest key comes first. Defaults to false. */
  readonly reverse?: boolean | undefined
  /** Maximum number of results. Defaults to no limit. */
  readonly limit?: number | undefined
}

/**
 * A sorted map that belongs to the state of an actor. Reads see the writes of the running step, and writes commit with it.
 *
 * @since 0.4.0
 * @category models
 */
export interface Collection<K, V> {
  /** Returns a copy of a value. Only `set` changes the stored one. */
  readonly get: (key: K) => Effect.Effect<Option.Option<V>>
  readonly set: (key: K, value: V) => void
  readonly remove: (key: K) => void
  readonly clear: () => void
  readonly size: Effect.Effect<number>
  /** Returns rows in the order of their keys. It crashes the step beyond 16 MiB, so read many rows in pages. */
  readonly range: (range?: Range<K>) => Effect.Effect<ReadonlyArray<readonly [key: K, value: V]>>
}

/**
 * The Schemas of a collection.
 *
 * @since 0.4.0
 * @category models
 */
export interface CollectionSchema<out K, out V> {
  readonly key: Schema.Top
  readonly value: Schema.Top
  /** This field exists in the type only. */
  readonly _Row?: readonly [K, V]
}

export type CollectionSchemas = Readonly<Record<string, CollectionSchema<unknown, unknown>>>

type RowOf<C> = C extends CollectionSchema<infer K, infer V> ? readonly [key: K, value: V] : never

export type Collections<C> = { readonly [Name in keyof C]: Collection<RowOf<C[Name]>[0], RowOf<C[Name]>[1]> }

export type FirstRows<S0, C> = { readonly [Name in keyof C]?: (state: S0, id: string) => Iterable<RowOf<C[Name]>> }

export type RowConversions<C0, C> = {
  readonly [Name in keyof C & keyof C0]?: (
    value: RowOf<C0[Name]>[1],
    key: RowOf<C0[Name]>[0],
    id: string
  ) => RowOf<C[Name]>[1]
}

/** The empty tuple lets the compiler infer a tuple from an array literal. */
type IndexFunction<S> = (state: S) => Key | readonly [] | Option.Option<Key | readonly []> | null | undefined

export type Index<S> = IndexFunction<S> | { readonly version: number; readonly value: IndexFunction<S> }

type Present<A> = A extends Option.Some<infer K> ? K : A extends Option.None<unknown> ? never : NonNullable<A>

/** The type of the values of an index. */
export type IndexValue<I> = I extends (state: never) => infer A ? Present<A>
  : I extends { readonly value: (state: never) => infer A } ? Present<A>
  : never
