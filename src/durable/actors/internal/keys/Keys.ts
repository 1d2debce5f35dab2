/** Idempotency keys: a call with a key is executed once, and each repetition gets the answer of that execution. */
import { Buffer } from "node:buffer"
import type { Arrival, CallKey } from "../activation/types.js"
import type { Caller } from "../calls/Caller.js"
import { canOmitReceipt } from "../calls/receipts.js"
import type { Feature, Host, Partition, RequestHandlers } from "../Feature.js"
import { DueRows } from "../partition/DueRows.js"
import type { Delivery, Epoch } from "../partition/Epoch.js"
import { PerEpoch } from "../partition/PerEpoch.js"
import { senderIn } from "../rows/origins.js"
import * as records from "../rows/records.js"
import { actorKey } from "../rows/rowKeys.js"
import type { Draft, StepPart } from "../step/Draft.js"
import type { Refused } from "../step/Result.js"
import { KeyTable, type Reservation } from "./KeyTable.js"
import { SpentKeys } from "./SpentKeys.js"

/** The number of expired keys that a node deletes in a second. */
const keysPerSecond = 100_000

/** Stores the key of a step's own call, and retires the automatic keys of the calls that its handler has made. */
class KeysPart implements StepPart {
  reservation: Reservation | undefined = undefined
  /** True if the step stores no key, and so runs again when its call is repeated. */
  private isRepeatable = false
  /** True if the handler has only read, so that all writes of the step come from converting the state of another release. */
  private onlyConverts = false
  /** True if the handler has done more than read. A step may also store a state that it has not changed. */
  private hasActed = false

  constructor(private readonly draft: Draft, private readonly spentKeys: SpentKeys) {}

  /** It must look before the stage `write`, in which a conversion adds rows like any change. */
  load(): undefined {
    const { draft, draft: { actor, before: { state }, change } } = this
    this.onlyConverts = state !== undefined && state.format !== actor.type.format && change.next === undefined &&
      !draft.hasEffects
    this.hasActed = draft.hasEffects ||
      (change.next !== undefined && Buffer.compare(change.next[0].bytes, draft.state.own.bytes) !== 0)
  }

  /**
   * A call that has changed nothing stores no automatic key. If the calling handler is retried, it should read current data
   * instead of a cached answer. The caller is told so, and gives the key to its next equal call. It must not do that if this
   * step's own calls had effects, because their keys are derived from this one, and they would be taken for repetitions.
   *
   * If such a step fails, its caller may retry it under the next key. The failure is then stored, so that the caller's next run
   * reaches that key too, and does not repeat the effect under this one. A call that is counted stores its key in any case.
   */
  write(outcome: Uint8Array): Refused | undefined {
    const { draft, reservation } = this
    const hasCalled = draft.origin?.hasUsedKeys === true
    const hasEffect = hasCalled || draft.isDeadLetter || (this.hasActed && draft.hasWrites)
    const obstacle = hasEffect ? reservation?.obstacle?.() : undefined
    if (obstacle !== undefined) return { _tag: "Refused", reason: "KeyReused", detail: obstacle }

    this.isRepeatable = reservation?.isDerived === true && (this.onlyConverts || !draft.hasWrites) &&
      !(hasCalled && (reservation.isCounted === true || records.outcome.decode(outcome)._tag === "Failure"))
    // only a caller that names its actor reuses a key
    draft.isKeyUnused = this.isRepeatable && !hasCalled && senderIn(draft.input.call?.body.origin) !== undefined
    if (this.isRepeatable) return undefined
    for (const row of reservation?.rowsFor(outcome, draft.isDeadLetter, hasEffect) ?? []) draft.rows.push(row)
    // an automatic key may be deleted early, and the key of a dead letter does not have its outcome
    if (reservation?.isDerived === false && !draft.isDeadLetter) {
      draft.needsNoReceipt = canOmitReceipt(draft.actor.epoch, draft.input.delivery!) // only a call has a reservation
    }
    return undefined
  }

  apply(): void {
    if (!this.isRepeatable) this.reservation?.onSubmitted?.()
  }

  /** A repetition may read the key only now. Earlier it would find no row, and execute the call again. */
  committed(): void {
    const { actor: { epoch }, input: { call }, origin } = this.draft
    this.reservation?.release()
    if (origin === undefined || origin.keys.length === 0 || this.isRepeatable) return
    this.spentKeys.add(origin, call === undefined ? 0 : Math.max(0, call.deadline - epoch.env.tasks.now()))
  }
}

/** The answer takes a step, so that an owner that has been replaced cannot give it. */
const findKey = ({ epoch, locks }: Partition, delivery: Delivery, { row }: records.BodyOf<"FindKey">): void => {
  const expiry = {
    at: epoch.env.tasks.now() + (delivery.call.timeout ?? 0),
    onExpired: () => epoch.decline(delivery, "Overloaded", "the key could not be read before the deadline")
  }
  locks.hold({ table: "keys", name: row, keys: () => [row], expiry }, ([value], release) => {
    release()
    epoch.answer(delivery, { _tag: value === undefined ? "Absent" : "Done" })
  })
}

export class Keys implements Feature {
  readonly spentKeys: SpentKeys
  readonly tables: PerEpoch<KeyTable>
  private readonly expiry: DueRows

  readonly requests: RequestHandlers = {
    Forget: ({ epoch }, delivery, { rows }) => this.tables.of(epoch).forget(rows, delivery),
    FindKey: findKey
  }

  constructor(private readonly host: Host, caller: Caller) {
    this.spentKeys = new SpentKeys(host.env, caller)
    this.expiry = new DueRows(host.env, keysPerSecond)
    this.tables = new PerEpoch((epoch) => new KeyTable(epoch, host.partitions.get(epoch.partition)!.locks, this.expiry))
  }

  open({ epoch }: Partition): void {
    this.tables.of(epoch)
  }

  /** A call with a key enters the mailbox only when the store has shown that the key is new. */
  receive({ actors, epoch }: Partition, item: Arrival): boolean {
    const { host } = this
    const { body: { id, isAsk, key, message, origin, type: name }, call, delivery } = item
    if (call === undefined || key === undefined) return false
    const type = host.env.unknown.typeOf(name)
    const keyed = { type, actorKey: actorKey(name, id), key, message, origin, delivery, deadline: call.deadline, isAsk }
    // loading the actor now lets its state and the key share one call of the store. Only a new key lets `onWake` run
    const early = actors.has(keyed.actorKey) ? undefined : host.wake(epoch, name, id)
    this.tables.of(epoch).admit(keyed, (reservation) => {
      call.key = this.keyOf(reservation)
      host.offer(epoch, name, id, item)
    }, () => {
      if (early?.status._tag === "Loading" && early.canSleep && !early.isAwake) host.stop(early)
      epoch.decline(
        delivery,
        "Overloaded",
        "its key could not be read from the store before the deadline",
        "KeyNotRead"
      )
    })
    return true
  }

  /** Returns a reservation as the mailbox holds it. */
  keyOf(reservation: Reservation): CallKey {
    const { identity, isDerived, lastingRow, obstacle, release } = reservation
    const begin: CallKey["begin"] = (draft, decoded) => {
      if (decoded !== undefined) reservation.identify(decoded)
      draft.part(this).reservation = reservation
    }
    return { identity, isDerived, lastingRow, obstacle, release, begin }
  }

  tick(): number {
    return Math.min(this.host.env.time.isSettled ? this.expiry.tick() : 0, this.spentKeys.tick())
  }

  needsAge(epoch: Epoch): boolean {
    return this.tables.of(epoch).hasAny
  }

  afterHandler(draft: Draft): void {
    if (draft.origin !== undefined && draft.origin.keys.length > 0) draft.part(this)
  }

  newPart(draft: Draft): KeysPart {
    return new KeysPart(draft, this.spentKeys)
  }
}
