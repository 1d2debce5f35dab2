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

/** A feed that stays open until `release`. */
export interface Hold {
  readonly feed: Feed
  readonly release: () => void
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

  /** Returns undefined unless the gateway follows the actor with this key. */
  revisionOf(key: string): Feed["revision"] {
    return this.entries.get(key)?.feed.revision
  }

  /** Holds the feed of an actor for a Scope. */
  open(source: Source) {
    const acquire = Effect.suspend(() => {
      const hold = this.hold(source)
      return hold instanceof Refused ? Effect.fail(hold) : Effect.succeed(hold)
    })
    return Effect.map(Effect.acquireRelease(acquire, ({ release }) => Effect.sync(release)), ({ feed }) => feed)
  }

  hold({ encodeEvent, id, type }: Source): Hold | Refused {
    const { entries, limits: { maxActors }, node } = this
    if (!this.isOpen || node.caller.problem !== undefined) return node.caller.problem ?? closed
    const target = targetOf(node, type, id)
    let entry = entries.get(target.key)
    if (entry === undefined && entries.size >= maxActors) {
      const detail = `the gateway follows ${maxActors} actors, which is its maximum`
      return new Refused({ reason: "Overloaded", detail })
    }
    if (entry === undefined || entry.feed.problem !== undefined) {
      const fibers = new Set<AnyFiber>()
      const feed = new Feed(target, encodeEvent, this.room, (effect) => {
        const fiber = node.env.tasks.run(effect)
        if (fiber === undefined) return undefined
        fibers.add(fiber)
        fiber.addObserver(() => fibers.delete(fiber))
        return fiber
      })
      entries.set(target.key, entry = { key: target.key, feed, fibers, readers: 0 })
    }
    entry.readers++
    const release = (): void => {
      if (--entry.readers === 0) this.remove(entry)
    }
    return { feed: entry.feed, release }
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
