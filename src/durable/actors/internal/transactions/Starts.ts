/**
 * The transactions that the actors of one partition have started with `self.transaction`. The step of the actor stores the record,
 * so no key is needed. Nobody waits who could try again, so an attempt that was refused or has crashed is repeated like a job.
 */
import * as Effect from "effect/Effect"
import { Ring } from "../../../../actor/internal/Ring.js"
import { lastSend } from "../../../../protocols/durable-actors/Owner.js"
import * as Protocol from "../../../../protocols/transactions/Transactions.js"
import { groundOfAbort } from "../../../../services/internal/storedSentences.js"
import * as Durations from "../../../../time/Durations.js"
import { briefOf } from "../errors.js"
import type { Trouble } from "../Feature.js"
import { removal, sizeOf } from "../partition/Epoch.js"
import { originOfResult } from "../rows/origins.js"
import * as records from "../rows/records.js"
import { actorKey, partitionOf } from "../rows/rowKeys.js"
import { type ClientOf, notePrefixes, type Result } from "../rows/transactions.js"
import { nameOf } from "../runtime/Waits.js"
import type { Settings } from "../settings.js"
import { earlierSteps } from "../step/gate.js"
import { type Outbox, transactionAccounts } from "../step/Outbox.js"
import { attemptOf, nobody, obstacleTo } from "./attempts.js"
import { corrected } from "./hot.js"
import { chargeOfAttempt, type Ledger, type Values } from "./Ledger.js"
import type { Coordinator } from "./one-commit/Coordinator.js"
import { blank } from "./one-commit/receipts.js"

type Started = ClientOf<"Actor">
type Refusal = Extract<records.Outcome, { readonly _tag: "Refused" }>

/** More would only wait for each other's locks until they time out. */
const maxRunning = 64
/** A transaction that cannot begin looks again after this time. That is no attempt. */
const obstacleMillis = 1_000
const maxDelayMillis = 60_000
const dayMillis = 86_400_000
const crowded = { detail: "other transactions of actors take an eighth of maxOutboxBytes while they run" }
/** No record has this name. */
const allDue = ""
/** One is reported when it has failed this often, or could not begin for this time. */
const stuckFailures = 3
const stuckMillis = 10_000

/** The delays are those of a job, so `maxJobAttempts` gives both the same time. */
const delayAfter = (failures: number): number => Math.min(maxDelayMillis, 100 * 2 ** failures)

/** A send would outlast these refusals. So until a transaction has the returned age, they use none of its attempts. */
const patienceOf = (refusal: Refusal, { deadLetterUnknownAfter }: Settings): number => {
  const { reason } = refusal
  if (reason === "Unknown") return deadLetterUnknownAfter
  const isPassing = ["Full", "OutboxFull", "Overloaded", "Paused"].includes(reason)
  return isPassing || groundOfAbort(refusal) === "NeedsMigration" ? dayMillis : 0
}

const committed: Result = { _tag: "Committed", answers: [], hasWrites: true }

const subjectOf = ({ parts }: Started): string =>
  `the transaction (${parts.map(({ message }) => message.tag).join(", ")})`

export class Starts {
  /** All of these have the names of records. */
  private readonly due = new Ring<string>()
  private readonly running = new Set<string>()
  private readonly obstacles = new Map<string, string>()
  private readonly waits = new Set<string>()

  constructor(
    private readonly ledger: Ledger,
    private readonly coordinator: Coordinator,
    private readonly outbox: Outbox
  ) {}

  private clientOf(name: string): Started {
    return this.ledger.state.records.get(name)!.client as Started // no other record is passed to this class
  }

  /** Continues a record that is durable. */
  add(name: string): void {
    const { failures } = this.clientOf(name)
    if (this.ledger.state.records.get(name)!.running !== undefined) this.running.add(name)
    else if (this.ledger.epoch.inheritance.notes.has(notePrefixes.Committed + name)) this.conclude(name, committed)
    else if (failures === 0) this.enqueue(name)
    else this.after(name, Durations.sleep(delayAfter(failures)), () => this.enqueue(name))
  }

  private after<E>(name: string, wait: Effect.Effect<unknown, E>, then: (error?: string) => void): void {
    const { ledger: { epoch }, waits } = this
    waits.add(name)
    epoch.fork(wait, (exit) => {
      waits.delete(name)
      if (epoch.isOpen) then(exit._tag === "Success" ? undefined : briefOf(exit.cause))
    })
  }

  /** Like the call of a job, a transaction follows the earlier sends of its actor to the same actors. It takes no slot meanwhile. */
  private enqueue(name: string): void {
    const { epoch, epoch: { env: { settings, store, tasks }, owned } } = this.ledger
    const { id, parts, type } = this.clientOf(name)
    const [from, deadline] = [actorKey(type, id), tasks.now() + settings.timeout]
    const sends = parts.filter(({ actor }) => owned !== undefined && lastSend(owned, from, actor) !== undefined)
      .map(({ actor: key }) => ({ key, partition: partitionOf(key, store.partitions) }))
      .map((callee) => earlierSteps(epoch, { from, callee, deadline, needsNoCommit: true }))
    const proceed = (error?: string): void => {
      if (error !== undefined) return this.putOff(name, error)
      this.due.push(name)
      this.fill()
    }
    if (sends.length === 0) proceed()
    else this.after(name, Effect.all(sends), proceed)
  }

  private fill(): void {
    const { due, ledger, ledger: { epoch }, outbox, running } = this
    while (running.size < maxRunning && due.length > 0 && epoch.status === "serving") {
      const name = due.shift()!
      const client = this.clientOf(name)
      if (epoch.pauses.holdsJobsOf(actorKey(client.type, client.id))) {
        this.putOff(name, "an operator has paused its actor or the store")
        continue
      }
      const bytes = client.parts.reduce((sum, { actor, message }) => sum + 4 * actor.length + message.bytes.length, 0)
      // callers cannot take this share, and a backlog cannot take theirs
      const hasRoom = outbox.usedBy(transactionAccounts.started) < epoch.env.settings.maxOutboxBytes / 8
      const obstacle = obstacleTo(ledger, hasRoom ? undefined : crowded, bytes)
      if (obstacle !== undefined) return this.stall(name, obstacle.detail)
      this.obstacles.delete(name)
      running.add(name)
      this.begin(name, client, bytes)
    }
  }

  private begin(name: string, client: Started, bytes: number): void {
    const { ledger, ledger: { epoch } } = this
    const beginChain = () =>
      ledger.submit(Protocol.begin<Values>(ledger.state, attemptOf(epoch, name), client.parts, client)!, {
        mayGrow: true
      })
    if (!this.coordinator.isNeeded(client, client.parts)) return beginChain()
    this.coordinator.run({
      name,
      client,
      parts: client.parts,
      principal: nobody,
      charge: chargeOfAttempt(client, bytes),
      receipt: () => [{ table: "counters", key: notePrefixes.Committed + name, value: blank }],
      isWanted: () => true,
      onEnd: (ending) => {
        if (ending?._tag === "Unfit") beginChain()
        else if (ending !== undefined) this.conclude(name, ending._tag === "Aborted" ? ending : committed)
      }
    })
  }

  private conclude(name: string, result: Result): void {
    if (!this.finish(name, result)) this.after(name, Durations.sleep(obstacleMillis), () => this.conclude(name, result))
  }

  /** This obstacle probably holds for all that are due. So they share one timer, and also go on when a running one ends. */
  private stall(name: string, obstacle: string): void {
    this.obstacles.set(name, obstacle)
    this.due.push(name)
    if (!this.waits.has(allDue)) this.after(allDue, Durations.sleep(obstacleMillis), () => this.fill())
  }

  private putOff(name: string, obstacle: string, millis = obstacleMillis): void {
    this.obstacles.set(name, obstacle)
    this.after(name, Durations.sleep(millis), () => this.enqueue(name))
  }

  /** Ends an attempt, and with the last one the transaction. Returns false if the store has no room for that. */
  finish(name: string, result: Result, onDurable?: () => void): boolean {
    const { ledger, ledger: { epoch, epoch: { env: { capacity, settings, tasks, time } } } } = this
    const client = this.clientOf(name)
    const { id, type } = client
    const reason = result._tag === "Aborted" ? records.outcome.decode(result.reason.outcome) : undefined
    const lastError = reason !== undefined && "detail" in reason ? briefOf(reason.detail) : undefined
    const [age, earlier] = [time.now() - client.since, epoch.env.controls?.earlierFailures() ?? client.failures]
    const isWaiting = reason?._tag === "Refused" && age < patienceOf(reason, settings) &&
      earlier < settings.maxJobAttempts
    const failures = earlier + Number(!isWaiting)
    // the quarantine lets a part run again after some minutes, and it would then end another host
    const isHopeless = reason?._tag === "Refused" &&
      (reason.reason === "TooLarge" || groundOfAbort(reason) === "Quarantined")
    const isRetried = isWaiting || (lastError !== undefined && !isHopeless && failures < settings.maxJobAttempts)
    const onCommitted = (): void => {
      onDurable?.()
      if (isWaiting) this.putOff(name, lastError!, Math.min(maxDelayMillis, Math.max(obstacleMillis, age / 10)))
      else if (isRetried) this.add(name)
    }
    const next = { ...client, parts: corrected(client.parts, result) ?? client.parts, failures, lastError }
    if (isRetried) ledger.submit(Protocol.postpone<Values>(name, next), { onCommitted })
    else {
      const message = result._tag === "Committed"
        ? client.onCommit
        : client.onFailure.find(([tag]) => tag === result.reason.tag)?.[1] ?? client.onAbort
      // as the result of a job, it is tried again for minutes if its handler crashes
      const origin = originOfResult(epoch.partition, epoch.unique(), undefined)
      const sends = [epoch.sendOf(actorKey(type, id), { type, id, message, origin, trace: client.parts[0]!.trace })]
      if (!capacity.take(sizeOf([], sends, blank))) return false
      const writes = result === committed ? [removal("counters", notePrefixes.Committed + name)] : []
      ledger.submit(
        { change: { _tag: "Record", key: name, note: undefined } },
        { writes, sends, mayGrow: true, onCommitted }
      )
    }
    if (lastError !== undefined) {
      const fate = isWaiting
        ? "it waits"
        : isRetried
        ? `attempt ${failures} has failed`
        : "it is given up"
      tasks.warn(
        `transaction ${type} ${isRetried}`,
        `${subjectOf(client)} of ${nameOf(type, id)}: ${fate}: ${lastError}`
      )
    }
    this.running.delete(name)
    this.fill()
    return true
  }

  *troubles(): Iterable<Trouble> {
    const { epoch: { env: { tasks, time }, pauses }, state } = this.ledger
    for (const [name, { client }] of state.records) {
      if (client._tag !== "Actor" || pauses.holdsAll) continue
      const [age, obstacle] = [Math.max(0, time.now() - client.since), this.obstacles.get(name)]
      const reason = obstacle !== undefined && age >= stuckMillis
        ? `waits: ${obstacle}`
        : client.failures >= stuckFailures && `has failed ${client.failures} times: ${client.lastError}`
      if (reason === false) continue
      yield { type: client.type, id: client.id, reason: `${subjectOf(client)} ${reason}`, since: tasks.now() - age }
    }
  }
}
