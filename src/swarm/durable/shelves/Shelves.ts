/**
 * A load on actors with collections, many reminders and an index. It runs beside the other load, under the same faults.
 *
 * Laws: each read agrees with the `Model`. A query is refused, or sees each step that was answered before it began. After
 * the faults, the index and the migration become complete, and the store has exactly the rows of the model.
 */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Stream from "effect/Stream"
import * as Actor from "../../../actor/Actor.js"
import * as DurableActor from "../../../durable/DurableActor.js"
import * as DurableActors from "../../../durable/DurableActors.js"
import { actorRow } from "../../../durable/internal/rows/records.js"
import { together } from "../../workloads/callers.js"
import type { Cluster } from "../Cluster.js"
import type { Stage } from "../Setting.js"
import type { SharedStore } from "../SharedStore.js"
import { First, moved, type State, Use, type Variant } from "./declarations.js"
import { behaviorOf, type Plan, reads, still, writes } from "./Handlers.js"
import { drawRange, type Key, keys, names } from "./keys.js"
import { empty, Model } from "./Model.js"

export const rareEvents = [
  "an actor has over 16 reminders",
  "a step with rows times out",
  "a query is refused",
  "a query continues from a cursor"
]

/** The keys of the rows that `settle` counts. */
export const shelfRows = /^(%[ri]|%kept|~?Shelf|~garbage|~derived)\//

interface Start {
  readonly variant: Variant
  readonly type: ReturnType<typeof behaviorOf>
}

/** Returns its obstacle, if it has one. */
type Task = Effect.Effect<string | undefined, Error, DurableActors.DurableActors>

export class Shelves {
  readonly model: Model
  private readonly plans: Array<Plan> = []
  private readonly starts = new Map<string, Start>()
  /** What all nodes have after the faults. */
  private readonly final: Variant
  private era: "arrays" | "mixed" | "final"

  constructor(
    private readonly stage: Stage,
    private readonly cluster: Cluster,
    private readonly store: SharedStore,
    private readonly onStep: (node: string) => void
  ) {
    const { allows, draws, used } = stage
    this.model = new Model(stage, ["busy", "", still, "a/b", "é", "e", "f", "g"].slice(0, draws.between(4, 8)))
    this.final = { index: draws.pick(["words", "words", "pairs", "pairs", undefined]), field: "remark" }
    this.era = allows("moved arrays") ? "arrays" : "mixed"
    for (const feature of ["collections", "moved arrays", "changed indexes", "changed rows"]) {
      if (allows(feature)) used(feature)
    }
  }

  behaviorOf(node: string) {
    const { era, final, model, plans, stage, stage: { allows, draws, tell } } = this
    const variant: Variant = era === "final" ? final : {
      index: allows("changed indexes")
        ? draws.pick([final.index, final.index, "words", "pairs", undefined])
        : final.index,
      field: allows("changed rows") ? draws.pick(["note", "remark", undefined, undefined]) : final.field
    }
    const type = behaviorOf(stage, model, plans, variant, ({ before, id, number }) => {
      tell(`${node} begins step ${number} of the shelf "${id}", after ${before.last}`)
      this.onStep(node)
    })
    this.starts.set(node, { variant, type })
    tell(`${node} has shelves with ${era === "arrays" ? era : JSON.stringify(variant)}`)
    return era === "arrays" ? this.first : type
  }

  private readonly first = First.on((self) => ({
    Ring: (state) => state,
    Use: ({ last }) => {
      const step = this.model.begin(self.id, last)
      const state = { last: step.number, label: step.number % 12 }
      step.after = { ...empty, ...state, rows: { ...empty.rows, numbers: moved(keys.numbers) } }
      return Actor.reply(step.number, { ...state, numbers: keys.numbers })
    }
  }))

  /** Lets the first version store its arrays, and replaces it at all nodes. */
  readonly prepare: Effect.Effect<void> = Effect.gen(this, function*() {
    const { cluster, model: { ids }, stage: { eventually } } = this
    if (this.era !== "arrays") return
    const fill = (id: string) => this.anywhere(() => this.ask(First, id, { actions: [], end: "reply" }))
    yield* together([ids[0]!, ids[1]!, ids.at(-1)!].map((id) => eventually("actors answer", fill(id))))
    this.era = "mixed"
    for (const node of cluster.names) cluster.machine(node).restart()
  })

  /** Restarts the nodes that have another variant than the final one. */
  unify(): void {
    this.era = "final"
    for (const [node, { variant: { field, index } }] of this.starts) {
      if (index !== this.final.index || field !== this.final.field) this.cluster.machine(node).restart()
    }
  }

  private anywhere(task: (start: Start) => Task): Effect.Effect<string | undefined> {
    return Effect.suspend(() => {
      const node = this.stage.draws.pick(this.cluster.names)
      const own = Effect.suspend(() => task(this.starts.get(node)!)) // the node has started
      const result = this.cluster.at(node, Effect.catchAll(own, ({ message }) => Effect.succeed(message)))
      return Effect.map(result, Option.getOrElse(() => "its caller has ended"))
    })
  }

  /** Begins this many requests within a time, and waits for them. */
  load(requests: number, duration: number): Effect.Effect<void> {
    const request = Effect.suspend(() => this.request())
    return together(
      Array.from({ length: requests }, () => Effect.delay(request, this.stage.draws.between(0, duration)))
    )
  }

  private request(): Effect.Effect<unknown> {
    const { cluster, era, model: { ids }, stage: { allows, draws, setting: { hosts, tempo } } } = this
    const [kind, id] = [draws.between(0, 99), draws.pick(draws.chance(0.5) ? ids.slice(0, 1) : ids)]
    const query = this.anywhere((start) => this.query(start, drawRange(draws, start.variant.index ?? "words")))
    if (kind < 6 && era === "mixed" && (allows("changed indexes") || allows("changed rows"))) {
      const machine = cluster.machine(draws.pick(hosts))
      if (machine.status === "running") machine.restart()
      // these meet the build of the next owner
      return together([1, 2, 3, 4, 5].map((i) => Effect.delay(query, 4 * i * this.store.usualMillis)))
    }
    if (kind === 6 && era === "mixed") {
      return this.anywhere((start) => Effect.as(Effect.timeoutOption(this.migrate(start), 4 * tempo), undefined))
    }
    // the steps of a burst read what is not durable yet
    const pause = draws.between(0, this.store.usualMillis) / 2
    const asks = this.anywhere(({ type }) => {
      const ask = (i: number) => Effect.delay(this.ask(type, id, this.drawPlan(id, kind < 14)), i * pause)
      return Effect.as(
        together(Array.from({ length: kind < 30 ? draws.between(3, 8) : 1 }, (_, i) => ask(i))),
        undefined
      )
    })
    return kind % 5 === 0 ? together([asks, query]) : kind % 5 === 1 ? Effect.zipRight(asks, query) : asks
  }

  /** Quick steps share one row, so they seldom wait for the store. */
  private drawPlan(id: string, isQuick: boolean): Plan {
    const { allows, draws, setting: { options: { maxStepBytes, stepTimeout }, tempo } } = this.stage
    if (isQuick) {
      return { actions: [["get", "numbers"], [draws.pick(["set", "set", "remove"]), "numbers"]], key: 1, end: "reply" }
    }
    const kinds = draws.pick([writes, reads, [...writes, ...reads], [...writes, ...reads, "clear"]])
    const actions: Array<Plan["actions"][number]> = Array.from(
      { length: draws.between(1, 5) },
      // each run prefers one collection
      () => [draws.pick(kinds), draws.chance(0.7) ? names[tempo % 3]! : draws.pick(names)]
    )
    if (id === "busy" && allows("many reminders") && draws.chance(0.4)) {
      actions.splice(2, 3, [draws.pick(["remind", "remind", "remind", "cancel"]), "words"])
    }
    const mishaps = ["failure", "throw", maxStepBytes ? "oversize" : "failure"] as const
    if (stepTimeout && draws.chance(0.015)) return { actions, end: "hang" }
    return { actions, end: draws.chance(0.1) ? draws.pick(mishaps) : draws.chance(0.05) ? "delete" : "reply" }
  }

  private ask(type: DurableActor.Type<Use>, id: string, plan: Plan) {
    const { model, plans, stage: { count, tell, violation } } = this
    return Effect.flatMap(DurableActor.ref(type, id), (ref) => {
      const floor = model.floorOf(id)
      const confirm = (step: number) => void (tell(`step ${step} is answered`), model.confirm(step, floor))
      return Effect.match(DurableActor.ask(ref, new Use({ plan: plans.push(plan) - 1 })), {
        onSuccess: confirm,
        onFailure: (error) => {
          if (typeof error === "number") return confirm(error)
          if (error.message.includes("stepTimeout")) count("a step with rows times out")
          else if (error._tag === "StepFailed" && plan.end !== "throw" && plan.end !== "oversize") {
            violation("a step fails for a reason", error.message)
          }
          return error.message
        }
      })
    })
  }

  /** Reads all pages of a query. */
  private query({ type, variant }: Start, range: DurableActor.Range<Key>): Task {
    const { model, stage: { count, violation } } = this
    const { limit = Infinity } = range
    return Effect.gen(function*() {
      const [judge, found] = [model.watch(variant, range), [] as Array<DurableActors.Found<State>>]
      for (let isAll = variant.index === undefined; !isAll;) {
        const cursor = found.at(-1)?.cursor
        const page = [...yield* Stream.runCollect(DurableActors.find(type, "label", { ...range, cursor }))]
        if (cursor !== undefined) count("a query continues from a cursor")
        for (const one of page) found.push(one)
        isAll = page.length < limit
        const problem = page.length > limit ? `a page has ${page.length} actors` : judge(found, isAll)
        if (problem) return void violation("a query sees each answered step", `${JSON.stringify(range)}: ${problem}`)
      }
      return undefined
    }).pipe(Effect.catchTag("QueryRefused", ({ message, reason }) => {
      count("a query is refused")
      if (reason !== "Building") violation("a query is refused for a reason", message)
      return Effect.succeed(message)
    }))
  }

  private migrate({ type }: Start): Task {
    return Effect.as(Stream.runDrain(DurableActors.migrate(type)), undefined)
  }

  /** Call it when the load has ended. It writes to no actor, which would repair its entry. */
  readonly settle: Effect.Effect<void> = Effect.gen(this, function*() {
    const { model: { ids }, stage: { allows, eventually } } = this
    const readAll = (actions: Plan["actions"]) =>
      together(
        ids.map((id) =>
          eventually("actors answer", this.anywhere(({ type }) => this.ask(type, id, { actions, end: "reply" })))
        )
      )
    yield* eventually("an index becomes complete", this.anywhere((start) => this.query(start, {})))
    if (allows("moved arrays") || allows("changed rows")) {
      yield* eventually("a migration is finished", this.anywhere((start) => this.migrate(start)))
    }
    yield* readAll([["all", "numbers"], ["size", "numbers"]])
    yield* readAll([["all", "words"], ["size", "words"], ["all", "pairs"], ["size", "pairs"]])
    // a reminder or a late call may have taken a step since
    const difference = Effect.tap(Effect.sync(() => this.difference()), (found) => found ? readAll([]) : Effect.void)
    yield* eventually("the store has the rows of the model", difference)
    yield* eventually("an index becomes complete", this.anywhere((start) => this.query(start, { limit: 3 })))
  })

  private difference(): string | undefined {
    const { final, model, stage: { setting: { partitions } }, store } = this
    const all = model.ids.map((id) => model.floorOf(id).after).filter((contents) => contents !== empty)
    const reminders = all.flatMap((contents) => [...contents.reminders])
    const due = reminders.find(([, { isNear }]) => isNear)
    if (due !== undefined) return `the reminder ${due[0]} of step ${due[1].by} has not fired`
    // the name of a reminder is in the row of its actor, or in a row of its own
    const inActors = store.rowsOf("actors").flatMap(([key, row]) =>
      key.startsWith("Shelf/") ? actorRow.decode(row).reminders : []
    )
    const rows = all.flatMap((one) => Object.values(one.rows).flat()).length +
      Number(model.floorOf(still).after !== empty)
    const kept = store.keysOf("actors").filter((key) => key.startsWith("%kept/"))
    if (kept.length > model.losses) return `${kept.length} rows are kept aside, after ${model.losses} losses`
    const needed = [
      ["actors", "Shelf/", all.length],
      ["actors", "%r/", rows + reminders.length - inActors.length],
      ["actors", "%i/", all.filter(({ label }) => final.index && label >= 0).length],
      ["reminders", "~Shelf/", reminders.length],
      ["counters", "~garbage/", 0],
      ["counters", "~derived/", final.index ? partitions : 0]
    ] as const
    for (const [table, prefix, count] of needed) {
      const found = store.keysOf(table).filter((key) => key.startsWith(prefix))
      if (found.length !== count) {
        return `${table} has ${found.length} rows of ${prefix}, and needs ${count}: ${found.slice(0, 8)}`
      }
    }
    return undefined
  }
}
