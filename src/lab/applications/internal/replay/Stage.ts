/**
 * A real node with a store in memory, on virtual time. It holds each delivery, reminder, wake and attempt until the director
 * releases it. So one task runs at a time, and each use of time and chance belongs to that one.
 */
import * as Context from "effect/Context"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import type * as Exit from "effect/Exit"
import { constVoid } from "effect/Function"
import * as Layer from "effect/Layer"
import * as Logger from "effect/Logger"
import { Answered } from "../../../../actor/internal/Envelope.js"
import type { Code, Handlers } from "../../../../declare/internal/types.js"
import * as ActorStore from "../../../../durable/ActorStore.js"
import * as DurableActors from "../../../../durable/DurableActors.js"
import { Caller, type OutgoingCall } from "../../../../durable/internal/calls/Caller.js"
import { CurrentOrigin, Origin } from "../../../../durable/internal/calls/Origin.js"
import type { Refused } from "../../../../durable/internal/errors.js"
import { Activation } from "../../../../durable/internal/hosting/Activation.js"
import { Hosting } from "../../../../durable/internal/hosting/Hosting.js"
import type { ReminderItem } from "../../../../durable/internal/hosting/MailboxItem.js"
import { type Job, Jobs } from "../../../../durable/internal/jobs/Jobs.js"
import { Journal, type JournalRecord } from "../../../../durable/internal/journal/Journal.js"
import * as records from "../../../../durable/internal/rows/records.js"
import type { Environment } from "../../../../durable/internal/runtime/Environment.js"
import { type Delivery, Epoch } from "../../../../durable/internal/runtime/Epoch.js"
import { StoreLink } from "../../../../durable/internal/runtime/StoreLink.js"
import { TimeOfDay } from "../../../../durable/internal/runtime/TimeOfDay.js"
import { Steps } from "../../../../durable/internal/steps/Steps.js"
import * as Clocks from "../../../../edition/Clocks.js"
import * as Fibers from "../../../../edition/Fibers.js"
import type { OutcomeUnknown } from "../../../../services/ReplicatedStateMachine.js"
import * as Globals from "../../../testing/internal/Globals.js"
import { start } from "../../../testing/internal/scheduling.js"
import { type Application, startTime } from "../Application.js"
import { Outside } from "../Outside.js"
import { waitOf } from "../tasks/host.js"
import { centuryMillis } from "../tasks/job.js"
import { outsideOf } from "../tasks/perform.js"
import type { Run, Wait } from "../tasks/Task.js"
import { demand, LiveTask, take } from "./LiveTask.js"

/** A call outlives the wait of its caller, as a message in the network does. */
export interface LiveCall {
  readonly body: Uint8Array
  result?: Exit.Exit<records.Outcome, Refused | OutcomeUnknown>
  isLost?: boolean
}

interface Holdings {
  delivery: Delivery
  reminder: ReminderItem
  wake: Activation
  attempt: Job
  giveUp: Job
}

type Held<A> = { readonly epoch: Epoch; readonly value: A; readonly release: () => void }
type Method = (...args: Array<never>) => unknown

const tickMillis = 100
const maxTicks = 100
/** A long outage comes before this attempt of a job, and ends a Schedule that is bounded by time. */
const lateAttempt = 64
/** Only the director ends a wait or lets an actor sleep. */
const options = { sleepAfter: Infinity, keyLifetime: Infinity, sessionLifetime: Infinity, warnAfter: Infinity }

/** Replaces a method until the returned function is called. The replacement gets the original, bound to its object. */
const around = <Self extends object, F extends Method>(
  prototype: Self,
  method: F,
  use: (self: Self, real: F, ...args: Parameters<F>) => ReturnType<F>
) =>
  Globals.replace<(this: Self, ...args: Parameters<F>) => unknown>(prototype, method.name, () =>
    function(...args) {
      return use(this, method.bind(this) as F, ...args) // it has the same parameters
    })

export class Stage {
  env!: Environment
  hosting!: Hosting
  /** The time of day. The monotonic clock has its own pace, because the node needs ticks that take no time in the model. */
  today: number
  /** The journal. It has only the last attempt of each step that has committed. */
  readonly records: Array<JournalRecord> = []
  /** The partitions whose commits do not reach the store. */
  readonly stalled = new Set<number>()
  readonly calls = new Map<Wait, LiveCall>()
  readonly held: { readonly [K in keyof Holdings]: Array<Held<Holdings[K]>> } = {
    delivery: [],
    reminder: [],
    wake: [],
    attempt: [],
    giveUp: []
  }
  /** The methods of the node before their replacement. */
  readonly real = { call: Caller.prototype.call, offer: Activation.prototype.offer, start: Jobs.prototype["start"] }
  private caller!: Caller
  private task: LiveTask
  private millis = 0
  private readonly timers = new Set<{ readonly at: number; readonly run: () => void }>()

  constructor(readonly application: Application) {
    this.today = application.start
    this.task = new LiveTask(application)
  }

  /** Starts the node. Like a process that is killed, it needs no stop. */
  open(services: Context.Context<never>, partitions: number): void {
    const following = <A extends object>(present: () => A): A =>
      new Proxy(present(), {
        get: (_, name) => {
          const member = Reflect.get(present(), name)
          return typeof member === "function" ? member.bind(present()) : member
        }
      })
    const clock = this.clockOf((duration) =>
      Effect.async((resume) => {
        const timer = { at: this.millis + Duration.toMillis(duration), run: () => resume(Effect.void) }
        this.timers.add(timer)
        return Effect.sync(() => void this.timers.delete(timer))
      })
    )
    const actors = this.application.actors.map((actor): typeof actor =>
      Object.create(actor, { code: { value: this.codeOf(actor.code) } })
    )
    const layer = Layer.provide(DurableActors.layer(actors, options), ActorStore.layerMemoryWith({ partitions }))
    const add = (record: JournalRecord): void => {
      if (record._tag === "Step") this.task.step = record
      else this.records.push(record)
    }
    const program = Effect.flatMap(DurableActors.DurableActors, ({ caller, env }) => {
      Object.assign(this, { caller, env })
      return Effect.never
    }).pipe(Effect.provide(layer), Effect.withClock(clock)) as Effect.Effect<never> // the options demand each service
    Globals.enter(following(() => this.task.sources))
    start(following(() => this.task), program, 0, Logger.make(constVoid), Context.add(services, Journal, { add }))
    this.task.run()
    this.until("the node does not start", () => this.hosting?.partitions.size === partitions)
  }

  /** Lets the node and one task run as far as they can. */
  run(action: () => void, task = new LiveTask(this.application)): Run {
    this.task = task
    action()
    const run = task.run()
    this.today = Math.max(this.today, task.lastTime ?? 0)
    return run
  }

  /** Each timer fires once, as after a pause of the process. */
  pass(millis = tickMillis): void {
    this.run(() => this.env?.ticker.rouse())
    this.millis += millis
    const due = [...this.timers].filter(({ at }) => at <= this.millis)
    this.run(() => due.forEach((timer) => this.timers.delete(timer) && timer.run()))
  }

  until<A>(otherwise: string, find: () => A | undefined | false): A {
    for (let ticks = 0;; ticks++) {
      const found = find()
      if (found !== undefined && found !== false) return found
      demand(ticks < maxTicks, otherwise)
      this.pass()
    }
  }

  /** What an ended epoch has held is gone. */
  take<K extends keyof Holdings>(kind: K, matches: (value: Holdings[K]) => boolean): Held<Holdings[K]> | undefined {
    return take(this.held[kind], ({ epoch, value }) => epoch.isOpen && matches(value))
  }

  read<A>(effect: Effect.Effect<A, unknown>): A {
    const results: Array<A> = []
    this.run(() => this.env.tasks.run(Effect.map(effect, (result) => results.push(result))))
    demand(results.length > 0, "the store cannot be read")
    return results[0]!
  }

  send(outgoing: Omit<OutgoingCall, "timeout">, gate: Effect.Effect<void, Refused> = Effect.void): LiveCall {
    const call: LiveCall = { body: outgoing.body }
    const sent = Effect.flatMap(gate, () => this.real.call.call(this.caller, { ...outgoing, timeout: Infinity }))
    this.env.tasks.run(sent, (result) => call.result ??= result)
    return call
  }

  /** Gives the user's code the sources of the running task. */
  provide<A, E>(effect: Effect.Effect<A, E, unknown>): Effect.Effect<A, E> {
    const provided = Effect.provideService(effect, Outside, outsideOf(this.task, this.env))
    return this.task.sources.provide(provided) as Effect.Effect<A, E> // the node has the other services
  }

  /** Replaces methods of all nodes, and returns the functions that restore them. No other node runs meanwhile. */
  intercept(): ReadonlyArray<() => void> {
    const { held } = this
    const [hosting, actor, jobs] = [Hosting.prototype, Activation.prototype, Jobs.prototype]
    const gates = new Map<unknown, Effect.Effect<void, Refused>>()
    return [
      around(TimeOfDay.prototype, TimeOfDay.prototype.now, () => Math.max(this.today, this.task.lastTime ?? 0)),
      // timeouts and the delays of a supervision belong to their task
      around(Epoch.prototype, Epoch.prototype.run, (_, real, effect, onExit) => {
        const { task } = this
        const clock = this.clockOf((duration) => task.sleep(duration, false))
        return real(task.input === undefined ? effect : Effect.withClock(effect, clock), onExit)
      }),
      // a step waits before it takes effect. One that has failed changes nothing in memory, so only its commit waits
      around(Steps.prototype, Steps.prototype["load"], (_, real, ...args) => {
        const { commits } = this.task
        if (commits === undefined) return real(...args)
        const effect = Effect.async<void>((resume) => void commits.push(() => resume(Effect.void)))
        return { _tag: "Running" as const, isHandler: false, effect, end: () => real(...args) }
      }),
      around(Epoch.prototype, Epoch.prototype.step, ({ ticket }, real, step) => {
        const { commits } = this.task
        if (commits === undefined || (step.delivery ?? step.writes) === undefined) return real(step)
        commits.push(() => real(step))
        return ticket
      }),
      around(
        StoreLink.prototype,
        StoreLink.prototype["commit"],
        (_, real, batches) => real(batches.filter(({ partition }) => !this.stalled.has(partition)))
      ),
      // a caller can give up while its call is behind a send, so the gate becomes a part of the call
      around(Origin.prototype, Origin.prototype.gate, (origin, real, callee) => {
        // a job calls without a commit while it believes in its lease
        const { input, isStray } = this.task
        const isLeased = input?._tag === "Job" && (isStray || this.stalled.has(origin["epoch"].partition))
        if (!isLeased) gates.set(Fibers.current(), real(callee, Infinity, undefined))
        return Effect.void
      }),
      around(Caller.prototype, Caller.prototype.call, (_, __, outgoing) =>
        Effect.suspend(() => {
          const wait = waitOf(records.body.decode(outgoing.body))!
          const call = this.send(outgoing, gates.get(Fibers.current()))
          gates.delete(Fibers.current())
          this.calls.set(wait, call)
          return Effect.flatMap(this.task.wait(wait), () => call.result!)
        })),
      around(hosting, hosting.open, (self, real, ...args) => {
        this.hosting = self
        real(...args)
      }),
      around(hosting, hosting.deliver, ({ partitions }, real, value) => {
        held.delivery.push({ epoch: partitions.get(value.call.partition)!.epoch, value, release: () => real(value) })
      }),
      around(actor, actor.offer, ({ epoch }, real, value) => {
        if (value._tag === "Reminder") held.reminder.push({ epoch, value, release: constVoid })
        else real(value)
      }),
      around(actor, actor.call, (_, real) => this.task.input && real()),
      around(actor, actor.retryWake, (value, _, item) => {
        held.wake.push({ epoch: value.epoch, value, release: () => value.offer(item) })
      }),
      // in production each actor may have another host, so attempts do not compete for places
      around(jobs, jobs["start"], (_, real, value, freePlace) => {
        freePlace()
        held.attempt.push({ epoch: value.epoch, value, release: () => real(value, constVoid) })
      }),
      around(jobs, jobs["giveUp"], (_, real, value, text) => {
        held.giveUp.push({ epoch: value.epoch, value, release: () => real(value, text) })
      }),
      // the time for which an attempt is held does not count for its Schedule
      around(jobs, jobs["retry"], (_, real, job, count, cause) => {
        const { delay = 0, lastAt = 0 } = job.failures ?? {}
        const outage = count === lateAttempt ? centuryMillis : 0
        Object.defineProperty(job.epoch, "age", { value: lastAt + delay + outage, configurable: true })
        real(job, count, cause)
        Reflect.deleteProperty(job.epoch, "age")
      })
    ]
  }

  private clockOf(sleep: (duration: Duration.Duration) => Effect.Effect<void>) {
    return Clocks.make(() => startTime + this.millis, () => BigInt(Math.round(this.millis)) * 1_000_000n, sleep)
  }

  private codeOf({ handlers, jobs }: Code): Code {
    const wrapped = <F>(all: Readonly<Record<string, F | undefined>>, wrap: (f: F) => F) =>
      new Proxy<typeof all>({}, { get: (_, tag: string) => all[tag] && wrap(all[tag]) })
    const inTask = (all: Handlers): Handlers =>
      wrapped(all, (handler) => (state, message) => {
        const result = handler(state, message)
        return Effect.isEffect(result) && !(result instanceof Answered)
          ? this.task.untilCommit(this.provide(result))
          : result
      })
    return {
      handlers: typeof handlers === "function" ? (self) => inTask(handlers(self)) : inTask(handlers),
      jobs: wrapped(jobs, (run) => (job, { id }) => {
        const { task } = this
        return this.attemptOf(Effect.suspend(() =>
          run(job, {
            id,
            get key() {
              return String(task.ask({ _tag: "JobKey" }))
            }
          })
        ))
      })
    }
  }

  /** The user's code has a fiber of its own, which can outlast the attempt as a stray. */
  private attemptOf<A, E>(code: Effect.Effect<A, E>): Effect.Effect<A, E> {
    const { task } = this
    const run = Effect.map(Effect.exit(this.provide(Effect.scoped(code))), (exit) => task.exit = exit)
    const end = Effect.flatMap(CurrentOrigin, (origin) =>
      Effect.async<unknown, unknown>((resume) => {
        task.attempt = { origin, finish: () => resume(task.exit!) }
      }))
    // each attempt has an origin, and it ends as this code does
    return (task.isRepetition ? end : Effect.zipRight(Effect.forkDaemon(run), end)) as Effect.Effect<A, E>
  }
}
