/**
 * The fibers of a run, and what each of them waits for. They are numbered by first appearance, because Effect's own ids
 * count all fibers of the process.
 */
import type * as Fiber from "effect/Fiber"
import * as FiberId from "effect/FiberId"
import { actorOf } from "../../../actor/internal/actorFiber.js"
import { BUSY } from "../../../actor/internal/Status.js"
import { currentProcess } from "./Process.js"
import { release } from "./roots.js"

type AnyFiber = Fiber.RuntimeFiber<unknown, unknown>

/** The parts of Effect's fiber class that this file uses in addition to the public interface. */
interface Suspended extends AnyFiber {
  readonly _asyncBlockingOn: FiberId.FiberId | null
}

export class Fibers {
  private readonly numbers = new Map<AnyFiber, number>()
  private seen = 0

  /** Returns the number of a fiber. The main fiber of the program has number 1. */
  numberOf(fiber: AnyFiber): number {
    let number = this.numbers.get(fiber)
    if (number === undefined) this.numbers.set(fiber, number = ++this.seen)
    return number
  }

  /** Removes a fiber that has ended. */
  forget(fiber: AnyFiber): void {
    this.numbers.delete(fiber)
  }

  /** Called at the end of the run. Fibers that still wait will never continue. */
  releaseAll(): void {
    for (const fiber of this.numbers.keys()) release(fiber)
  }

  /** Returns the node of a fiber, its number, and its actor or span. */
  nameOf(fiber: AnyFiber): string {
    const node = fiber.getFiberRef(currentProcess)?.name
    return [node, `#${this.numberOf(fiber)}`, actorOf(fiber)?.path ?? spanOf(fiber)].filter(Boolean).join(" ")
  }

  /**
   * Describes each waiting fiber and what it waits for. An actor that waits for messages is idle and does not count.
   */
  waiting(): ReadonlyArray<string> {
    const lines: Array<string> = []
    for (const fiber of this.numbers.keys()) {
      const actor = actorOf(fiber)
      if (fiber.unsafePoll() !== null || (actor !== undefined && actor.status !== BUSY)) continue
      const process = fiber.getFiberRef(currentProcess)
      if (process?.state === "ended") continue
      lines.push(process?.state === "paused" ? `${this.nameOf(fiber)} is paused with its node` : this.describe(fiber))
    }
    return lines
  }

  /** Describes a fiber and what it waits for. */
  describe(fiber: AnyFiber): string {
    const asked = actorOf(fiber)?.asking?.target
    const reason = asked === undefined ? this.reasonOf(fiber) : `the answer of ${asked.address.path}`
    return `${this.nameOf(fiber)} waits for ${reason}`
  }

  private reasonOf(fiber: AnyFiber): string {
    if (fiber.getFiberRef(currentProcess)?.isAsleep(fiber) === true) return "the end of a sleep"
    const { _asyncBlockingOn: blockingOn } = fiber as Suspended // every fiber of effect 3.22 has it
    const ids = new Set(FiberId.ids(blockingOn ?? FiberId.none))
    ids.delete(fiber.id().id) // a fiber that takes from a queue creates the Deferred for which it waits
    const others = [...this.numbers.keys()].filter((other) => ids.has(other.id().id)).map((other) => this.nameOf(other))
    return others.length === 0
      ? "something that no fiber provides, such as a value of a queue, a permit, a Deferred or a callback"
      : `${others.join(", ")}, either its end or a Deferred that it created`
  }
}

const spanOf = (fiber: AnyFiber): string | undefined => {
  const span = fiber.currentSpan
  return span?._tag === "Span" ? span.name : undefined
}
