/** A worker's attempt at one item. It renews the lease, follows the item's execution, and reports an attempt that is slow or keeps failing. */
import * as Cause from "effect/Cause"
import * as Context from "effect/Context"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import type * as Exit from "effect/Exit"
import * as Option from "effect/Option"
import { type AnyFiber, raceToEnd, withFiber } from "../../../../actor/internal/fiber.js"
import * as Microtask from "../../../../fibers/Microtask.js"
import * as Requests from "../../../../fibers/Requests.js"
import { interrupt } from "../../../../fibers/resumption.js"
import * as Durations from "../../../../time/Durations.js"
import type { Target } from "../../../actors/internal/calls/calls.js"
import { briefOf, Refused } from "../../../actors/internal/errors.js"
import { stuckFailures } from "../../../actors/internal/jobs/troubles.js"
import { heldFor, holdsOf, Misuse } from "../../../actors/internal/runtime/Holds.js"
import { type Running, RunningWork } from "../../../actors/internal/runtime/Shutdown.js"
import { secondsOf } from "../../../actors/internal/runtime/Waits.js"
import { CurrentOrigin } from "../../../actors/internal/step/Origin.js"
import { Rounds } from "../../../actors/internal/step/Rounds.js"
import { observed } from "../effectWorkflows.js"
import { executionIdIn, workflowIn } from "../execution/data.js"
import { detailOfCause } from "../exits.js"
import { hasChildren } from "../finalizers.js"
import { heldItems } from "../items.js"
import { persistently } from "../retries.js"
import { ask } from "./calls.js"
import { type Lease, Renew } from "./declaration.js"
import { FormerCalls, ItemHeld, originOfItem } from "./origin.js"
import { isWanted } from "./owners.js"
import { stopNotice } from "./Suspects.js"

/** The attempt of the worker in which a fiber runs. */
export class CurrentItem extends Context.Service<CurrentItem, Work>()("synod/ActorQueues/Item") {}
Requests.addService(CurrentItem)

/** A worker asks this often whether the execution of its item has been terminated. */
const lookMillis = 2_000

const isPaused = (error: unknown): boolean => error instanceof Refused && error.reason === "Paused"

/** The end of a fiber would interrupt what the work has forked, which may run for as long as the worker. */
const outliveChildren = (worker: AnyFiber): Effect.Effect<void> =>
  withFiber((fiber) => {
    if (!hasChildren(fiber) || worker.pollUnsafe() !== undefined) return Effect.void
    const pause = Effect.raceFirst(Microtask.awaitFiber(worker), Durations.sleep(lookMillis))
    return Effect.andThen(pause, outliveChildren(worker))
  })

/** True in a running handler, job or activity. Their timeouts and cancellations interrupt at once. */
const isInOtherWork = (fiber: AnyFiber): boolean =>
  Context.getOrUndefined(fiber.context, CurrentOrigin)?.isEnded === false

export class Work implements Running {
  /** How the work has ended. The worker itself may have been interrupted before that. */
  exit: Exit.Exit<unknown, unknown> | undefined = undefined
  /** True if the item goes back without using up an attempt, because its execution is paused or it is held. */
  isPostponed = false
  /** Set if the item must be given up for the calls of an earlier version. */
  formerCalls: FormerCalls | undefined = undefined
  /** True if it has had its time to finish at a stop. */
  private isCutOff = false
  private renewal: AnyFiber | undefined = undefined
  private status: "held" | "withdrawn" | "lost" = "held"
  /** The last failure since the last renewal, of a loop that has failed often enough to be reported. */
  private failure: string | undefined = undefined

  constructor(readonly queue: Target, readonly item: Lease, private readonly renewalMillis: number) {}

  private readonly describe = (): string => {
    const { item: { id, waiter }, queue } = this
    return `the item ${JSON.stringify(id)} of the queue ${JSON.stringify(queue.id)}` +
      (waiter === null ? "" : ` for the execution ${waiter.execution}`)
  }

  /** Tells the queue that this node stops. */
  readonly onShutdown = (): void => {
    const { item, queue } = this
    // only an earlier attempt can have left a loss
    if (item.attempt > 1) queue.node.env.tasks.run(ask(queue, stopNotice(item), { timeout: lookMillis }))
  }

  cutOff(): void {
    this.isCutOff = true
  }

  /**
   * Runs the work in a fiber of its own, so that it gets time to finish when its worker is interrupted. A finalizer of the worker's
   * Scope cannot ensure that, because another Scope may hide that one.
   */
  run<A, E, R>(effect: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> {
    return withFiber((worker) => {
      if (isInOtherWork(worker)) return this.watch(effect)
      const running = new RunningWork()
      const remove = running.add(this)
      return Effect.flatMap(Deferred.make<A, E>(), (result) => {
        const onExit = (exit: Exit.Exit<A, E>) =>
          Effect.sync(() => {
            this.exit = exit
            remove()
            Deferred.doneUnsafe(result, exit)
          })
        const work = Effect.andThen(Effect.exit(Effect.onExit(this.watch(effect), onExit)), outliveChildren(worker))
        return Effect.acquireUseRelease(
          // `stop` decides when an interruption of the worker reaches it
          Microtask.forkDetach(Effect.interruptible(work)),
          () => Microtask.awaitDeferred(result),
          (fiber) => this.exit === undefined ? this.stop(fiber, running) : Effect.void
        )
      })
    })
  }

  private stop(fiber: AnyFiber, running: RunningWork): Effect.Effect<unknown> {
    const { shutdown, tasks } = this.queue.node.env
    // the interruption may also have ended the worker's other children
    this.endRenewals()
    this.renewal = tasks.run(this.renewals())
    return Effect.flatMap(this.isCutOff ? Effect.void : shutdown.drain(running), () => {
      if (this.exit === undefined && shutdown.hasBegun) shutdown.noteInterrupted("queue item")
      interrupt(fiber)
      return Microtask.awaitFiber(fiber)
    })
  }

  private watch<A, E, R>(effect: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> {
    const { id, node: { env: { tasks } } } = this.queue
    let own: AnyFiber | undefined
    const rounds = new Rounds()
    rounds.onRetry = (_, { attempt: count, input: error }) => {
      if (this.status === "withdrawn") {
        const text = `${this.describe()} was withdrawn, so it is not retried`
        tasks.log(`${text}. That step is not compensated. Check whether a failed attempt has had its effect`)
        // nothing tries it again, so this defect is its result
        if (own !== undefined) heldItems.delete(own)
        throw new Error(text, { cause: error })
      }
      if (count >= stuckFailures) this.failure = `keeps failing: ${briefOf(error)}`
      tasks.warn(`retries ${id}`, `${this.describe()} has failed, and is retried: ${detailOfCause(Cause.fail(error))}`)
    }
    const watched = observed(Effect.provideService(this.withOrigin(effect, rounds), CurrentItem, this), {
      hasSpan: () => true,
      onFailure: (fiber, cause) => rounds.onFailure(fiber, cause),
      onOperation: (fiber) => rounds.onOperation(fiber)
    })
    const { id: itemId, waiter } = this.item
    const held = waiter?.isHeld === true ? waiter.deferred : undefined
    const work = withFiber((fiber) => {
      own = fiber
      heldItems.set(fiber, held)
      return watched
    })
    return Effect.annotateLogs(waiter === null ? work : this.whileWanted(work), {
      queue: id,
      itemId,
      ...waiter !== null && { workflow: workflowIn(waiter.execution), executionId: executionIdIn(waiter.execution) }
    })
  }

  /** Gives its calls of actors their origin. A take inside a handler is a part of that step. */
  private withOrigin<A, E, R>(work: Effect.Effect<A, E, R>, rounds: Rounds): Effect.Effect<A, E, R> {
    return Effect.flatMap(Effect.serviceOption(CurrentOrigin), (outer) => {
      if (Option.exists(outer, ({ isEnded, isOfStep }) => isOfStep && !isEnded)) return work
      const { item, queue, queue: { node: { env } } } = this
      const origin = originOfItem(queue, item)
      const holds = holdsOf(env)
      const kind = `the worker of the queue ${JSON.stringify(queue.id)}`
      const since = env.tasks.now()
      const lease = 3 * this.renewalMillis
      const hold = (message: string) => {
        this.isPostponed = this.formerCalls === undefined
        return Effect.die(new ItemHeld({ message }))
      }
      const known = holds?.causeOf(kind, origin.workName, lease)
      if (known !== undefined) return hold(known)

      origin.rounds = rounds
      const attempt = Effect.provideService(origin.enter(work), CurrentOrigin, origin)
      const end = Effect.sync(() => {
        origin.isEnded = true
      })
      return Effect.flatMap(Effect.exit(Effect.ensuring(attempt, end)), (exit) => {
        const { misuse } = origin
        if (misuse === undefined) return exit
        // only this attempt fails, and the worker goes on
        if (!(misuse instanceof Misuse)) return Effect.die(new ItemHeld({ message: misuse.message }))
        if (holds === undefined) return Effect.die(misuse)
        if (misuse instanceof FormerCalls) return hold((this.formerCalls = misuse).message)
        env.tasks.warn(kind, `${this.describe()} is held until a release corrects it`, Cause.die(misuse))
        return hold(holds.add(kind, origin.workName, heldFor(misuse), since, lease))
      })
    })
  }

  /** The item ends without a result when its execution is terminated. The worker of `DurableQueue` returns nothing. */
  private whileWanted<A, E, R>(work: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> {
    const { item, queue } = this
    const { tasks } = queue.node.env
    const postpone = () =>
      Effect.sync(() => {
        this.isPostponed = true
        return false
      })
    const once = Effect.catchIf(isWanted(queue, item), isPaused, postpone)
    const look = Effect.orDie(persistently(once, { isOver: () => tasks.isStopped }))
    const drop = (what: string) =>
      Effect.sync(() => {
        const text = `${this.describe()} ${what}, because that was terminated or deleted`
        if (!this.isPostponed) tasks.warn(`dropped ${queue.id} ${what}`, text)
        return undefined as A
      })
    const follow: Effect.Effect<A> = Effect.flatMap(
      Effect.andThen(
        Durations.sleep(tasks.leisurely(lookMillis)),
        Effect.orElseSucceed(isWanted(queue, item), () => true)
      ),
      (goesOn) => goesOn ? follow : drop("is interrupted")
    )
    return Effect.flatMap(look, (begins) => begins ? raceToEnd(work, follow) : drop("is dropped"))
  }

  /** They end with the worker at the latest. */
  beginRenewals(): Effect.Effect<void> {
    return Effect.map(
      Microtask.forkChild(Effect.interruptible(this.renewals())),
      (fiber) => void (this.renewal = fiber)
    )
  }

  endRenewals(): void {
    if (this.renewal !== undefined) interrupt(this.renewal)
  }

  private renewals(): Effect.Effect<void> {
    const { item: { key, lease }, queue, renewalMillis: millis } = this
    const { settings: { warnAfter }, tasks, ticker, waits } = queue.node.env
    const renewals = (since: number) =>
      Effect.gen({ self: this }, function*() {
        ticker.rouse()
        let reportAt = warnAfter
        while (this.status !== "lost") {
          yield* Durations.sleep(millis)
          const [age, { failure }] = [tasks.now() - since, this]
          const delay = age < reportAt ? undefined : `has been with its worker for more than ${secondsOf(age)}`
          if (delay !== undefined) reportAt = 2 * age
          this.failure = undefined
          const renewal = new Renew({ key, lease, trouble: failure ?? delay, isFailing: failure !== undefined })
          this.status = yield* Effect.catch(ask(queue, renewal), () => Effect.succeed(this.status))
        }
      })
    return Effect.acquireUseRelease(
      Effect.sync(() => waits.begin("job", this.describe)),
      ({ since }) => renewals(since),
      (wait) => Effect.sync(() => waits.end(wait))
    )
  }
}
