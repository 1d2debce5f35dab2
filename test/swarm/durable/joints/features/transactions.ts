/**
 * Transactions of clients, jobs and handlers. Each part is an ordinary plan, so the models of all other features judge prepared
 * steps. To them, a step that was dropped is one that has never committed.
 *
 * A small `transactionTimeout` makes some transactions impossible, so nobody repeats one forever. The judge learns from the stamps
 * and the sends of its parts what has become of it.
 */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import * as Actor from "../../../../../src/actor/Actor.js"
import * as DurableActor from "../../../../../src/durable/actors/DurableActor.js"
import type { DurableActors } from "../../../../../src/durable/actors/DurableActors.js"
import { together } from "../../../workloads/callers.js"
import type { Finding } from "../../Finding.js"
import { stampOf } from "../../Setting.js"
import type { Failure } from "../Clients.js"
import type { Feature, Part, Run } from "../Feature.js"
import { Model } from "../Model.js"
import { type Action, describe, type Host, type Plan, type Step, wait } from "../Plan.js"
import type { Replay } from "../Replay.js"
import { caller } from "../setting.js"
import type { Answer, Declined, Edition, Release } from "../Specimen.js"
import { leftoverOf, nextDecision, replacingVoter } from "./locks.js"
import { judgeSerializability } from "./serializability.js"

/** A job that makes the transaction whose first part has this plan. */
class Transact extends Actor.Message("Transact", { plan: Schema.Int, cause: Schema.Int }) {}

/** A client or an attempt of a job gives a transaction up after this many calls. */
const maxCalls = 5

interface Outcomes {
  readonly onCommit: Plan
  readonly onAbort: Plan
  readonly onFailure: Plan | undefined
}

interface Transaction {
  readonly parts: ReadonlyArray<Plan>
  /** A `patient` client has no key, and learns each outcome. A `hasty` one has none either, and stops at an unknown outcome. */
  readonly source: "patient" | "hasty" | "keyed" | "job" | "handler"
  readonly key?: Plan["key"]
  readonly outcomes?: Outcomes
  /** The number of the last step that had begun before its first call. */
  since?: number
  /** What its calls have been told. */
  readonly results: Set<Result>
}

type Result = "committed" | "failed" | "refused" | "unknown"

const textOf = ({ parts, source }: Transaction): string => `the ${source} transaction of ${parts.map(describe)}`

/** Whether the replay finds the committed step of a part without an answer. */
const leavesTrace = ({ actions, stamps }: Plan): boolean => stamps || actions.some(({ changes }) => changes === "send")

const partsAt = ({ messageOf, type }: Release, { parts }: Transaction, cause: number, stamp?: string) =>
  parts.map(({ actor, id }) => DurableActor.part(type, actor, messageOf(id, cause, stamp)))

class Transactions implements Part {
  /** For each transaction of a handler, the step that has started it. */
  readonly model = new Model<Transaction, Step>("never")
  private readonly all: Array<Transaction> = []
  private readonly byPart = new Map<Plan, Transaction>()

  constructor(private readonly run: Run) {}

  private add(fields: Omit<Transaction, "results">): Transaction {
    const transaction: Transaction = { ...fields, results: new Set() }
    this.all.push(transaction)
    for (const part of fields.parts) this.byPart.set(part, transaction)
    return transaction
  }

  /** Draws one part for this actor, and mostly some for others. */
  private drawParts(actor: string, source: Transaction["source"], parent?: Plan): ReadonlyArray<Plan> {
    const { design: { actors }, script, script: { draws }, stage: { setting: { options } } } = this.run
    const others = draws.shuffled(actors.filter((one) => one !== actor)).slice(0, draws.pick([0, 1, 1, 1, 1, 2, 2, 3]))
    const parts = draws.shuffled([actor, ...others]).map((one) => script.part(one, parent, source === "patient"))
    if (draws.chance(0.04)) draws.pick(parts).actions.push(wait(options.transactionTimeout! + 1))
    // a job keeps no key for a transaction that fails or changes nothing, and a handler gets no answers that could prove one
    if (parent !== undefined && !parts.some(leavesTrace)) parts[0]!.stamps = true
    for (const part of parts) part.repeats = source === "job" && part.fails
    return parts
  }

  // ---- Clients and jobs

  private attempt(release: Release, transaction: Transaction, cause: number, timeout?: number) {
    const { clients, history, stage: { count, tell, violation } } = this.run
    const { key, parts, source } = transaction
    const since = transaction.since ??= history.clock
    for (const part of parts) history.noteCall(part)
    const onFailure = (error: Declined | Failure): Result => {
      if (error._tag === "Declined") {
        clients.accept(
          parts.find((part) => part === history.steps[error.step - 1]?.plan) ?? parts[0]!,
          error,
          "failure"
        )
        return "failed"
      }
      tell(`the transaction of plan ${parts[0]!.id} fails: ${error.message}`)
      if (error._tag === "OutcomeUnknown" && source !== "patient") return "unknown"
      const isLate = error._tag === "StepFailed" && error.message.includes("transactionTimeout")
      const isFull = error._tag === "Refused" && error.reason === "Full" && history.has("full store")
      if (isLate) count("a part takes too long")
      for (const { actor } of isFull ? parts : []) history.open("full store", { actor })()
      if (!isLate && !isFull && !parts.some((part) => clients.isExplained(part, error, since))) {
        violation("a call fails for a reason", `${textOf(transaction)}: ${error.message}`)
      }
      return "refused"
    }
    const onSuccess = (answers: ReadonlyArray<Answer>): Result => {
      parts.forEach((part, i) => clients.accept(part, answers[i]!, "success"))
      return "committed"
    }
    const [once, stamp] = source === "job" ? ["transaction", stampOf(this.run.stage)] : []
    const call = DurableActor.transaction(partsAt(release, transaction, cause, stamp), { ...key, once, timeout })
    return Effect.match(call, { onFailure, onSuccess })
  }

  private insist<R>({ results, source }: Transaction, attempt: Effect.Effect<Result, never, R>) {
    const { count, setting: { tempo } } = this.run.stage
    return Effect.gen(function*() {
      for (let calls = 0; calls < maxCalls; calls++) {
        const result = yield* attempt
        if (result === "committed" && results.has("unknown")) count("a key tells an unknown outcome of a transaction")
        results.add(result)
        if (result === "committed" || result === "failed" || (result === "unknown" && source === "hasty")) return
        yield* Effect.sleep((tempo >> 3) << calls)
      }
    })
  }

  private call(transaction: Transaction): Effect.Effect<void> {
    const { fleet, stage: { draws, setting: { tempo } } } = this.run
    const isPatient = transaction.source === "patient"
    const attempt = Effect.suspend(() => {
      const node = isPatient ? caller : draws.pick([caller, ...fleet.hosts])
      const timeout = !isPatient && draws.chance(0.25) ? draws.size(5, 2 * tempo) : undefined
      const result = fleet.at(node, (release) => this.attempt(release, transaction, 0, timeout))
      return Effect.map(result, Option.getOrElse((): Result => "unknown"))
    })
    return this.insist(transaction, attempt)
  }

  private drawCall(actor: string): Effect.Effect<unknown> {
    const { draws } = this.run.script
    const source = draws.pick(["patient", "patient", "hasty", "keyed", "keyed", "keyed"])
    const key = source === "keyed"
      ? { key: `key ${this.all.length}`, caller: draws.pick([undefined, "ann"]) }
      : undefined
    const transaction = this.add({ source, key, parts: this.drawParts(actor, source) })
    for (const part of transaction.parts) {
      part.actions.push({ text: "name the caller", perform: ({ self }) => self.caller, expect: () => key?.caller })
    }
    const call = this.call(transaction)
    return key !== undefined && draws.chance(0.2) ? together([call, call]) : call
  }

  /** Reads all actors slowly while others write some of them. Without its locks, the reader would see half of a writer. */
  private readBesideWriters(): Effect.Effect<unknown> {
    const { design: { actors }, script, script: { draws }, stage: { setting: { options } } } = this.run
    const millis = draws.size(10, options.transactionTimeout! >> 2)
    const read = (actor: string) =>
      Object.assign(script.plain(actor, "part"), { stamps: false, actions: [wait(millis)] })
    const write = () => {
      const parts = draws.shuffled(actors).slice(0, 2).map((actor) => script.plain(actor, "part"))
      return Effect.delay(this.call(this.add({ source: "patient", parts })), draws.between(0, 2 * millis))
    }
    return together([this.call(this.add({ source: "patient", parts: actors.map(read) })), write(), write()])
  }

  private replaceVoter(): Effect.Effect<unknown> {
    const { design: { actors }, script } = this.run
    const { action, callVoter } = replacingVoter(this.run)
    const parts = actors.map((actor) => Object.assign(script.plain(actor, "part"), { actions: [action] }))
    const transaction = this.add({ source: "patient", parts })
    return together([this.call(transaction), callVoter(() => transaction.results.size > 0)])
  }

  private get keyed(): ReadonlyArray<Transaction> {
    return this.all.filter(({ results, source }) => source === "keyed" && results.size > 0)
  }

  /** Whether a transaction times out would differ between the two runs of a script. */
  readonly probe = (actor: string) => {
    const { design, script: { draws } } = this.run
    if (design.isRepeated) return undefined
    if (draws.chance(0.12)) return this.readBesideWriters()
    return this.keyed.length > 0 && draws.chance(0.2) ? this.call(draws.pick(this.keyed)) : this.drawCall(actor)
  }

  /** The loss of a host ends all of its epochs. This ends single ones, so that the others must find the outcome in the store. */
  readonly accompany = Effect.gen({ self: this }, function*() {
    const { design, fleet: { cluster, hosts, store }, history, script, stage: { draws } } = this.run
    const movesActors = script.themes.includes("crash") || script.themes.includes("handover")
    if (store === undefined || design.foreignWrites === "never" || !movesActors) return
    const ends = hosts.flatMap((host) => cluster.machine(host).process ?? []).map((process) =>
      history.open("crash", { process })
    )
    ends.push(history.open("handover"))
    for (let left = hosts.length > 1 ? 2 : 0; left > 0; left--) yield* this.replaceVoter()
    store.expulsions = 5
    for (let left = 5; left > 0 && store.expulsions > 0; left--) yield* this.drawCall(draws.pick(design.actors))
    store.expulsions = 0
    yield* Effect.sleep(2 * design.tempo)
    for (const end of ends) end()
  })

  /** Half of the jobs fail after their first transaction, and so make it again. */
  readonly jobsAt = ({ release }: Host) => ({
    Transact: ({ cause, plan }: Transact): Effect.Effect<void, string, DurableActors> =>
      Effect.gen({ self: this }, function*() {
        const transaction = this.byPart.get(this.run.script.plans[plan]!)!
        const isFirst = transaction.since === undefined
        this.run.history.prove(cause)
        yield* this.insist(transaction, Effect.suspend(() => this.attempt(release, transaction, cause)))
        if (isFirst && plan % 2 === 0) return yield* Effect.fail("a planted failure")
      })
  })

  // ---- Handlers

  /** Each transaction has several plans, which would start ever more transactions. So those far from a client start none. */
  readonly draw = (plan: Plan): ReadonlyArray<Action> => {
    const { design, script: { draws } } = this.run
    const chance = plan.parent === undefined && plan.way !== "part" ? 0.4 : plan.parent?.parent === undefined ? 0.15 : 0
    if (design.isRepeated || !draws.chance(chance)) return []
    const source = draws.pick(["job", "handler", "handler"])
    return [this.start(plan, source, this.drawParts(draws.pick(design.actors), source, plan))]
  }

  /** Each part is slow, so the first one stays prepared while the next one runs. The wait may also end at any decision. */
  readonly lock = (actor: string) =>
    Effect.gen({ self: this }, function*() {
      const { clients, design, history, script, script: { draws }, stage: { setting: { options } } } = this.run
      const [plan, millis] = [script.plain(actor, "ask"), options.transactionTimeout! >> 1]
      const parts = design.actors.slice(0, draws.between(2, 3)).map((one) => script.part(one, plan, false))
      for (const part of parts) Object.assign(part, { stamps: true, actions: [...part.actions, wait(millis)] })
      plan.actions.push(this.start(plan, "handler", parts))
      yield* clients.call(plan)
      if (design.foreignWrites !== "never" && draws.chance(0.6)) return yield* nextDecision(this.run, 4 * millis)
      for (let looks = 0; looks < 16; looks++) {
        const [first, second] = history.steps.filter((step) => parts.includes(step.plan))
        if (second !== undefined) return first
        yield* Effect.sleep(millis >> 2)
      }
      return undefined
    })

  private start(plan: Plan, source: "handler" | "job", parts: ReadonlyArray<Plan>): Action {
    const { script, script: { draws } } = this.run
    const text = `start a ${source} transaction of the plans ${parts.map(({ id }) => id)}`
    if (source === "job") {
      this.add({ source, parts })
      const job = (cause: number) => new Transact({ plan: parts[0]!.id, cause })
      return { text, changes: "other", perform: ({ self, step }) => self.run(job(step.id)) }
    }
    // an outcome is stored and retried as the result of a job is
    const outcome = () => script.child(plan, plan.actor, "job")
    const outcomes = { onCommit: outcome(), onAbort: outcome(), onFailure: draws.chance(0.7) ? outcome() : undefined }
    const transaction = this.add({ source, parts, outcomes })
    return {
      text,
      changes: "other",
      perform: ({ release, self, step }) => {
        const messageOf = ({ id }: Plan) => release.messageOf(id, step.id)
        self.transaction(partsAt(release, transaction, step.id), {
          onCommit: messageOf(outcomes.onCommit),
          onAbort: messageOf(outcomes.onAbort),
          onFailure: { Declined: outcomes.onFailure && messageOf(outcomes.onFailure) }
        })
      },
      expect: (step) => void this.model.draft.set(transaction, step)
    }
  }

  // ---- The judges

  readonly pending = Effect.suspend(() => leftoverOf(this.run))

  /** A verdict is deleted after its answer. If each look began another transaction, it could always find one. */
  private awaitsCleanup = false

  /** Nothing but a disturbance may keep a plain transaction from committing. */
  readonly audit = Effect.gen({ self: this }, function*() {
    const { design, script, stage: { draws } } = this.run
    if (!this.awaitsCleanup) {
      const answered = this.keyed.filter(({ results }) => results.has("committed") || results.has("failed"))
      const last = this.add({ source: "patient", parts: design.actors.map((actor) => script.plain(actor, "part")) })
      yield* together([last, ...draws.shuffled(answered).slice(0, 2)].map((one) => this.call(one)))
      if (!last.results.has("committed")) return `${textOf(last)} does not commit`
    }
    const leftover = yield* leftoverOf(this.run)
    this.awaitsCleanup = leftover !== undefined
    return leftover
  })

  /** Reads right behind a commit. Only in an idle cluster does no other write bring the replica of a voter up to date first. */
  readonly epilogue = (features: ReadonlyArray<Part>) => {
    const { clients, design: { actors, isRepeated, reads }, fleet, script } = this.run
    if (isRepeated || reads !== "lagging" || fleet.hosts.length === 1) return undefined
    const plansOf = (way: "ask" | "part", use: "inspect" | "overwrite") =>
      actors.map((actor) => {
        const plan = script.plain(actor, way)
        return Object.assign(plan, { actions: features.flatMap((feature) => feature[use]?.(plan) ?? []) })
      })
    const write = this.call(this.add({ source: "patient", parts: plansOf("part", "overwrite") }))
    return Effect.andThen(write, together(plansOf("ask", "inspect").map((plan) => clients.call(plan))))
  }

  private outcomesOf({ outcomes }: Transaction, replay: Replay): ReadonlyArray<Step> {
    return [outcomes?.onCommit, outcomes?.onAbort, outcomes?.onFailure].flatMap((one) =>
      one && replay.stepOf(one) || []
    )
  }

  readonly missing = (replay: Replay): Iterable<string> =>
    this.run.design.actors.flatMap((actor) => [...this.model.after(replay.lastOf(actor)).keys()])
      .filter((one) => this.outcomesOf(one, replay).length === 0)
      .map((one) => `${textOf(one)} has no outcome`)

  readonly judge = (replay: Replay): Iterable<Finding> => [
    ...this.all.flatMap((one): ReadonlyArray<Finding> => {
      const steps = one.parts.flatMap((part) => replay.stepOf(part) ?? []).filter(({ outcome }) =>
        outcome === "success"
      )
      const law = this.brokenLaw(one, steps, replay)
      return law === undefined ? [] : [[law, `${textOf(one)} has committed the steps [${steps.map(({ id }) => id)}]`]]
    }),
    ...judgeSerializability(this.run.history, replay, (plan) => this.byPart.get(plan))
  ]

  private brokenLaw(transaction: Transaction, steps: ReadonlyArray<Step>, replay: Replay): string | undefined {
    const { outcomes, parts, results, source } = transaction
    const isCommitted = steps.length > 0
    const isLacking = (part: Plan) => (part.fails || leavesTrace(part)) && !steps.some(({ plan }) => plan === part)
    if (isCommitted && parts.some(isLacking)) return "all parts commit or none"
    // a job may have been cut off before it was told
    if (source === "job") return undefined
    if (outcomes === undefined) {
      const mayCommit = results.has("committed") || results.has("unknown")
      return isCommitted && !mayCommit ? "a refused transaction leaves nothing" : undefined
    }
    const [outcome, second] = this.outcomesOf(transaction, replay)
    if (second !== undefined || (isCommitted && outcome === undefined)) return "a transaction has one outcome"
    return outcome && !this.isRight(transaction, outcome, isCommitted) ? "an outcome is the right one" : undefined
  }

  private isRight({ outcomes, parts }: Transaction, { id, plan }: Step, isCommitted: boolean): boolean {
    const { design, history, stage: { count } } = this.run
    const { onCommit, onFailure } = outcomes!
    count(`a handler gets ${plan === onCommit ? "onCommit" : plan === onFailure ? "onFailure" : "onAbort"}`)
    if (isCommitted || plan === onCommit) return isCommitted && plan === onCommit
    const hasFailed = history.steps.slice(0, id).some((step) => step.outcome === "failure" && parts.includes(step.plan))
    if (plan === onFailure) return hasFailed
    // the step of a failure can be lost, and the later attempts can all be refused
    const mayBeLost = design.storeFails || design.isReplicated ||
      history.has("crash", "handover", "deploy", "rollback", "restore", "full store")
    return onFailure === undefined || !hasFailed || mayBeLost
  }

  /** The actor may still have been locked, or it has waited for an outcome. */
  readonly isInUse: Part["isInUse"] = ({ after, before }, replay) =>
    (before.plan.way === "part" && before.outcome === "success") ||
    [...this.model.after(before).keys()].some((one) => this.outcomesOf(one, replay).some(({ id }) => id >= after.id))
}

export const rareEvents = [
  "a part takes too long",
  "a key tells an unknown outcome of a transaction",
  ...["onCommit", "onAbort", "onFailure"].map((name) => `a handler gets ${name}`)
]

/** The actor `p` would otherwise go first. In one variant the releases disagree, so that only the timeout ends some deadlocks. */
const hotActorOf = ({ number, variant }: Edition): string | undefined =>
  variant % 2 === 0 ? undefined : variant === 3 && number > 1 ? "q" : "p"

export const transactions: Feature = {
  name: "transactions",
  share: 0.5,
  laws: {
    "crash": "The store shows each outcome, so all parts commit or none, and a key tells which.",
    "handover": "A prepared step ends or moves with its actor, and calls and transactions stay strictly serializable.",
    "sleep": "An actor that has slept is still locked, or has its part, and an outcome wakes the actor that waits.",
    "deletion": "A part deletes its actor only if all commit, and a deleted actor still gets its one outcome.",
    "pause": "A part for a paused actor aborts its transaction, and a step that was prepared before still ends.",
    "retry": "A part passes a dead letter only if it commits, and a resent outcome takes effect once.",
    "deploy": "The new release applies or drops a step of the earlier one, and a migration converts it exactly once.",
    "rollback": "The earlier release applies or drops a step that the later one has prepared.",
    "restore": "A transaction that was open during the backup ends with all of its parts or none.",
    "full store": "Each lock ends while the store is still full, and a refused transaction leaves nothing.",
    "slow commit": "No answer, outcome or effect of a part leaves before the verdict is durable."
  },
  declare: (edition) => ({ jobs: [Transact], hot: (id) => id === hotActorOf(edition) }),
  begin: (run) => new Transactions(run)
}
