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
import * as DurableActor from "../../../../src/durable/actors/DurableActor.js"
import * as DurableActors from "../../../../src/durable/actors/DurableActors.js"
import type { Process } from "../../../../src/lab/testing/internal/Process.js"
import type { Draws } from "../../Draws.js"
import type { Observations } from "../../Observations.js"
import type { Cluster } from "../Cluster.js"
import type { Faults } from "../Faults.js"
import { caller } from "../joints/setting.js"
import type { Stage } from "../Setting.js"
import { type Load, underFaults } from "../underFaults.js"
import { behaviorOf, type Design, type Entry, isSettled, judge, Read, roomOf, Start, Word } from "./Room.js"

const fates = ["ends", "fails", "hangs", "crashes its handler", "cancels its job"] as const

type Fate = (typeof fates)[number]

/** What the handler of one element does in an attempt with this fate. */
const endings: Partial<Record<Fate, Word["ending"]>> = { "crashes its handler": "crash", "cancels its job": "cancel" }

export const rareEvents = fates.map((fate) => `streams: an attempt ${fate}`)

export const streams = (draws: Draws, observations: Observations): Effect.Effect<void, never, Scope.Scope> =>
  underFaults("streams", draws, observations, (stage, cluster, faults) => new Trial(stage, cluster, faults))

class Trial implements Load {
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

  clients(duration: number) {
    const { draws, setting: { tempo } } = this.stage
    return this.rooms.flatMap((room) => [
      () => Effect.andThen(this.start(room), Effect.sleep(draws.between(tempo, duration >> 1))),
      () => Effect.delay(this.read(room), draws.between(tempo, 4 * tempo))
    ])
  }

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
        Effect.map(
          this.read(room),
          (log) => log !== undefined && isSettled(log) ? undefined : `${room} ends with ${JSON.stringify(log?.at(-1))}`
        )
      ), { discard: true })
  )
}
