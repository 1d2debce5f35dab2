/**
 * Jobs that return a Stream meet handovers, crashes, faulty links and a faulty store. Streams fail or hang, handlers are slow or
 * crash, and clients cancel and replace the jobs.
 *
 * - The actor handles a prefix of each attempt, in order, and each element once.
 * - Attempts do not mix.
 * - No element follows the step that cancels or replaces its job.
 * - A reader sees only what stays committed.
 * - Each remaining job ends with a whole attempt.
 */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import type * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import * as DurableActor from "../../../durable/DurableActor.js"
import * as DurableActors from "../../../durable/DurableActors.js"
import * as Fibers from "../../../edition/Fibers.js"
import type { Process } from "../../../lab/testing/internal/Process.js"
import type { Draws } from "../../Draws.js"
import type { Observations } from "../../Observations.js"
import { together } from "../../workloads/callers.js"
import { Cluster } from "../Cluster.js"
import { Faults } from "../Faults.js"
import { caller, designOf, drawSetting } from "../joints/setting.js"
import type { Stage } from "../Setting.js"
import { SharedStore } from "../SharedStore.js"
import { stagesOf } from "../stages.js"
import { behaviorOf, type Design, type Entry, isSettled, judge, Read, roomOf, Start, Word } from "./Room.js"

const fates = ["ends", "fails", "hangs", "crashes its handler", "cancels its job"] as const

type Fate = (typeof fates)[number]

/** What the handler of one element does in an attempt with this fate. */
const endings: Partial<Record<Fate, Word["ending"]>> = { "crashes its handler": "crash", "cancels its job": "cancel" }

export const rareEvents = fates.map((fate) => `streams: an attempt ${fate}`)

export const streams = (draws: Draws, observations: Observations): Effect.Effect<void, never, Scope.Scope> =>
  Effect.gen(function*() {
    const own = draws.fork("streams")
    const tempo = own.pick([250, 500])
    const drawn = drawSetting(
      own,
      { ...designOf(own), tempo, isReplicated: false, hasBusyHandover: false },
      true,
      false
    )
    const setting = {
      ...drawn,
      hosts: ["a", "b", "c"].slice(0, own.pick([1, 2, 3, 3, 3])),
      options: {
        ...drawn.options,
        timeout: 12 * tempo,
        handoverTimeout: tempo * own.pick([1, 40, 40]),
        sessionLifetime: tempo * (observations.allows("short sessions") ? 4 : 24)
      }
    }
    observations.used("streams")
    observations.tell(`streams on ${JSON.stringify(setting)}`)

    const healing = { at: Infinity }
    const stageOf = stagesOf(draws, observations, setting, healing)
    const cluster = yield* Cluster.make(stageOf("cluster"))
    const store = new SharedStore(stageOf("store"))
    const faults = new Faults(stageOf("faults"), cluster, store)
    const trial = new Trial(stageOf("trial"), cluster, faults)
    yield* cluster.start(store, (process) => trial.layerOf(process))

    const duration = tempo * own.between(20, 50)
    const load = yield* Effect.forkScoped(trial.load(duration))
    yield* faults.inject(duration)
    healing.at = observations.now()
    faults.heal()
    observations.tell("the faults have ended")
    yield* Effect.sleep(faults.lateMillis)
    yield* stageOf("end").eventually("calls end", Effect.as(Fibers.exitOf(load), undefined))
    yield* trial.finish
  })

class Trial {
  private readonly design: Design
  private readonly rooms: ReadonlyArray<string>
  /** The longest list that a reader has seen, by room. */
  private readonly seen = new Map<string, ReadonlyArray<Entry>>()
  private jobs = 0
  private attempts = 0

  constructor(private readonly stage: Stage, private readonly cluster: Cluster, private readonly faults: Faults) {
    const { draws, setting: { tempo } } = stage
    this.design = { timeout: tempo * draws.pick([6, 30]), delay: draws.pick([1, tempo]) }
    this.rooms = ["p", "q"].slice(0, draws.between(1, 2))
  }

  layerOf(process: Process) {
    const { options } = this.stage.setting
    if (process.name === caller) return DurableActors.layerCaller([roomOf(this.design)], options)
    return DurableActors.layer([behaviorOf(this.design, (job) => this.speak(job, process))], options)
  }

  /** After the healing an attempt is short, and has no faults of its own. */
  private speak(job: number, process: Process): Stream.Stream<Word, unknown> {
    const { count, draws, isHealed, setting: { tempo }, tell } = this.stage
    const attempt = ++this.attempts
    const fate = isHealed() ? "ends" : draws.pick([...fates, "ends", "ends"])
    const length = isHealed() ? 3 : draws.between(2, 25)
    const pause = draws.pick([0, tempo / 10, isHealed() ? 0 : tempo / 2])
    const millis = isHealed() ? 0 : draws.pick([0, 0, tempo / 5, tempo])
    const odd = draws.between(0, length - 1)
    const wordOf = (index: number): Word => {
      const isLast = index === length - 1 && fate !== "fails" && fate !== "hangs"
      const ending = index === odd ? endings[fate] ?? "none" : "none"
      return new Word({ job, attempt, index, isLast, millis, ending })
    }
    const emit = (index: number) =>
      Effect.map(pause === 0 ? Effect.void : Effect.sleep(pause), () => {
        this.faults.onStep(process.name)
        return wordOf(index)
      })
    count(`streams: an attempt ${fate}`)
    tell(`attempt ${attempt} of job ${job} begins at ${process.name}, has ${length} elements, and ${fate}`)
    const words = Stream.mapEffect(Stream.fromIterable(Array.from({ length }, (_, index) => index)), emit)
    return Stream.concat(
      words,
      fate === "fails" ? Stream.fail("planted") : fate === "hangs" ? Stream.never : Stream.empty
    )
  }

  load(duration: number): Effect.Effect<unknown> {
    const { stage: { draws, isHealed, setting: { tempo } } } = this
    const untilHealed = (step: () => Effect.Effect<unknown>): Effect.Effect<void> =>
      Effect.suspend(() => isHealed() ? Effect.void : Effect.zipRight(step(), untilHealed(step)))
    const clients = this.rooms.flatMap((room) => [
      untilHealed(() => Effect.zipRight(this.start(room), Effect.sleep(draws.between(tempo, duration >> 1)))),
      untilHealed(() => Effect.delay(this.read(room), draws.between(tempo, 4 * tempo)))
    ])
    return together([...clients, untilHealed(() => Effect.delay(this.restart, draws.between(tempo, 8 * tempo)))])
  }

  /** Stops may overlap, so that an attempt sees several owners. */
  private readonly restart: Effect.Effect<void> = Effect.sync(() => {
    const { cluster, stage: { after, draws, isHealed, setting: { hosts, tempo } } } = this
    const host = draws.pick(hosts)
    const machine = cluster.machine(host)
    if (isHealed() || machine.status !== "running") return
    Effect.runFork(Effect.map(machine.stop(), () => after(draws.size(1, tempo), () => cluster.revive(host))))
  })

  private start(room: string): Effect.Effect<unknown> {
    const job = this.stage.draws.chance(0.2) ? 0 : ++this.jobs
    const call = Effect.flatMap(DurableActor.ref(roomOf(this.design), room), DurableActor.tell(new Start({ job })))
    return this.cluster.at(caller, Effect.ignore(call))
  }

  /** Judges the list of a room, and returns it unless the call has failed. */
  private read(room: string): Effect.Effect<ReadonlyArray<Entry> | undefined> {
    const { cluster, seen, stage: { violation } } = this
    const call = Effect.flatMap(DurableActor.ref(roomOf(this.design), room), DurableActor.ask(new Read()))
    return Effect.map(cluster.at(caller, Effect.option(call)), (answer) => {
      const log = Option.getOrUndefined(Option.flatten(answer))
      if (log === undefined) return undefined
      const earlier = seen.get(room) ?? []
      if (JSON.stringify(log.slice(0, earlier.length)) !== JSON.stringify(earlier)) {
        violation("readers see only committed elements", `${room} had ${JSON.stringify(earlier.at(-1))}`)
      }
      seen.set(room, log)
      const [law, entry] = judge(log) ?? []
      if (law !== undefined) violation(law, `${room} has handled ${JSON.stringify(entry)}`)
      return log
    })
  }

  readonly finish: Effect.Effect<void> = Effect.suspend(() =>
    Effect.forEach(this.rooms, (room) =>
      this.stage.eventually(
        "a job ends with a whole attempt",
        Effect.map(this.read(room), (log) =>
          log !== undefined && isSettled(log) ? undefined : `${room} ends with ${JSON.stringify(log?.at(-1))}`)
      ), { discard: true })
  )
}
