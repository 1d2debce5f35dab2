/** The workers of one node: they wait for items, renew their leases, and report how each attempt has ended. */
import * as Cause from "effect/Cause"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Option from "effect/Option"
import * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import { withFiber } from "../../../actor/internal/fiber.js"
import * as Fibers from "../../../edition/Fibers.js"
import type { QueueStore, TakeOptions } from "../../../edition/stores.js"
import * as Durations from "../../../time/Durations.js"
import * as Standstill from "../../../time/Standstill.js"
import { type Target, targetOf } from "../calls/calls.js"
import { EventsLost, textOf } from "../errors.js"
import { events } from "../events/subscriptions.js"
import type { Node } from "../node.js"
import { RunningWork } from "../runtime/Shutdown.js"
import { cached } from "../schemas/manifests.js"
import { listenHere } from "../workflows/neighbours.js"
import { persistently } from "../workflows/retries.js"
import { ask } from "./calls.js"
import { type Lease, Queue, Settle, Take } from "./declaration.js"
import type { Settings } from "./settings.js"
import { Work } from "./Work.js"

/** How long a worker that stops waits for its queue. The end of its lease frees the item otherwise. */
const releaseMillis = 5_000

/** Effect's worker takes again at once after a failure. */
const pauseMillis = 1_000

/** Repeats a call for as long as the node runs. */
const patiently = <A, E>({ node }: Target, call: Effect.Effect<A, E>) =>
  persistently(call, { isOver: () => node.caller.problem !== undefined })

const release = (queue: Target, { key, lease }: Lease, delay = 0): Effect.Effect<void> =>
  Effect.ignore(
    ask(queue, new Settle({ key, lease, outcome: "interruption", cause: "", delay }), { timeout: releaseMillis })
  )

/** Waits for an event after this one, and returns its number. */
const nextEvent = (queue: Target, after: number): Effect.Effect<number, Error> =>
  patiently(
    queue,
    Stream.runHead(events(queue, after, true)).pipe(
      Effect.map((found) => Option.getOrThrow(found).number), // the stream has no end
      Effect.catchAll((error) => error instanceof EventsLost ? Effect.succeed(error.last) : Effect.fail(error))
    )
  )

/** One worker's wait for an item. Its calls outlast its interruption, so that it can give back what they take. */
class Claim {
  private last: Effect.Effect<Lease | null, Error> = Effect.succeed(null)
  private event = 0

  constructor(private readonly queue: Target, private readonly request: Take) {}

  readonly once: Effect.Effect<Lease | null, Error> = Effect.suspend(() => {
    const call = Effect.map(ask(this.queue, this.request), ({ event, taken }) => {
      this.event = Math.max(this.event, event)
      return taken
    })
    const begin = Effect.map(Effect.forkDaemon(Effect.exit(call)), (fiber) => {
      return this.last = Effect.flatten(Effect.flatten(Fibers.exitOf(fiber)))
    })
    const { shutdown } = this.queue.node.env
    return patiently(this.queue, Effect.zipRight(shutdown.awaitOpen, Effect.flatten(Effect.uninterruptible(begin))))
  })

  readonly wait: Effect.Effect<Lease, Error> = Effect.suspend(() => {
    const here = listenHere(this.queue)
    const poll = () => Effect.map(nextEvent(this.queue, this.event), (event) => void (this.event = event))
    return this.once.pipe(
      Effect.tap((taken) => taken === null ? here?.change ?? poll() : Effect.void),
      Effect.ensuring(Effect.sync(() => here?.stop())),
      Effect.flatMap((taken) => taken === null ? this.wait : Effect.succeed(taken))
    )
  })

  readonly withdraw: Effect.Effect<void> = Effect.sync(() =>
    void this.queue.node.env.tasks.run(
      Effect.ignore(Effect.flatMap(this.last, (taken) => taken === null ? Effect.void : release(this.queue, taken)))
    )
  )
}

export class Workers {
  /** By the name of a queue. Only one of its idle workers follows it, so a new item does not make all of them call. */
  private readonly idle = new Map<
    string,
    { count: number; readonly turn: ReturnType<typeof Effect.unsafeMakeSemaphore> }
  >()

  /** The latest of each worker's fiber. */
  private readonly works = new WeakMap<object, Work>()

  /** By the Scope in which workers run, such as that of their layer, and by the name of their queue. */
  private readonly byScope = new WeakMap<object, Map<string, RunningWork>>()

  /** By the fiber of a worker. */
  private readonly byFiber = new WeakMap<object, RunningWork>()

  constructor(private readonly settings: Settings) {}

  /**
   * The Scope of a worker waits for its running items. That finalizer is added after the fork, so it runs before the worker is
   * interrupted. Each queue needs its own, because the worker of another one may be forked later.
   */
  enter({ env: { shutdown } }: Node, name: string): Effect.Effect<void> {
    return withFiber((fiber) => {
      const scope = Option.getOrUndefined(Context.getOption(Fibers.contextOf(fiber), Scope.Scope))
      if (scope === undefined) return Effect.void
      const queues = this.byScope.get(scope) ?? new Map<string, RunningWork>()
      const known = queues.get(name)
      const running = known ?? new RunningWork()
      this.byScope.set(scope, queues.set(name, running))
      this.byFiber.set(fiber, running)
      const close = Effect.suspend(() => running.all.size === 0 ? Effect.void : shutdown.close(running))
      return known === undefined ? Scope.addFinalizer(scope, close) : Effect.void
    })
  }

  take(node: Node, options: TakeOptions): ReturnType<QueueStore["take"]> {
    const { maxAttempts, name } = options
    const queue = targetOf(node, Queue, name)
    const claim = new Claim(queue, new Take({ maxAttempts }))
    const next = claim.once.pipe(
      Effect.flatMap((taken) => taken === null ? this.inTurn(name, claim.wait) : Effect.succeed(taken)),
      Effect.tapError(() => Durations.sleep(pauseMillis))
    )
    return Effect.uninterruptibleMask((restore) =>
      Effect.gen(this, function*() {
        const taken = yield* Effect.onInterrupt(restore(next), () => claim.withdraw)
        const work = new Work(queue, taken)
        // it ends with the worker, whose Scope Effect 3 leaves open after an interruption at this point
        const renewal = yield* Effect.fork(Effect.interruptible(work.renewEvery(this.settings.lease / 3)))
        const fiber = yield* withFiber(Effect.succeed)
        const remove = this.byFiber.get(fiber)?.add({ cutOff: () => node.env.shutdown.noteInterrupted("queue item") })
        this.works.set(fiber, work)
        yield* Effect.addFinalizer((exit) => {
          Fibers.interrupt(renewal)
          const report = work.isPostponed
            ? release(queue, taken, this.settings.lease)
            : this.settle(queue, taken, exit, options)
          return Effect.map(Standstill.finalizer(report), () => remove?.())
        })
        const { value }: { readonly value?: unknown } = JSON.parse(taken.element)
        return { id: taken.id, attempt: taken.attempt, element: value }
      })
    )
  }

  private inTurn<A, E>(name: string, wait: Effect.Effect<A, E>): Effect.Effect<A, E> {
    const join = Effect.sync(() => {
      const idle = cached(this.idle, name, () => ({ count: 0, turn: Effect.unsafeMakeSemaphore(1) }))
      idle.count++
      return idle
    })
    return Effect.acquireUseRelease(
      join,
      ({ turn }) => turn.withPermits(1)(wait),
      (idle) => Effect.sync(() => void (--idle.count === 0 && this.idle.delete(name)))
    )
  }

  watch<A, E, R>(effect: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> {
    return withFiber((fiber) => this.works.get(fiber)?.watch(effect) ?? effect)
  }

  private settle(queue: Target, taken: Lease, exit: Exit.Exit<unknown, unknown>, { fatalIn, retryDelay }: TakeOptions) {
    if (Exit.isFailure(exit) && Cause.isInterruptedOnly(exit.cause)) return release(queue, taken)
    const { attempt, id, key, lease } = taken
    return Effect.gen(this, function*() {
      const fatal = Exit.isFailure(exit) ? fatalIn?.(exit.cause) : undefined
      const message = Exit.isFailure(exit)
        ? {
          outcome: "failure" as const,
          cause: textOf(fatal ?? exit.cause),
          delay: fatal === undefined ? yield* retryDelay(attempt) : Infinity
        }
        : { outcome: "success" as const, cause: "", delay: 0 }
      yield* ask(queue, new Settle({ key, lease, ...message }), { timeout: this.settings.lease })
    }).pipe(Effect.catchAll((error) => {
      const text = `the queue ${queue.id} may not know the outcome of its item ${id}, and then repeats it`
      return Effect.sync(() => queue.node.env.tasks.warn(`queue ${queue.id}`, text, Cause.fail(error)))
    }))
  }
}
