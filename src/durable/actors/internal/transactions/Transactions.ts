/**
 * Transactions: messages for several actors, whose steps all commit or none does. `protocols/transactions` has the rules, which
 * `one-commit` and `chain` drive. A part is a prepared step of the core (`step/prepared.ts`), which is later applied or dropped.
 */
import type { Tagged } from "../../../../actor/internal/types.js"
import { stuckMillis } from "../activation/Lifecycle.js"
import type { Actor } from "../activation/types.js"
import type { Caller } from "../calls/Caller.js"
import { invariant } from "../errors.js"
import type { Feature, Host, Partition, RequestHandlers, Self, Trouble } from "../Feature.js"
import type { Keys } from "../keys/Keys.js"
import type { Delivery, Epoch } from "../partition/Epoch.js"
import { PerEpoch } from "../partition/PerEpoch.js"
import { originOfCall } from "../rows/origins.js"
import type * as records from "../rows/records.js"
import type { Client, ClientOf } from "../rows/transactions.js"
import type { Draft } from "../step/Draft.js"
import { encodeMessage } from "../step/messages.js"
import type { Restored, RestoredPart } from "../step/prepared.js"
import type { Subject } from "../step/Subject.js"
import { assertKnown } from "../stores/options.js"
import type { TransactionOutcomes } from "../types.js"
import { obstacleTo } from "./attempts.js"
import { Backlog } from "./Backlog.js"
import { Chain } from "./chain/Chain.js"
import { ChainItem } from "./chain/ChainItem.js"
import { Hangs } from "./Hangs.js"
import { accountsOfCall, entriesIn, Ledger } from "./Ledger.js"
import { type AnyLock, describeLock } from "./locks.js"
import { CalledTransaction } from "./one-commit/CalledTransaction.js"
import { Coordinator } from "./one-commit/Coordinator.js"
import { Owners } from "./one-commit/Owners.js"
import { Participant } from "./one-commit/Participant.js"
import { encodeParts, flawOf } from "./parts.js"
import { Starts } from "./Starts.js"
import { TransactionsPart } from "./TransactionsPart.js"

export class Transactions implements Feature {
  readonly ledgers: PerEpoch<Ledger>
  readonly chain: Chain
  readonly requests: RequestHandlers
  private readonly coordinators: PerEpoch<Coordinator>
  private readonly participants: PerEpoch<Participant>
  private readonly starts: PerEpoch<Starts>

  constructor(private readonly host: Host, private readonly keys: Keys, caller: Caller) {
    const { outbox } = host
    const backlog = new Backlog(host.env, outbox)
    const hangs = new Hangs()
    this.ledgers = new PerEpoch((epoch) => new Ledger(epoch, outbox, backlog))
    this.participants = new PerEpoch((epoch) => new Participant(host, this, epoch))
    const owners = new Owners(host, caller, this.participants)
    this.coordinators = new PerEpoch((epoch) => new Coordinator(epoch, owners, outbox, hangs))
    this.starts = new PerEpoch((epoch) => new Starts(this.ledgers.of(epoch), this.coordinators.of(epoch), outbox))
    const chain = this.chain = new Chain(host, keys, caller, this.ledgers, this.starts, hangs)
    this.requests = {
      Begin: ({ epoch }, delivery, body) => this.begin(epoch, delivery, body),
      Lock: owners.serve,
      Decide: owners.serve,
      Unlock: owners.serve,
      AwaitEpoch: owners.serve,
      Prepare: ({ epoch }, delivery, prepare) => new ChainItem(this, epoch, delivery, prepare).offer(host),
      Settle: ({ epoch }, delivery, notice) => chain.settle(epoch, delivery, notice),
      Finish: (partition, delivery, notice) => chain.finish(partition, delivery, notice)
    }
  }

  open({ epoch }: Partition): void {
    this.chain.open(epoch)
    this.participants.of(epoch).locks.open()
    for (const [name, { client }] of this.ledgers.of(epoch).state.records) {
      if (client._tag === "Actor") this.starts.of(epoch).add(name)
    }
    // the last epoch may have left locks at this node, which has few heartbeats if it is alone
    for (const partition of epoch.epoch > 1 ? this.host.partitions.values() : []) this.heartbeat(partition)
  }

  heartbeat({ epoch }: Partition): void {
    this.participants.of(epoch).locks.endOrphans()
  }

  /** An earlier copy of the call may have begun the transaction at another owner, so nothing is refused before the key is known. */
  private begin(epoch: Epoch, delivery: Delivery, body: records.BodyOf<"Begin">): void {
    const { env, outbox } = this.host
    const { actorKey, fingerprints, isAnonymous, key, origin, parts } = body
    const [keys, ledger] = [this.keys.tables.of(epoch), this.ledgers.of(epoch)]
    const deadline = env.tasks.now() + (delivery.call.timeout ?? 0)
    const principal = { deadline, holder: delivery.call.holder }
    const expiry = { at: deadline, onExpired: () => epoch.reply(delivery, { _tag: "Absent" }) }
    const isNew = isAnonymous && !delivery.call.isRetry
    keys.lookUp(body, { expiry, isNew }, (outcome) => epoch.step({ delivery, outcome }), (name, releaseRow) => {
      const coordinator = this.coordinators.of(epoch)
      const release = (): void => {
        invariant(!coordinator.open.has(name), "nobody uses the row of a key while its transaction has an attempt")
        releaseRow()
      }
      const client = { _tag: "Call", actorKey, key, isAnonymous, origin, fingerprints, since: env.time.now() } as const
      const beginChain = () => this.chain.calls.of(epoch).begin(name, delivery, client, parts, principal)
      const [isInChain, bytes] = [ledger.state.records.has(name), delivery.call.body.length]
      const shortage = outbox.shortage(() => [{ accounts: accountsOfCall(fingerprints), bytes }])
      const obstacle = isInChain ? undefined : obstacleTo(ledger, shortage, bytes)
      if (obstacle !== undefined) epoch.decline(delivery, obstacle.reason, obstacle.detail)
      else if (isInChain || !coordinator.isNeeded(client, parts)) beginChain()
      else if (epoch.status === "serving") {
        const site = { name, epoch, keys, delivery, principal, release, beginChain }
        return coordinator.run(new CalledTransaction(client, parts, site))
      }
      release()
    })
  }

  // ---- The parts

  newPart(draft: Draft): TransactionsPart {
    const { epoch } = draft.actor
    return new TransactionsPart(draft, this.ledgers.of(epoch), (name) => this.starts.of(epoch).add(name))
  }

  admit(actor: Actor): undefined {
    invariant(!this.hasVoted(actor), "an actor that has voted handles nothing")
    return undefined
  }

  keepsAwake(actor: Actor): boolean {
    return this.hasVoted(actor)
  }

  private hasVoted({ epoch, key, memory }: Actor): boolean {
    return memory.prepared !== undefined && this.participants.of(epoch).locks.all.has(key)
  }

  /** Returns the locks by the keys of their actors. */
  locksOf(epoch: Epoch): ReadonlyArray<readonly [string, AnyLock]> {
    return [...this.ledgers.of(epoch).state.locks, ...this.participants.of(epoch).locks.all]
  }

  // ---- The records

  /** Returns the open transactions, with the ids of their running attempts. */
  recordsOf(epoch: Epoch): ReadonlyMap<Client, string | undefined> {
    const all = new Map<Client, string | undefined>()
    for (const [, { client, running }] of this.ledgers.of(epoch).state.records) all.set(client, running)
    for (const { id, transaction } of this.coordinators.of(epoch).open.values()) all.set(transaction.client, id)
    return all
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
      committed: () => entries.forEach(({ change }) => this.starts.of(epoch).add(change.key))
    }
  }

  /** Returns the transactions that actors have started, and whose outcomes they have not been sent yet. */
  started(epoch: Epoch): ReadonlyArray<ClientOf<"Actor">> {
    return [...this.ledgers.of(epoch).state.records].flatMap(([, { client }]) => client._tag === "Actor" ? client : [])
  }

  hasStarted(epoch: Epoch, { id, type }: { readonly type: string; readonly id: string }): boolean {
    return this.started(epoch).some((client) => client.type === type && client.id === id)
  }

  /** Any next owner can finish a transaction, but the last host has none. */
  delaysHandover(epoch: Epoch): boolean {
    if (epoch.env.driver.hasSuccessor) return false
    return this.locksOf(epoch).length + this.ledgers.of(epoch).state.verdicts.size > 0 ||
      [...this.recordsOf(epoch).values()].some((attempt) => attempt !== undefined)
  }

  drain({ epoch }: Partition): void {
    this.participants.of(epoch).drain()
  }

  /** A commit that names an ended epoch is refused, and the partition of its last part would have to start again. */
  needsEpoch(epoch: Epoch): boolean {
    return this.participants.of(epoch).isBusy || this.coordinators.of(epoch).isBusy
  }

  /** Each later part may wait and then run for `transactionTimeout`, so a younger lock is only slow. */
  *troubles({ epoch }: Partition): Iterable<Trouble> {
    const { settings, tasks, time } = epoch.env
    const { records } = this.ledgers.of(epoch).state
    for (const [, lock] of this.locksOf(epoch)) {
      const { id, since, type } = lock.draft
      const age = Math.max(0, time.now() - since)
      const isSlow = age < 2 * settings.transactionTimeout
      if (age >= stuckMillis) {
        yield { type, id, reason: describeLock(lock), since: tasks.now() - age, isSlow, isRunning: true, isLock: true }
      }
    }
    if (records.size > 0) yield* this.starts.of(epoch).troubles()
  }
}
