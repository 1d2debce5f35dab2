/**
 * The actors of one partition that have voted, and wait for the outcome. Their locks are only in memory.
 *
 * A vote has the rows that only the steps of its actor write. Sends, jobs and reminders need the owner of the partition, who numbers
 * and changes them meanwhile. So the commit stores those in a note, the *remainder*, and the owner or its successor applies that.
 */
import { Buffer } from "node:buffer"
import { type Fence, hasEnded } from "../../../../../protocols/transactions/Coordinator.js"
import type { Host } from "../../Feature.js"
import { type Epoch, removal, type Row, sizeOf } from "../../partition/Epoch.js"
import type { BodyOf } from "../../rows/records.js"
import { isKeyOfRow } from "../../rows/rowKeys.js"
import { type Draft, lockRow, notePrefixes, type PreparedStep, reserveKey } from "../../rows/transactions.js"
import { rowIdOf } from "../../step/Draft.js"
import { type Charge, transactionAccounts } from "../../step/Outbox.js"
import type { Refused } from "../../step/Result.js"
import { describeLock, noteEnd, shortageOfLocks } from "../locks.js"
import type { Lock as Request } from "./messages.js"
import { blank, readLatest, whenReadable } from "./receipts.js"

export interface Lock {
  readonly id: string
  readonly actor: string
  readonly draft: Draft
  /** What the commit stores, and the most by which that makes the store grow. */
  readonly writes: ReadonlyArray<Row>
  readonly growth: number
  readonly hasRemainder: boolean
  readonly charge: Charge
  /** The epoch of the coordinator, until the outcome is final. */
  home: Fence | undefined
  onApplied?: () => void
}

const accounts = [transactionAccounts.locks]

const isDirect = ({ table }: Row): boolean => table === "actors" || table === "events"

/** True if the remainder of a step has more than sends. The listings of reminders, jobs and dead letters do not read a remainder. */
export const changesListings = ({ intents: { cancelledJobs, passedLetters }, rows }: PreparedStep): boolean =>
  cancelledJobs.length + passedLetters.length > 0 || !rows.every(isDirect)

const remainderOf = (step: PreparedStep): PreparedStep | undefined => {
  if (step.sends.length === 0 && !changesListings(step)) return undefined
  const rows = step.rows.filter((row) => !isDirect(row))
  return { ...step, rows, isDeleted: false, replacesState: false, writesState: false }
}

const isSame = (a: Uint8Array | undefined, b: Uint8Array | undefined): boolean =>
  a === undefined || b === undefined ? a === b : Buffer.compare(a, b) === 0

export class Locks {
  /** By the keys of their actors. */
  readonly all = new Map<string, Lock>()
  /** True once an actor has a step that another node has committed. This node would not notice the loss of that commit. */
  private trustsOthers = false

  constructor(private readonly host: Host, private readonly epoch: Epoch) {
    const { onPromotion } = epoch.env.timelines
    const reload = (): void => void ((this.trustsOthers || this.all.size > 0) && epoch.abort())
    onPromotion.add(reload)
    epoch.onClose.add(() => onPromotion.delete(reload))
  }

  get hasUndecided(): boolean {
    return [...this.all.values()].some(({ home }) => home !== undefined)
  }

  /** Applies the remainders that earlier owners have left. */
  open(): void {
    for (const [key, value] of this.epoch.inheritance.notes) {
      if (!key.startsWith(notePrefixes.Remainder)) continue
      const [actor, charge] = [key.slice(notePrefixes.Remainder.length), { accounts, bytes: value.length }]
      const lock = {
        ...lockRow.decode(value),
        actor,
        writes: [],
        growth: 0,
        hasRemainder: true,
        charge,
        home: undefined
      }
      this.add(lock, true)
      this.end(lock, true)
    }
  }

  /** A store may fill up before a remainder is applied. So that comes with a row of its size, whose deletion makes room. */
  prepare({ home, id, isFirst, next, part }: Request, step: PreparedStep, growth: number): Lock | Refused {
    const { epoch: { env, env: { store, time } }, host: { outbox } } = this
    const bytes = sizeOf(step.rows, step.sends, blank)
    const shortage = shortageOfLocks(env, outbox, bytes, isFirst)
    if (shortage !== undefined) return shortage
    const [{ actor, isHot, type }, rest] = [part, remainderOf(step)]
    const reserve = rest === undefined || store.usage === undefined ? 0 : sizeOf(rest.rows, rest.sends, blank)
    const draft = { type, id: part.id, step, hasReserve: reserve > 0, isHot, next, since: time.now() }
    const direct = step.rows.filter(isDirect)
    const writes = direct.length <= 1 ? direct : [...new Map(direct.map((row) => [rowIdOf(row), row])).values()]
    if (rest !== undefined) {
      const value = lockRow.encode({ id, draft: { ...draft, step: rest } })
      writes.push({ table: "counters", key: notePrefixes.Remainder + actor, value })
    }
    if (reserve > 0) writes.push({ table: "actors", key: reserveKey(actor), value: new Uint8Array(reserve) })
    const hasRemainder = rest !== undefined
    return { id, actor, draft, writes, growth: growth + reserve, hasRemainder, charge: { accounts, bytes }, home }
  }

  add(lock: Lock, isInherited = false): void {
    const { epoch, host } = this
    this.all.set(lock.actor, lock)
    host.outbox.count(epoch, lock.charge, 1)
    epoch.prepared.add(lock.actor, { step: lock.draft.step, describe: () => describeLock(lock) }, isInherited)
  }

  unlock({ actor, id, isAwaited, isCommitted, isReadable }: BodyOf<"Unlock">, onDone: () => void): void {
    const [{ epoch }, lock] = [this, this.all.get(actor)]
    const onApplied = (): void => void (epoch.onClose.delete(onApplied) && onDone())
    if (isAwaited && epoch.isOpen) {
      epoch.onClose.add(onApplied)
      if (lock?.id === id) lock.onApplied = onApplied
      else epoch.step({ onCommitted: onApplied })
    } else onDone()
    if (lock?.id !== id || lock.home === undefined) return
    lock.home = undefined
    this.trustsOthers ||= isCommitted && !isReadable
    whenReadable(this.epoch, isReadable || !isCommitted || lock.writes.length === 0, () => this.end(lock, isCommitted))
  }

  /** Ends the locks whose coordinators have gone. If the store had the rows of a vote before, applying it changes nothing. */
  endOrphans(): void {
    const { epoch } = this
    for (const lock of this.all.values()) {
      if (lock.home === undefined || !hasEnded(lock.home, epoch.env.driver.state.routes)) continue
      lock.home = undefined
      this.trustsOthers = true
      const proof = lock.writes.filter(({ key, table }) =>
        lock.hasRemainder ? table === "counters" : table === "actors" && (key === lock.actor || isKeyOfRow(key))
      )
      if (proof.length === 0) this.end(lock, false)
      else readLatest(epoch, proof, (values) => this.end(lock, proof.every(({ value }, i) => isSame(value, values[i]))))
    }
  }

  /** During a handover there is no actor, and the next owner finds the outcome in the store. */
  private end(lock: Lock, isCommitted: boolean): void {
    const [{ epoch, host }, { actor: key, draft, draft: { step } }] = [this, lock]
    const actor = host.wake(epoch, draft.type, draft.id)
    actor?.whenLoaded(() => {
      this.all.delete(key)
      host.outbox.count(epoch, lock.charge, -1)
      epoch.prepared.delete(key)
      noteEnd(actor, lock, isCommitted)
      if (!isCommitted) return actor.endPrepared(undefined, { writes: [] })
      const writes = lock.hasRemainder ? [removal("counters", notePrefixes.Remainder + key)] : []
      if (draft.hasReserve) writes.push(removal("actors", reserveKey(key)))
      actor.endPrepared(step, { writes, stored: step.rows.filter(isDirect), onCommitted: () => lock.onApplied?.() })
    })
  }
}
