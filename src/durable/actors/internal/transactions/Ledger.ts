/** The transactions of one partition, as its owner has them in memory. It turns the changes of the protocol into rows, and back. */
import * as Protocol from "../../../../protocols/transactions/Transactions.js"
import type * as Types from "../../../../protocols/transactions/Types.js"
import type { Principal } from "../hosts/Driver.js"
import type { Epoch, Row, Send } from "../partition/Epoch.js"
import * as records from "../rows/records.js"
import { actorKey, partitionOf } from "../rows/rowKeys.js"
import * as rows from "../rows/transactions.js"
import { type Charge, type Outbox, transactionAccounts } from "../step/Outbox.js"
import { nobody, onBehalfOf } from "./attempts.js"
import type { Backlog, Started } from "./Backlog.js"
import { describeLock } from "./locks.js"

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
    case rows.notePrefixes.Remainder:
    case rows.notePrefixes.Committed:
      return []
    default:
      throw new Error(`a later version of Synod has written the row ${name}`)
  }
}

/** Each attempt is a sender of its own. Otherwise it could wait behind a send that waits for one of its locks. */
export const sendOf = ({ env }: Epoch, prepare: Prepare, principal: Principal): Send => {
  const to = prepare.parts[0]!.actor
  return {
    partition: partitionOf(to, env.store.partitions),
    from: actorKey(rows.transactionType, prepare.id),
    to,
    body: onBehalfOf(env, records.body.encode({ _tag: "Prepare", ...prepare }), principal)
  }
}

/** What each note takes beside its row. */
const overheadBytes = 512

/**
 * What a running transaction claims for the lock and the send of each part. Without that claim a burst would begin more transactions
 * than can get their locks, and they would abort each other.
 */
const claimedBytes = 3_072

export const accountsOfCall = (fingerprints: ReadonlyArray<rows.Fingerprint>): Charge["accounts"] => [
  transactionAccounts.called,
  ...fingerprints.map(({ actor }) => transactionAccounts.ofActor + actor)
]

/** The notes of a running transaction are in memory, so they count against `maxOutboxBytes`. */
const chargeOf = ({ change, row }: Entry): Charge | undefined => {
  const bytes = overheadBytes + row.value!.length
  if (change._tag !== "Record") return { accounts: [transactionAccounts.locks], bytes }
  const { client, running } = change.note!
  return running === undefined ? undefined : chargeOfAttempt(client, row.value!.length)
}

export const chargeOfAttempt = (client: rows.Client, bytes: number): Charge =>
  client._tag === "Call"
    ? {
      accounts: accountsOfCall(client.fingerprints),
      bytes: overheadBytes + bytes + client.fingerprints.length * claimedBytes
    }
    : { accounts: [transactionAccounts.started], bytes: overheadBytes + bytes + client.parts.length * claimedBytes }

export const startedIn = ({ change, row }: Entry): Started | undefined => {
  const client = change._tag === "Record" ? change.note?.client : undefined
  return client?._tag !== "Actor" ? undefined : {
    starter: actorKey(client.type, client.id),
    actors: client.parts.map(({ actor }) => actor),
    bytes: overheadBytes + row.value!.length
  }
}

export class Ledger {
  state = Protocol.empty<Values>()
  /** What each note takes of the memory, by the key of its row. */
  private readonly charges = new Map<string, (sign: 1 | -1) => void>()

  constructor(readonly epoch: Epoch, private readonly outbox: Outbox, readonly backlog: Backlog) {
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
    const { backlog, epoch, outbox } = this
    this.state = Protocol.fold(this.state, change)
    this.release(row.key)
    if (change.note !== undefined) {
      const [charge, started] = [chargeOf(entry), startedIn(entry)]
      const count = (sign: 1 | -1): void => {
        if (charge !== undefined) outbox.count(epoch, charge, sign)
        if (started !== undefined) backlog.count(started, epoch.inheritance.notes.has(row.key), sign)
      }
      this.charges.set(row.key, count)
      count(1)
    }
    if (change._tag !== "Lock") return
    const { key, note } = change
    if (note === undefined) epoch.prepared.delete(key)
    else epoch.prepared.add(key, { step: note.draft.step, describe: () => describeLock(note) }, isInherited)
  }

  private release(key: string): void {
    this.charges.get(key)?.(-1)
    this.charges.delete(key)
  }

  /** Submits a transition that is no step of an actor. `step` has what else takes effect with it. `deadline` is the caller's. */
  submit({ change, prepare }: Transition, step: Parameters<Epoch["step"]>[0] = {}, principal = nobody): void {
    const { epoch } = this
    const entry = entryOf(change)
    const sends = [...step.sends ?? [], ...prepare === undefined ? [] : [sendOf(epoch, prepare, principal)]]
    epoch.step({ ...step, writes: [entry.row, ...step.writes ?? []], sends })
    this.follow(entry)
  }
}
