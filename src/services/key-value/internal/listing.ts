/**
 * Lists the keys of a store in order, page by page. All pages of a listing show the store at one revision.
 *
 * The store does not keep its keys in order, because that would make every write more expensive. The first listing
 * sorts the keys, in slices between other work. Later listings start from the last order, and sort only what has
 * changed.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import * as Semaphore from "effect/Semaphore"
import { difference } from "../../../core/internal/trieDifference.js"
import { PersistentMap } from "../../../core/PersistentMap.js"
import { wholeListing } from "../../../fibers/wholeListing.js"
import type { Entry } from "../../../protocols/key-value/Entries.js"
import { entryOf } from "../../../protocols/key-value/Entries.js"
import { KeyOrder } from "../../../protocols/key-value/KeyOrder.js"
import type { Store } from "../../../protocols/key-value/KeyValue.js"
import * as Durations from "../../../time/Durations.js"
import { turn } from "../../../time/EventLoop.js"
import { rereading } from "../../consensus/internal/replica/repair/retry.js"
import type { ReadOptions, Unavailable } from "../../consensus/ReplicatedStateMachine.js"
import { Compacted } from "../../consensus/ReplicatedStateMachine.js"

/** How long a node keeps the store of a listing after its last page, so that the next page shows the same revision. */
const keepMillis = 60_000

/** The number of revisions that a node keeps for listings. */
const maxKept = 256

/** A page ends when its keys, values and content types have this many characters. */
export const pageCharacters = 1_048_576

const sliceMillis = 4

/** A whole listing, or one page of it if the caller gave a limit. */
export interface Page {
  /** The revision of the store that the page shows. Give it to the request for the next page. */
  readonly revision: number
  /** The number of keys with the prefix, on all pages. */
  readonly count: number
  /** In the order of the keys. */
  readonly entries: ReadonlyArray<Entry>
  /** Whether there are further keys. To get the next page, set `after` to the last key of this one. */
  readonly more: boolean
}

export interface ListOptions extends ReadOptions {
  /** Maximum number of entries in a page. A page with long values has fewer. Without it, all keys are returned. */
  readonly limit?: number | undefined
  /** The page starts after this key. */
  readonly after?: string | undefined
  /** The revision of the previous page, so that both pages show the same state. Defaults to the current revision. */
  readonly revision?: number | undefined
}

export type PageOptions = ListOptions & { readonly limit: number }

type Listed = Effect.Effect<Page, Unavailable | Compacted>

/** Returns the function `list` of a store that can read pages. */
export const listOf =
  (page: (prefix: string, options: PageOptions) => Listed) => (prefix: string, options: ListOptions = {}): Listed =>
    options.limit === undefined
      ? wholeListing((position) => page(prefix, { ...options, ...position }), options, turn)
      : page(prefix, { ...options, limit: options.limit })

/** A store at a revision, with the order of its keys. */
interface Version {
  readonly store: Store
  readonly revision: number
  readonly order: KeyOrder
}

type Read = <A>(f: (store: Store, revision: number) => A, options?: ReadOptions) => Effect.Effect<A, Unavailable>

/** Runs the steps in slices between other work. */
export const inSlices = <A>(steps: Generator<void, A>): Effect.Effect<A> =>
  Effect.flatMap(Durations.makeStopwatch, (now) => {
    const slice: Effect.Effect<A> = Effect.suspend(() => {
      const end = now() + sliceMillis
      for (;;) {
        const step = steps.next()
        if (step.done === true) return Effect.succeed(step.value)
        if (now() >= end) return Effect.andThen(turn, slice)
      }
    })
    return slice
  })

/** Keeps a value for some time after its last use. The timer does not keep the process alive. */
export class Held<A> {
  private timer: ReturnType<typeof setTimeout> | undefined

  constructor(readonly value: A, private readonly onEnd: () => void) {
    this.use()
  }

  use(): A {
    clearTimeout(this.timer)
    this.timer = setTimeout(this.onEnd, keepMillis)
    this.timer.unref()
    return this.value
  }

  end(): void {
    clearTimeout(this.timer)
    this.onEnd()
  }
}

export class KeyListing {
  private latest: Held<Version> | undefined
  /** The versions that have further pages, by revision. */
  private readonly kept = new Map<number, Held<Version>>()
  private readonly oneAtATime = Semaphore.makeUnsafe(1).withPermit

  constructor(private readonly read: Read) {}

  readonly list = listOf((prefix, options) =>
    rereading(
      Effect.map(Effect.suspend(() => this.versionOf(options)), (version) => {
        const page = pageOf(version, prefix, options)
        if (page.more) this.keep(version)
        return page
      }),
      () => this.end()
    )
  )

  /** Releases the versions that it keeps. */
  end(): void {
    for (const held of [this.latest, ...this.kept.values()]) held?.end()
  }

  private versionOf(options: ListOptions): Effect.Effect<Version, Unavailable | Compacted> {
    const { revision: wanted } = options
    const kept = wanted === undefined ? undefined : this.kept.get(wanted)
    if (kept !== undefined) return Effect.sync(() => kept.use())
    return Effect.flatMap(
      this.read((store, revision) => ({ store, revision }), options),
      (found): Effect.Effect<Version, Compacted> =>
        wanted === undefined || wanted === found.revision
          ? this.oneAtATime(this.ordered(found))
          : Effect.fail(new Compacted({ wanted, floor: found.revision - 1 }))
    )
  }

  private ordered({ revision, store }: Omit<Version, "order">): Effect.Effect<Version> {
    return Effect.suspend(() => {
      const base = this.latest?.use() ?? { store: PersistentMap.empty<string>(), revision: -1, order: KeyOrder.empty }
      if (base.store === store) return Effect.succeed({ ...base, revision })
      return Effect.map(inSlices(next(base, store)), (order) => {
        const version = { store, revision, order }
        if (revision >= base.revision) this.latest = this.hold(version)
        return version
      })
    })
  }

  private hold(version: Version): Held<Version> {
    this.latest?.end()
    const held: Held<Version> = new Held(version, () => {
      if (this.latest === held) this.latest = undefined
    })
    return held
  }

  private keep(version: Version): void {
    const { revision } = version
    if (this.kept.has(revision)) return
    this.kept.set(revision, new Held(version, () => this.kept.delete(revision)))
    if (this.kept.size > maxKept) this.kept.values().next().value?.end()
  }
}

/** Returns the order of the keys in another version of the store, based on the order in `base`. */
function* next(base: Version, store: Store): Generator<void, KeyOrder> {
  const added: Array<string> = []
  const removed = new Set<string>()
  yield* difference(PersistentMap.rootOf(base.store), PersistentMap.rootOf(store), (key, isAdded) => {
    if (isAdded) added.push(key)
    else removed.add(key)
  })
  return yield* base.order.changed(added, removed)
}

const pageOf = ({ order, revision, store }: Version, prefix: string, options: PageOptions): Page => {
  const { after, limit } = options
  const entries: Array<Entry> = []
  let characters = 0
  let more = false
  for (const key of order.from(after !== undefined && after > prefix ? after : prefix)) {
    if (!key.startsWith(prefix)) break
    if (key === after) continue
    if (entries.length >= limit || characters > pageCharacters) {
      more = true
      break
    }
    const entry = entryOf(store, key)!
    entries.push(entry)
    characters += key.length + entry.value.length + (entry.contentType?.length ?? 0)
  }
  return { revision, count: countOf(order, prefix), entries, more }
}

/** Returns the number of keys with a prefix. In the order, they follow each other. */
const countOf = (order: KeyOrder, prefix: string): number => {
  const end = endOf(prefix)
  return (end === undefined ? order.size : order.rank(end)) - order.rank(prefix)
}

/**
 * Returns the smallest string after all strings with this prefix, or `undefined` if there is no such string.
 */
const endOf = (prefix: string): string | undefined => {
  for (let i = prefix.length - 1; i >= 0; i--) {
    const unit = prefix.charCodeAt(i)
    if (unit < 0xffff) return prefix.slice(0, i) + String.fromCharCode(unit + 1)
  }
  return undefined
}
