/**
 * A real node with a store in memory, on virtual time. It holds each delivery, reminder, wake and attempt until the director
 * releases it. So one task runs at a time, and each use of time and chance belongs to that one.
 */
import * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import type * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import { constVoid } from "effect/Function"
import * as Layer from "effect/Layer"
import * as Logger from "effect/Logger"
import type { Code, Handlers } from "../../../../actor/declare/internal/types.js"
import { Answered } from "../../../../actor/internal/Envelope.js"
import { lifted } from "../../../../actor/internal/generators.js"
import * as ActorStore from "../../../../durable/actors/ActorStore.js"
import * as DurableActors from "../../../../durable/actors/DurableActors.js"
import type { OutgoingCall } from "../../../../durable/actors/internal/calls/Caller.js"
import { isStream } from "../../../../durable/actors/internal/jobs/attempts.js"
import { Journal, type JournalRecord } from "../../../../durable/actors/internal/journal/Journal.js"
import type { Node } from "../../../../durable/actors/internal/node.js"
import { Controls } from "../../../../durable/actors/internal/partition/Controls.js"
import type { Environment } from "../../../../durable/actors/internal/partition/Environment.js"
import { CurrentOrigin } from "../../../../durable/actors/internal/step/Origin.js"
import { clampedMillis } from "../../../../fibers/clamping.js"
import * as Microtask from "../../../../fibers/Microtask.js"
import * as Clocks from "../../../../time/Clocks.js"
import * as Globals from "../../../testing/internal/Globals.js"
import { start } from "../../../testing/internal/scheduling.js"
import { type Application, startTime } from "../Application.js"
import { Outside } from "../Outside.js"
import { outsideOf } from "../tasks/perform.js"
import { storeOfQueries } from "../tasks/queries.js"
import type { Run } from "../tasks/Task.js"
import { Holds, type LiveCall } from "./Holds.js"
import { demand, LiveTask } from "./LiveTask.js"

const tickMillis = 100
const maxTicks = 100
/** Only the director ends a wait or lets an actor sleep. */
const options = { sleepAfter: Infinity, keyLifetime: Infinity, sessionLifetime: Infinity, warnAfter: Infinity }

export class Stage {
  env!: Environment
  hosting!: Node["hosting"]
  /** The time of day. The monotonic clock has its own pace, because the node needs ticks that take no time in the model. */
  today: number
  /** The journal. It has only the last attempt of each step that has committed. */
  readonly records: Array<JournalRecord> = []
  readonly holds = new Holds(this)
  /** The one that runs. */
  task: LiveTask
  /** The node as the user's code gets it. */
  private node!: Node
  private caller!: Node["caller"]
  private millis = 0
  private readonly timers = new Set<{ readonly at: number; readonly run: () => void }>()

  constructor(readonly application: Application, private readonly uuids: ReadonlyMap<string, string>) {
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
      Microtask.callback((resume) => {
        const timer = { at: this.millis + clampedMillis(duration), run: () => resume(Effect.void) }
        this.timers.add(timer)
        return Effect.sync(() => void this.timers.delete(timer))
      })
    )
    // `services` has what a type brings along, with the workflows that were registered there
    const actors = this.application.actors.map((actor): typeof actor =>
      Object.create(actor, { code: { value: this.codeOf(actor.code) }, attachment: { value: undefined } })
    )
    const layer = Layer.provide(DurableActors.layer(actors, options), ActorStore.layerMemoryWith({ partitions }))
    const add = (record: JournalRecord): void => {
      if (record._tag === "Step") this.task.step = record
      else this.records.push(record)
    }
    const program = Effect.flatMap(DurableActors.DurableActors, (node) => {
      const { caller, env, hosting } = node
      // a real store in memory answers at once, and so could not show a read that spans several steps
      const store = { ...env.store, ...storeOfQueries(() => this.task, env.types) }
      const own = Object.create(env, { store: { value: store }, scheduler: { value: { hasTime: () => true } } })
      Object.assign(this, { caller, env, hosting, node: Object.create(node, { env: { value: own } }) })
      return Effect.never
    }).pipe(Effect.provide(layer), Effect.provideService(Clock.Clock, clock)) as Effect.Effect<never> // the options demand each service
    Globals.enter(following(() => this.task.sources))
    start(
      following(() => this.task),
      program,
      0,
      Logger.make(constVoid),
      Context.add(Context.add(services, Journal, { add }), Controls, this.holds)
    )
    this.task.run()
    this.until("the node does not start", () => this.hosting?.partitions.size === partitions)
  }

  /** Lets the node and one task run as far as they can. */
  run(action: () => void, task = new LiveTask(this.application)): Run {
    this.task = task
    for (const [uuid, name] of this.uuids) task.findings.uuids.set(uuid, name)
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

  read<A>(effect: Effect.Effect<A, unknown>): A {
    const results: Array<A> = []
    this.run(() => this.env.tasks.run(Effect.map(effect, (result) => results.push(result))))
    demand(results.length > 0, "the store cannot be read")
    return results[0]!
  }

  /** Makes a call that no task waits for. */
  send(outgoing: Omit<OutgoingCall, "timeout">): LiveCall {
    return this.holds.send(outgoing.body, this.caller.send({ ...outgoing, timeout: Infinity }))
  }

  /** Gives the user's code the sources of the running task. */
  provide<A, E>(effect: Effect.Effect<A, E, unknown>): Effect.Effect<A, E> {
    this.task.sources.outside = outsideOf(this.task, this.env, { isDetached: true })
    const provided = effect.pipe(
      Effect.provideService(Outside, outsideOf(this.task, this.env)),
      Effect.provideService(DurableActors.DurableActors, this.node)
    )
    return this.task.sources.provide(provided) as Effect.Effect<A, E> // the node has the other services
  }

  clockOf(sleep: (duration: Duration.Duration) => Effect.Effect<void>) {
    return Clocks.make(() => startTime + this.millis, () => BigInt(Math.round(this.millis)) * 1_000_000n, sleep)
  }

  private codeOf({ handlers, jobs, notices }: Code): Code {
    const wrapped = <F>(all: Readonly<Record<string, F | undefined>>, wrap: (f: F) => F) =>
      new Proxy<typeof all>({}, { get: (_, tag: string) => all[tag] && wrap(all[tag]) })
    const inTask = (all: Handlers): Handlers =>
      wrapped(all, (handler) => (state, message) => {
        const result = lifted(handler(state, message))
        return Effect.isEffect(result) && !(result instanceof Answered)
          ? this.task.untilCommit(this.provide(result))
          : result
      })
    return {
      notices,
      handlers: typeof handlers === "function" ? (self) => inTask(handlers(self)) : inTask(handlers),
      jobs: wrapped(jobs, (run) => (job, { id }) => {
        const { task } = this
        return this.attemptOf(Effect.suspend(() => {
          const work = lifted(run(job, {
            id,
            get key() {
              return String(task.ask({ _tag: "JobKey" }))
            },
            get attempt() {
              return Number(task.ask({ _tag: "Attempt" }))
            }
          }))
          // the check has stopped at such a job, so no counterexample has a step of it
          return isStream(work) ? Effect.never : work
        }))
      })
    }
  }

  /** The user's code has a fiber of its own, which can outlast the attempt as a stray. */
  private attemptOf<A, E>(code: Effect.Effect<A, E>): Effect.Effect<A, E> {
    const { task } = this
    const run = Effect.map(Effect.exit(this.provide(Effect.scoped(code))), (exit) => task.exit = exit)
    const end = Effect.flatMap(CurrentOrigin, (origin) =>
      Microtask.callback<unknown, unknown>((resume) => {
        task.attempt = { origin, finish: () => resume(task.exit!) }
      }))
    // each attempt has an origin, and it ends as this code does
    return (task.isRepetition ? end : Effect.andThen(Microtask.forkDetach(run), end)) as Effect.Effect<A, E>
  }
}
