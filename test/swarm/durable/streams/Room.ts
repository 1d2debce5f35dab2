/** An actor whose job returns a Stream. Its state lists what it has handled, and `judge` reads the laws from that list. */
import * as Effect from "effect/Effect"
import * as Schedule from "effect/Schedule"
import * as Schema from "effect/Schema"
import type * as Stream from "effect/Stream"
import * as Actor from "../../../../src/actor/Actor.js"
import * as DurableActor from "../../../../src/durable/actors/DurableActor.js"

const { Boolean: Flag, Int } = Schema

/** Starts the job with this number, which replaces the earlier one. The number 0 only cancels. */
export class Start extends Actor.Message("Start", { job: Int }) {}
class Speak extends Actor.Message("Speak", { job: Int }) {}
class GivenUp extends Actor.Message("GivenUp", { job: Int }) {}

/** Attempts are numbered in the order of their starts. The handler takes `millis`, and then follows `ending`. */
export class Word extends Actor.Message("Word", {
  job: Int,
  attempt: Int,
  index: Int,
  isLast: Flag,
  millis: Int,
  ending: Schema.Literals(["none", "crash", "cancel"])
}) {}

const Entry = Schema.Struct({
  kind: Schema.Literals(["start", "word", "last word", "given up"]),
  job: Int,
  attempt: Int,
  index: Int
})

export type Entry = typeof Entry.Type

export class Read extends Actor.Request("Read", { success: Schema.Array(Entry) }) {}

export interface Design {
  /** The timeout of an attempt, and the delay before the next. */
  readonly timeout: number
  readonly delay: number
}

export const roomOf = ({ delay, timeout }: Design) =>
  DurableActor.make("Room", {
    messages: [Start, Read],
    private: [Word, GivenUp],
    jobs: [Speak],
    // the Schedule has no end, so only the quarantine gives up
    jobOptions: { Speak: { timeout, retry: Schedule.spaced(delay), onGiveUp: ({ job }) => new GivenUp({ job }) } },
    state: Schema.Array(Entry),
    initial: (): ReadonlyArray<Entry> => []
  })

const name = "speech"

export const behaviorOf = (design: Design, speak: (job: number) => Stream.Stream<Word, unknown>) =>
  roomOf(design).on((self) => ({
    Start: (log, { job }) => {
      if (job === 0) self.cancelJob(name)
      else self.run(new Speak({ job }), { name })
      return [...log, { kind: "start" as const, job, attempt: 0, index: 0 }]
    },
    Word: (log, { attempt, ending, index, isLast, job, millis }) => {
      const handle = (): ReadonlyArray<Entry> => {
        if (ending === "crash") throw new Error("planted")
        const next: ReadonlyArray<Entry> = [...log, { kind: isLast ? "last word" : "word", job, attempt, index }]
        if (ending === "none") return next
        self.cancelJob(name)
        return [...next, { kind: "start", job: 0, attempt: 0, index: 0 }]
      }
      return millis === 0 ? handle() : Effect.map(Effect.sleep(millis), handle)
    },
    GivenUp: (log, { job }) => [...log, { kind: "given up" as const, job, attempt: 0, index: 0 }],
    Read: (log) => Actor.reply(log, log)
  }), { Speak: ({ job }) => speak(job) })

/** Returns the first law that a list breaks, with the entry that breaks it. */
export const judge = (log: ReadonlyArray<Entry>): readonly [law: string, entry: Entry] | undefined => {
  let job = 0
  let last = { attempt: 0, index: 0 }
  for (const entry of log) {
    if (entry.kind === "start") job = entry.job
    if (entry.kind === "start" || entry.kind === "given up") continue
    if (entry.job !== job) return ["no element follows a cancellation", entry]
    if (entry.attempt < last.attempt) return ["attempts do not mix", entry]
    const index = entry.attempt === last.attempt ? last.index + 1 : 0
    if (entry.index !== index) return ["elements come in order, each once", entry]
    last = entry
  }
  return undefined
}

/** True if the latest job has been cancelled or given up, or the actor has had a whole attempt of it. */
export const isSettled = (log: ReadonlyArray<Entry>): boolean => {
  const job = log.findLast(({ kind }) => kind === "start")?.job ?? 0
  const { job: ofLast, kind } = log.at(-1) ?? {}
  return job === 0 || log.some((one) => one.kind === "given up" && one.job === job) ||
    (kind === "last word" && ofLast === job)
}
