/** Runs an activity, or returns its recorded result. */
import * as Cause from "effect/Cause"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as Option from "effect/Option"
import { type AnyFiber, withFiber } from "../../../../actor/internal/fiber.js"
import { betweenTries } from "../../../../fibers/Loops.js"
import { wantsTransaction } from "../../../../fibers/OpenTransactions.js"
import type { Services } from "../../../../fibers/Surroundings.js"
import { inboxOf, InReceipt } from "../../../actors/internal/calls/Inbox.js"
import { briefOf } from "../../../actors/internal/errors.js"
import { CurrentOrigin } from "../../../actors/internal/step/Origin.js"
import {
  type AnyActivity,
  checkExit,
  checkStoredExit,
  Complete,
  type Instance,
  isInterruptible,
  type Result as Returned,
  WorkflowInstance
} from "../effectWorkflows.js"
import { clockPrefix, entryOf, isSleep, keys, type Turn } from "../execution/data.js"
import { type AnyExit, defectExit, encodeValue, exitOf, failureText, isSuccess, textOfExit } from "../exits.js"
import { intercept } from "../finalizers.js"
import { originOfActivity } from "./calls.js"
import type { Result } from "./History.js"
import { holds } from "./holding.js"
import { instanceWithin, isolated } from "./isolation.js"
import { blockForOrder, decoded, inTask, nested, resultOf } from "./operations.js"
import { blockFor, BlockingDefect, type Stop } from "./phases.js"
import { CurrentScene, type Run, type Running, type Scene, scopeOf } from "./Run.js"
import { shortSleep } from "./Time.js"
import type { Use } from "./Uses.js"

/** Begins the name of an activity that waits for a rate limit, as stored histories have it. It can begin again, and keeps its turn. */
const rateLimiterPrefix = "DurableRateLimiter/"

/** Returns the text that stands for an activity's exit. One that cannot be stored becomes a defect, so that it does not run again. */
const textOf = (run: Run, activity: AnyActivity, exit: AnyExit): Effect.Effect<string> =>
  Effect.suspend(() => {
    const text = textOfExit(exit, run.setup.link.line.maxValueBytes, run.detail)
    return Effect.as(checkExit(activity, exitOf(text)), text)
  }).pipe(Effect.catchCause((cause) => Effect.succeed(defectExit(unstorable(activity, cause)))))

const unstorable = ({ name }: AnyActivity, cause: Cause.Cause<unknown>): string =>
  `the activity ${name} has run, but its result cannot be stored as JSON: ${briefOf(cause)}`

/** Like `executeEncoded`, whose defects do not tell whether the work has succeeded. */
const executeEncoded = (activity: AnyActivity): Effect.Effect<unknown, unknown, unknown> => {
  const execute: Effect.Effect<unknown, unknown, unknown> = Reflect.get(activity, "execute")
  const remedy = "Correct its Schema or its code. The activity then runs once more"
  return Effect.matchEffect(execute, {
    onFailure: (error) =>
      Effect.flatMap(Effect.orDie(encodeValue(Reflect.get(activity, "errorSchema"), error)), Effect.fail),
    onSuccess: (value) =>
      Effect.catchCause(
        encodeValue(Reflect.get(activity, "successSchema"), value),
        (cause) =>
          Cause.hasInterruptsOnly(cause)
            ? Effect.failCause(cause)
            : Effect.die(new BlockingDefect(`${unstorable(activity, cause)}. ${remedy}`))
      )
  })
}

/**
 * Returns a check that dies if an activity has added a compensation. A replay skips the code of a recorded activity, so nothing
 * could run that compensation when the workflow fails.
 */
const watchCompensations = (run: Run, running: Running): Effect.Effect<void> => {
  const { instance, name } = running
  let hasCompensation = false
  intercept(instance.scope, (finalizer, isInterruptible) => {
    // `Workflow.addFinalizer` can be interrupted, and a resource has got this Scope from `Workflow.provideScope`
    if (isInterruptible || scopeOf(Fiber.getCurrent()!) === instance.scope) return finalizer // a fiber adds it
    hasCompensation = true
    return (exit) => runsAgain(run, exit) ? Effect.void : finalizer(exit)
  })
  return Effect.suspend(() => {
    if (!hasCompensation || run.isEnding || !run.refusesDoubtsIn(running)) return Effect.void
    const cause =
      `the activity ${name} has run with Workflow.withCompensation or an uninterruptible Workflow.addFinalizer inside it, which would not run if the workflow fails`
    const remedy = "Put withCompensation around the activity, or use Effect.onError to undo a part of it. " +
      "A resume with force goes on without that compensation"
    return Effect.die(new BlockingDefect(`${cause}. ${remedy}`))
  })
}

/** Returns the work of an activity. With `WithTransaction`, its result commits together with its statements. */
const encodedOf = (run: Run, activity: AnyActivity, fiber: AnyFiber): Effect.Effect<unknown, unknown, unknown> => {
  const isInReceipt = Option.isSome(Context.getOption(fiber.context, InReceipt))
  if (isInReceipt && !activity.name.startsWith(clockPrefix)) {
    const place = "SqlInbox.once or an activity with WithTransaction, whose rollback would not erase its result"
    return Effect.die(new Error(`the activity ${activity.name} is inside ${place}. Move it out`))
  }
  if (!wantsTransaction(activity)) return executeEncoded(activity)
  const { link, origin: { epoch: { env } } } = run.setup
  const inbox = inboxOf(env)! // without one, `activity` has blocked the execution
  const text = Effect.map(executeEncoded(activity), (value) => textOfExit(Exit.succeed(value), link.line.maxValueBytes))
  return Effect.flatMap(inbox.transact(env, text), (stored) => exitOf(stored))
}

/** What the body has asked for. */
interface Asked {
  readonly key: string
  readonly use: Use
  readonly turn: Turn | null
  readonly occurrence: string | undefined
  /** The instance of the fiber that asks. */
  readonly instance: Instance
  /** True if it may have changed an actor. */
  hasChanged: boolean
}

/** Tells an operator of changes that nothing will compensate. */
const reportCutOff = ({ mode, setup: { link } }: Run, { hasChanged, use }: Asked): void => {
  if (hasChanged) mode.forOperators(link)?.add(entryOf("cut", { value: use.name }))
}

/** After an interruption, a defect is the result of an activity. One that has come first does not end the retries of compensations. */
const recordsDefects = ({ history: { ending, interruption }, isRunning }: Run): boolean =>
  interruption !== undefined && (isRunning || ending?.isInterrupted !== true)

/** True if a defect ends this attempt without a result. The next run relies on the activities inside it, so none may be undone. */
const runsAgain = (run: Run, exit: AnyExit): boolean =>
  exit._tag === "Failure" && holds(run.setup.instance.workflow, exit.cause) && !recordsDefects(run)

/** `own` is what the code of the activity has given. */
const suspensionFor = (
  run: Run,
  asked: Asked,
  cause: Cause.Cause<unknown> | undefined,
  own: AnyExit | undefined
): Stop => ({
  _tag: "Suspend",
  failure: cause === undefined ? "" : failureText(cause, run.detail),
  isDefect: own?._tag === "Failure" && Cause.hasDies(own.cause),
  race: run.races.pathOf(asked.instance)[0]
})

/** Runs an activity, and queues its result. Returns a reason to end the run instead, if its workflow's annotations give one. */
const perform = (
  { run, within }: Scene,
  activity: AnyActivity,
  asked: Asked,
  mayBeCut: boolean
): Effect.Effect<Stop | "taken" | undefined> =>
  Effect.uninterruptible(Effect.suspend((): Effect.Effect<Stop | "taken" | undefined> => {
    const { setup: { link, now } } = run
    const { key, turn, use, use: { attempt, name } } = asked
    const beganAt = now()
    // another branch may have got leave for the same name
    if (run.isUnderWay(key) || run.history.results.has(key) || run.isAbandoned) return Effect.succeed("taken")
    const instance = instanceWithin(run.setup.instance, run.idOf(use))
    const origin = originOfActivity(run, { name, attempt, turn }, (stop) => nested(scene, run.halt(stop)), key)
    const isNap = isSleep(key) && (within === undefined || within.name.startsWith(rateLimiterPrefix))
    const firstStart = within?.firstStart ?? run.history.firstStarts.get(key) ?? Infinity
    run.starts.onBegin(key)
    const running: Running = {
      key,
      name,
      attempt,
      use,
      since: beganAt,
      isGivenUp: false,
      instance,
      origin,
      isSleep: isNap,
      isRepeated: firstStart < run.firstLength,
      firstStart,
      hasInnerChanges: false,
      fiber: undefined,
      nested: 0,
      concurrent: 0
    }
    const scene: Scene = { run, within: running }
    const own: Services = [betweenTries, [WorkflowInstance, instance], [CurrentScene, scene], [CurrentOrigin, origin]]
    run.running.set(key, running)
    run.reports.onBegin(running)
    let ownExit: AnyExit | undefined
    let stored: string | undefined
    const record = (exit: AnyExit) =>
      Effect.map(textOf(run, activity, exit), (value) => {
        stored = value
        run.unrecorded.add(key)
        const entry = entryOf("activity", { name, number: attempt, value, turn, millis: Math.round(now() - beganAt) })
        if (isSuccess(value) && run.mayGoAhead(key, turn)) {
          link.addAhead(entry)
          run.reports.onProgress()
        } else link.add(entry)
        return undefined
      })
    const isGivenUp = () => running.isGivenUp && ownExit !== undefined
    const assertNoCompensation = watchCompensations(run, running)
    const execute = withFiber((fiber) => (running.fiber = fiber, origin.enter(encodedOf(run, activity, fiber)))).pipe(
      Effect.tap(assertNoCompensation),
      Effect.catchCause((cause) => {
        ownExit = Exit.failCause(cause)
        // Effect compares this id with that of the instance around it, to see whether `Activity.retry` handles the failure
        Object.defineProperty(instance, "executionId", { value: asked.instance.executionId })
        // the defect that ends its retries is no crash of this fiber
        return running.isGivenUp ? Effect.interrupt : ownExit
      })
    )
    // the fiber that asks has the services that the activity needs
    const outlast = (fiber: AnyFiber) => run.postponement.spares(asked) ? run.awaitFiber(fiber) : undefined
    const work = isolated(execute as Effect.Effect<unknown, unknown>, instance, own, outlast)
    return (mayBeCut ? work : run.shielded(Effect.uninterruptible(work))).pipe(
      Effect.matchCauseEffect({
        onFailure: (cause): Effect.Effect<Stop | undefined> =>
          isGivenUp() ? record(ownExit!) : Cause.hasInterruptsOnly(cause)
            ? Effect.failCause(cause)
            // an interruption waits for the activity, which would otherwise be repeated without an end
            : recordsDefects(run) || !holds(instance.workflow, cause)
            ? record(Exit.failCause(cause))
            : Effect.succeed(blockFor(cause) ?? { _tag: "Crash", cause }),
        onSuccess: (result): Effect.Effect<Stop | undefined> => {
          if (isGivenUp()) return record(ownExit!)
          if (result._tag === "Suspended") {
            return Effect.succeed(suspensionFor(run, asked, result.cause, ownExit))
          }
          const { exit } = result
          if (exit._tag === "Failure" && Cause.hasInterruptsOnly(exit.cause)) return Effect.interrupt
          return record(exit)
        }
      }),
      // nothing interrupts this region, and `ensuring` would take several times as many operations
      Effect.exit,
      Effect.flatMap((exit) => {
        origin.isEnded = true
        asked.hasChanged ||= origin.hasUsedKeys || running.hasInnerChanges
        if (within !== undefined && stored !== undefined) within.hasInnerChanges ||= asked.hasChanged
        if (isGivenUp() && stored !== undefined) reportCutOff(run, asked)
        run.running.delete(key)
        run.reports.onEnd(running, attempt, ownExit, stored)
        run.wake()
        return exit
      })
    )
  }))

export const activity = (
  scene: Scene,
  instance: Instance,
  given: AnyActivity,
  attempt: number
): Effect.Effect<Returned> => inTask(scene, () => ask(scene, instance, given, attempt))

const ask = (
  scene: Scene,
  instance: Instance,
  given: AnyActivity,
  givenAttempt: number
): Effect.Effect<Returned> => {
  const { run, within } = scene
  const use = run.uses.ofActivity(given.name, givenAttempt, run.siteOf(scene, instance), !run.refusesDoubtsIn(within))
  if (typeof use === "string") return blockForOrder(scene, use)
  const { attempt, name } = use
  const turn = run.turnOf(scene, instance)
  const isTimer = name.startsWith(clockPrefix) && turn !== null && run.history.hasOneKindOfSleep
  // a sleep until a date is a clock at first, and an activity in a replay shortly before that date
  const isClock = isTimer || (name.startsWith(clockPrefix) && run.history.started.has(keys.deferred(name)))
  const key = isClock ? keys.deferred(name) : keys.activity(name, attempt)
  const complete = ({ exit: text, position }: Result): Effect.Effect<Returned> => {
    const exit = exitOf(text)
    run.uses.end(use, exit._tag === "Success" ? "succeeded" : "failed")
    if (within === undefined && !isSleep(key)) run.uses.lastStep = { name: keys.activity(name, 1), use }
    run.reports.onResult(name, attempt, text)
    // this run has checked its own results before it stored them
    if (position >= run.firstLength) return Effect.succeed(new Complete({ exit }))
    return Effect.map(
      decoded(run, key, () => checkStoredExit(given, exit)),
      (checked) => new Complete({ exit: checked })
    )
  }
  const occurrence = run.starts.nextOccurrence(key, turn)
  // of the calls of a lost run, the history shows only that there were any
  const hasChanged = run.starts.has({ key, occurrence, turn }) && run.history.calls.has(name)
  const asked: Asked = { key, use, turn, occurrence, instance, hasChanged }
  const obtain: Effect.Effect<Result> = Effect.flatMap(run.ask(key, "activity", turn, within, occurrence), (result) => {
    if (result !== undefined) return Effect.succeed(result)
    if (wantsTransaction(given) && inboxOf(run.setup.origin.epoch.env) === undefined) {
      const cause =
        `the activity ${name} has WithTransaction, which needs the SQL inbox. Add SqlInbox.actor() to the node`
      return run.halt({ _tag: "Block", cause })
    }
    return Effect.flatMap(
      Effect.flatMap(isInterruptible, (mayBeCut) => perform(scene, given, asked, mayBeCut)),
      (stop) => {
        if (stop === undefined) return resultOf(scene, key, turn)
        if (stop === "taken") return obtain
        // a release may correct a failure by other steps. A crash repeats without limit, and would fill the history
        if (stop._tag === "Suspend" && stop.failure !== "") run.cut(key, occurrence)
        return run.halt(stop)
      }
    )
  })
  const onInterrupt = (): Effect.Effect<void> => {
    run.uses.end(use, "cut off")
    if (run.postponement.spares(asked)) return run.awaitEnd
    if (run.postponement.isFailureProvisional || run.isAbandoned) return Effect.void
    return Effect.sync(() => {
      reportCutOff(run, asked)
      run.cut(key, occurrence)
    })
  }
  if (attempt === 1) run.reports.onStep(name)
  const timer = isTimer ? shortSleep(run, name, turn, Reflect.get(given, "execute")) : undefined
  const result = Effect.onInterrupt(timer ?? (isClock ? resultOf(scene, key, turn) : obtain), onInterrupt)
  const whole = nested(scene, Effect.flatMap(result, complete))
  const path = turn?.races
  return path === undefined ? whole : Effect.flatMap(isInterruptible, (mayBeCut) => {
    if (!mayBeCut || (use.round.outer !== undefined && !isSleep(key) && run.history.hasPresentRules)) {
      run.races.noteReplay(path)
    }
    return whole
  })
}
