/**
 * The whole content of a key-value store at one revision, entry by entry, for a backup.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import type { Entry, Lease } from "../../../protocols/key-value/Entries.js"
import { entryOf, ledgerOf } from "../../../protocols/key-value/Entries.js"
import type { Command, Store } from "../../../protocols/key-value/KeyValue.js"
import type { LogTail } from "../../consensus/internal/replica/logTail.js"
import { begunOf, DiskStore, entriesIn, leasesIn } from "./diskStore.js"
import { inSlices } from "./listing.js"
import { definition } from "./machine.js"

/** A lease. Its keys name it. */
export interface LeaseEntry {
  readonly lease: number
  /** In seconds. */
  readonly ttl: number
  readonly owner?: string | undefined
}

export interface KeySnapshot {
  readonly revision: number
  /** Counts the keys. On disk it visits each of them, in slices between other work. */
  readonly count: Effect.Effect<number>
  /** The revision with which the store began to keep revisions of single keys, if it does. */
  readonly begun: number | undefined
  readonly leases: Iterable<LeaseEntry>
  /** Later commands do not change it. */
  readonly entries: Iterable<Entry>
  readonly close: () => void
}

/** Returns the content of a store. It costs nothing until it is read. */
export const snapshotOf = (store: Store, revision: number): KeySnapshot => {
  if (!(store instanceof DiskStore)) {
    const ledger = ledgerOf(store)
    return {
      revision,
      count: Effect.succeed(store.size),
      begun: ledger?.begun,
      leases: ledger === undefined ? [] : leaseEntries(ledger.leases),
      entries: entriesOf(store),
      close: () => {}
    }
  }
  const version = store.map.version()
  return {
    revision,
    count: Effect.suspend(() => inSlices(version.counting(""))),
    begun: begunOf(version),
    leases: leaseEntries(leasesIn(version)),
    entries: {
      *[Symbol.iterator]() {
        const entry = entriesIn(version)
        for (const [key, text] of version.entries()) yield entry(key, text)
      }
    },
    close: version.close
  }
}

/** Returns the content that a store has after the tail of its log. The store does not change. */
export const snapshotAfter = (store: Store, { batches, rehearse, revision: last }: LogTail<Command>): KeySnapshot => {
  if (!(store instanceof DiskStore)) {
    const series = {}
    let after = store
    for (const { commands, revision } of batches) after = definition.applyAll(after, commands, 1, revision, series)[0]
    return snapshotOf(after, last)
  }
  let snapshot: KeySnapshot | undefined
  rehearse(() => {
    for (const { commands, revision } of batches) commands.forEach((command, i) => store.execute(command, revision + i))
    snapshot = snapshotOf(store, last)
  })
  return snapshot! // the rehearsal has not thrown
}

const entriesOf = (store: Store): Iterable<Entry> => ({
  *[Symbol.iterator]() {
    for (const [key] of store) yield entryOf(store, key)!
  }
})

function* leaseEntries(leases: Iterable<readonly [string, Pick<Lease, "owner" | "ttl">]>): Iterable<LeaseEntry> {
  for (const [id, { owner, ttl }] of leases) yield { lease: Number(id), ttl, ...owner !== undefined && { owner } }
}
