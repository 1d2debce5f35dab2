/**
 * `DurableActor.cron`: runs an Effect once in the cluster at each time of a cron expression. Runs never overlap. Of the times that
 * pass during a run or an outage, the latest runs, and the others become one dead letter unless `missed` is `"skip"`.
 *
 * Each task is a type with one actor, which starts by itself:
 *
 *     Wake      sets a repeating reminder with the schedule
 *     Due       is that reminder, and starts the job `Run`. If the last run is still under way, it sets `Waiting` instead
 *     Waiting   polls until that run has ended. It has one name, so a later time replaces an earlier one
 *     Missed    is the dead letter of skipped times. Its retry runs the first, whose result is a `Missed` with the rest
 *
 * Whether a run is under way is read from the table of jobs. A flag in the state would stay set if an operator discarded the job.
 */
import * as Cron from "effect/Cron"
import type * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import type * as Schedule from "effect/Schedule"
import * as Schema from "effect/Schema"
import { Message } from "../../../actor/declare/Actor.js"
import { make } from "../../../actor/declare/DurableActor.js"
import { lifted } from "../../../actor/internal/generators.js"
import { refusePromise } from "../../../core/internal/promises.js"
import { cronId, dueTagOf, waitingTagOf } from "./hosts/CronHosts.js"
import { type Job, nameIn } from "./jobs/Job.js"
import { jobTableOf } from "./jobs/phases.js"
import { DurableActors } from "./node.js"
import { type Fields, isInPeriodOf, lastMatch, nextMatch } from "./reminders/cron.js"
import { fieldsOf, missedCause, skipsMissed, textOfTime } from "./reminders/schedules.js"
import { typeOf } from "./schemas/ActorType.js"
import { addDeadLetter } from "./step/deadLetters.js"
import { CurrentOrigin } from "./step/Origin.js"
import { assertKnown } from "./stores/options.js"
import type { Behavior, Self } from "./types.js"

/**
 * @since 0.7.0
 * @category models
 */
export interface CronOptions {
  /** The time zone of the expression, such as `"Europe/Berlin"`. Defaults to UTC. */
  readonly timeZone?: string | undefined
  /** Whether the times that pass during an outage or a run become a dead letter. Defaults to `"report"`. */
  readonly missed?: "report" | "skip" | undefined
  /** An attempt that takes longer is interrupted, and has failed. Defaults to `jobTimeout`, which is 10 minutes. */
  readonly timeout?: Duration.Input | undefined
  /** The delays between the attempts of a run. Defaults to those of a job. The next time of the task makes the run a dead letter. */
  readonly retry?: Schedule.Schedule<unknown, unknown> | undefined
}

type Task = Effect.Effect<unknown, unknown> | ((time: Date) => Effect.Effect<unknown, unknown>)

const Time = Schema.NullOr(Schema.Number)

const Progress = Schema.Struct({
  /** The scheduled time of the latest run. */
  last: Time,
  /** The time that was to come next. Another one shows that the schedule has changed. */
  next: Time,
  /** The first time that has found an earlier run under way. */
  waitsSince: Time
})
type Progress = typeof Progress.Type

/** A stored state may have only `last`. */
const State = Schema.Union([Schema.Number, Schema.Null, Progress])
type State = typeof State.Type

const progressOf = (state: State): Progress =>
  state === null || typeof state === "number" ? { last: state, next: null, waitsSince: null } : state

/** Stores have these names of the two reminders, and this beginning of the name of a run for a skipped time. */
const names = { missed: "missed", schedule: "schedule", waiting: "waiting" }

/** A time that waits for an earlier run polls it at this interval. A job that is given up or discarded sends no message. */
const pollMillis = 1_000

export const cronTask = (
  name: string,
  expression: string,
  task: Task,
  options: CronOptions
): Behavior<never, unknown, never> => {
  const title = `the cron task ${JSON.stringify(name)}`
  assertKnown(title, options, ["timeZone", "missed", "timeout", "retry"])
  if (!Effect.isEffect(task) && typeof task !== "function") {
    throw new RangeError(`${title} needs an Effect, or a function that returns one`)
  }
  const { retry, timeZone, timeout } = options
  const skips = skipsMissed(title, options.missed)
  const { cron, fields } = parse(title, expression, timeZone)

  // a deploy that replaces a type by one with the same tags would be refused as a forgotten rename
  const Wake = Message(`${name}.Wake` as "Wake")
  const Due = Message(dueTagOf(name) as "Due")
  const Waiting = Message(waitingTagOf(name) as "Waiting", { time: Schema.Number })
  const Missed = Message(`${name}.Missed` as "Missed", { time: Schema.Number, before: Schema.Number })
  const Run = Message(`${name}.Run` as "Run", { time: Schema.Number, before: Schema.optional(Schema.Number) })

  const handlers = (self: Self<InstanceType<typeof Due | typeof Waiting>, never, InstanceType<typeof Run>>) => {
    /** `first` is the earliest time that has not run. */
    const start = Effect.fnUntraced(function*(progress: Progress, first: number, time: number) {
      const [earlier] = yield* giveUpFailedRuns(`${title} has given this run up for that of ${textOfTime(time)}`)
      if (earlier !== undefined) {
        const text = `${title} has not ended its last run, so that of ${textOfTime(time)} waits`
        if (progress.waitsSince === null) earlier.epoch.env.tasks.warn(`overlap ${earlier.className}`, text)
        self.remind(names.waiting, { after: pollMillis }, new Waiting({ time }))
        return { ...progress, waitsSince: first }
      }
      if (!skips && first < time && !isInPeriodOf(fields, time, first)) {
        const cause = missedCause(title, first, time, "run them one after the other")
        addDeadLetter(self, new Missed({ time: first, before: time }), cause)
      }
      self.cancel(names.waiting)
      self.run(new Run({ time }))
      return { ...progress, last: time, waitsSince: null }
    })

    return {
      [Wake._tag]: Effect.fnUntraced(function*(state: State) {
        self.remind(names.schedule, { cron }, new Due())
        const progress = progressOf(state)
        const time = timeMovedIntoPast(fields, progress, (yield* CurrentOrigin).epoch.env.time.now())
        if (time === undefined) return state
        return yield* start({ ...progress, next: nextMatch(fields, time) }, progress.waitsSince ?? time, time)
      }),
      [Due._tag]: Effect.fnUntraced(function*(state: State) {
        const before = progressOf(state)
        const { first, time } = yield* dueTimes(fields, before.last)
        const progress = { ...before, next: nextAfter(fields, before.last, time) }
        return hasRunInPeriod(fields, before, time)
          ? progress
          : yield* start(progress, before.waitsSince ?? first, time)
      }),
      [Waiting._tag]: (state: State, { time }: InstanceType<typeof Waiting>) => {
        const progress = progressOf(state)
        return start(progress, progress.waitsSince ?? time, time)
      },
      [Missed._tag]: (state: State, { before, time }: InstanceType<typeof Missed>) => {
        self.run(new Run({ time, before }), { name: `${names.missed}${time}` })
        return state
      }
    }
  }

  const run = ({ before, time }: InstanceType<typeof Run>) => {
    const work = Effect.isEffect(task) ? task : lifted(task(new Date(time)))
    refusePromise(work, title)
    const rest = () => {
      if (before === undefined) return undefined
      const next = nextMatch(fields, time)
      return next < before ? new Missed({ time: next, before }) : undefined
    }
    return Effect.annotateLogs(Effect.map(work, rest), { scheduledTime: textOfTime(time) })
  }

  const declaration = make(name, {
    messages: [],
    private: [Wake, Due, Waiting, Missed],
    jobs: [Run],
    // the limit also holds a run back while an attempt that ignores its timeout goes on
    jobOptions: { [Run._tag]: { concurrency: 1, retry, timeout } },
    state: State,
    initial: () => null,
    singletons: [cronId],
    onWake: () => new Wake()
  })
  typeOf(declaration.declared)
  // the runtime gives each handler its origin
  return declaration.on(handlers, { [Run._tag]: run }) as Behavior<never, unknown, never>
}

const parse = (title: string, expression: string, timeZone: string | undefined) => {
  try {
    const cron = Result.getOrThrowWith(Cron.parse(expression, timeZone), (error) => error)
    const fields = fieldsOf(cron)
    nextMatch(fields, 0)
    return { cron, fields }
  } catch (cause) {
    const given = JSON.stringify(expression) + (timeZone === undefined ? "" : ` in ${JSON.stringify(timeZone)}`)
    throw new RangeError(`${title} has the invalid schedule ${given}: ${(cause as Error).message}`, { cause })
  }
}

/** Returns the first and the last time for which the reminder fires. It asks the host for the time of day, because the Clock may have jumped. */
const dueTimes = Effect.fnUntraced(function*(fields: Fields, last: number | null) {
  const { dueAt, epoch: { env: { tasks, time: clock } } } = yield* CurrentOrigin
  const now = clock.now()
  const due = tasks.mode.ofHost(dueAt ?? now)
  // without a host the time stands still, so the runs get the times of the schedule in turn
  const time = due === undefined ? nextMatch(fields, last ?? now) : lastMatch(fields, due, now)
  return { first: due ?? time, time }
})

/** Returns the time to run after this one. If that is a time of the former schedule, it may be the only run of its period. */
const nextAfter = (fields: Fields, last: number | null, time: number): number => {
  const next = nextMatch(fields, time)
  if (last === null || nextMatch(fields, time - 1) === time) return next
  return isInPeriodOf(fields, next, time) && !isInPeriodOf(fields, next, last) ? nextMatch(fields, next) : next
}

/** True if a deploy has moved the task to a later time of a period whose only run it has made. */
const hasRunInPeriod = (fields: Fields, { last, next }: Progress, time: number): boolean =>
  last !== null && next !== null && next > time && isInPeriodOf(fields, time, last) && !isInPeriodOf(fields, time, next)

/** Returns the time of the present period, if a deploy has moved that from the future into the past. */
const timeMovedIntoPast = (fields: Fields, { last, next }: Progress, now: number): number | undefined => {
  if (last === null || next === null || next <= now) return undefined
  const time = lastMatch(fields, last, now)
  return time > last && isInPeriodOf(fields, time, next) && !isInPeriodOf(fields, time, last) ? time : undefined
}

/**
 * Makes a dead letter of each run that awaits a retry, and returns the others. That dead letter keeps the key of the job, so its retry
 * repeats no call and no change. The runs of skipped times have all their attempts, and hold up no later time.
 */
const giveUpFailedRuns = Effect.fnUntraced(function*(reason: string) {
  const { actorKey, epoch } = yield* CurrentOrigin
  const table = jobTableOf(yield* DurableActors)
  const runs = (table?.all(epoch) ?? []).filter((job) =>
    job.actorKey === actorKey && nameIn(job.key)?.startsWith(names.missed) !== true
  )
  for (const job of runs.filter(awaitsRetry)) table?.endings.giveUp(job, `${reason}: ${job.lastError}`)
  return runs.filter(({ status }) => status !== "removed")
})

/** Whether a run has failed, and makes no attempt now, neither here nor at its former host. */
const awaitsRetry = ({ failures, lease, status }: Job): boolean =>
  failures !== undefined && status === "waiting" && lease === undefined
