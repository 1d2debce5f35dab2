/**
 * Watches keys of a store: the changes of executed commands, by revision.
 *
 * @internal
 */
import * as Chunk from "effect/Chunk"
import * as Stream from "effect/Stream"
import type { Event } from "../../../protocols/key-value/Changes.js"
import { eventsOf } from "../../../protocols/key-value/Changes.js"
import type { Command, Result, Store } from "../../../protocols/key-value/KeyValue.js"
import type { Compacted, Replica, Unavailable } from "../../consensus/ReplicatedStateMachine.js"

/** The changes of one revision, in their order. */
export interface Change {
  readonly revision: number
  readonly events: ReadonlyArray<Event>
}

export interface WatchOptions {
  /** Watches a single key. */
  readonly key?: string | undefined
  /** Watches all keys with this prefix. */
  readonly prefix?: string | undefined
  /** The first revision. Defaults to the next one. */
  readonly from?: number | undefined
}

/**
 * Like `watch`, but also emits changes without events. They report the revision that the watch has reached if no
 * watched key has changed.
 */
export const progressing = (
  replica: Pick<Replica<Store, Command, Result>, "watch">,
  { from, key, prefix = "" }: WatchOptions = {}
): Stream.Stream<Change, Compacted | Unavailable> => {
  const isWatched = (event: Event): boolean => key === undefined ? event.key.startsWith(prefix) : event.key === key
  return Stream.mapChunks(replica.watch({ from }), (applied) => {
    const changes: Array<Change> = []
    for (const { command, result, revision } of applied) {
      const events = eventsOf(command, result).filter(isWatched)
      if (events.length > 0) changes.push({ revision, events })
    }
    const { revision } = Chunk.unsafeLast(applied)
    if (changes.at(-1)?.revision !== revision) changes.push({ revision, events: [] })
    return Chunk.unsafeFromArray(changes)
  })
}

/**
 * Emits the changes of the watched keys. Fails with `Compacted` if the node no longer has the next command, and with
 * `Unavailable` when it stops.
 */
export const watch = (
  replica: Pick<Replica<Store, Command, Result>, "watch">,
  options?: WatchOptions
): Stream.Stream<Change, Compacted | Unavailable> =>
  Stream.filter(progressing(replica, options), ({ events }) => events.length > 0)
