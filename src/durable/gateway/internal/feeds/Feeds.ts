/** The feeds of a gateway. One exists while its actor has readers. */
import * as Effect from "effect/Effect"
import { type AnyFiber, interrupt } from "../../../../actor/internal/fiber.js"
import type { Tagged } from "../../../../actor/internal/types.js"
import { targetOf } from "../../../actors/internal/calls/calls.js"
import { Refused } from "../../../actors/internal/errors.js"
import { DurableActors, type Node } from "../../../actors/internal/node.js"
import type { Room } from "./Backlog.js"
import { Feed, readView, type ViewError } from "./Feed.js"
import type { Source } from "./types.js"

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

  read({ id, type }: Source, request: Tagged): Effect.Effect<unknown, ViewError> {
    return Effect.map(Effect.suspend(() => readView(targetOf(this.node, type, id), request)), ({ view }) => view)
  }

  /** Holds the feed of an actor for a Scope. */
  open(source: Source) {
    const entry = Effect.acquireRelease(
      Effect.suspend(() => this.join(source)),
      (one) => Effect.sync(() => --one.readers === 0 && this.remove(one))
    )
    return Effect.map(entry, ({ feed }) => feed)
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
