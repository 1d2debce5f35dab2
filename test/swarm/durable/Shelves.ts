/**
 * A load on specimens with collections, many reminders and an index. It runs beside the other load, under the same faults.
 *
 * Laws: each read agrees with the model. A query is refused, or sees each step that was answered before it began. After
 * the faults, the index and the migration become complete, and the store has exactly the rows of the model.
 */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import * as DurableActors from "../../../src/durable/actors/DurableActors.js"
import { actorRow } from "../../../src/durable/actors/internal/rows/records.js"
import type { Process } from "../../../src/lab/testing/internal/Process.js"
import { together } from "../workloads/callers.js"
import type { Calls } from "./Calls.js"
import { type Ground, type LoadRun, runOn } from "./Ground.js"
import { Collections, collectionsOf, movedValue, placeOf } from "./joints/features/collections.js"
import { Indexes, indexes } from "./joints/features/indexes.js"
import { sendAction } from "./joints/features/sends.js"
import { Handlers } from "./joints/Handlers.js"
import type { Model } from "./joints/Model.js"
import { type Action, describe, type Mishap, type Plan, stampAfter } from "./joints/Plan.js"
import { drawRange, type Key, keys, type Name, names } from "./joints/ranges.js"
import { Replay } from "./joints/Replay.js"
import { deletion } from "./joints/Script.js"
import { declare, type Edition, type Release, type State } from "./joints/Specimen.js"
import { obstacleOf } from "./Operator.js"
import { Reminders } from "./Reminders.js"
import { day, type Stage } from "./Setting.js"

export const rareEvents = [
  "an actor has over 16 reminders",
  "a step with rows times out",
  "a query is refused",
  "a query continues from a cursor"
]

/** The keys of the rows that `settle` counts. */
export const shelfRows = /^(%[ri]|%kept|~?Shelf|~garbage|~derived)\//

const writes = ["set", "set", "replace", "replace", "fill", "remove", "remove", "remove"] as const
const reads = ["get", "get", "size", "range", "range"] as const

/** This actor never changes its state. */
const still = "still"
/** A step that leaves no stamp proves its commit by a send to this actor. */
const archive = "archive"

const oversize: Action = {
  text: "write too much",
  changes: "other",
  perform: ({ self }) => keys.words.forEach((key) => self.collections["words"]!.set(key, movedValue))
}

const migrate = ({ type }: Release) => obstacleOf(Stream.runDrain(DurableActors.migrate(type)))

export class Shelves {
  readonly calls: Calls
  private readonly run: LoadRun
  private readonly ids: ReadonlyArray<string>
  private readonly rows: Collections
  private readonly index: Indexes
  private readonly reminders: Reminders
  private readonly handlers: Handlers
  /** The first version has an array, and no collection. */
  private readonly first: Release
  /** What all nodes have after the faults. */
  private readonly finalIndex: NonNullable<Edition["index"]>
  /** In the era `plain` all nodes have the second version, without the field `extra`. */
  private era: "arrays" | "plain" | "mixed" | "final"
  /** The keys that have been drawn, by actor and collection. */
  private readonly drawn = new Map<string, ReadonlyArray<Key>>()

  constructor(private readonly stage: Stage, private readonly ground: Ground) {
    const { allows, draws, used } = stage
    this.ids = ["busy", "", still, "a/b", "é", "e", "f", "g"].slice(0, draws.between(4, 8))
    const design = { actors: [...this.ids, archive], attempts: 5, hasWake: false } as const
    const run = this.run = runOn(
      ground,
      { ...stage, tell: (text) => stage.tell(`shelves: ${text}`) },
      design,
      () => this.drawRelease()
    )
    run.history.onStep = ({ process }) => this.era === "arrays" || ground.onStep(process.name)
    this.calls = run.clients
    this.rows = new Collections(run, true)
    this.index = new Indexes(run)
    this.reminders = new Reminders(run, ground.wasMisled)
    this.handlers = new Handlers(run, [])
    const share = { fields: ["label"], schemas: { numbers: Schema.optional(Schema.Array(Schema.Number)) } }
    this.first = declare(1, run.design, [{ declare: () => share }], { name: "Shelf" })
    this.finalIndex = draws.pick(["words", "words", "pairs", "pairs", "none"])
    this.era = allows("moved arrays") ? "arrays" : this.eraAfterArrays
    for (const feature of ["collections", "moved arrays", "changed indexes", "changed rows"]) {
      if (allows(feature)) used(feature)
    }
  }

  /** A release that lacks a stored field is admitted only if it has served before. */
  private get eraAfterArrays() {
    return this.stage.allows("changed rows") ? "plain" : "mixed"
  }

  behaviorOf(process: Process) {
    const host = this.run.fleet.hostAt(process)
    this.stage.tell(`${process.name} has shelves with ${JSON.stringify(host.release, ["index", "extra"])}`)
    return this.handlers.behaviorAt(host)
  }

  private drawRelease(): Release {
    const { era, finalIndex, first, stage: { allows, draws } } = this
    if (era === "arrays") return first
    const varies = (feature: string) => era === "mixed" && allows(feature)
    const index = varies("changed indexes")
      ? draws.pick([finalIndex, finalIndex, "words", "pairs", "none"])
      : finalIndex
    const usual = era === "plain" ? undefined : "remark"
    const extra = varies("changed rows") ? draws.pick(["extra", "remark", undefined, undefined]) : usual
    const migration = {
      from: first.type,
      state: ({ label, last }: State) => ({ label, last }),
      collections: { numbers: ({ numbers = [] }) => numbers.map((key) => [key, { ...movedValue }]) }
    }
    const renamed = extra === "remark" ? Object.fromEntries(names.map((name) => [`${name}.extra`, extra])) : {}
    const shareOf = (edition: Edition) => ({
      collections: collectionsOf(edition, { padding: Schema.optional(Schema.String) }),
      options: { version: 2, migration, renamed }
    })
    const traits = { name: "Shelf", index, ...extra && { extra } }
    return declare(extra ? 2 : 1, this.run.design, [indexes, { declare: shareOf }], traits)
  }

  /** Lets the releases serve that come before the mixed ones. */
  readonly prepare: Effect.Effect<void> = Effect.gen({ self: this }, function*() {
    if (this.era === "arrays") yield* this.storeArrays
    if (this.era !== "plain") return
    yield* this.insist(archive, [])
    this.deploy("mixed")
  })

  private deploy(era: "plain" | "mixed"): void {
    const { cluster } = this.ground
    this.era = era
    for (const node of cluster.names) cluster.machine(node).restart()
  }

  /** Lets the first version store its arrays, and replaces it at all nodes. */
  private readonly storeArrays: Effect.Effect<void> = Effect.gen({ self: this }, function*() {
    const { ids, rows: { model } } = this
    const fill: Action = {
      text: "fill the array",
      changes: "state",
      perform: ({ state }) => void Object.assign(state, { numbers: keys.numbers }),
      expect: () =>
        keys.numbers.forEach((key) => model.draft.set(placeOf("numbers", key), ["numbers", key, 0, undefined]))
    }
    yield* together([ids[0]!, ids[1]!, ids.at(-1)!].map((id, i) => this.insist(id, [fill, ...this.index.label(i + 1)])))
    this.deploy(this.eraAfterArrays)
  })

  /** Restarts the nodes that have another release than the final one. */
  unify(): void {
    this.era = "final"
    for (const [node, { extra, index }] of this.run.fleet.running) {
      if (index !== this.finalIndex || extra !== "remark") this.ground.cluster.machine(node).restart()
    }
  }

  /** Returns the obstacle of a task, if it has one. */
  private anywhere(task: (release: Release) => Effect.Effect<string | undefined, never, DurableActors.DurableActors>) {
    const result = Effect.suspend(() => this.run.fleet.at(this.stage.draws.pick(this.ground.cluster.names), task))
    return Effect.map(result, Option.getOrElse(() => "its caller has ended"))
  }

  private insist(id: string, actions: Array<Action>): Effect.Effect<void> {
    return this.stage.eventually("actors answer", this.anywhere(() => this.calls.make(this.planOf(id, actions))))
  }

  private planOf(id: string, actions: Array<Action>): Plan {
    return Object.assign(this.run.script.plain(id, "ask"), { actions, stamps: actions.some(({ changes }) => changes) })
  }

  /** Begins this many requests within a time, and waits for them. */
  load(requests: number, duration: number): Effect.Effect<void> {
    const request = Effect.suspend(() => this.request())
    return together(
      Array.from({ length: requests }, () => Effect.delay(request, this.stage.draws.between(0, duration)))
    )
  }

  private request(): Effect.Effect<unknown> {
    const { era, ground: { cluster, store }, ids, stage: { allows, count, draws, setting: { hosts, tempo } } } = this
    const [kind, id] = [draws.between(0, 99), draws.pick(draws.chance(0.5) ? ids.slice(0, 1) : ids)]
    const query = this.query(({ index }) => drawRange(draws, index === "pairs" ? index : "words"))
    if (kind < 6 && era === "mixed" && (allows("changed indexes") || allows("changed rows"))) {
      const machine = cluster.machine(draws.pick(hosts))
      if (machine.status === "running") machine.restart()
      // these meet the build of the next owner
      return together([1, 2, 3, 4, 5].map((i) => Effect.delay(query, 4 * i * store.usualMillis)))
    }
    if (kind === 6 && era === "mixed") {
      return this.anywhere((release) => Effect.as(Effect.timeoutOption(migrate(release), 4 * tempo), undefined))
    }
    // the steps of a burst read what is not durable yet
    const pause = draws.between(0, store.usualMillis) / 2
    const ask = (i: number) =>
      Effect.map(
        Effect.delay(this.calls.make(this.drawPlan(id, kind < 14)), i * pause),
        (error) => error?.includes("stepTimeout") && count("a step with rows times out")
      )
    const length = kind < 30 ? draws.between(3, 8) : 1
    const asks = this.anywhere(() => Effect.as(together(Array.from({ length }, (_, i) => ask(i))), undefined))
    return kind % 5 === 0 ? together([asks, query]) : kind % 5 === 1 ? Effect.andThen(asks, query) : asks
  }

  /** Quick steps share one row, so they seldom wait for the store. */
  private drawPlan(id: string, isQuick: boolean): Plan {
    const { rows, run: { script }, stage: { allows, draws, setting: { options, tempo } } } = this
    const kinds = draws.pick([writes, reads, [...writes, ...reads], [...writes, ...reads, "clear"]])
    // each run prefers one collection
    const one = () => this.actionOf(id, draws.pick(kinds), draws.chance(0.7) ? names[tempo % 3]! : draws.pick(names))
    const actions = isQuick
      ? [rows.get("numbers", 1), rows[draws.pick(["set", "set", "remove"])]("numbers", 1)]
      : Array.from({ length: draws.between(1, 5) }, one).flat()
    const reminds = !isQuick && id === "busy" && allows("many reminders") && draws.chance(0.4)
    const plan = this.planOf(id, reminds ? [...actions.slice(0, 10), ...this.drawReminders(id)] : actions)
    const hangs = options.stepTimeout !== undefined && draws.chance(0.015)
    if (!isQuick && (hangs || draws.chance(0.1))) {
      const kind: Mishap = hangs
        ? "hang"
        : draws.pick(["failure", "throw", options.maxStepBytes ? "oversize" : "failure"])
      plan.mishap = { kind, runs: Infinity }
      if (kind === "oversize") plan.actions.push(oversize)
    } else plan.deletes = !isQuick && draws.chance(0.05)
    const isStill = plan.stamps && id === still
    // with a row, the actor is certain to be stored
    if (isStill) plan.actions.push(rows.set("words", still))
    plan.stamps &&= !isStill
    if (plan.stamps && draws.chance(0.4)) {
      plan.actions.push(this.index.label(draws.chance(0.08) ? undefined : draws.between(0, 11))[0]!)
    }
    if (isStill || plan.deletes) plan.actions.push(sendAction(script.plain(archive, "send", plan)))
    if (plan.deletes) plan.actions.push(deletion)
    return plan
  }

  /** It prefers the key that was just used, and those that may have rows. */
  private actionOf(id: string, kind: (typeof writes | typeof reads)[number] | "clear", name: Name): Array<Action> {
    const { drawn, rows, stage: { draws } } = this
    if (kind === "clear" || kind === "size") return [rows[kind](name)]
    if (kind === "range") return [rows.range(name, drawRange(draws, name))]
    if (kind === "fill") return Array.from({ length: 5 }, () => this.actionOf(id, "set", name)).flat()
    const [fresh, earlier = [fresh]] = [draws.pick<Key>(keys[name]), drawn.get(`${id} ${name}`)]
    const key = draws.pick([earlier.at(-1)!, draws.pick(earlier), fresh])
    drawn.set(`${id} ${name}`, [...earlier, key])
    return kind === "replace" ? [rows.remove(name, key), rows.set(name, key)] : [rows[kind](name, key)]
  }

  private drawReminders(id: string): ReadonlyArray<Action> {
    const { reminders, run: { script }, stage: { draws, setting: { tempo } } } = this
    const cancels = draws.chance(0.25)
    return Array.from({ length: 10 }, () => {
      const [name, millis] = [`${draws.between(1, 40)}`, draws.chance(0.1) ? draws.size(1, 8 * tempo) : 1_000 * day]
      if (cancels) return reminders.cancel(name)
      return reminders.schedule(name, script.plain(id, "reminder"), { kind: "at", millis })
    })
  }

  private query(rangeAt: Parameters<Indexes["query"]>[0]): Effect.Effect<string | undefined> {
    return Effect.suspend(() => this.index.query(rangeAt, [], { maxPages: Infinity, nodes: this.ground.cluster.names }))
  }

  /** Call it when the load has ended and all sends have arrived. It writes to no actor, which would repair its entry. */
  readonly settle: Effect.Effect<void> = Effect.gen({ self: this }, function*() {
    const { index, reminders, rows, run: { design, history, losses }, stage: { allows, count, eventually } } = this
    const readAll = (...some: ReadonlyArray<Name>) =>
      together(
        design.actors.map((id) => this.insist(id, some.flatMap((name) => [rows.range(name, {}), rows.size(name)])))
      )
    const judge = Effect.map(readAll(), () => {
      const replay = new Replay(history, [losses, rows.model, index.model, reminders.model])
      const findings = [...replay.findings, ...history.checks.flatMap((check) => [...check(replay)])]
      for (const [law, detail] of findings) this.stage.violation(law, `shelves: ${detail}`)
      if (replay.steps.some((step) => reminders.model.after(step).size > 16)) count("an actor has over 16 reminders")
      return this.difference(replay)
    })
    yield* eventually("an index becomes complete", this.query(() => ({})))
    if (allows("moved arrays") || allows("changed rows")) {
      yield* eventually("a migration is finished", this.anywhere(migrate))
    }
    yield* readAll("numbers")
    yield* readAll("words", "pairs")
    yield* eventually("an index becomes complete", this.query(() => ({ limit: 3 })))
    yield* eventually("the store has the rows of the model", judge)
  })

  private difference(replay: Replay): string | undefined {
    const { ground: { store }, run: { design: { actors }, losses }, stage: { setting: { partitions } } } = this
    const sizeOf = (model: Pick<Model<unknown, unknown>, "after">) =>
      actors.reduce((sum, id) => sum + model.after(replay.lastOf(id)).size, 0)
    const stored = actors.filter((id) =>
      stampAfter(replay.lastOf(id)) + this.rows.model.after(replay.lastOf(id)).size > 0
    )
    const [reminders, hasIndex] = [this.reminders.entriesOf(replay), this.finalIndex !== "none"]
    const due = reminders.find(({ timing }) => timing.millis < day)
    if (due !== undefined) return `${describe(due.plan)} has not fired`
    // the name of a reminder is in the row of its actor, or in a row of its own
    const inActors = store.rowsOf("actors").flatMap(([key, row]) =>
      key.startsWith("Shelf/") ? actorRow.decode(row).reminders : []
    )
    const kept = store.keysOf("actors").filter((key) => key.startsWith("%kept/"))
    if (kept.length > sizeOf(losses)) return `${kept.length} rows are kept aside, after ${sizeOf(losses)} losses`
    const needed = [
      ["actors", "Shelf/", stored.length],
      ["actors", "%r/", sizeOf(this.rows.model) + reminders.length - inActors.length],
      ["actors", "%i/", hasIndex ? sizeOf(this.index.model) : 0],
      ["reminders", "~Shelf/", reminders.length],
      ["counters", "~garbage/", 0],
      ["counters", "~derived/", hasIndex ? partitions : 0]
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
