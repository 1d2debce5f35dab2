/**
 * Jobs, activities, compensations and queue items meet stops, paused restores and terminations. Some runs also have crashes,
 * or a store that is slow or fails.
 *
 * - Nothing starts in a paused store.
 * - A host that stops starts no new work, and its running work has its services.
 * - Without other faults, a stop repeats no work that fits into `handoverTimeout`.
 * - Work does not start after the termination of its owner.
 * - All other work ends.
 */
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import * as ActorArchive from "../../../../src/durable/actors/ActorArchive.js"
import * as DurableActors from "../../../../src/durable/actors/DurableActors.js"
import type { Process } from "../../../../src/lab/testing/internal/Process.js"
import type { Draws } from "../../Draws.js"
import type { Observations } from "../../Observations.js"
import { together } from "../../workloads/callers.js"
import { download } from "../Backup.js"
import { Cluster } from "../Cluster.js"
import { type Call, insist } from "../insist.js"
import { caller, designOf, drawSetting } from "../joints/setting.js"
import { obstacleOf } from "../Operator.js"
import type { Stage } from "../Setting.js"
import { SharedStore } from "../SharedStore.js"
import { stagesOf } from "../stages.js"
import { callerOf, type Design, hostOf, type Kind, kinds } from "./application.js"

const situations = [
  "ends during a stop",
  "is cut off by a stop",
  "waits in a paused store",
  "is terminated while it waits",
  "is terminated while it runs"
] as const

const eventOf = (kind: Kind, situation: typeof situations[number]): string => `work: ${kind.name} ${situation}`

export const rareEvents = kinds.flatMap((kind) => situations.map((situation) => eventOf(kind, situation)))

/** Work that is already being taken may start this much later. */
const takingMillis = 500

/** A task fits into `handoverTimeout` if it leaves this time to record its result. */
const recordingMillis = 3_000

interface Task {
  readonly id: string
  readonly kind: Kind
  readonly millis: number
  starts: number
  mayRepeat: boolean
  hasFinished: boolean
  isDoomed: boolean
  /** When its termination was answered. */
  terminatedAt: number
}

type Faults = "crashes" | "none" | "store"

export const work = (draws: Draws, observations: Observations): Effect.Effect<void, never, Scope.Scope> =>
  Effect.gen(function*() {
    const own = draws.fork("work")
    const faults = own.pick(["none", "none", "none", "crashes", "store"])
    const setting = {
      ...drawSetting(own, { ...designOf(own), tempo: own.pick([1_000, 2_500]) }, false, false),
      hosts: ["a", "b", "c"].slice(0, own.pick([1, 2, 2, 3, 3])),
      remote: [],
      partitions: own.pick([1, 3, 5])
    }
    const { lostAfter, timeout } = setting.options
    const inTurns = own.chance(0.6)
    const design = {
      options: { handoverTimeout: own.pick([300, 2_000, 10_000, 10_000]), lostAfter, timeout },
      slots: own.pick([1, 2, 8]),
      lease: 3 * lostAfter,
      group: <A>(layers: ReadonlyArray<A>) => inTurns ? own.shuffled(layers).map((layer) => [layer]) : [layers]
    }
    observations.used("background work")
    observations.tell(`background work on ${JSON.stringify({ ...design, faults, hosts: setting.hosts, inTurns })}`)

    const healing = { at: Infinity }
    const stageOf = stagesOf(draws, observations, setting, healing)
    const allows = (feature: string) => faults === "store" && ["failing store", "slow store"].includes(feature)
    const store = new SharedStore({ ...stageOf("store"), allows })
    const trial = new Trial(stageOf("trial"), design, faults, yield* Cluster.make(stageOf("cluster")), store)
    yield* trial.start
    for (let left = own.between(2, 3); left > 0; left--) yield* trial.round
    healing.at = observations.now()
    yield* trial.finish
  })

class Trial {
  private readonly tasks = new Map<string, Task>()
  private readonly stoppedAt = new Map<Process | undefined, number>()
  private isPaused = false

  constructor(
    private readonly stage: Stage,
    private readonly design: Design & { readonly options: { readonly handoverTimeout: number } },
    private readonly faults: Faults,
    private readonly cluster: Cluster,
    private readonly store: SharedStore
  ) {}

  readonly start = Effect.suspend(() => {
    const { cluster, design, stage: { violation }, store } = this
    const onClosed = (id: string) => violation("running work has its services", id)
    return cluster.start(
      store,
      (process) => process.name === caller ? callerOf(design) : hostOf(design, (id) => this.run(id, process), onClosed)
    )
  })

  readonly round = Effect.suspend(() => {
    const { faults, stage: { draws } } = this
    const harms = draws.pick([
      [this.stops],
      [this.stops],
      [],
      ...faults === "crashes" ? [[this.stops, this.crash]] : []
    ])
    const delayed = harms.map((harm) => Effect.delay(harm, draws.between(500, 3_000)))
    const load = together([this.load, ...delayed])
    return this.within("calls end", harms.length === 0 ? Effect.andThen(load, this.restore) : load)
  })

  readonly finish = Effect.gen({ self: this }, function*() {
    const { cluster, stage: { eventually, violation }, tasks } = this
    for (const task of tasks.values()) {
      if (task.isDoomed) continue
      const obstacle = Effect.map(this.insist(task.kind.isDone(task.id)), (isDone) => {
        if (isDone && !task.hasFinished) violation("work that is done has run", task.id)
        return isDone ? undefined : `${task.id} has started ${task.starts} times`
      })
      yield* eventually("work ends", obstacle)
    }
    yield* this.within("nodes stop", together(cluster.names.map((name) => this.stop(name))))
  })

  private run(id: string, process: Process): Effect.Effect<void> {
    const { stage: { count, tell }, stoppedAt } = this
    const task = this.tasks.get(id)! // the trial has begun it
    const countInStop = (situation: "ends during a stop" | "is cut off by a stop") => {
      if (stoppedAt.has(process) && !task.isDoomed) count(eventOf(task.kind, situation))
    }
    const perform = Effect.gen({ self: this }, function*() {
      tell(`${id} starts at ${process.name}, and takes ${task.millis} ms`)
      this.judgeStart(task, process)
      task.starts++
      yield* Effect.sleep(task.millis)
      tell(`${id} ends at ${process.name}`)
      task.hasFinished = true
      countInStop("ends during a stop")
    })
    return Effect.onInterrupt(perform, () =>
      Effect.sync(() => {
        tell(`${id} is interrupted at ${process.name}`)
        countInStop("is cut off by a stop")
      }))
  }

  private judgeStart(task: Task, process: Process): void {
    const { design: { options }, faults, stage: { now, violation } } = this
    const detail = `${task.id}, which is ${task.kind.name}, starts at ${process.name}`
    if (this.isPaused) violation("nothing starts in a paused store", detail)
    // a faulty store gives no bound for the time between taking work and starting it
    if (faults === "store") return

    const takenAfter = now() - takingMillis
    if (takenAfter > (this.stoppedAt.get(process) ?? Infinity)) violation("a stopping host starts no work", detail)
    if (takenAfter > task.terminatedAt) violation("terminated work does not start", detail)

    const fits = task.millis + recordingMillis <= options.handoverTimeout
    if (faults === "none" && fits && task.starts > 0 && !task.mayRepeat) {
      violation("a stop repeats no work that fits", detail)
    }
  }

  /** Begins some tasks of each kind, and terminates a few. */
  private readonly load: Effect.Effect<void> = Effect.suspend(() => {
    const { draws } = this.stage
    const drawn = kinds.flatMap((kind) => Array.from({ length: draws.between(1, 3) }, () => kind))
    return together(drawn.map((kind) => Effect.delay(this.begin(kind), draws.between(0, 4_000))))
  })

  private begin(kind: Kind): Effect.Effect<void> {
    return Effect.gen({ self: this }, function*() {
      const { stage: { count, draws, now, tell }, tasks } = this
      const id = `task-${tasks.size}`
      const task: Task = {
        id,
        kind,
        millis: draws.pick([draws.size(1, 1_000), draws.between(1_000, 7_000)]),
        starts: 0,
        mayRepeat: false,
        hasFinished: false,
        isDoomed: draws.chance(0.2),
        terminatedAt: Infinity
      }
      tasks.set(id, task)
      tell(`${id} is ${kind.name}`)
      yield* this.insist(kind.begin(id))
      if (!task.isDoomed) return

      const wasOpen = yield* Effect.delay(this.insist(kind.end(id)), draws.size(20, 2_000))
      // an execution that has ended is not terminated, and a kill may still repeat its item
      if (wasOpen === false && task.hasFinished) return
      tell(`${id} is terminated`)
      task.terminatedAt = now()
      if (task.hasFinished) return
      count(eventOf(kind, task.starts === 0 ? "is terminated while it waits" : "is terminated while it runs"))
    })
  }

  /** Restarts some hosts: one after the other, or so that their stops overlap. */
  private readonly stops: Effect.Effect<unknown> = Effect.suspend(() => {
    const { cluster, stage: { draws, setting: { hosts } } } = this
    const restarts = draws.shuffled(hosts).slice(0, draws.between(1, hosts.length)).map((host) =>
      Effect.gen({ self: this }, function*() {
        yield* Effect.sleep(draws.pick([0, draws.size(1, 3_000)]))
        yield* this.stop(host)
        yield* Effect.sleep(draws.size(1, 2_000))
        cluster.revive(host)
      })
    )
    return draws.chance(0.4) ? together(restarts) : Effect.all(restarts)
  })

  private stop(name: string): Effect.Effect<unknown> {
    return Effect.suspend(() => {
      const machine = this.cluster.machine(name)
      this.stage.tell(`${name} begins to stop`)
      this.stoppedAt.set(machine.process, this.stage.now())
      return machine.stop()
    })
  }

  private readonly crash = Effect.gen({ self: this }, function*() {
    const { cluster, stage: { draws, setting: { hosts } } } = this
    const host = draws.pick(hosts)
    cluster.machine(host).kill()
    yield* Effect.sleep(draws.size(1, 6_000))
    cluster.revive(host)
  })

  /** No client calls between the backup and the restore, so the backup has each task and each termination. */
  private readonly restore = Effect.gen({ self: this }, function*() {
    const { cluster, stage: { count, draws, tell, violation }, store, tasks } = this
    const pieces = yield* this.insist(download)
    for (const name of cluster.names) cluster.machine(name).kill()
    for (const task of tasks.values()) task.mayRepeat = true
    tell("the backup is restored, and paused")
    const fill = ActorArchive.importStream(Stream.fromIterable(pieces))
    const error = yield* obstacleOf(store.replace(fill))
    if (error !== undefined) return violation("a backup can be restored", error)

    this.isPaused = true
    for (const name of cluster.names) cluster.revive(name)
    if (draws.chance(0.3)) yield* this.load
    if (draws.chance(0.3)) yield* this.stops
    // the leases of the backup may expire meanwhile
    yield* Effect.sleep(draws.pick([2_000, 1.5 * this.design.lease]))
    for (const { hasFinished, isDoomed, kind } of tasks.values()) {
      if (!hasFinished && !isDoomed) count(eventOf(kind, "waits in a paused store"))
    }

    tell("the store is resumed")
    this.isPaused = false
    yield* this.insist(DurableActors.resume("store"))
  })

  private insist<A>(call: Call<A>): Effect.Effect<A> {
    return insist(this.cluster, this.stage, call)
  }

  private within(law: string, effect: Effect.Effect<unknown>): Effect.Effect<void> {
    return this.stage.eventually(law, Effect.as(effect, undefined))
  }
}
