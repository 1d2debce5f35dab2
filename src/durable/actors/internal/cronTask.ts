/**
 * `DurableActor.cron`: runs an Effect once in the cluster at each time of a cron expression. Runs never overlap, and of the times
 * that pass during a run or an outage, only the latest is made up for.
 *
 * Each task is a type with one actor, which starts by itself:
 *
 *     Wake      sets a repeating reminder with the schedule
 *     Due       is that reminder, and starts the job `Run`. If the last run is still under way, it sets `Waiting` instead
 *     Waiting   polls until that run has ended. It has one name, so a later time replaces an earlier one
 *
 * Whether a run is under way is read from the table of jobs. A flag in the state would stay set if an operator discarded the job.
 * All runs have one job name, so each deletes the dead letter of the last.
 */
import * as Cron from "effect/Cron"
import type * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Either from "effect/Either"
import type * as Schedule from "effect/Schedule"
import * as Schema from "effect/Schema"
import { Message } from "../../../actor/declare/Actor.js"
import { make } from "../../../actor/declare/DurableActor.js"
import { lifted } from "../../../actor/internal/generators.js"
import { refusePromise } from "../../../core/internal/promises.js"
import type { Job } from "./jobs/Job.js"
import { jobTableOf } from "./jobs/phases.js"
import { DurableActors } from "./node.js"
import { type Fields, lastMatch, nextMatch } from "./reminders/cron.js"
import { cronId, dueTagOf } from "./reminders/cronTasks.js"
import { fieldsOf } from "./reminders/schedules.js"
import { typeOf } from "./schemas/ActorType.js"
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
  /** An attempt that takes longer is interrupted, and has failed. Defaults to `jobTimeout`, 10 minutes with `ActorNode.layer`. */
  readonly timeout?: Duration.DurationInput | undefined
  /** The delays between the attempts of a run. Defaults to those of a job. The next time of the task ends them. */
  readonly retry?: Schedule.Schedule<unknown, unknown> | undefined
}

type Task = Effect.Effect<unknown, unknown> | ((time: Date) => Effect.Effect<unknown, unknown>)

/** The scheduled time of the latest run. */
type State = number | null

/** Stores have these names of the job and of the two reminders. */
const names = { run: "run", schedule: "schedule", waiting: "waiting" }

/** A time that waits for an earlier run polls it at this interval. A job that is given up or discarded sends no message. */
const pollMillis = 1_000

export const cronTask = (
  name: string,
  expression: string,
  task: Task,
  options: CronOptions
): Behavior<never, unknown, never> => {
  const title = `the cron task ${JSON.stringify(name)}`
  assertKnown(title, options, ["timeZone", "timeout", "retry"])
  if (!Effect.isEffect(task) && typeof task !== "function") {
    throw new RangeError(`${title} needs an Effect, or a function that returns one`)
  }
  const { retry, timeZone, timeout } = options
  const { cron, fields } = parse(title, expression, timeZone)

  // a deploy that replaces a type by one with the same tags would be refused as a forgotten rename
  const Wake = Message(`${name}.Wake` as "Wake")
  const Due = Message(dueTagOf(name) as "Due")
  const Waiting = Message(`${name}.Waiting` as "Waiting", { time: Schema.Number })
  const Run = Message(`${name}.Run` as "Run", { time: Schema.Number })

  const handlers = (self: Self<InstanceType<typeof Due | typeof Waiting>, never, InstanceType<typeof Run>>) => {
    const start = Effect.fnUntraced(function*(last: State, time: number, isNew: boolean) {
      const earlier = yield* unfinishedRun
      if (earlier !== undefined && !awaitsRetry(earlier)) {
        if (isNew) warn(earlier, `${title} has not ended its last run, so that of ${textOf(time)} waits`)
        self.remind(names.waiting, { after: pollMillis }, new Waiting({ time }))
        return last
      }
      if (earlier !== undefined) {
        earlier.epoch.env.counters.jobsGivenUp++
        warn(earlier, `${title} gives its last run up for that of ${textOf(time)}: ${earlier.lastError}`, "given up")
      }
      self.cancel(names.waiting)
      self.run(new Run({ time }), { name: names.run })
      return time
    })
    return {
      [Wake._tag]: (last: State) => {
        self.remind(names.schedule, { cron }, new Due())
        return last
      },
      [Due._tag]: (last: State) => Effect.flatMap(scheduledTime(fields, last), (time) => start(last, time, true)),
      [Waiting._tag]: (last: State, { time }: InstanceType<typeof Waiting>) => start(last, time, false)
    }
  }

  const run = ({ time }: InstanceType<typeof Run>) => {
    const work = Effect.isEffect(task) ? task : lifted(task(new Date(time)))
    refusePromise(work, title)
    return Effect.annotateLogs(Effect.asVoid(work), { scheduledTime: textOf(time) })
  }

  const declaration = make(name, {
    messages: [],
    private: [Wake, Due, Waiting],
    jobs: [Run],
    // the limit also holds a run back while an attempt that ignores its timeout goes on
    jobOptions: { [Run._tag]: { concurrency: 1, retry, timeout } },
    state: Schema.NullOr(Schema.Number),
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
    const cron = Either.getOrThrowWith(Cron.parse(expression, timeZone), (error) => error)
    const fields = fieldsOf(cron)
    nextMatch(fields, 0)
    return { cron, fields }
  } catch (cause) {
    const given = JSON.stringify(expression) + (timeZone === undefined ? "" : ` in ${JSON.stringify(timeZone)}`)
    throw new RangeError(`${title} has the invalid schedule ${given}: ${(cause as Error).message}`, { cause })
  }
}

/** Returns the time for which the reminder fires. It asks the host for the time of day, because the Clock may have jumped. */
const scheduledTime = Effect.fnUntraced(function*(fields: Fields, last: State) {
  const { dueAt, epoch: { env: { tasks, time } } } = yield* CurrentOrigin
  const now = time.now()
  const due = tasks.mode.ofHost(dueAt ?? now)
  // without a host the time stands still, so the runs get the times of the schedule in turn
  return due === undefined ? nextMatch(fields, last ?? now) : lastMatch(fields, due, now)
})

const unfinishedRun = Effect.gen(function*() {
  const { actorKey } = yield* CurrentOrigin
  return jobTableOf(yield* DurableActors)?.named(actorKey, names.run)
})

/** Whether a run has failed, and makes no attempt now, neither here nor at its former host. */
const awaitsRetry = ({ failures, lease, status }: Job): boolean =>
  failures !== undefined && status !== "running" && lease === undefined

const warn = ({ className, epoch }: Job, text: string, topic = "overlap"): void =>
  epoch.env.tasks.warn(`${topic} ${className}`, text)

const textOf = (time: number): string => new Date(time).toISOString()
