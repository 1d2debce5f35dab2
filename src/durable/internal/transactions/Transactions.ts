/**
 * Transactions: messages for several actors, whose steps all commit or none does. `protocols/transactions` has the rules, and this
 * feature is their driver. A part is a prepared step of the core (`step/prepared.ts`), which the verdict applies or drops.
 */
import type { Tagged } from "../../../actor/internal/types.js"
import * as Protocol from "../../../protocols/transactions/Transactions.js"
import { stuckMillis } from "../activation/Lifecycle.js"
import type { Actor } from "../activation/types.js"
import type { Caller } from "../calls/Caller.js"
import type { Feature, Host, Partition, RequestHandlers, Self, Trouble } from "../Feature.js"
import type { Keys } from "../keys/Keys.js"
import { type Delivery, type Epoch, removal } from "../partition/Epoch.js"
import { PerEpoch } from "../partition/PerEpoch.js"
import { originOfCall } from "../rows/origins.js"
import type * as records from "../rows/records.js"
import { type ClientOf, type Draft as StoredDraft, type Reason, reserveKey } from "../rows/transactions.js"
import type { Draft } from "../step/Draft.js"
import { encodeMessage } from "../step/messages.js"
import { describeActor } from "../step/Outbox.js"
import type { Restored, RestoredPart } from "../step/prepared.js"
import type { Subject } from "../step/Subject.js"
import { assertKnown } from "../stores/options.js"
import type { TransactionOutcomes } from "../types.js"
import { acknowledge, acknowledgeRepetition, announce } from "./announce.js"
import { hasEarlierHost } from "./attempts.js"
import { Backlog } from "./Backlog.js"
import { Calls } from "./Calls.js"
import { disagreement, isMisplaced } from "./hot.js"
import { describeLock, entriesIn, type Entry, entryOf, Ledger } from "./Ledger.js"
import { type Participants, PartItem } from "./PartItem.js"
import { encodeParts, flawOf } from "./parts.js"
import { Starts } from "./Starts.js"
import { TransactionsPart } from "./TransactionsPart.js"

/** An actor is logged as a bottleneck if this many calls and parts wait for it when its lock ends. */
const convoyLength = 16

export class Transactions implements Feature, Participants {
  readonly ledgers: PerEpoch<Ledger>
  private readonly calls: PerEpoch<Calls>
  private readonly starts: PerEpoch<Starts>

  readonly requests: RequestHandlers = {
    Begin: ({ epoch }, delivery, body) => this.calls.of(epoch).begin(delivery, body),
    Prepare: ({ epoch }, delivery, prepare) => {
      const [part, item] = [prepare.parts[0]!, new PartItem(this, epoch, delivery, prepare)]
      if (epoch.status === "serving" && isMisplaced(epoch.env, part)) item.onDeclined("Overloaded", disagreement)
      else this.host.offer(epoch, part.type, part.id, item)
    },
    Settle: ({ epoch }, delivery, notice) => this.settle(epoch, delivery, notice),
    Finish: (partition, delivery, notice) => this.finish(partition, delivery, notice)
  }

  constructor(private readonly host: Host, keys: Keys, private readonly caller: Caller) {
    const { outbox } = host
    const backlog = new Backlog(host.env, outbox)
    this.ledgers = new PerEpoch((epoch) => new Ledger(epoch, outbox, backlog))
    this.calls = new PerEpoch((epoch) => new Calls(this.ledgers.of(epoch), keys.tables.of(epoch), outbox))
    this.starts = new PerEpoch((epoch) => new Starts(this.ledgers.of(epoch), outbox))
  }

  open({ epoch }: Partition): void {
    const ledger = this.ledgers.of(epoch)
    const { records, verdicts } = ledger.state
    for (const [, verdict] of verdicts) announce(ledger, this.caller, verdict)
    for (const [name, { client }] of records) if (client._tag === "Actor") this.starts.of(epoch).add(name)
  }

  private onDurable(epoch: Epoch, { change }: Entry): void {
    if (change._tag === "Record") this.starts.of(epoch).add(change.key)
    if (change._tag === "Verdict") announce(this.ledgers.of(epoch), this.caller, change.note!)
  }

  // ---- The parts

  newPart(draft: Draft): TransactionsPart {
    const { epoch } = draft.actor
    return new TransactionsPart(draft, this.ledgers.of(epoch), this.host.outbox, (one) => this.onDurable(epoch, one))
  }

  abort({ delivery, epoch, prepare }: PartItem, reason: Reason): void {
    const transition = Protocol.abort(prepare, reason)
    const onCommitted = () => this.onDurable(epoch, entryOf(transition.change))
    this.ledgers.of(epoch).submit(transition, { delivery, onCommitted })
  }

  /** The step goes through an activation. Otherwise the next one could read the actor's row before that step is durable. */
  private settle(epoch: Epoch, delivery: Delivery, notice: records.BodyOf<"Settle">): void {
    const ledger = this.ledgers.of(epoch)
    if (Protocol.settle(ledger.state, notice) === undefined) return acknowledgeRepetition(epoch, delivery)
    const { draft } = ledger.state.locks.get(notice.actor)!
    // during a handover there is no actor, and the notice goes to the next owner
    const actor = this.host.wake(epoch, draft.type, draft.id)
    actor?.whenLoaded(() => {
      const transition = Protocol.settle(ledger.state, notice)
      if (transition === undefined) return acknowledgeRepetition(epoch, delivery)
      const unlock = entryOf(transition.change)
      const writes = [unlock.row, ...draft.hasReserve ? [removal("actors", reserveKey(actor.key))] : []]
      ledger.follow(unlock)
      this.noteEnd(actor, draft, notice)
      actor.endPrepared(transition.applied?.step, { writes, onCommitted: () => acknowledge(epoch, delivery) })
    })
  }

  private noteEnd(actor: Actor, draft: StoredDraft, { id: attempt, isCommitted }: records.BodyOf<"Settle">): void {
    const { epoch: { env: { journal, tasks, time } }, id, mailbox, name, type } = actor
    journal?.add({
      _tag: "Note",
      time: time.now(),
      kind: "call",
      who: { type: type.name, id },
      text: `${isCommitted ? "applies" : "drops"} its step of ${draft.step.tag}, whose transaction has ` +
        (isCommitted ? "committed" : "aborted"),
      isUnusual: !isCommitted,
      verdict: { attempt, isCommitted }
    })
    if (mailbox.calls < convoyLength) return
    const remedy = draft.isHot
      ? "Only one hot actor of a transaction can go last. Use self.send for the messages to the others, if those cannot fail"
      : `If it is the only busy actor of its transactions, let \`hot\` of ${type.name} return true for it. Otherwise ` +
        "use self.send for its message, if that cannot fail"
    tasks.warn(
      `convoy ${type.name}`,
      `transactions queue for the lock of ${name}: ${mailbox.calls} wait. The last one has held it for ` +
        `${Math.round(time.now() - draft.since)} ms, while it went on to ${describeActor(draft.next)}. ${remedy}`
    )
  }

  // ---- The records

  private finish({ epoch, locks }: Partition, delivery: Delivery, notice: records.BodyOf<"Finish">): void {
    const ledger = this.ledgers.of(epoch)
    locks.hold({ table: "keys", name: notice.record, keys: () => [] }, (_, release) => {
      const ending = Protocol.finish(ledger.state, notice)
      const client = ending && ledger.state.records.get(notice.record)!.client
      if (client?._tag !== "Call") release()
      if (ending === undefined || client === undefined) return acknowledgeRepetition(epoch, delivery)
      const hasEnded = client._tag === "Call"
        ? this.calls.of(epoch).finish(delivery, ending, client, notice.result, release)
        : this.starts.of(epoch).finish(delivery, ending, client, notice.result)
      if (hasEnded) {
        epoch.env.counters[notice.result._tag === "Committed" ? "committedTransactions" : "abortedTransactions"]++
      }
    })
  }

  self(_: Subject, current: () => Draft): Partial<Self> {
    return { transaction: (parts, outcomes) => this.startFrom(current(), parts, outcomes) }
  }

  private startFrom(draft: Draft, given: ReadonlyArray<unknown>, outcomes: TransactionOutcomes<Tagged, unknown>): void {
    const { actor: { epoch, epoch: { env }, id, key, type }, trace } = draft
    assertKnown("self.transaction", outcomes ?? {}, ["onCommit", "onAbort", "onFailure"])
    const parts = encodeParts(env, given, { caller: undefined, origin: originOfCall(key), trace }).map(({ part }) =>
      part
    )
    const flaw = parts.length === 0 ? "a transaction needs a part" : flawOf(parts)?.detail
    if (flaw !== undefined) throw new RangeError(flaw)
    const encode = (name: string, message: Tagged | undefined) => {
      if (typeof message?._tag === "string") return encodeMessage(epoch, type, message)
      throw new TypeError(`\`${name}\` of self.transaction must be a message of ${type.name}`)
    }
    const failures: Readonly<Record<string, Tagged | undefined>> = outcomes?.onFailure ?? {}
    draft.part(this).start({
      _tag: "Actor",
      type: type.name,
      id,
      since: env.time.now(),
      parts,
      onCommit: encode("onCommit", outcomes?.onCommit),
      onAbort: encode("onAbort", outcomes?.onAbort),
      onFailure: Object.entries(failures).flatMap(([tag, one]) =>
        one ? [[tag, encode(`onFailure.${tag}`, one)] as const] : []
      ),
      failures: 0,
      lastError: undefined
    })
  }

  /** The handler of a prepared step may have started transactions itself. */
  restore({ actor: { epoch }, rows }: Restored): RestoredPart | undefined {
    const entries = rows.flatMap(entriesIn)
    return entries.length === 0 ? undefined : {
      apply: () => entries.forEach((entry) => this.ledgers.of(epoch).follow(entry)),
      committed: () => entries.forEach((entry) => this.onDurable(epoch, entry))
    }
  }

  /** Returns the transactions that actors have started, and whose outcomes they have not been sent yet. */
  started(epoch: Epoch): ReadonlyArray<ClientOf<"Actor">> {
    return [...this.ledgers.of(epoch).state.records].flatMap(([, { client }]) => client._tag === "Actor" ? client : [])
  }

  hasStarted(epoch: Epoch, { id, type }: { readonly type: string; readonly id: string }): boolean {
    return this.started(epoch).some((client) => client.type === type && client.id === id)
  }

  /** Any next owner can finish a transaction. But the last host has none, and one of Synod 0.4.0 could not load the partition. */
  delaysHandover(epoch: Epoch): boolean {
    const { driver, membership } = epoch.env
    if (driver.hasSuccessor && !hasEarlierHost(membership)) return false
    const { locks, records, verdicts } = this.ledgers.of(epoch).state
    return locks.size + verdicts.size > 0 || [...records].some(([, { running }]) => running !== undefined)
  }

  /** Each later part may wait and then run for `transactionTimeout`, so a younger lock is only slow. */
  *troubles({ epoch }: Partition): Iterable<Trouble> {
    const { settings, tasks, time } = epoch.env
    const { locks, records } = this.ledgers.of(epoch).state
    for (const [, lock] of locks) {
      const { id, since, type } = lock.draft
      const age = Math.max(0, time.now() - since)
      const isSlow = age < 2 * settings.transactionTimeout
      if (age >= stuckMillis) {
        yield { type, id, reason: describeLock(lock), since: tasks.now() - age, isSlow, isRunning: true }
      }
    }
    if (records.size > 0) yield* this.starts.of(epoch).troubles()
  }
}
