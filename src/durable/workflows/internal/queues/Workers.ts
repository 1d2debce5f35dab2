/** The workers of one node: they wait for items, renew their leases, and report how each attempt has ended. */
import * as Cause from "effect/Cause"
import * as Context from "effect/Context"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import { isDeadLetterCause, type PersistedQueueStore } from "effect/persistence/PersistedQueue"
import * as Scope from "effect/Scope"
import * as Semaphore from "effect/Semaphore"
import { withFiber } from "../../../../actor/internal/fiber.js"
import * as Durations from "../../../../time/Durations.js"
import * as Standstill from "../../../../time/Standstill.js"
import { type Target, targetOf } from "../../../actors/internal/calls/calls.js"
import { textOf } from "../../../actors/internal/errors.js"
import type { Node } from "../../../actors/internal/node.js"
import { Claim, release } from "./Claim.js"
import { type Lease, Queue, Take } from "./declaration.js"
import { Loop } from "./Loop.js"
import type { Settings } from "./settings.js"
import { Work } from "./Work.js"
import { WorkerGroup } from "./WorkerGroup.js"

type TakeOptions = Parameters<PersistedQueueStore["Service"]["take"]>[0]

/** Effect's worker takes again at once after a failure. */
const pauseMillis = 1_000

/** A node forgets how its workers behave once they have used this many queues. */
const maxLoops = 10_000

/** Returns an error if this failure gives the item up at once. Effect wraps the error of the Schema. */
const fatalIn = (cause: Cause.Cause<unknown>): Error | undefined =>
  isDeadLetterCause(cause)
    ? new Error("its worker cannot decode it", { cause: Reflect.get(Object(Cause.squash(cause)), "cause") })
    : undefined

export class Workers {
  /** By the name of a queue. Only one of its idle workers follows it, so a new item does not make all of them call. */
  private readonly idle = new Map<
    string,
    { count: number; readonly turn: ReturnType<typeof Semaphore.makeUnsafe> }
  >()

  /** The latest of each worker's fiber. */
  private readonly works = new WeakMap<object, Work>()

  private readonly byScope = new WeakMap<Scope.Scope, WorkerGroup>()

  /** By the fiber of a worker, the groups of its latest take. */
  private readonly byFiber = new WeakMap<object, ReadonlyArray<WorkerGroup>>()

  /** By node, because a model check has many, and by the options of the workers. */
  private readonly loops = new WeakMap<Node, Map<string, Loop>>()

  constructor(private readonly settings: Settings) {}

  /** A worker belongs to its present Scope. That may last for only one item, so it also belongs to the one in which its queue was made. */
  enter(node: Node, home: Context.Context<never>): Effect.Effect<void> {
    return withFiber((fiber) => {
      const scopes = [home, fiber.context].flatMap((context) => Context.getOrUndefined(context, Scope.Scope) ?? [])
      const groups = [...new Set(scopes)].map((scope) =>
        this.byScope.getOrInsertComputed(scope, () => new WorkerGroup(node, scope))
      )
      const known = this.byFiber.get(fiber) ?? []
      this.byFiber.set(fiber, groups)
      return Effect.forEach(groups.filter((group) => !known.includes(group)), (group) => group.join, { discard: true })
    })
  }

  /** The exit of the Scope is that of the attempt. */
  take(node: Node, options: TakeOptions) {
    const { maxAttempts, name } = options
    const queue = targetOf(node, Queue, name)
    return Effect.uninterruptibleMask((restore) =>
      Effect.gen({ self: this }, function*() {
        const fiber = yield* withFiber(Effect.succeed)
        const groups = this.byFiber.get(fiber) ?? []
        const isHeld = () => groups.some((group) => group.isHeld)
        const claim = new Claim(queue, new Take({ maxAttempts }), isHeld)
        const loop = this.loopOf(queue, maxAttempts)
        const known = isHeld() ? undefined : loop.next()
        const taken = known ??
          (yield* Effect.onInterrupt(restore(this.next(claim, groups, known === null)), () => claim.withdraw))
        const work = new Work(queue, taken, this.settings.lease / 3)
        yield* work.beginRenewals()
        const removals = groups.map(({ running }) => running.add(work))
        this.works.set(fiber, work)
        node.env.shutdown.onBegin.add(work.onShutdown)
        yield* Effect.addFinalizer((exit) => {
          work.endRenewals()
          node.env.shutdown.onBegin.delete(work.onShutdown)
          const report = work.isPostponed
            ? release(queue, taken, this.settings.lease)
            : this.settle(loop, work, work.exit ?? exit, options)
          return Effect.map(Standstill.finalizer(report), () => removals.forEach((remove) => remove()))
        })
        const { value }: { readonly value?: unknown } = JSON.parse(taken.element)
        return { id: taken.id, attempts: taken.attempt, element: value }
      })
    )
  }

  private loopOf(queue: Target, maxAttempts: number): Loop {
    const loops = this.loops.getOrInsertComputed(queue.node, () => new Map())
    if (loops.size > maxLoops) loops.clear()
    return loops.getOrInsertComputed(`${maxAttempts} ${queue.id}`, () => new Loop(queue, maxAttempts))
  }

  private next(claim: Claim, groups: ReadonlyArray<WorkerGroup>, wasEmpty: boolean): Effect.Effect<Lease, Error> {
    const wait: Effect.Effect<Lease, Error> = Effect.flatMap(
      this.inTurn(claim.queue.id, claim.wait),
      (taken) =>
        taken === null
          ? Effect.andThen(Effect.forEach(groups, (group) => group.awaitOpen), wait)
          : Effect.succeed(taken)
    )
    const next = wasEmpty ? wait : Effect.flatMap(claim.once, (taken) => taken === null ? wait : Effect.succeed(taken))
    return Effect.tapError(next, () => Durations.sleep(pauseMillis))
  }

  private inTurn<A, E>(name: string, wait: Effect.Effect<A, E>): Effect.Effect<A, E> {
    const join = Effect.sync(() => {
      const idle = this.idle.getOrInsertComputed(name, () => ({ count: 0, turn: Semaphore.makeUnsafe(1) }))
      idle.count++
      return idle
    })
    return Effect.acquireUseRelease(
      join,
      ({ turn }) => turn.withPermits(1)(wait),
      (idle) => Effect.sync(() => void (--idle.count === 0 && this.idle.delete(name)))
    )
  }

  /** Surrounds the work on the item that this fiber has just taken. */
  watch<A, E, R>(effect: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> {
    return withFiber((fiber) => this.works.get(fiber)?.run(effect) ?? effect)
  }

  private settle(
    loop: Loop,
    { formerCalls, item: taken, queue }: Work,
    exit: Exit.Exit<unknown, unknown>,
    { retryDelay }: TakeOptions
  ) {
    if (Exit.isFailure(exit) && Cause.hasInterruptsOnly(exit.cause)) return release(queue, taken)
    const { attempt, id, key, lease } = taken
    return Effect.gen({ self: this }, function*() {
      const fatal = Exit.isFailure(exit) ? fatalIn(exit.cause) : undefined
      const message = formerCalls !== undefined
        ? { outcome: "former calls" as const, cause: formerCalls.message, delay: 0 }
        : Exit.isFailure(exit)
        ? {
          outcome: "failure" as const,
          cause: textOf(fatal ?? exit.cause),
          // oxlint-disable-next-line house/use-fibers -- a store gets the durations as Effect has given them
          delay: fatal === undefined ? Duration.toMillis(yield* retryDelay(attempt)) : Infinity
        }
        : { outcome: "success" as const, cause: "", delay: 0 }
      yield* loop.settle({ key, lease, ...message }, this.settings.lease)
    }).pipe(Effect.catch((error) => {
      const text = `the queue ${queue.id} may not know the outcome of its item ${id}, and then repeats it`
      return Effect.sync(() => queue.node.env.tasks.warn(`queue ${queue.id}`, text, Cause.fail(error)))
    }))
  }
}
