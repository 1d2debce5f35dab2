/**
 * Opens a log in etcd.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import { Reader } from "../../../../../network/Bytes.js"
import { LogCompacted, type LogError } from "../../../SharedLogError.js"
import type { Entry, Limits, Log, Page } from "../types.js"
import { formatVersion, makeAppend } from "./appends.js"
import { type EtcdClient, refusal, unavailable } from "./client.js"
import { type Keys, keysOf, makeUnique, ordered, positionOf } from "./keys.js"
import { campaignFor } from "./leadership.js"
import { newestOf, type WatchMessage, watchOthers } from "./messages.js"
import { get, is, list, put, remove, removeAll, scan, textOf, type Txn, type TxnResponse } from "./requests.js"
import { makeSnapshots } from "./snapshots.js"
import { View, viewed } from "./view.js"
import { afterCompaction } from "./writers.js"

/** Reads of many small batches take more of them at a time, and reads of large ones fewer. */
const mostBatches = 64
const goodPageBytes = 512 * 1024

/** One transaction compacts at most this number of batches. */
const compactedBatches = 8_192

/** A watch without an event for this long is opened again, because its connection may be dead. */
const watchMillis = 15_000
/** The pause before the next watch, and the further one while etcd does not serve this client. */
const rewatchMillis = 200
const refusedMillis = 800

export const openLog = (
  client: EtcdClient,
  prefix: string,
  name: string,
  limits: Limits,
  leaseMillis: number
): Effect.Effect<Log, LogError, Scope.Scope> =>
  Effect.gen(function*() {
    const keys = keysOf(prefix, name)
    let batches = 1
    const txn = (txn: Txn) => Effect.catchTag(client.txn(txn), "Unanswered", (error) => Effect.fail(unavailable(error)))

    const view = new View(name, keys, txn)

    const head = Effect.suspend(() => {
      const { check, operations } = view.look()
      return Effect.map(Effect.flatMap(txn({ success: operations() }), check), (now) => positionOf(now.head))
    })

    const read = (after: number, limit: number): Effect.Effect<Page, LogError | LogCompacted> =>
      Effect.gen(function*() {
        const { check, operations } = view.look()
        const first = keys.batches + ordered(after + 1)
        const answer = yield* Effect.tapError(
          txn({ success: [...operations(), scan(keys.batches, first, Math.min(batches, limit))] }),
          () => Effect.sync(() => void (batches = 1))
        )
        const { floor, head } = yield* check(answer)
        if (after < floor) return yield* new LogCompacted({ log: name, floor })
        if (after === positionOf(head)) view.saw(head) // the reader may have it from a snapshot
        const found = answer.found[viewed]
        const entries: Array<Entry> = []
        let through = after
        let bytes = 0
        for (const { key, value } of found?.pairs ?? []) {
          const last = key.slice(keys.batches.length)
          bytes += value.length
          const all = decode(value)
          if (all === undefined) return yield* refusal("Version", "a later release has written the log")
          view.saw(last)
          for (const [i, data] of all.entries()) {
            const position = positionOf(last) - all.length + 1 + i
            if (position <= after) continue
            if (entries.length === limit) return { entries, through }
            entries.push({ position, data })
            through = position
          }
        }
        batches = bytes < goodPageBytes ? Math.min(2 * batches, mostBatches) : Math.max(1, batches >> 1)
        return { entries, through: found?.hasMore === true ? through : Math.max(after, positionOf(head)) }
      })

    const own = makeUnique()
    const append = yield* makeAppend(client, keys, view, limits, own)

    yield* head // the rights and the connection are checked here, and not by the first append
    return {
      name,
      limits,
      append,
      head,
      read,
      news: newsOf(client.watch(watchOthers(keys.news, keys.news + own)), head),
      campaign: campaignFor(client, keys, leaseMillis),
      snapshot: makeSnapshots(client, name, keys, limits, head),
      compact: (through) => compact(txn, keys, through)
    }
  })

const compact = (
  txn: (txn: Txn) => Effect.Effect<TxnResponse, LogError>,
  keys: Keys,
  through: number
): Effect.Effect<void, LogError> =>
  Effect.gen(function*() {
    const until = (position: number) => keys.batches + ordered(position + 1)
    const state = yield* txn({
      success: [
        get(keys.snapshot),
        get(keys.floor),
        get(keys.writers),
        list(keys.batches, until(through), compactedBatches)
      ]
    })
    const covered = positionOf(textOf(state, 0))
    const floor = textOf(state, 1)
    if (through > covered) {
      return yield* refusal("NotCovered", `the newest snapshot is at ${covered}, not at ${through}`)
    }
    if (through <= Number(floor ?? 0)) return
    const batches = state.found[3]?.pairs.map(({ key }) => key.slice(keys.batches.length)) ?? []
    const next = state.found[3]?.hasMore === true ? positionOf(batches.at(-1)) : through
    const { succeeded } = yield* txn({
      compare: [is(keys.floor, floor)],
      success: [
        put(keys.floor, String(next)),
        put(keys.writers, afterCompaction(textOf(state, 2), Number(floor ?? 0), next, batches)),
        remove(keys.batches, until(next)),
        removeAll(keys.news) // of clients that have ended, too
      ]
    })
    if (!succeeded || next < through) yield* compact(txn, keys, through)
  })

/** The position of the head when a watch begins, and of each batch of another client. */
const newsOf = (messages: Stream.Stream<WatchMessage, unknown>, head: Log["head"]): Log["news"] => {
  const watch = messages.pipe(
    Stream.takeWhile(({ canceled }) => canceled !== true),
    Stream.mapEffect((message) => {
      const batch = newestOf(message)
      return batch === undefined ? head : Effect.succeed(positionOf(batch))
    }),
    Stream.timeout(watchMillis),
    Stream.catch(() => Stream.empty)
  )
  // between two watches, a request renews the token, and finds a member that answers
  const pause = Effect.catch(Effect.delay(head, rewatchMillis), () => Effect.as(Effect.sleep(refusedMillis), 0))
  return Stream.filter(Stream.forever(Stream.concat(watch, Stream.fromEffect(pause))), (position) => position > 0)
}

/** The entries of a batch. Undefined for a later format. */
const decode = (data: Uint8Array): ReadonlyArray<Uint8Array> | undefined => {
  const reader = new Reader(data)
  if (reader.u8() !== formatVersion) return undefined
  const entries: Array<Uint8Array> = []
  while (reader.remaining > 0) entries.push(reader.blob())
  return entries
}
