/** The feeds of a gateway. One exists while its actor has readers. */
import * as Chunk from "effect/Chunk"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Stream from "effect/Stream"
import { type AnyFiber, interrupt } from "../../../actor/internal/fiber.js"
import type { Tagged } from "../../../actor/internal/types.js"
import { targetOf } from "../../../durable/internal/calls/calls.js"
import { type EventsLost, Refused } from "../../../durable/internal/errors.js"
import { DurableActors, type Node } from "../../../durable/internal/node.js"
import type { Room } from "./Backlog.js"
import { Feed, readView, type ViewError } from "./Feed.js"
import { eventReader, incrementalReader, type Reader, viewReader } from "./readers.js"
import type { Source, Update, Watched } from "./types.js"

export type { Declared, Source, Update } from "./types.js"

interface Limits {
  readonly maxActors: number
  /** Maximum size of the events that wait for slow readers. */
  readonly maxBytes: number
}

interface Entry {
  readonly key: string
  readonly feed: Feed
  readonly fibers: Set<AnyFiber>
  readers: number
}

const closed = new Refused({ reason: "Unreachable", detail: "the gateway has stopped" })

export class Feeds {
  private readonly entries = new Map<string, Entry>()
  private readonly room: Room
  private isOpen = true

  constructor(private readonly node: Node, private readonly limits: Limits) {
    this.room = { bytes: limits.maxBytes }
  }

  /** The number of actors that have readers. */
  get size(): number {
    return this.entries.size
  }

  /** Without `after` the first update has no events, and gives the position. */
  events(source: Source, after?: number): Stream.Stream<Update, EventsLost | Refused> {
    return this.stream(source, (feed) => eventReader(feed, after))
  }

  watch(source: Source, watched: Watched, after?: number): Stream.Stream<Update, ViewError> {
    return this.stream(
      source,
      (feed) => watched.isIncremental ? incrementalReader(feed, watched, after) : viewReader(feed, watched)
    )
  }

  read({ id, type }: Source, request: Tagged): Effect.Effect<unknown, ViewError> {
    return Effect.map(Effect.suspend(() => readView(targetOf(this.node, type, id), request)), ({ view }) => view)
  }

  /** Holds the feed of an actor for a Scope. A reader of it takes far less memory than a Stream. */
  open(source: Source) {
    const entry = Effect.acquireRelease(
      Effect.suspend(() => this.join(source)),
      (one) => Effect.sync(() => --one.readers === 0 && this.remove(one))
    )
    return Effect.map(entry, ({ feed }) => feed)
  }

  private stream<E>(source: Source, readerOf: (feed: Feed) => Reader<E>): Stream.Stream<Update, E | Refused> {
    const next = (read: Reader<E>): Effect.Effect<Option.Option<readonly [Chunk.Chunk<Update>, Reader<E>]>, E> =>
      Effect.flatMap(
        Effect.suspend(read),
        (updates) =>
          updates.length === 0
            ? next(read)
            : Effect.succeed(Option.some([Chunk.unsafeFromArray(updates), read] as const))
      )
    return Stream.unwrapScoped(Effect.map(this.open(source), (feed) => Stream.unfoldChunkEffect(readerOf(feed), next)))
  }

  private join({ encodeEvent, id, type }: Source): Effect.Effect<Entry, Refused> {
    const { entries, limits: { maxActors }, node } = this
    if (!this.isOpen || node.caller.problem !== undefined) return Effect.fail(node.caller.problem ?? closed)
    const target = targetOf(node, type, id)
    let entry = entries.get(target.key)
    if (entry === undefined && entries.size >= maxActors) {
      return Effect.fail(
        new Refused({ reason: "Overloaded", detail: `the gateway follows ${maxActors} actors, which is its maximum` })
      )
    }
    if (entry === undefined || entry.feed.problem !== undefined) {
      const fibers = new Set<AnyFiber>()
      const feed = new Feed(target, encodeEvent, this.room, (effect) => {
        const fiber = node.env.tasks.run(effect)
        if (fiber === undefined) return
        fibers.add(fiber)
        fiber.addObserver(() => fibers.delete(fiber))
      })
      entries.set(target.key, entry = { key: target.key, feed, fibers, readers: 0 })
    }
    entry.readers++
    return Effect.succeed(entry)
  }

  private remove(entry: Entry): void {
    if (this.entries.get(entry.key) === entry) this.entries.delete(entry.key)
    entry.feed.end(closed)
    for (const fiber of entry.fibers) interrupt(fiber)
  }

  close(): void {
    this.isOpen = false
    for (const entry of this.entries.values()) this.remove(entry)
  }
}

export const makeFeeds = (limits: Limits) =>
  Effect.acquireRelease(
    Effect.map(DurableActors, (node) => new Feeds(node, limits)),
    (feeds) => Effect.sync(() => feeds.close())
  )
