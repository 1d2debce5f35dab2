/**
 * Names the fibers that send to actors from outside of any actor. A caller has the name of its span, or else a number.
 * A fiber takes over the name of one that has ended, so that calls in a row share a lane.
 */
import type { AnyFiber } from "../../../../actor/internal/fiber.js"
import { plain } from "../../../story/values.js"
import { currentProcess } from "../Process.js"

/** The most callers of one name that are told apart. */
const maxCallers = 1_000

export class Callers {
  /** The present holders of the numbers of each name. */
  private readonly holders = new Map<string, Array<AnyFiber>>()

  nameOf(fiber: AnyFiber | undefined): string {
    if (fiber === undefined) return "a callback"
    const span = fiber.cache.span
    const name = span?._tag === "Span" ? plain(span.name, 40) : undefined
    const number = this.numberOf(name ?? "", fiber)
    if (number === undefined) return "another caller"
    if (name === undefined) return `caller ${number}`
    return number === 1 ? name : `${name} ${number}`
  }

  private numberOf(name: string, fiber: AnyFiber): number | undefined {
    const holders = this.holders.get(name) ?? []
    this.holders.set(name, holders)
    if (this.holders.size > maxCallers) this.holders.delete(this.holders.keys().next().value!)
    const index = [holders.indexOf(fiber), holders.findIndex(hasEnded), holders.length].find((one) => one >= 0)!
    if (index >= maxCallers) return undefined
    holders[index] = fiber
    return index + 1
  }
}

const hasEnded = (fiber: AnyFiber): boolean =>
  fiber.pollUnsafe() !== undefined || fiber.getRef(currentProcess)?.state === "ended"
