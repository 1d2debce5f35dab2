/** A worker's attempt at one item. It renews the lease, follows the item's execution, and reports an attempt that is slow or keeps failing. */
import * as Cause from "effect/Cause"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import { raceToEnd, withFiber } from "../../../actor/internal/fiber.js"
import * as Requests from "../../../edition/Requests.js"
import { observed } from "../../../edition/Workflows.js"
import * as Durations from "../../../time/Durations.js"
import type { Target } from "../calls/calls.js"
import { briefOf, Refused } from "../errors.js"
import { stuckFailures } from "../jobs/troubles.js"
import { secondsOf } from "../runtime/Waits.js"
import { executionIdIn, workflowIn } from "../workflows/execution/data.js"
import { detailOfCause } from "../workflows/exits.js"
import { heldItems } from "../workflows/items.js"
import { persistently } from "../workflows/retries.js"
import { RetryWatch } from "../workflows/RetryWatch.js"
import { ask } from "./calls.js"
import { type Lease, Renew } from "./declaration.js"
import { isWanted } from "./owners.js"

/** The attempt of the worker in which a fiber runs. */
export class CurrentItem extends Context.Tag("synod/ActorQueues/Item")<CurrentItem, Work>() {}
Requests.addService(CurrentItem)

/** A worker asks this often whether the execution of its item has been terminated. */
const lookMillis = 2_000

const isPaused = (error: unknown): boolean => error instanceof Refused && error.reason === "Paused"

export class Work {
  /** True if the work has not begun, because its execution is paused. */
  isPostponed = false
  private status: "held" | "withdrawn" | "lost" = "held"
  /** The last failure since the last renewal, of a loop that has failed often enough to be reported. */
  private failure: string | undefined = undefined

  constructor(readonly queue: Target, readonly item: Lease) {}

  private readonly describe = (): string => {
    const { item: { id, waiter }, queue } = this
    return `the item ${JSON.stringify(id)} of the queue ${JSON.stringify(queue.id)}` +
      (waiter === null ? "" : ` for the execution ${waiter.execution}`)
  }

  watch<A, E, R>(effect: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> {
    const { id, node: { env: { tasks } } } = this.queue
    const { onFailure, onOperation } = new RetryWatch(({ count, error }) => {
      if (this.status === "withdrawn") {
        const text = `${this.describe()} was withdrawn, so it is not retried`
        tasks.log(`${text}. That step is not compensated. Check whether a failed attempt has had its effect`)
        throw new Error(text, { cause: error })
      }
      if (count >= stuckFailures) this.failure = `keeps failing: ${briefOf(error)}`
      tasks.warn(`retries ${id}`, `${this.describe()} has failed, and is retried: ${detailOfCause(Cause.fail(error))}`)
    })
    const watched = observed(Effect.provideService(effect, CurrentItem, this), {
      hasSpan: () => true,
      onFailure,
      onOperation
    })
    const { id: itemId, waiter } = this.item
    const held = waiter?.isHeld === true ? waiter.deferred : undefined
    const work = withFiber((fiber) => (heldItems.set(fiber, held), watched))
    return Effect.annotateLogs(waiter === null ? work : this.whileWanted(work), {
      queue: id,
      itemId,
      ...waiter !== null && { workflow: workflowIn(waiter.execution), executionId: executionIdIn(waiter.execution) }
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
      Effect.zipRight(
        Durations.sleep(tasks.leisurely(lookMillis)),
        Effect.orElseSucceed(isWanted(queue, item), () => true)
      ),
      (goesOn) => goesOn ? follow : drop("is interrupted")
    )
    return Effect.flatMap(look, (begins) => begins ? raceToEnd(work, follow) : drop("is dropped"))
  }

  renewEvery(millis: number): Effect.Effect<void> {
    const { item: { key, lease }, queue } = this
    const { settings: { warnAfter }, tasks, ticker, waits } = queue.node.env
    const renewals = (since: number) =>
      Effect.gen(this, function*() {
        ticker.rouse()
        let reportAt = warnAfter
        while (this.status !== "lost") {
          yield* Durations.sleep(millis)
          const [age, { failure }] = [tasks.now() - since, this]
          const delay = age < reportAt ? undefined : `has been with its worker for more than ${secondsOf(age)}`
          if (delay !== undefined) reportAt = 2 * age
          this.failure = undefined
          const renewal = new Renew({ key, lease, trouble: failure ?? delay, isFailing: failure !== undefined })
          this.status = yield* Effect.catchAll(ask(queue, renewal), () => Effect.succeed(this.status))
        }
      })
    return Effect.acquireUseRelease(
      Effect.sync(() => waits.begin("job", this.describe)),
      ({ since }) => renewals(since),
      (wait) => Effect.sync(() => waits.end(wait))
    )
  }
}
