/** The transactions of one partition, as its owner has them in memory. It turns the changes of the protocol into rows, and back. */
import * as Protocol from "../../../protocols/transactions/Transactions.js"
import type * as Types from "../../../protocols/transactions/Types.js"
import type { Epoch, Row, Send } from "../partition/Epoch.js"
import * as records from "../rows/records.js"
import { actorKey, addressOf, partitionOf } from "../rows/rowKeys.js"
import * as rows from "../rows/transactions.js"
import { nameOf } from "../runtime/Waits.js"
import { type Charge, type Outbox, transactionAccounts } from "../step/Outbox.js"

export interface Values extends Types.Vocabulary {
  readonly Part: rows.Part
  readonly Answer: Uint8Array
  readonly Reason: rows.Reason
  readonly Draft: rows.Draft
  readonly Client: rows.Client
}

export type Change = Types.Change<Values>
export type Prepare = Types.Prepare<Values>
export type Transition = Types.Transition<Values>
export type Verdict = Types.Verdict<Values>

/** A change, and the row that stores it. */
export interface Entry {
  readonly change: Change
  readonly row: Row
}

const valueOf = (change: Change): Uint8Array | undefined => {
  switch (change._tag) {
    case "Record":
      return change.note && rows.recordRow.encode(change.note)
    case "Lock":
      return change.note && rows.lockRow.encode(change.note)
    case "Verdict":
      return change.note && rows.verdictRow.encode(change.note)
  }
}

export const entryOf = (change: Change): Entry => (
  { change, row: { table: "counters", key: rows.notePrefixes[change._tag] + change.key, value: valueOf(change) } }
)

/** Returns nothing for a row of another feature. Throws for a note that it cannot read, because that may be a lock. */
export const entriesIn = (row: Row): ReadonlyArray<Entry> => {
  const { key: name, table, value } = row
  if (table !== "counters" || !name.startsWith(rows.transactionMark) || value === undefined) return []
  const key = name.slice(name.indexOf("/") + 1)
  switch (name.slice(0, -key.length)) {
    case rows.notePrefixes.Record:
      return [{ row, change: { _tag: "Record", key, note: rows.recordRow.decode(value) } }]
    case rows.notePrefixes.Lock:
      return [{ row, change: { _tag: "Lock", key, note: rows.lockRow.decode(value) } }]
    case rows.notePrefixes.Verdict:
      return [{ row, change: { _tag: "Verdict", key, note: rows.verdictRow.decode(value) } }]
    default:
      throw new Error(`a later version of Synod has written the row ${name}`)
  }
}

/** Each attempt is a sender of its own. Otherwise it could wait behind a send that waits for one of its locks. */
export const sendOf = ({ env }: Epoch, prepare: Prepare): Send => {
  const to = prepare.parts[0]!.actor
  return {
    partition: partitionOf(to, env.store.partitions),
    from: actorKey(rows.transactionType, prepare.id),
    to,
    body: records.body.encode({ _tag: "Prepare", ...prepare })
  }
}

/** What each note takes beside its row. */
const overheadBytes = 512

/**
 * What a running transaction claims for the lock and the send of each part. Without that claim a burst would begin more transactions
 * than can get their locks, and they would abort each other.
 */
const claimedBytes = 3_072

/** A note is in memory until its transaction ends, so it counts against `maxOutboxBytes`. */
export const chargeOf = ({ change, row }: Entry, starter?: string): Charge => {
  const bytes = overheadBytes + row.value!.length
  if (change._tag !== "Record") return { accounts: [transactionAccounts.locks], bytes }
  const { client, running } = change.note!
  const own = starter === undefined ? [] : [`f${starter}`]
  if (running === undefined) return { accounts: [transactionAccounts.waiting, ...own], bytes }
  const parts = client._tag === "Call" ? client.fingerprints : client.parts
  return { accounts: [transactionAccounts.running], bytes: bytes + parts.length * claimedBytes }
}

export const nameOfActor = (key: string): string => {
  const { id, type } = addressOf(key)
  return nameOf(type, id)
}

export const describeLock = ({ draft, id }: Types.Lock<Values>): string =>
  `the transaction ${id} has locked it for ${draft.step.tag}, and has gone on to ${nameOfActor(draft.next)}`

const starterOf = (change: Change): string | undefined =>
  change._tag === "Record" && change.note?.client._tag === "Actor"
    ? actorKey(change.note.client.type, change.note.client.id)
    : undefined

export class Ledger {
  state = Protocol.empty<Values>()
  /** By the keys of their rows. A transaction that an actor has started also counts against its `outboxCapacity`. */
  private readonly charges = new Map<string, { readonly charge: Charge; readonly starter: string | undefined }>()

  constructor(readonly epoch: Epoch, private readonly outbox: Outbox) {
    for (const [key, value] of epoch.inheritance.notes) {
      for (const entry of entriesIn({ table: "counters", key, value })) this.follow(entry, true)
    }
    epoch.onClose.add(() => {
      for (const key of this.charges.keys()) this.release(key)
    })
  }

  /** Call it when the row of an entry has been submitted. */
  follow(entry: Entry, isInherited = false): void {
    const { change, row } = entry
    const { epoch, outbox } = this
    this.state = Protocol.fold(this.state, change)
    this.release(row.key)
    if (change.note !== undefined) {
      const starter = starterOf(change)
      const charge = chargeOf(entry, starter)
      this.charges.set(row.key, { charge, starter })
      if (starter === undefined) outbox.count(epoch, charge, 1)
      else outbox.hold(epoch, starter, charge, 1)
    }
    if (change._tag !== "Lock") return
    const { key, note } = change
    if (note === undefined) epoch.prepared.delete(key)
    else epoch.prepared.add(key, { step: note.draft.step, describe: () => describeLock(note) }, isInherited)
  }

  private release(key: string): void {
    const { charge, starter } = this.charges.get(key) ?? {}
    if (charge === undefined) return
    this.charges.delete(key)
    if (starter === undefined) this.outbox.count(this.epoch, charge, -1)
    else this.outbox.hold(this.epoch, starter, charge, -1)
  }

  /** Submits a transition that is no step of an actor. `step` has what else takes effect with it. */
  submit({ change, prepare }: Transition, step: Parameters<Epoch["step"]>[0] = {}): void {
    const { epoch } = this
    const entry = entryOf(change)
    const sends = [...step.sends ?? [], ...prepare === undefined ? [] : [sendOf(epoch, prepare)]]
    epoch.step({ ...step, writes: [entry.row, ...step.writes ?? []], sends })
    this.follow(entry)
  }
}
