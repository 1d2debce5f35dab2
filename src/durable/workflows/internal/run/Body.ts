/**
 * The fibers of a run: one for the body, and one that stores its outcome and runs its compensations.
 *
 * Effect would run the compensations whenever the body's fiber is interrupted. That also happens at a deploy, and whenever a
 * waiting run leaves the memory. So the body runs without `Workflow.intoResult`, and only `close` closes the workflow's scope.
 */
import * as Cause from "effect/Cause"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as Scope from "effect/Scope"
import { type AnyFiber, withFiber } from "../../../../actor/internal/fiber.js"
import * as Microtask from "../../../../fibers/Microtask.js"
import { interrupt } from "../../../../fibers/resumption.js"
import { surrounded } from "../../../../fibers/Surroundings.js"
import { briefOf } from "../../../actors/internal/errors.js"
import { CurrentOrigin, type Origin } from "../../../actors/internal/step/Origin.js"
import { outsideOfLoops } from "../../../actors/internal/step/Rounds.js"
import {
  abandon,
  inOrder,
  interruption,
  observed,
  type Observer,
  release,
  SuspendOnFailure,
  watchingHashes,
  WorkflowEngine,
  WorkflowInstance
} from "../effectWorkflows.js"
import type { Registration } from "../Engine.js"
import { entryOf, keys, withChildren } from "../execution/data.js"
import { isKeyOf, maxKeyLength } from "../execution/ids.js"
import {
  type AnyExit,
  decodePayload,
  decodeResult,
  defectExit,
  encodeResult,
  exitOf,
  failureText,
  isSuccess
} from "../exits.js"
import { hasChildren, hasFinalizers } from "../finalizers.js"
import { holdingDefects } from "../heldDefects.js"
import { originOfBody } from "./calls.js"
import { Compensations } from "./Compensations.js"
import { DerivedKeys } from "./DerivedKeys.js"
import { holds } from "./holding.js"
import { blockFor, type Stop } from "./phases.js"
import { CurrentScene, type Run, sceneOf, scopeOf } from "./Run.js"
import { guardScopeOf } from "./scopes.js"
import { Time } from "./Time.js"

const isInterruption = (exit: AnyExit): boolean => exit._tag === "Failure" && Cause.hasInterruptsOnly(exit.cause)

const isOfBody = (fiber: AnyFiber | undefined): boolean => fiber === undefined || sceneOf(fiber)?.within === undefined

export class Body {
  /** Set when the body has ended. */
  exit: AnyExit | undefined = undefined
  readonly time: Time
  readonly compensations: Compensations
  private readonly fibers: Array<AnyFiber> = []
  private readonly origin: Origin
  private readonly keys: DerivedKeys
  /** Lets a body that has stopped close its own Scope. */
  private unwind = (): void => {}

  constructor(private readonly run: Run, readonly registration: Registration) {
    this.origin = originOfBody(run)
    this.time = new Time(run)
    this.compensations = new Compensations(run, this.origin)
    this.keys = new DerivedKeys(run, this.compensations)
    if (run.history.hasPresentRules) {
      Object.assign(run.setup.instance, { workflow: holdingDefects(registration.workflow) })
    }
  }

  /** The text of an `Activity.idempotencyKey` begins with the id of its execution. */
  private readonly onHashed = (text: string): string | undefined => {
    const { instance, oldIds } = this.run.setup
    if (!text.startsWith(instance.executionId)) {
      return oldIds?.textFor(text, (id) => this.run.history.started.has(keys.child(id)))
    }
    return this.keys.onDerived(text)
  }

  /** The fiber has the services of the workflow's layer, and its tasks count from the moment of the fork. */
  private fork(effect: Effect.Effect<unknown, unknown, WorkflowInstance | WorkflowEngine>): Effect.Effect<void> {
    const { origin, registration: { context, engine }, run, run: { setup: { instance }, tasks } } = this
    const services = [
      [WorkflowInstance, instance],
      [WorkflowEngine, engine],
      [CurrentScene, { run, within: undefined }],
      [CurrentOrigin, origin],
      outsideOfLoops,
      ...watchingHashes(context, this.onHashed)
    ] as const
    const counted = Effect.suspend(() => {
      tasks.pending--
      tasks.begun++
      return Effect.exit(inOrder(effect, { appliesTo: isOfBody, enqueue: run.bursts.enqueue })) as Effect.Effect<
        unknown
      > // it has these services
    })
    const whole = Effect.updateContext(
      surrounded(counted, { services, tasks }),
      (own: Context.Context<never>) => Context.merge(own, context)
    )
    return Effect.suspend(() => {
      tasks.pending++
      return Effect.map(Microtask.forkChild(Effect.interruptible(whole)), (fiber) => void this.fibers.push(fiber))
    })
  }

  get start(): Effect.Effect<void> {
    const { registration: { body, workflow }, run, run: { history, setup: { instance } } } = this
    const misfit = (cause: Cause.Cause<unknown>) =>
      run.halt({ _tag: "Block", cause: `its payload does not fit the Schema of this release: ${briefOf(cause)}` })
    const edition = run.setup.oldIds !== undefined || history.hasOldPayload ? 3 : 4
    const payload = Effect.catchCause(Effect.suspend(() => decodePayload(workflow, history.payload, edition)), misfit)
    const main = Effect.flatMap(payload, (decoded) => {
      run.mainFiber = Fiber.getCurrent()
      const whole = body(decoded as object, instance.executionId) // its Schema is a struct
      const scoped = withFiber((fiber) => {
        run.scope = scopeOf(fiber)
        return Effect.onExit(whole, (exit) => this.beforeUnwinding(exit))
      })
      const plain = Effect.scoped(scoped)
      return run.mode.watcher(this)?.watched(decoded, plain) ?? observed(plain, this.observer)
    })
    return this.fork(Effect.onExit(this.time.provide(main), (exit) =>
      Effect.sync(() => {
        this.exit ??= exit
        run.wake()
      })))
  }

  /** Follows the fibers as far as the decisions of the run depend on them. */
  private readonly observer: Observer = {
    hasSpan: () => true,
    onOperation: (fiber) => {
      this.run.bursts.onOperation(fiber)
      this.run.uses.rounds.onOperation(fiber)
      this.run.receipts.onOperation(fiber)
    },
    onFailure: (fiber, cause) => {
      if (isOfBody(fiber)) this.run.bursts.onFailure(fiber, cause)
      this.run.uses.rounds.onFailure(fiber, cause)
    }
  }

  /** Also watches the fibers for retries and Scopes. It also names the execution in log lines, and gives recorded activities no span. */
  private watched<A, E, R>(payload: unknown, body: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> {
    const { observer, registration: { workflow }, run: { history, reports, retries, setup, turns, uses } } = this
    uses.rounds.onRetry = retries.onRetry
    const onFailure = (fiber: AnyFiber, cause: Cause.Cause<unknown>): void => {
      observer.onFailure(fiber, cause)
      retries.onFailure(fiber, cause)
    }
    let guarded: Context.Context<never> | undefined
    const onOperation = (fiber: AnyFiber): void => {
      observer.onOperation(fiber)
      if (!setup.link.isAhead || fiber.context === guarded) return
      guarded = fiber.context
      guardScopeOf(fiber)
    }
    const { executionId } = setup.instance
    const key = reports.key ??= this.keyOf(payload)
    setup.place.onKey(key)
    const hasSpan = (name: string, attempt: number) =>
      uses.has(name) && history.hasPresentRules
        ? !turns.isReplaying
        : !history.results.has(keys.activity(name, attempt))
    const annotations = { workflow: workflow._tag, executionId, ...key !== undefined && { idempotencyKey: key } }
    return Effect.annotateLogs(observed(body, { hasSpan, onFailure, onOperation }), annotations)
  }

  /** The application's function may be random, or may have changed since the start. */
  private keyOf(payload: unknown): string | undefined {
    try {
      const key = this.registration.workflow.idempotencyKey(payload)
      return key.length <= maxKeyLength && isKeyOf(this.run.setup.actorId, key) ? key : undefined
    } catch {
      return undefined
    }
  }

  /**
   * A failure that only stops the run must not release what an activity has acquired, because the next run will rely on it. So the
   * body's Scope stays open until the run is abandoned or closed.
   */
  private beforeUnwinding(exit: AnyExit): Effect.Effect<void> {
    const { run } = this
    if (exit._tag === "Success" && !hasFinalizers(run.scope!) && !hasChildren(Fiber.getCurrent()!)) return Effect.void // the body's fiber runs this
    if (run.setup.link.isAhead) return Effect.flatMap(run.awaitDurable(), () => this.beforeUnwinding(exit))
    if (exit._tag === "Success" || !run.isRunning) return Effect.void
    const stop = this.stopFor(exit)
    // an interruption goes before a defect, so no next run comes
    if (stop === undefined || (stop._tag !== "Suspend" && run.course === "interrupted")) return Effect.void
    if (stop._tag === "Suspend") this.markSuspended(exit.cause)
    return Microtask.callback((resume) => {
      this.exit = exit
      this.unwind = () => resume(Effect.void)
      run.wake()
    })
  }

  /** The finalizers of the body read these fields to tell a suspension from the end, as with Effect's own engines. */
  private markSuspended(failure: Cause.Cause<unknown> | undefined): void {
    const { instance } = this.run.setup
    instance.suspended = true
    if (failure !== undefined) instance.cause = Cause.die(Cause.squash(failure))
  }

  /** True if the body has called `Workflow.suspend`. */
  get hasSuspended(): boolean {
    return this.exit !== undefined && isInterruption(this.exit) && this.run.setup.instance.suspended
  }

  /** Returns why the end of the body is not the end of the workflow, if its annotations say so. */
  get stop(): Stop | undefined {
    return this.hasSuspended ? { _tag: "Suspend", failure: "" } : this.stopFor(this.exit)
  }

  private stopFor(exit: AnyExit | undefined): Stop | undefined {
    const { workflow } = this.run.setup.instance
    if (exit?._tag !== "Failure" || isInterruption(exit)) return undefined
    const block = blockFor(exit.cause)
    if (block !== undefined) return block
    if (Context.get(workflow.annotations, SuspendOnFailure)) {
      return { _tag: "Suspend", failure: failureText(exit.cause, this.run.detail), isDefect: Cause.hasDies(exit.cause) }
    }
    return holds(workflow, exit.cause) ? { _tag: "Crash", cause: exit.cause } : undefined
  }

  /** A result that cannot be stored is a defect of the workflow. */
  private encoded(exit: AnyExit): Effect.Effect<readonly [AnyExit, string]> {
    const { registration: { workflow }, run: { setup: { link } } } = this
    return Effect.matchCause(encodeResult(workflow, exit, link.line.maxValueBytes, this.run.detail), {
      onSuccess: (text) => [exit, text],
      onFailure: (cause) => {
        const text = defectExit(`the result of the workflow cannot be stored: ${briefOf(cause)}`)
        return [exitOf(text), text]
      }
    })
  }

  /**
   * A failure is stored before the first compensation. A replay could otherwise take another way, and report a success for work
   * that has been undone.
   */
  private decide(isInterrupted: boolean): Effect.Effect<readonly [AnyExit, string]> {
    const { exit, registration: { workflow }, run, run: { history: { ending } } } = this
    if (ending !== undefined) {
      const isOwn = exit?._tag === "Failure" && !ending.isInterrupted && !isInterruption(exit)
      const undecoded = () => Effect.succeed(exitOf(ending.exit))
      const stored = Effect.catchCause(decodeResult(workflow, ending.exit), undecoded)
      return Effect.map(isOwn ? Effect.succeed(exit) : stored, (decided) => [decided, ending.exit])
    }
    return Effect.tap(
      this.encoded(isInterrupted ? Exit.failCause(interruption) : exit!), // only an interruption closes a body that runs
      ([decided, value]) => {
        const { history } = run
        // a result that cannot be stored has become a defect only now
        const stop = history.hasPresentRules && history.interruption === undefined ? this.stopFor(decided) : undefined
        if (stop?._tag === "Crash") return run.halt(stop)
        if (decided._tag === "Failure") run.reports.onFailure(decided.cause)
        const name = history.hasPresentRules ? withChildren : ""
        const entry = entryOf("ending", { name, number: Number(isInterrupted), value })
        return isSuccess(value) ? Effect.void : run.record(entry)
      }
    )
  }

  /** Fixes the outcome, ends the body if it still runs, and closes the workflow's scope. */
  close(isInterrupted: boolean): Effect.Effect<void> {
    const { run, run: { setup: { instance } } } = this
    const main = this.fibers[0]!
    run.enter({ _tag: "Closing" })
    return this.fork(Effect.gen({ self: this }, function*() {
      const [exit, text] = yield* this.decide(isInterrupted)
      if (run.isAbandoned) return
      run.enter({ _tag: "Ending" })
      run.turns.beginEnding()
      run.reports.onEnding()
      run.uses.beginFinalizer("body")
      run.bursts.begin("driver")
      const isCutOff = this.exit === undefined
      instance.interrupted = isInterrupted
      instance.suspended = false
      interrupt(main)
      this.unwind()
      run.wake()
      yield* Microtask.awaitFiber(main)
      const own = this.exit
      if (isCutOff && own?._tag === "Failure" && Cause.hasDies(own.cause)) {
        run.reports.onFailedFinalizer("finalizer", own.cause)
      }
      if (exit._tag === "Failure" && run.items.size > 0) {
        yield* run.busy(run.withdrawItems)
        for (const key of run.items.keys()) run.reports.onItemLeft(key)
      }
      for (const key of run.history.childrenAtEnding) yield* run.ask(key, "wait", null, undefined)
      run.bursts.begin("driver")
      const closed = yield* Effect.exit(Scope.close(instance.scope, exit))
      const isClean = closed._tag === "Success" || !Cause.hasDies(closed.cause)
      if (!isClean) run.reports.onFailedFinalizer("compensation", closed.cause)
      const [, last] = isClean ? [exit, text] : yield* this.encoded(
        Exit.failCause(exit._tag === "Success" ? closed.cause : Cause.combine(exit.cause, closed.cause))
      )
      const status = isSuccess(last) ? "succeeded" : isClean && isInterruption(exit) ? "interrupted" : "failed"
      if (!run.isAbandoned) run.enter({ _tag: "Ended", outcome: { status, exit: last } })
      run.wake()
    }))
  }

  /** From now on no compensation runs, nothing is recorded, and no further call leaves. */
  private cutOff(): void {
    const { run, run: { setup: { instance } } } = this
    if (run.isAbandoned) return
    const hasEnded = run.phase._tag === "Ended"
    run.enter({ _tag: "Abandoned" })
    this.origin.isCutOff = true
    if (hasEnded) return
    for (const running of run.running.values()) {
      running.origin.isCutOff = true
      abandon(running.instance)
    }
    const failure = run.stop?._tag === "Suspend" && run.stop.failure !== "" ? exitOf(run.stop.failure) : undefined
    this.markSuspended(failure?._tag === "Failure" ? failure.cause : undefined)
    abandon(instance)
  }

  /** Abandons only the branches that wait for the engine. The body ends with them, unless a race has a branch that still works. */
  abandonWaits(): void {
    this.cutOff()
    this.run.interruptWaiters()
  }

  /** Ends all fibers of the run. */
  readonly abandon: Effect.Effect<void> = Effect.suspend(() => {
    const { fibers, run, run: { setup: { instance } } } = this
    const { phase } = run
    this.cutOff()
    // a detached fiber may be waiting for a write that will not come
    if (phase._tag === "Ended") return run.setup.link.isAhead ? Effect.sync(() => run.interruptWaits()) : Effect.void
    const ends = Effect.suspend(() => {
      for (const fiber of fibers) interrupt(fiber)
      run.interruptWaits()
      this.unwind()
      return Effect.forEach(fibers, Microtask.awaitFiber, { discard: true })
    })
    // a scope that is being closed must learn of it before its next finalizer begins
    return phase._tag === "Ending" ? Effect.andThen(release(instance), ends) : Effect.andThen(ends, release(instance))
  })
}
