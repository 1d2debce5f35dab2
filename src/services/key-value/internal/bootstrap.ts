/**
 * Writes the data of the members of a new cluster whose key-value store begins with the content of a backup.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import { PersistentMap } from "../../../core/PersistentMap.js"
import type { Details, Entry, Lease } from "../../../protocols/key-value/Entries.js"
import { CountingStore } from "../../../protocols/key-value/Entries.js"
import type { Storage } from "../../../storage/Storage.js"
import type { StorageError } from "../../../storage/StorageError.js"
import type { Settings } from "../../consensus/internal/replica/algorithm.js"
import { multiPaxosAtRest, raftAtRest } from "../../consensus/internal/replica/algorithms/storedData.js"
import { found } from "../../consensus/internal/replica/bootstrap.js"
import { diskMachine } from "../../consensus/internal/replica/disk/machine.js"
import type { Machine } from "../../consensus/internal/replica/machine.js"
import { decide } from "../../consensus/ReplicaOptions.js"
import { KeyValue } from "../KeyValue.js"
import { definitionOnDisk } from "./diskMachine.js"
import type { Tables } from "./diskStore.js"
import { tablesOf } from "./diskStore.js"
import type { KeySnapshot, LeaseEntry } from "./snapshot.js"

/** The content of a snapshot, apart from its leases and entries. */
export interface Head extends Pick<KeySnapshot, "revision"> {
  readonly begun?: KeySnapshot["begun"]
}

/** Receives the content of a store: first the head, then the leases, then the entries. */
export interface Sink {
  readonly begin: (head: Head) => void
  readonly lease: (lease: LeaseEntry) => void
  readonly entry: (entry: Entry) => void
}

export interface Bootstrap {
  readonly node: string
  /** The first members. */
  readonly nodes: ReadonlyArray<string>
  readonly cluster: string
  readonly algorithm: "raft" | "multi-paxos"
  readonly store: "memory" | "disk"
}

/** Passes the content to a sink, and returns its head. */
export type Read<E> = (sink: Sink) => Effect.Effect<Head, E>

export const bootstrapStore = <E>(
  bootstrap: Bootstrap,
  read: Read<E>
): Effect.Effect<void, E | StorageError, Storage> => {
  const settings = decide(bootstrap.algorithm, bootstrap, 1_000)
  if (bootstrap.store === "memory") {
    const fill = Effect.suspend(() => {
      const begun = new Map<string, string>()
      const tables = {
        begun,
        values: PersistentMap.draft(PersistentMap.empty<string>()),
        details: PersistentMap.draft(PersistentMap.empty<Details>()),
        leases: PersistentMap.draft(PersistentMap.empty<Lease>())
      }
      const filling = new Filling(tables)
      return Effect.map(read(filling), ({ begun, revision }) => {
        filling.finish()
        const values = tables.values.finish()
        const ledger = { begun: begun ?? 0, details: tables.details.finish(), leases: tables.leases.finish() }
        return { state: begun === undefined ? values : new CountingStore(values, ledger), revision }
      })
    })
    return write(bootstrap, settings, KeyValue.machine, fill)
  }
  const machine = diskMachine(KeyValue.machine.name, definitionOnDisk)
  const { initial: state } = machine
  const fill = Effect.suspend(() => {
    const filling = new Filling(tablesOf(state.data.map))
    const sink: Sink = {
      begin: (head) => state.write(() => filling.begin(head)),
      lease: (lease) => filling.lease(lease),
      entry: (entry) => state.write(() => filling.entry(entry))
    }
    return Effect.map(read(sink), ({ revision }) => {
      state.write(() => filling.finish())
      return { state, revision }
    })
  })
  return write(bootstrap, settings, machine, fill)
}

const write = <S, C, R, E>(
  { algorithm }: Bootstrap,
  settings: Settings & { readonly pagedImageBytes: number; readonly snapshotEvery: number },
  machine: Machine<S, C, R>,
  fill: Effect.Effect<{ readonly state: S; readonly revision: number }, E>
): Effect.Effect<void, E | StorageError, Storage> =>
  algorithm === "raft"
    ? found(settings, machine, raftAtRest(machine, settings), fill)
    : found(settings, machine, multiPaxosAtRest(machine, settings), fill)

/** Writes the content into the tables of a store. */
class Filling implements Sink {
  private begun: number | undefined
  private readonly ends: Array<LeaseEntry> = []
  private readonly keysOfLeases = new Map<number, Array<readonly [string, true]>>()

  constructor(private readonly tables: Tables) {}

  begin({ begun }: Head): void {
    this.begun = begun
    if (begun !== undefined) this.tables.begun.set("", String(begun))
  }

  lease(lease: LeaseEntry): void {
    this.ends.push(lease)
    this.keysOfLeases.set(lease.lease, [])
  }

  entry(entry: Entry): void {
    const { details, values } = this.tables
    values.set(entry.key, entry.value)
    const about = detailsOf(entry, this.begun)
    if (about === undefined) return
    details.set(entry.key, about)
    if (about.lease !== undefined) this.keysOfLeases.get(about.lease)?.push([entry.key, true])
  }

  finish(): void {
    for (const { lease, owner, ttl } of this.ends) {
      const keys = PersistentMap.from(this.keysOfLeases.get(lease)!) // `lease` has made the list
      this.tables.leases.set(String(lease), { ttl, renewals: 0, keys, ...owner !== undefined && { owner } })
    }
  }
}

/** Returns the details of an entry. `undefined` for those of a key that was not written since the store keeps them. */
const detailsOf = (entry: Entry, begun: number | undefined): Details | undefined => {
  const { createRevision, key: _, modRevision, value: __, version, ...about } = entry
  if (begun === undefined || createRevision === undefined || modRevision === undefined || version === undefined) {
    return undefined
  }
  const isImplied = createRevision === begun && modRevision === begun && version === 1 &&
    Object.keys(about).length === 0
  return isImplied ? undefined : { createRevision, modRevision, version, ...about }
}
