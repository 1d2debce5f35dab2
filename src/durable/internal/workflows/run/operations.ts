/** What the body of a workflow can do: run activities, wait for deferreds, sleep, start children, and take a patch. */
import * as Cause from "effect/Cause"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import {
  type AnyActivity,
  type AnyDeferred,
  type AnyWorkflow,
  checkExit,
  Complete,
  type Instance,
  intoResult,
  isInterruptible,
  type Result as Returned,
  WorkflowInstance
} from "../../../../edition/Workflows.js"
import { briefOf } from "../../errors.js"
import { CurrentOrigin } from "../../step/Origin.js"
import { clockPrefix, describeKey, type Entry, entryOf, keys, type Turn, workflowIn } from "../execution/data.js"
import { type AnyExit, decodeResult, defectExit, exitOf, failureText, textOfExit } from "../exits.js"
import { originOfActivity } from "./calls.js"
import { isSleep, type Result } from "./History.js"
import { CurrentScene, type Run, type Running, type Scene, type Stop } from "./Run.js"

/** Effect looks the result of a race up under this prefix before the race begins. That is no wait. */
export const racePrefix = "raceAll/"

/**
 * Effect counts the activities and waits of an instance, and holds a race back until that count is 0. Our waits stay in place
 * instead of suspending, so it might never be.
 */
export const instanceOf = (workflow: AnyWorkflow, executionId: string): Instance => {
  const instance = WorkflowInstance.initial(workflow, executionId)
  Object.defineProperty(instance.activityState, "count", { get: () => 0, set: () => {} })
  return instance
}

/** An activity does not count as working while it waits for the engine. */
const nested = <A>({ run, within }: Scene, effect: Effect.Effect<A>): Effect.Effect<A> =>
  within === undefined ?
    effect :
    Effect.acquireUseRelease(Effect.sync(() => within.nested++), () => effect, () =>
      Effect.sync(() => {
        within.nested--
        run.wake()
      }))

/** Blocks the execution if a result does not fit the present Schema. Effect would fail it, and run its compensations. */
const decoded = <A>(run: Run, key: string, decode: () => Effect.Effect<A, unknown>): Effect.Effect<A> =>
  Effect.catchAllCause(
    Effect.suspend(decode),
    (cause) =>
      run.halt({
        _tag: "Block",
        cause: `the result of ${describeKey(key)} does not fit the Schema of this release: ${briefOf(cause)}`
      })
  )

const resultOf = ({ run, within }: Scene, key: string, turn: Turn | null): Effect.Effect<Result> =>
  run.ask(key, "wait", turn, within) as Effect.Effect<Result> // a wait ends only with one

/** Returns the text that stands for an activity's exit. One that cannot be stored becomes a defect, so that it does not run again. */
const textOf = (run: Run, activity: AnyActivity, exit: AnyExit): Effect.Effect<string> =>
  Effect.suspend(() => {
    const text = textOfExit(exit, run.setup.link.line.maxValueBytes)
    return Effect.as(checkExit(activity, exitOf(text)), text)
  }).pipe(Effect.catchAllCause((cause) =>
    Effect.succeed(
      defectExit(`the activity ${activity.name} has run, but its result cannot be stored as JSON: ${briefOf(cause)}`)
    )
  ))

/** Runs an activity, and queues its result. Returns a reason to end the run instead, if its workflow's annotations give one. */
const perform = (
  { run, within }: Scene,
  activity: AnyActivity,
  attempt: number,
  turn: Turn | null,
  mayBeCut: boolean
): Effect.Effect<Stop | undefined> =>
  Effect.uninterruptible(Effect.suspend(() => {
    const { setup: { instance: { executionId, interrupted, workflow }, link, now } } = run
    const { name } = activity
    const [key, beganAt] = [keys.activity(name, attempt), now()]
    const instance = Object.assign(instanceOf(workflow, executionId), { interrupted })
    const origin = originOfActivity(run, name, (stop) => nested(scene, run.halt(stop)))
    const running: Running = { key, instance, origin, isSleep: within === undefined && isSleep(key), nested: 0 }
    const scene: Scene = { run, within: running }
    const own = Context.make(WorkflowInstance, instance).pipe(
      Context.add(CurrentScene, scene),
      Context.add(CurrentOrigin, origin)
    )
    run.running.set(key, running)
    // `intoResult` lets the activity be interrupted, and the fiber that asks has the services that it needs
    const work = intoResult(activity.executeEncoded) as Effect.Effect<Returned, never, WorkflowInstance>
    const guarded = mayBeCut ? work : run.shielded(work)
    return Effect.mapInputContext(guarded, (given: Context.Context<never>) => Context.merge(given, own)).pipe(
      Effect.matchCauseEffect({
        onFailure: (cause): Effect.Effect<Stop | undefined> =>
          Cause.isInterruptedOnly(cause) ? Effect.failCause(cause) : Effect.succeed({ _tag: "Crash", cause }),
        onSuccess: (result): Effect.Effect<Stop | undefined> => {
          if (result._tag === "Suspended") {
            return Effect.succeed({
              _tag: "Suspend",
              failure: result.cause === undefined ? "" : failureText(result.cause)
            })
          }
          const { exit } = result
          if (exit._tag === "Failure" && Cause.isInterruptedOnly(exit.cause)) return Effect.interrupt
          return Effect.map(textOf(run, activity, exit), (value) => {
            run.unrecorded.add(key)
            link.add(entryOf("activity", { name, number: attempt, value, turn, millis: Math.round(now() - beganAt) }))
            return undefined
          })
        }
      }),
      Effect.ensuring(Effect.sync(() => {
        origin.isEnded = true
        run.running.delete(key)
        run.wake()
      }))
    )
  }))

const warnOfReuse = ({ activities, history, setup: { actorId, origin } }: Run, key: string, name: string): void => {
  if (activities.has(key) && history.results.has(key)) {
    const text =
      `the workflow ${workflowIn(actorId)} uses the name ${
        JSON.stringify(name)
      } for a second activity, which does not run and gets the ` +
      "result of the first. In a loop, add the number of the round to the name"
    origin.epoch.env.tasks.warn(`activity ${workflowIn(actorId)} ${name}`, text)
  }
  activities.add(key)
}

export const activity = (
  scene: Scene,
  instance: Instance,
  given: AnyActivity,
  attempt: number
): Effect.Effect<Returned> => {
  const { run, within } = scene
  const { name } = given
  const turn = run.turnOf(instance)
  // a sleep until a date is a clock at first, and an activity in a replay shortly before that date
  const isClock = name.startsWith(clockPrefix) && run.history.started.has(keys.deferred(name))
  const key = isClock ? keys.deferred(name) : keys.activity(name, attempt)
  const complete = ({ exit: text, position }: Result): Effect.Effect<Returned> => {
    const exit = exitOf(text)
    // this run has checked its own results before it stored them
    const check = position < run.firstLength ? decoded(run, key, () => checkExit(given, exit)) : Effect.void
    return Effect.as(check, new Complete({ exit }))
  }
  const obtain: Effect.Effect<Result> = Effect.flatMap(run.ask(key, "activity", turn, within), (result) => {
    if (result !== undefined) return Effect.succeed(result)
    if (run.isUnderWay(key) || run.phase === "abandoned") return obtain
    return Effect.flatMap(
      Effect.flatMap(isInterruptible, (mayBeCut) => perform(scene, given, attempt, turn, mayBeCut)),
      (stop) => stop === undefined ? resultOf(scene, key, turn) : run.halt(stop)
    )
  })
  warnOfReuse(run, key, name)
  return nested(scene, Effect.flatMap(isClock ? resultOf(scene, key, turn) : obtain, complete))
}

export const deferred = (scene: Scene, instance: Instance, given: AnyDeferred): Effect.Effect<AnyExit | undefined> => {
  const { run } = scene
  const [key, turn] = [keys.deferred(given.name), run.turnOf(instance)]
  if (given.name.startsWith(racePrefix) && !run.history.results.has(key)) {
    if (turn !== null) run.races.set(key, turn)
    return Effect.succeed(undefined)
  }
  return nested(
    scene,
    Effect.flatMap(resultOf(scene, key, turn), (result) => {
      const exit = exitOf(result.exit, "encoded")
      return Effect.as(decoded(run, key, () => checkExit(given, exit)), exit)
    })
  )
}

/** Completes a deferred of the run's own execution, as `DurableDeferred.into` and races do. */
export const complete = (scene: Scene, name: string, exit: AnyExit): Effect.Effect<void> => {
  const { run, run: { history, questions, races, setup: { link } } } = scene
  const key = keys.deferred(name)
  // Effect 3 also reports the interruption of a branch, which is no result
  const isCut = exit._tag === "Failure" && Cause.isInterruptedOnly(exit.cause)
  if (isCut || run.phase === "abandoned" || history.results.has(key)) return Effect.void
  let value: string
  try {
    value = textOfExit(exit, link.line.maxValueBytes)
  } catch (error) {
    return Effect.die(new Error(`the result of ${name} cannot be stored as JSON: ${briefOf(error)}`))
  }
  const [entry, turn] = [entryOf("signal", { name, value }), races.get(key)]
  races.delete(key)
  if (turn === undefined || !questions.claim(key)) return run.record(entry)
  link.add(entry)
  link.add(entryOf("received", { name: key, turn }))
  return Effect.asVoid(resultOf(scene, key, turn))
}

/** Begins a clock or a child, unless an earlier run has. */
const begin = (
  scene: Scene,
  instance: Instance,
  key: string,
  entry: Entry,
  isBegun: () => boolean
): Effect.Effect<void> => {
  const { run, within } = scene
  if (isBegun()) return Effect.void
  const leave = run.ask(key, "write", run.turnOf(instance), within)
  return nested(scene, Effect.flatMap(leave, () => isBegun() ? Effect.void : run.record(entry)))
}

export const clock = (scene: Scene, instance: Instance, name: string, millis: number): Effect.Effect<void> => {
  const key = keys.deferred(name)
  if (millis === Infinity) return Effect.void
  return begin(
    scene,
    instance,
    key,
    entryOf("sleep", { name, number: millis }),
    () => scene.run.history.started.has(key)
  )
}

export interface Child {
  readonly workflow: AnyWorkflow
  readonly actorId: string
  readonly version: number
  readonly payload: Effect.Effect<string>
  readonly isAwaited: boolean
  readonly isDetached: boolean
}

export const child = (scene: Scene, instance: Instance, given: Child): Effect.Effect<Returned | void> => {
  const { actorId, isAwaited, isDetached, payload, version, workflow } = given
  const { run, run: { history: { started } } } = scene
  const key = keys.child(actorId)
  if (actorId === run.setup.actorId) {
    return isAwaited ? Effect.die(new Error(`the execution ${actorId} cannot wait for itself`)) : Effect.void
  }
  const isBegun = () => isDetached ? started.has(key) : started.get(key) === true
  const start = isBegun() ?
    Effect.void :
    Effect.flatMap(payload, (value) =>
      begin(
        scene,
        instance,
        key,
        entryOf(isDetached ? "detach" : "start", { name: actorId, number: version, value }),
        isBegun
      ))
  if (!isAwaited) return start
  const result = Effect.flatMap(
    Effect.suspend(() => resultOf(scene, key, run.turnOf(instance))),
    ({ exit }) => decoded(run, key, () => decodeResult(workflow, exit))
  )
  return nested(scene, Effect.map(Effect.zipRight(start, result), (exit) => new Complete({ exit })))
}

/**
 * A patch applies unless an earlier run may have passed this place without it. That run has then left turns behind, or has waited
 * here, or was lost and may have begun an activity of the old path.
 */
export const patch = ({ run }: Scene, instance: Instance, name: string): Effect.Effect<boolean> => {
  const { history: { ending, patches }, setup: { earlier }, turns } = run
  turns.onAsked(keys.patch(name))
  run.wake()
  const mayHavePassed = turns.isReplaying ||
    (turns.taken === turns.recorded && (earlier.wasLost || earlier.hasWaited || ending !== undefined))
  const stored = patches.has(name)
    ? Effect.void
    : run.record(entryOf("patch", { name, number: Number(!mayHavePassed), turn: run.turnOf(instance) }))
  return Effect.map(stored, () => patches.get(name)!)
}
