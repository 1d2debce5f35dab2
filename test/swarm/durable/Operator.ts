/**
 * An operator who inspects and repairs the well-behaved actors, beside their load and under the same faults.
 *
 * Laws: looking wakes nobody. An interrupted step commits nothing, and a discarded message never arrives. The owner begins
 * no handler or job of a paused actor. After the faults, each call is answered. A state that the operator sets is a step of
 * the history, so the other judges find what it overwrites, and what a pause loses.
 */
import * as Effect from "effect/Effect"
import { DurableActors } from "../../../src/durable/actors/DurableActors.js"
import { operatorOf } from "../../../src/durable/actors/internal/operations/operator.js"
import { pauseKeyOf } from "../../../src/durable/actors/internal/partition/Pauses.js"
import { pauseRow } from "../../../src/durable/actors/internal/rows/records.js"
import { actorKey, partitionOf } from "../../../src/durable/actors/internal/rows/rowKeys.js"
import { together } from "../workloads/callers.js"
import type { Cells } from "./Cells.js"
import type { Cluster } from "./Cluster.js"
import type { Finding } from "./Finding.js"
import { Guests } from "./Guests.js"
import { describe, type Plan, stampAfter, type Step } from "./joints/Plan.js"
import type { Replay } from "./joints/Replay.js"
import type { Stage } from "./Setting.js"
import type { SharedStore } from "./SharedStore.js"

const tasks = ["look", "interrupt", "pause", "edit", "discard", "purge"] as const

export const rareEvents = [
  "an interrupted step",
  "an edit",
  "a stale edit",
  "a discarded job",
  "a discarded send",
  "a hurried job",
  "a purge during faults"
]

export interface Failure {
  readonly _tag: string
  readonly reason?: string
  readonly message: string
}

export const operator = Effect.map(DurableActors, (node) => operatorOf(node, "the operator"))

/** Resumes all actors that have a pause in the store. */
const resumeAll = (store: SharedStore) =>
  Effect.flatMap(operator, ({ resume }) =>
    Effect.forEach(
      store.rowsOf("counters").filter(([key]) => key.startsWith(pauseKeyOf(""))),
      ([, row]) => resume(pauseRow.decode(row))
    ))

const addressOf = (id: string) => ({ type: "Specimen", id })
const isUnknown = ({ _tag }: Failure): boolean => _tag === "OutcomeUnknown"
const isConflict = ({ reason }: Failure): boolean => reason === "Conflict"

export class Operator {
  readonly guests: Guests
  private readonly tasks: ReadonlyArray<(typeof tasks)[number]>
  /** The actors that are certainly paused, and for each actor the number of tasks that may have resumed it. */
  private readonly paused = new Set<string>()
  private readonly resumptions = new Map<string, number>()
  private readonly interrupted: Array<Step> = []

  constructor(
    private readonly stage: Stage,
    private readonly cluster: Cluster,
    private readonly store: SharedStore,
    private readonly cells: Cells
  ) {
    this.guests = new Guests(stage, store)
    this.tasks = tasks.filter((task) => stage.allows(`operator: ${task}`) || stage.draws.chance(0.5))
  }

  /** Called when a handler or a job begins. A former owner knows of no pause, and can commit nothing. */
  onBegin(node: string, actor: string): void {
    const { paused, stage: { setting: { partitions }, violation }, store } = this
    if (paused.has(actor) && store.owners[partitionOf(actorKey("Specimen", actor), partitions)] === node) {
      violation("a paused actor begins nothing", `${actor} at ${node}`)
    }
  }

  /** Begins some tasks within a time, and waits for them. */
  load(duration: number): Effect.Effect<void> {
    const { draws } = this.stage
    const all = this.tasks.flatMap((task) =>
      Effect.replicate(this.perform(task), draws.between(1, task === "look" || task === "purge" ? 2 : 5))
    )
    return together(all.map((task) => Effect.delay(task, draws.between(0, duration))))
  }

  *judge(replay: Replay): Iterable<Finding> {
    for (const step of this.interrupted) {
      if (replay.steps.includes(step)) yield ["an interrupted step commits nothing", `step ${step.id} is committed`]
    }
    const mark = this.store.keysOf("counters").find((key) => /^~(discard|failures|paused)/.test(key))
    if (mark !== undefined) yield ["work ends", `counters has the row ${mark}`]
  }

  /** Ends what the faults have left unfinished, and performs a task until it has its answers. */
  readonly settle: Effect.Effect<void> = Effect.gen({ self: this }, function*() {
    const { guests, stage: { draws, eventually }, store } = this
    const [law, resume] = ["an operator is answered", obstacleOf(this.anywhere("resume all", resumeAll(store)))]
    const writes = Effect.sync(() => store.lateWrites > 0 ? "a write is on its way" : undefined)
    for (const obstacle of [writes, resume, this.perform(draws.pick(tasks))]) yield* eventually(law, obstacle)
    yield* eventually(
      law,
      Effect.suspend(() => obstacleOf(Effect.forEach(guests.present, (id) => this.purgeGuest(id))))
    )
    yield* eventually(law, resume)
    yield* eventually("a purged actor leaves no row", Effect.sync(() => guests.remains(this.deletedActors)))
  })

  /** The keys of the actors at which a step with a deletion has succeeded. */
  private get deletedActors(): ReadonlyArray<string> {
    const deletions = this.cells.history.steps.filter(({ outcome, plan }) => plan.deletes && outcome === "success")
    return deletions.map(({ plan }) => actorKey("Specimen", plan.actor))
  }

  private perform(task: (typeof tasks)[number]): Effect.Effect<string | undefined> {
    return Effect.suspend(() => {
      this.stage.used(`operator: ${task}`)
      return obstacleOf(this[task](this.stage.draws.pick(this.cells.plans.actors)))
    })
  }

  private anywhere<A>(what: string, call: Effect.Effect<A, Failure, DurableActors>): Effect.Effect<A, Failure> {
    const { cluster, stage: { draws, tell, violation } } = this
    return Effect.gen(function*() {
      const running = cluster.names.filter((name) => cluster.machine(name).status === "running")
      const node = draws.pick(running.length > 0 ? running : cluster.names)
      tell(`the operator begins at ${node}: ${what}`)
      const result = yield* cluster.at(node, Effect.match(call, { onSuccess: Effect.succeed, onFailure: Effect.fail }))
      return yield* result._tag === "Some"
        ? result.value
        : Effect.fail<Failure>({ _tag: "OutcomeUnknown", message: "its caller has ended" })
    }).pipe(
      Effect.tap((value) => Effect.sync(() => tell(`the operator ends: ${what}: ${value !== false}`))),
      Effect.tapError(({ message, reason = "" }) =>
        Effect.sync(() => {
          tell(`the operator ends: ${what}: ${message}`)
          if (["Invalid", "NotFound", "TooLarge"].includes(reason)) violation("a call fails for a reason", message)
        })
      )
    )
  }

  private call<A>(what: string, f: (calls: ReturnType<typeof operatorOf>) => Effect.Effect<A, Failure>) {
    return this.anywhere(what, Effect.flatMap(operator, f))
  }

  /** A description counts as a read. */
  private describe(actor: string) {
    const { history } = this.cells
    const floor = history.proofs.filter(({ step }) => step.plan.actor === actor)
      .reduce(
        (most, { step }) =>
          Math.max(most, step.plan.deletes && step.outcome === "success" ? step.id : stampAfter(step)),
        0
      )
    const whole = Effect.filterOrFail(
      this.call(`describe ${actor}`, (calls) => calls.describe(addressOf(actor))),
      ({ isStored }) => isStored !== null,
      ({ problems }): Failure => ({ _tag: "Problem", message: problems.join("; ") })
    )
    return Effect.map(whole, (description) => {
      const last: number = JSON.parse(description.state ?? "{}").last ?? 0
      history.prove(last)
      history.checks.push(function*(replay) {
        const isDeleted = last === 0 && replay.stepsAt(actor).some(({ id, plan }) => id >= floor && plan.deletes)
        if (last < floor && !isDeleted) yield ["no read is stale", `${actor} has shown ${last} after step ${floor}`]
      })
      return { ...description, last }
    })
  }

  private look() {
    const unused = this.call("describe", (calls) => calls.describe({ type: "Guest", id: "nobody" }))
    return Effect.gen({ self: this }, function*() {
      const overview = yield* this.call("overview", (calls) => calls.overview())
      const { activity, problems } = yield* Effect.andThen(unused, unused)
      if (activity !== null && activity.status !== "asleep") {
        this.stage.violation("looking wakes nobody", `an actor without messages is ${activity.status}`)
      }
      const message = [overview, ...overview.hosts].find(({ problem }) => problem !== null)?.problem ?? problems[0]
      if (message !== undefined) return yield* Effect.fail({ _tag: "Problem", message })
    })
  }

  /** Gives the actor a slow step, and interrupts whichever step it then has. */
  private interrupt(actor: string) {
    const { cells: { calls, history, plans }, stage: { count, draws, setting: { tempo } } } = this
    const slow = (by?: Plan) => {
      const plan = plans.draw(actor, by ? "send" : "ask", 1, by, draws.between(tempo >> 1, 2 * tempo))
      plan.isStubborn = plan.mishap?.kind !== "hang" && draws.chance(0.3)
      const enter = (node: string) => Effect.sync(() => this.cluster.stubborn.enter(node))
      if (plan.isStubborn) plan.actions.unshift({ text: "be stubborn", perform: ({ process }) => enter(process.name) })
      return plan
    }
    const latest = () => history.steps.findLast(({ plan }) => plan.actor === actor && plan.stamps)
    const interruption = Effect.gen({ self: this }, function*() {
      for (let i = 0; i < 20 && latest()?.outcome !== "running"; i++) yield* Effect.sleep(tempo >> 2)
      const running = latest()
      const step = (yield* this.describe(actor)).activity?.step
      if (step?.description.includes("of Perform") !== true) return
      const isShown = running === latest() && running?.outcome === "running"
      calls.interrupted.add(actor)
      if (
        !(yield* this.call(
          `interrupt ${step.description}`,
          (to) => to.interrupt({ ...addressOf(actor), step: step.id })
        ))
      ) return
      count("an interrupted step")
      if (isShown) this.interrupted.push(running)
    })
    const call = draws.chance(1 / 3)
      ? calls.make(plans.forwarding(slow), "tell")
      : calls.make(slow(), draws.pick(["ask", "tell"]))
    return together([Effect.ignore(this.anywhere("call", call)), interruption])
  }

  private pause(actor: string) {
    const { paused, resumptions, stage: { draws, setting: { tempo } } } = this
    const add = (count: number) => resumptions.set(actor, (resumptions.get(actor) ?? 0) + count).get(actor)
    return Effect.gen({ self: this }, function*() {
      if (draws.chance(0.5)) yield* this.giveWork(actor)
      const isAlone = add(1) === 1
      yield* this.call(`pause ${actor}`, (calls) => calls.pause(addressOf(actor)))
      if (isAlone && add(0) === 1) paused.add(actor)
      yield* Effect.sleep(draws.size(tempo / 4, 8 * tempo))
      if (draws.chance(0.5)) yield* Effect.ignore(draws.chance(0.5) ? this.edit(actor) : this.discard(actor))
      paused.delete(actor)
      yield* this.call(`resume ${actor}`, (calls) => calls.resume(addressOf(actor)))
      // a pause that has met another one is no longer judged
      if (isAlone) add(-1)
    })
  }

  private edit(actor: string) {
    const { cells: { calls, history, plans }, stage: { count, draws } } = this
    return Effect.gen({ self: this }, function*() {
      const { last, revision } = yield* this.describe(actor)
      // all incarnations begin with the same revision
      if (last === 0) return
      if (draws.chance(0.3)) yield* this.anywhere("call", calls.make(plans.plain(actor, "ask")))
      const plan = plans.plain(actor, "edit")
      const step = history.begin({ ...history.steps[last - 1]!, plan, found: last, cause: 0 })
      step.outcome = "success"
      const [{ id }, call, json] = [step, calls.begin(plan), JSON.stringify({ last: step.id })]
      yield* Effect.tapError(
        this.call(`set ${actor} from ${last} to ${id}`, (to) => to.setState({ ...addressOf(actor), json, revision })),
        (error) =>
          Effect.sync(() => {
            if (isConflict(error)) count("a stale edit")
            if (!isUnknown(error)) call.outcome = "declined"
          })
      )
      count("an edit")
      history.prove(id)
    })
  }

  /** Starts a job that may need several attempts, and some sends to a slow actor. */
  private giveWork(actor: string) {
    const { cells: { calls, plans }, stage: { draws, setting: { tempo } } } = this
    const [receiver, millis] = [draws.pick(plans.actors), draws.size(tempo / 4, 2 * tempo)]
    const plan = plans.sendingTwice(actor, (by) => plans.plain(receiver, "send", by, millis >> 2))
    plan.actions.unshift(plans.job(plans.plain(actor, "job", plan), { millis, failures: draws.pick([0, 2]) }))
    return this.anywhere("call", calls.make(plan))
  }

  /** Discards a job or a send, or ends the delay of a job. */
  private discard(actor: string) {
    const { cells: { history, plans }, stage: { count, draws } } = this
    return Effect.gen({ self: this }, function*() {
      yield* this.giveWork(actor)
      const { incoming, jobs, sends } = yield* this.describe(actor)
      const [item] = draws.shuffled(draws.chance(0.5) ? jobs.items : [...sends.items, ...incoming.items])
      if (item === undefined) return
      const { cause, plan: id } = JSON.parse(item.json!) // it is small
      const [plan, kind] = [plans.all[id], item.key.split("/")[0]]
      if (plan?.way !== "job" && (plan?.way !== "send" || plans.isProof(plan))) return
      if (kind === "job" && draws.chance(0.3)) {
        yield* Effect.sleep(draws.between(0, plans.jobs.byResult.get(id)!.millis))
        if (yield* this.call(`retry ${item.key}`, (calls) => calls.retry(item))) count("a hurried job")
        return
      }
      const isDiscarded = yield* Effect.tapError(
        this.call(`discard ${item.key} of ${describe(plan)}`, (calls) => calls.discard(item)),
        (error) => Effect.sync(() => isUnknown(error) && history.discarded.add(plan))
      )
      if (!isDiscarded) return
      count(`a discarded ${kind}`)
      history.discarded.add(plan)
      history.checks.push(function*(replay) {
        if (replay.successesOf(plan, cause).length > 0) yield ["a discarded message never arrives", describe(plan)]
      })
    })
  }

  private purge() {
    const { draws, setting: { tempo } } = this.stage
    return Effect.flatMap(
      this.anywhere("fill a guest", this.guests.arrive),
      (id) => Effect.delay(this.purgeGuest(id), draws.size(1, 2 * tempo))
    )
  }

  private purgeGuest(id: string) {
    return Effect.map(this.call(`purge ${id}`, (calls) => calls.purge({ type: "Guest", id })), () => {
      if (!this.stage.isHealed()) this.stage.count("a purge during faults")
      this.guests.purged.add(id)
    })
  }
}

export const obstacleOf = <R>(task: Effect.Effect<unknown, Failure, R>): Effect.Effect<string | undefined, never, R> =>
  Effect.match(task, { onSuccess: () => undefined, onFailure: ({ message }) => message })
