/** Runs a task once. */
import * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import type * as Exit from "effect/Exit"
import { constVoid } from "effect/Function"
import * as Logger from "effect/Logger"
import type { Code, Handlers } from "../../../../actor/declare/internal/types.js"
import { Answered } from "../../../../actor/internal/Envelope.js"
import type { References } from "../../../../actor/internal/fiber.js"
import { lifted } from "../../../../actor/internal/generators.js"
import { textOf } from "../../../../durable/actors/internal/errors.js"
import { isStream } from "../../../../durable/actors/internal/jobs/attempts.js"
import type { JournalRecord, StepRecord } from "../../../../durable/actors/internal/journal/Journal.js"
import { DurableActors } from "../../../../durable/actors/internal/node.js"
import { assertListed, type Environment } from "../../../../durable/actors/internal/partition/Environment.js"
import * as records from "../../../../durable/actors/internal/rows/records.js"
import { inModel } from "../../../../durable/actors/internal/runtime/Mode.js"
import { Tasks } from "../../../../durable/actors/internal/runtime/Tasks.js"
import { typeOf } from "../../../../durable/actors/internal/schemas/ActorType.js"
import { defectsOf, errorsOf } from "../../../../fibers/Causes.js"
import * as Microtask from "../../../../fibers/Microtask.js"
import * as Clocks from "../../../../time/Clocks.js"
import * as Globals from "../../../testing/internal/Globals.js"
import { start, watchFibers } from "../../../testing/internal/scheduling.js"
import { type Application, startTime } from "../Application.js"
import { isPassedOn, Outside, type OutsideService } from "../Outside.js"
import type { Findings } from "./Findings.js"
import { environmentOf, nodeOf, TaskEpoch } from "./host.js"
import { beginJob, type JobParts } from "./job.js"
import { Sandbox } from "./Sandbox.js"
import { Sources } from "./Sources.js"
import { beginStep, rowsOf } from "./step.js"
import { type Detachable, type End, type Entry, type Input, messagesOf, pack, type Run } from "./Task.js"

export interface Setup extends Pick<JobParts, "limits"> {
  readonly application: Application
  readonly services: Context.Context<never>
  readonly findings: Findings
  /** What the clock shows if no decision depends on it. */
  readonly storedTime: number | undefined
  /** Replaces the handlers of the task's actor. */
  readonly handlers?: Code["handlers"] | undefined
  /** If the task waits after its tape, it is then interrupted. */
  readonly interrupts?: boolean
  readonly probe?: Partial<Pick<Sandbox, "interruptAt" | "isEager" | "onSlept" | "overtakes" | "redraw" | "shift">>
}

type Provide = <A, E>(effect: Effect.Effect<A, E, unknown>) => Effect.Effect<A, E>

const silent = Logger.make<unknown, void>(constVoid)

export const placeOf = (input: Input): string => {
  if (input._tag === "Client") return `the client ${input.name}`
  if (input._tag === "Job") return `the job ${input.actor.type}.${input.job[0]}`
  const { actor: { type }, item, reminders } = input
  if (item._tag === "Wake") return `${type}.onWake`
  const { message } = item._tag === "Reminder" ? reminders[item.name]! : item._tag === "Call" ? item.call : item
  return `${type}.${message[0]}`
}

export const outsideOf = (sandbox: Sandbox, env: Environment, kind: Detachable = {}): OutsideService => ({
  settled: sandbox.settled,
  requireRest: (reason) =>
    Effect.suspend(() => {
      if (sandbox.isAtRest) return Effect.void
      sandbox.refuse(reason)
      return Microtask.callback<never>(constVoid)
    }),
  choose: (texts, isAtOnce = false) =>
    Effect.flatMap(isAtOnce ? Effect.void : sandbox.delay(kind), () => {
      try {
        return Effect.succeed(Number(sandbox.ask({ _tag: "Choice", texts })))
      } catch { // the task is halted. An `async` function would take an error for a failed request, and try again
        return Microtask.callback<never>(constVoid)
      }
    }),
  update: (table, key, f) =>
    Effect.flatMap(sandbox.wait({ _tag: "Table", table, key, ...kind }), (before) => {
      const json = f(before)
      if (json !== before) sandbox.emit({ _tag: "Write", table, key, json })
      return sandbox.hasTimers ? Effect.as(sandbox.wait({ _tag: "Return", ...kind }), before) : Effect.succeed(before)
    }),
  notify: ({ declared, name }, id, message, caller) =>
    Effect.suspend(() => {
      const type = typeOf(declared)
      assertListed(env, type)
      const value = pack(type.write("message", message._tag, message))
      sandbox.emit({ _tag: "Notice", call: { to: { type: name, id }, message: value, isAsk: true, caller } })
      return Effect.asVoid(sandbox.delay(kind))
    })
})

/** Returns the user's code, whose Effects get the sources and the services of the task. */
const codeOf = (sandbox: Sandbox, type: string, { handlers, jobs, notices }: Code, provide: Provide): Code => {
  const wrapped = <F>(all: Readonly<Record<string, F | undefined>>, wrap: (f: F) => F) =>
    new Proxy<typeof all>(
      {},
      {
        get: (_, tag: string) => {
          sandbox.findings.ran.add(`${type}.${tag}`)
          return all[tag] && wrap(all[tag])
        }
      }
    )
  const inTask = (all: Handlers): Handlers =>
    wrapped(all, (handler) => (state, message) => {
      const result = lifted(handler(state, message))
      return Effect.isEffect(result) && !(result instanceof Answered) ? sandbox.untilCommit(provide(result)) : result
    })
  return {
    notices,
    handlers: typeof handlers !== "function" ? inTask(handlers) : (self) => {
      sandbox.ban = " in `(self) => ...`, which runs at each wake. Move that into a handler"
      try {
        return inTask(handlers(self))
      } finally {
        sandbox.ban = undefined
      }
    },
    // a job that ignores its key needs no name, so its repetitions have equal states
    jobs: wrapped(jobs, (run) => (job, { id }) => {
      const work = lifted(run(job, {
        id,
        get key() {
          return String(sandbox.ask({ _tag: "JobKey" }))
        },
        get attempt() {
          return Number(sandbox.ask({ _tag: "Attempt" }))
        }
      }))
      return isStream(work) ? work : provide(work)
    })
  }
}

/** A client may end with the error of one of its calls. `declared` has the texts of their declared failures. */
const endOfClient = (exit: Exit.Exit<unknown, unknown>, declared: ReadonlySet<string>): End => {
  const isOfCall = (error: unknown) => isPassedOn(error) || declared.has(textOf(error))
  return exit._tag === "Success" || [...errorsOf(exit.cause), ...defectsOf(exit.cause)].every(isOfCall)
    ? { _tag: "Succeeded", result: undefined }
    : { _tag: "Failed", detail: textOf(exit.cause), maxAttempts: 1 }
}

const begin = (setup: Setup, input: Input, sandbox: Sandbox, sources: Sources, tasks: Tasks): void => {
  const { application, handlers, limits, services } = setup
  const types = new Map(application.types)
  const rows = input._tag === "Step" ? rowsOf(types.get(input.actor.type)!.type, input) : new Map()
  const declared = new Set<string>()
  let last: StepRecord | undefined
  const add = (record: JournalRecord): void => {
    if (record._tag === "Step") last = record
    sandbox.record(record)
  }
  const now = () => sandbox.lastTime ?? (input._tag === "Step" ? input.now : startTime)
  const env = environmentOf(sandbox, { tasks, types, rows, now, journal: { add } })
  const node = nodeOf(sandbox, env, (wait, outcome) => {
    const abort = outcome._tag === "Transacted" && outcome.result._tag === "Aborted" ? outcome.result : undefined
    const own = abort === undefined ? outcome : records.outcome.decode(abort.reason.outcome)
    if (wait._tag !== "Call" || own._tag !== "Failure") return
    const { to } = messagesOf(wait.call)[abort?.position ?? 0]!
    declared.add(textOf(types.get(to.type)!.type.read("failure", own.value, undefined)))
  })
  sources.outside = outsideOf(sandbox, env, { isDetached: true })
  const context = Context.add(
    Context.add(services, DurableActors, node),
    Outside,
    outsideOf(sandbox, env)
  )
  // the types of the options demand each service
  const provide: Provide = (effect) => sources.provide(Effect.provide(effect, context as Context.Context<unknown>))
  if (input._tag === "Client") {
    const client = provide(Effect.scoped(application.clients[input.name]!))
    return void tasks.run(client, (exit) => {
      sandbox.end = endOfClient(exit, declared)
      if (exit._tag === "Success" && !sandbox.isHalted) sandbox.findings.finished.add(input.name)
      if (exit._tag === "Success" && sources.defect !== undefined) {
        sandbox.refuse(`succeeds although one of its fibers has crashed: ${textOf(sources.defect)}. Join that fiber`)
      }
    })
  }
  const { code: own, type } = types.get(input.actor.type)!
  const code = codeOf(sandbox, type.name, { ...own, handlers: handlers ?? own.handlers }, provide)
  const epoch = new TaskEpoch(env)
  types.set(type.name, { type, code })
  if (input._tag === "Job") beginJob(sandbox, input, { epoch, type, limits })
  else beginStep(sandbox, input, { epoch, type, code, rows, lastRecord: () => last })
}

export type Performed = Run & Pick<Sandbox, "draws" | "hasGuessed" | "hasRace" | "pauses" | "readsAt"> & {
  /** Both need `interrupts`. */
  readonly beforeLast?: Run | undefined
  readonly interrupted?: Run | undefined
}

/** It requires the globals of `Sources.borrow`. */
export const perform = (
  setup: Setup,
  input: Input,
  tape: ReadonlyArray<Entry>
): Performed => {
  const sandbox = Object.assign(new Sandbox(placeOf(input), tape, setup.findings), setup.probe)
  sandbox.isContinuation = setup.interrupts === true
  const sources = new Sources(sandbox, setup.application, setup.storedTime)
  const clock = Clocks.make(
    () => startTime + sandbox.elapsed,
    () => BigInt(Math.round(sandbox.elapsed * 1e6)),
    (duration) => sandbox.sleep(duration, false)
  )
  const run = (references: References): void => {
    const tasks = new Tasks(references, clock, inModel)
    tasks.guard = (f) => f() // a defect must end the task as unexplored
    tasks.warn = constVoid
    sandbox.scheduleTask(() => begin(setup, input, sandbox, sources, tasks))
  }
  watchFibers()
  Globals.enter(sources)
  try {
    start(
      sandbox,
      Effect.provideService(Effect.map(Effect.context<never>(), run), Clock.Clock, clock),
      0,
      silent,
      Context.empty()
    )
    const result = sandbox.run()
    const { draws, hasGuessed, hasRace, pauses, readsAt } = sandbox
    const performed = { ...result, draws, hasGuessed, hasRace, pauses, readsAt: new Set(readsAt) }
    if (setup.interrupts !== true) return performed
    sandbox.interruptAt = pauses
    return {
      ...performed,
      beforeLast: sandbox.beforeLast,
      interrupted: result.waits.length > 0 ? sandbox.run() : undefined
    }
  } finally {
    Globals.enter(undefined)
  }
}
