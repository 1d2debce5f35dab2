/**
 * The fibers of a run, and what each of them waits for. They are numbered by first appearance, because Effect's own ids
 * count all fibers of the process.
 */
import type * as Fiber from "effect/Fiber"
import { actorOf } from "../../../actor/internal/actorFiber.js"
import { BUSY } from "../../../actor/internal/Status.js"
import { currentProcess } from "./Process.js"
import { blockersOf, obstacleOf } from "./scheduling.js"

type AnyFiber = Fiber.Fiber<unknown, unknown>

export class Roster {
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

  /** Returns the node of a fiber, its number, and its actor or span. */
  nameOf(fiber: AnyFiber): string {
    const node = fiber.getRef(currentProcess)?.name
    return [node, `#${this.numberOf(fiber)}`, actorOf(fiber)?.path ?? spanOf(fiber)].filter(Boolean).join(" ")
  }

  /**
   * Describes each waiting fiber and what it waits for. An actor that waits for messages is idle and does not count.
   */
  waiting(): ReadonlyArray<string> {
    const lines: Array<string> = []
    for (const fiber of this.numbers.keys()) {
      const actor = actorOf(fiber)
      if (fiber.pollUnsafe() !== undefined || (actor !== undefined && actor.status !== BUSY)) continue
      const process = fiber.getRef(currentProcess)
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
    if (fiber.getRef(currentProcess)?.isAsleep(fiber) === true) return "the end of a sleep"
    const ids = new Set(blockersOf(fiber))
    const others = [...this.numbers.keys()].filter((other) => ids.has(other.id)).map((other) => this.nameOf(other))
    return obstacleOf(fiber, others)
  }
}

const spanOf = (fiber: AnyFiber): string | undefined => {
  const span = fiber.cache.span
  return span?._tag === "Span" ? span.name : undefined
}
