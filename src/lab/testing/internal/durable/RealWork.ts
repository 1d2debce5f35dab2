/**
 * Knows which fibers of a node wait for a promise, a real timer or a request to the system. Such a wait ends by itself,
 * unlike one for the clock or for a Deferred of the test. A fiber waits for the last resource that it has created,
 * and then for the last one that the callback of that creates.
 */
import * as Cause from "effect/Cause"
import * as Context from "effect/Context"
import * as Fiber from "effect/Fiber"
import * as Option from "effect/Option"
import { createHook } from "node:async_hooks"
import type { AnyFiber } from "../../../../actor/internal/fiber.js"
import { CurrentOrigin } from "../../../../durable/actors/internal/step/Origin.js"

/** The types of resources that call back once. */
export const once = /^(PROMISE|Timeout|Immediate|PROCESSWRAP)$|REQ/

export const serviceOf = <I, S>(fiber: AnyFiber, tag: Context.Key<I, S>): S | undefined =>
  Option.getOrUndefined(Context.getOption(fiber.context, tag))

/** A fiber that outlives its step or its job may run forever. The engine of workflows has an ended origin that belongs to neither. */
const counts = (fiber: AnyFiber): boolean => {
  const origin = serviceOf(fiber, CurrentOrigin)
  const isLeftOver = origin?.isEnded === true && (origin.isOfStep || origin.job !== undefined)
  return fiber.pollUnsafe() === undefined && !isLeftOver
}

export class RealWork {
  /** The number of resources so far. */
  count = 0
  private readonly last = new WeakMap<AnyFiber, number>()
  private readonly observed = new WeakSet<AnyFiber>()
  private readonly waiting = new Map<number, AnyFiber>()
  /** A child process calls back when its pipes have closed, which may be after its exit. */
  private readonly pipes = new Map<number, AnyFiber>()
  /** The fiber that has waited for the running callback, unless it has continued. */
  private heir: AnyFiber | undefined = undefined

  /** `isWatched` gets a fiber, and the type of its resource. `onCrash` gets the defect of one that has outlived its step. */
  constructor(
    private readonly isWatched: (fiber: AnyFiber, type: string) => boolean,
    private readonly onCrash: (cause: Cause.Cause<unknown>) => void
  ) {}

  readonly hook = createHook({
    init: (id, type, _trigger, resource) => {
      const fiber = Fiber.getCurrent() ?? this.heir
      if (fiber === undefined || !this.isWatched(fiber, type)) return
      this.observe(fiber)
      if (!counts(fiber)) return
      if (type === "PIPEWRAP") this.pipes.set(id, fiber)
      // `Effect.never` has an interval
      if (!once.test(type) || ("_repeat" in resource && resource._repeat !== null)) return
      this.count++
      this.forget(fiber)
      this.last.set(fiber, id)
      this.waiting.set(id, fiber)
    },
    before: (id) => {
      this.heir = this.waiting.get(id) ?? this.pipes.get(id)
      if (this.heir !== undefined) this.count++
      this.waiting.delete(id)
    },
    after: () => this.heir = undefined,
    promiseResolve: (id) => void this.waiting.delete(id)
  })

  /** Call it when a fiber waits for something else. */
  forget(fiber = Fiber.getCurrent()): void {
    if (Fiber.getCurrent() === this.heir) this.heir = undefined
    if (fiber === undefined) return
    this.waiting.delete(this.last.get(fiber) ?? -1)
    this.observe(fiber)
  }

  private observe(fiber: AnyFiber): void {
    const origin = serviceOf(fiber, CurrentOrigin)
    if (origin === undefined || this.observed.has(fiber)) return
    this.observed.add(fiber)
    fiber.addObserver((exit) => {
      if (origin.isEnded && exit._tag === "Failure" && Cause.hasDies(exit.cause)) this.onCrash(exit.cause)
    })
  }

  get isPending(): boolean {
    for (const [id, fiber] of this.waiting) if (!counts(fiber)) this.waiting.delete(id)
    return this.waiting.size > 0
  }
}
