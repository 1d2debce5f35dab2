/**
 * Tells a second wait for a signal from one in a concurrent branch. It is a second one if its fiber, or one that has forked it, has
 * gone on after the first wait in its own code or in one of its branches.
 */
import * as Context from "effect/Context"
import * as Fiber from "effect/Fiber"
import type { AnyFiber } from "../../../../actor/internal/fiber.js"
import { replaceService } from "../../../../fibers/Surroundings.js"

/** A fiber of a body. Its times are numbers of receipts. */
interface Branch {
  readonly parent: Branch | undefined
  /** When its parent had last run before it began, and when it has last run itself. */
  readonly forkedAt: number
  ranAt: number
  /** By the keys of signals, when it or a branch inside it has last got each. */
  received?: Map<string, number>
}

/** Effect does not tell who has forked a fiber, but gives it the context of that one. */
const CurrentBranch = Context.Reference<Branch | undefined>("synod/ActorWorkflows/Branch", {
  defaultValue: () => undefined
})

export class Receipts<Receiver> {
  private readonly receivers: Array<Receiver> = []
  private readonly branches = new WeakMap<AnyFiber, Branch>()
  private last: AnyFiber | undefined = undefined

  onOperation(fiber: AnyFiber): void {
    if (fiber === this.last) return
    this.last = fiber
    this.branchOf(fiber).ranAt = this.receivers.length
  }

  /** Notes that the running fiber has got a signal. */
  add(key: string, receiver: Receiver): void {
    const time = this.receivers.push(receiver)
    this.last = undefined
    for (let one: Branch | undefined = this.branchOf(); one !== undefined; one = one.parent) {
      one.received = (one.received ?? new Map()).set(key, time)
    }
  }

  /** Returns who has got a signal before the running fiber, and not beside it. */
  before(key: string): Receiver | undefined {
    let until = this.receivers.length
    for (let one: Branch | undefined = this.branchOf(); one !== undefined; one = one.parent) {
      const time = one.received?.get(key) ?? Infinity
      if (time <= until) return this.receivers[time - 1]
      until = one.forkedAt
    }
    return undefined
  }

  private branchOf(fiber: AnyFiber = Fiber.getCurrent()!): Branch { // a fiber waits
    return this.branches.getOrInsertComputed(fiber, () => {
      const parent = fiber.getRef(CurrentBranch)
      const branch = { parent, forkedAt: parent?.ranAt ?? 0, ranAt: 0 }
      replaceService(fiber, CurrentBranch, branch)
      return branch
    })
  }
}
