/** What the body of a workflow can do beside activities: wait for deferreds, sleep, start children, and take a patch. */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import { iterationOf } from "../../../../fibers/Loops.js"
import * as Microtask from "../../../../fibers/Microtask.js"
import { briefOf } from "../../../actors/internal/errors.js"
import { isRetryOf } from "../../../actors/internal/step/Rounds.js"
import {
  type AnyDeferred,
  type AnyWorkflow,
  checkStoredExit,
  Complete,
  CompletedDeferred,
  countFinalizers,
  exitFromEffect3,
  type Instance,
  type Result as Returned,
  WorkflowInstance
} from "../effectWorkflows.js"
import {
  compensations,
  describeKey,
  entryOf,
  isItem,
  isSignal,
  isSleep,
  keys,
  racePrefix,
  signalSources,
  type Turn
} from "../execution/data.js"
import { type AnyExit, decodeResult, exitOf, hasDefects, interruptedExit, isSuccess, textOfExit } from "../exits.js"
import { digestOf } from "../payloads.js"
import { divergence } from "./divergences.js"
import type { Result } from "./History.js"
import { forParent, holds } from "./holding.js"
import type { Receiver, Run, Scene } from "./Run.js"
import type { Use } from "./Uses.js"

/**
 * Effect counts the activities and waits of an instance, and holds a race back until that count is 0. Our waits stay in place
 * instead of suspending, so it might never be.
 */
export const instanceOf = (workflow: AnyWorkflow, executionId: string): Instance => {
  const instance = WorkflowInstance.initial(workflow, executionId)
  Object.defineProperty(instance.activityState, "count", alwaysZero)
  return instance
}

const alwaysZero = { get: () => 0, set: () => {} }

/** An activity does not count as working while it waits for the engine. */
export const nested = <A>({ run, within }: Scene, effect: Effect.Effect<A>): Effect.Effect<A> => {
  if (within === undefined) return effect
  const add = (count: number) =>
    Effect.sync(() => {
      within.nested += count
      if (Fiber.getCurrent() !== within.fiber) within.concurrent += count
      run.wake()
    })
  return Effect.acquireUseRelease(add(1), () => effect, () => add(-1))
}

/** Blocks the execution, because a replay could not tell the uses of a name apart. */
export const blockForOrder = (scene: Scene, cause: string): Effect.Effect<never> =>
  nested(scene, scene.run.halt({ _tag: "Block", cause, isInterruptible: true }))

/**
 * Lets a branch take its name in a task. Effect runs a fiber at once when its promise settles, so no burst would end between
 * two of those.
 */
export const inTask = <A>({ run, within }: Scene, ask: () => Effect.Effect<A>): Effect.Effect<A> =>
  within !== undefined || Fiber.getCurrent() === run.mainFiber ? ask() : Effect.flatMap(Microtask.yieldNow, ask)

/** The use of the clock that each fiber has just begun. Effect then waits for it by its plain name. */
const begunClocks = new WeakMap<object, { readonly name: string; readonly use: Use }>()

/** The latest use of each race in each run. Effect completes it through the same deferred. */
const begunRaces = new WeakMap<Run, WeakMap<AnyDeferred, Use>>()

const racesOf = (run: Run) => begunRaces.getOrInsertComputed(run, () => new WeakMap())

/** Returns the use that a wait belongs to. A signal has none. */
const useOf = (scene: Scene, instance: Instance, given: AnyDeferred): Use | string | undefined => {
  const { run } = scene
  const { name } = given
  const fiber = Fiber.getCurrent()! // a fiber waits
  const clock = begunClocks.get(fiber)
  begunClocks.delete(fiber)
  if (!name.startsWith(racePrefix)) return clock?.name === name ? clock.use : undefined

  const last = racesOf(run).get(given)
  const isOpen = last?.outcome === "open" && last.fiber !== fiber && last.fiber.pollUnsafe() === undefined
  if (isOpen && run.history.hasPresentRules) {
    return `concurrent branches run one Effect of ${describeKey(keys.deferred(name))}. Give each its own race and name`
  }
  const use = run.uses.ofWait(name, run.siteOf(scene, instance))
  if (typeof use !== "string") racesOf(run).set(given, use)
  return use
}

/** Blocks the execution if a result does not fit the present Schema. Effect would fail it, and run its compensations. */
export const decoded = <A>(run: Run, key: string, decode: () => Effect.Effect<A, unknown>): Effect.Effect<A> =>
  Effect.catchCause(Effect.suspend(decode), (misfit) => {
    const cause = `the result of ${describeKey(key)} does not fit the Schema of this release: ${briefOf(misfit)}`
    return run.halt({
      _tag: "Block",
      cause,
      reason: { kind: "misfit", key },
      isInterruptible: key.startsWith(keys.deferred(""))
    })
  })

export const resultOf = ({ run, within }: Scene, key: string, turn: Turn | null): Effect.Effect<Result> =>
  run.ask(key, "wait", turn, within) as Effect.Effect<Result> // a wait ends only with one

/** Lets a failure or an interruption wait for a child or a queue item of the body. One of an activity belongs to that activity. */
export const watched = <A>({ run, within }: Scene, key: string, hasBegun: () => boolean, wait: Effect.Effect<A>) =>
  within === undefined ? run.postponement.watch(key, hasBegun, wait) : wait

/** Waits for a child or a queue item. It dies if the code expects another run of one, because each runs only once. */
const resultOfWork = (scene: Scene, key: string, turn: Turn | null): Effect.Effect<Result> => {
  const { run, run: { failed, history }, within } = scene
  if (!history.hasPresentRules) return resultOf(scene, key, turn)
  const refuse = (cause: string, remedy: string) =>
    Effect.die(new Error(`${describeKey(key)} ${cause}, and never runs again under its idempotency key. ${remedy}`))

  const iteration = iterationOf(Fiber.getCurrent()!.context) // a fiber waits
  if (failed.has(key) && (iteration.attempt > 0 || (within?.attempt ?? 1) > 1)) {
    const place = isItem(key) ? "the worker's function" : "the child"
    return refuse("is retried after it has failed", `Put the retry into ${place}, or give each attempt its own key`)
  }
  return Effect.flatMap(resultOf(scene, key, turn), (result) => {
    if (!isSuccess(result.exit)) failed.add(key)
    if (within === undefined) run.uses.lastStep = { name: key }
    return result.exit === interruptedExit && history.cancelled.has(key) && run.isRunning
      ? refuse("was cancelled when a branch beside it failed", "Handle or retry that failure inside its own branch")
      : Effect.succeed(result)
  })
}

const receiverAt = ({ run, within }: Scene): Receiver => (
  { within, round: run.uses.rounds.of(Fiber.getCurrent()!), isFinal: run.isEnding } // a fiber waits
)

/** True if a wait expects the signal of an earlier one: it is a retry of that, or a compensation reads what the body has read. */
const repeats = ({ isFinal, round, within }: Receiver, first: Receiver): boolean =>
  isFinal !== first.isFinal || (within !== first.within && within?.use === first.within?.use) ||
  isRetryOf(first.round, round)

/** Waits for a signal. It blocks the execution if the same branch has got that before. */
const resultOfSignal = (scene: Scene, key: string, turn: Turn | null): Effect.Effect<Result> => {
  const { run, run: { receipts } } = scene
  const [own, first] = [receiverAt(scene), receipts.before(key)]
  if (first === undefined || repeats(own, first)) {
    return Effect.map(resultOf(scene, key, turn), (result) => (receipts.add(key, own), result))
  }
  const cause = `a second wait for ${describeKey(key)} would get the same signal as the first. ` +
    "Give each wait a deferred with a name of its own, or keep the first result in a variable"
  return run.halt({ _tag: "Block", cause, isInterruptible: true })
}

export const deferred = (scene: Scene, instance: Instance, given: AnyDeferred): Effect.Effect<AnyExit | undefined> =>
  given.name.startsWith(racePrefix)
    ? inTask(scene, () => lookUp(scene, instance, given))
    : lookUp(scene, instance, given)

/** A wait inside an activity takes no turn, so nothing else tells the actor that its signal was read. */
const noteRead = ({ history: { received }, mode, setup: { link } }: Run, key: string): void => {
  if (received.has(key)) return
  received.add(key)
  mode.forOperators(link)?.defer(entryOf("received", { name: key }))
}

const lookUp = (scene: Scene, instance: Instance, given: AnyDeferred): Effect.Effect<AnyExit | undefined> => {
  const { run, run: { history, races, turns } } = scene
  const use = useOf(scene, instance, given)
  if (typeof use === "string") return blockForOrder(scene, use)
  const key = keys.deferred(use?.name ?? given.name)
  const turn = run.turnOf(scene, instance)
  run.reports.onStep(given.name)
  // Effect looks the result of a race up before the race begins. That is no wait
  if (given.name.startsWith(racePrefix)) {
    if (!history.results.has(key) || (history.racesToReplay.has(key) && !turns.hasPassed(key))) {
      races.begin(key, instance, turn)
      return Effect.succeed(undefined)
    }
  }
  const result = isItem(key)
    ? watched(scene, key, () => run.items.has(key) || history.results.has(key), resultOfWork(scene, key, turn))
    : use === undefined && !isSleep(key) && history.hasPresentRules
    ? resultOfSignal(scene, key, turn)
    : resultOf(scene, key, turn)
  const stored = Effect.map(result, ({ exit }) => {
    if (turn === null && use === undefined && isSignal(key)) noteRead(run, key)
    // a replay skips the waits of a finished race
    for (const signal of history.signalsOfRaces.get(key) ?? []) run.receipts.add(signal, receiverAt(scene))
    return exitOf(exit, "encoded")
  })
  const checked = nested(scene, Effect.flatMap(stored, (exit) => decoded(run, key, () => checkStoredExit(given, exit))))
  return use === undefined ? checked : Effect.ensuring(checked, Effect.sync(() => run.uses.end(use)))
}

/** False for the end of a race or of `DurableDeferred.into` that is no result, and that the next run must reach anew. */
export const isResult = ({ setup: { instance: { workflow } } }: Run, exit: AnyExit): boolean =>
  exit._tag === "Success" ||
  // a branch that was interrupted, or a defect that holds the execution
  !(Cause.hasInterruptsOnly(exit.cause) || holds(workflow, exit.cause))

/** Completes a deferred of the run's own execution, as `DurableDeferred.into` and races do. `value` is the text of an exit. */
export const complete = (scene: Scene, name: string, value: string): Effect.Effect<void> =>
  Effect.flatMap(CompletedDeferred, (given) => {
    const use = given && racesOf(scene.run).get(given)
    if (use !== undefined) scene.run.uses.end(use)
    return store(scene, use?.name ?? name, value, given)
  })

/** Returns whether Effect 3 has written `stored` for the exit whose text is now `value`. */
const isOldFormOf = (given: AnyDeferred, stored: string, value: string): boolean => {
  const converted = textOfExit(exitFromEffect3(given, exitOf(stored)), Infinity)
  return !hasDefects(stored) && digestOf(JSON.parse(converted)) === digestOf(JSON.parse(value))
}

const store = (scene: Scene, name: string, value: string, given: AnyDeferred | undefined): Effect.Effect<void> => {
  const { run, run: { history, questions, races, setup: { instance, link }, turns } } = scene
  const key = keys.deferred(name)
  if (run.isAbandoned) return Effect.interrupt
  if (run.postponement.hasGivenUp && scene.within === undefined) return run.awaitEnd
  const race = races.end(key)
  const turn = race?.turn ?? null
  const stored = history.results.get(key)
  if (stored !== undefined) {
    if (turn === null || !history.racesToReplay.has(key)) return Effect.void
    if (stored.exit === value || (given !== undefined && isOldFormOf(given, stored.exit, value))) {
      return Effect.asVoid(resultOf(scene, key, turn))
    }
    const cause = `result of ${describeKey(key)}, but its branches now give another. ` +
      "Move what they read into activities"
    if (!history.maySkip) return run.halt(divergence(cause))
    return Effect.andThen(run.record(entryOf("skip", { name: key })), run.halt({ _tag: "Again" }))
  }
  const shortage = history.interruption === undefined && history.ending === undefined ? run.shortage : undefined
  if (shortage !== undefined) return nested(scene, run.halt({ _tag: "Block", cause: shortage, isInterruptible: true }))
  // a branch may have won before the others have replayed all their work
  turns.skip((trace) => trace.races?.includes(key) === true)
  const hasCompensations = race !== undefined && history.racesWithWork.has(key) &&
    (race.mustReplay || countFinalizers(instance) > race.finalizers)
  // the body gets the defect itself now, and would get only its name and message from the history
  const isReplayed = turn !== null && (hasCompensations || hasDefects(value))
  const entry = entryOf("signal", { name, value, number: signalSources[isReplayed ? "raceToReplay" : "body"] })
  if (turn === null || !questions.claim(key)) return run.record(entry)
  link.add(entry)
  // a replay that runs the branches asks for the result only now, and any other asks at the beginning of the race
  link.add(entryOf("received", { name: key, turn: isReplayed ? { ...turn, asked: turns.taken } : turn }))
  return Effect.asVoid(resultOf(scene, key, turn))
}

/** Waits for leave to begin a clock or a child, and then runs `write`. */
const begin = (scene: Scene, key: string, turn: Turn | null, write: () => Effect.Effect<void>): Effect.Effect<void> =>
  nested(scene, Effect.flatMap(scene.run.ask(key, "write", turn, scene.within), write))

export const clock = (scene: Scene, instance: Instance, name: string, millis: number): Effect.Effect<void> =>
  inTask(scene, () => beginClock(scene, instance, name, millis))

const beginClock = (scene: Scene, instance: Instance, plain: string, millis: number): Effect.Effect<void> => {
  const { run, run: { history: { started } } } = scene
  const use = run.uses.ofWait(plain, run.siteOf(scene, instance))
  if (typeof use === "string") return blockForOrder(scene, use)
  begunClocks.set(Fiber.getCurrent()!, { name: plain, use }) // a fiber sleeps
  const { name } = use
  const key = keys.deferred(name)
  if (millis === Infinity) return Effect.void
  const write = () => started.has(key) ? Effect.void : run.record(entryOf("sleep", { name, number: millis }))
  return started.has(key) ? Effect.void : begin(scene, key, run.turnOf(scene, instance), write)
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
  const turn = run.turnOf(scene, instance)
  run.reports.onStep(actorId)
  const isBegun = () => isDetached ? started.has(key) : started.get(key) === true
  let isWritten = false
  const write = (value: string) => {
    isWritten = true
    const entry = entryOf(isDetached ? "detach" : "start", { name: actorId, number: version, value, turn })
    return run.mark(keys.start(actorId), turn, isBegun() ? undefined : entry)
  }
  const start = Effect.andThen(
    run.uses.assertSamePayload(key, payload),
    Effect.suspend(() =>
      isBegun() ? write("") : Effect.flatMap(payload, (value) => begin(scene, key, turn, () => write(value)))
    )
  )
  if (!isAwaited) return start
  const result = Effect.flatMap(
    Effect.suspend(() => resultOfWork(scene, key, run.turnOf(scene, instance))),
    ({ exit }) =>
      Effect.map(
        decoded(run, key, () => decodeResult(workflow, exit)),
        (own) => forParent(instance.workflow, actorId, own)
      )
  )
  const whole = Effect.map(Effect.andThen(start, result), (exit) => new Complete({ exit }))
  return nested(scene, watched(scene, key, () => isWritten, whole))
}

/**
 * A patch applies unless an earlier run may have passed this place without it. That run has then recorded work that the body has
 * not asked for yet, or has waited here. Within an activity and among the calls of compensations, the history does not show how far
 * it has got.
 */
export const patch = (scene: Scene, instance: Instance, name: string): Effect.Effect<boolean> => {
  const { run } = scene
  const { history: { calls, ending, patches }, setup: { earlier }, turns } = run
  const key = keys.patch(name)
  const turn = run.turnOf(scene, instance)
  const answer = () => patches.get(name)!
  if (patches.has(name)) return Effect.map(run.mark(key, turn, undefined), answer)
  const hasCompensated = run.isEnding && (calls.get(compensations)?.position ?? Infinity) < run.firstLength
  const mayHavePassed = turns.isReplaying || (scene.within?.isRepeated ?? hasCompensated) ||
    (turns.taken === turns.recorded && (earlier.hasWaited || ending !== undefined))
  if (!mayHavePassed) return Effect.map(run.mark(key, turn, entryOf("patch", { name, number: 1, turn })), answer)
  // The earlier run took no turn here. One that this run took would make all that follows look like new work.
  patches.set(name, false)
  run.setup.link.add(entryOf("patch", { name }))
  return Effect.succeed(false)
}
