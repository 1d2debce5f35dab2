/**
 * A naive lock as guarded actions, with a rule for each of its omissions. `asWritten` has none of the rules, and
 * `corrected` has all.
 *
 * Two fibers of one node and one fiber of another use it. Its calls are atomic, and a waiting caller does not
 * prevent others from releasing the lock.
 *
 * @since 0.2.0
 */
import type { ActionModel } from "../../../model/ActionModel.js"
import { each } from "../../../model/Fairness.js"
import { makeActions } from "../../internal/models.js"
import * as Lock from "../../packs/Lock.js"

/**
 * The rules that the naive algorithm lacks.
 *
 * @since 0.2.0
 * @category models
 */
export interface Rules {
  /** The owner must leave as often as it entered. Without this rule, the first release frees the lock. */
  readonly count: boolean
  /** The owner is a fiber. Without this rule, it is a node. */
  readonly fibers: boolean
  /** A timeout removes the waiter from the queue. Without this rule, it stays there, and gets the lock later. */
  readonly leavesQueue: boolean
}

/**
 * The rules of the naive algorithm.
 *
 * @since 0.2.0
 * @category constants
 */
export const asWritten: Rules = { count: false, fibers: false, leavesQueue: false }

/**
 * The rules of the corrected algorithm.
 *
 * @since 0.2.0
 * @category constants
 */
export const corrected: Rules = { count: true, fibers: true, leavesQueue: true }

/** `depth` is the number of entries without a release. */
interface Fiber {
  readonly at: "out" | "waits" | "in" | "gave up" | "over"
  readonly depth: number
  readonly entries: number
}

/**
 * `queue` has the waiting fibers, as the lock sees them. `holds` is 1 while the lock is held, or the number of entries
 * if these are counted.
 *
 * @since 0.2.0
 * @category models
 */
export type Variables = {
  readonly lock: { readonly owner: string | undefined; readonly holds: number; readonly queue: ReadonlyArray<string> }
  readonly [fiber: `fiber.${string}`]: Fiber
}

const fibers = ["fiber.a1", "fiber.a2", "fiber.b1"] as const

/**
 * Builds the lock with these rules. A fiber enters once more while it is inside.
 *
 * @since 0.2.0
 * @category constructors
 */
export const lock = (rules: Rules): ActionModel<Variables> => {
  const ownerOf = (fiber: string): string => rules.fibers ? fiber : fiber.slice(0, -1)
  const reads = ["lock", ...fibers] as const
  const put = (v: Variables, fiber: typeof fibers[number], self: Fiber, lock = v.lock): Variables => {
    const next: Variables = { ...v, lock }
    return { ...next, [fiber]: self }
  }
  const actions = fibers.flatMap((fiber) => {
    const action = (name: string, step: (v: Variables, self: Fiber) => Variables | undefined) => ({
      name: `${name}(${fiber})`,
      reads,
      step: (v: Variables): ReadonlyArray<Variables> => {
        const after = step(v, v[fiber]!)
        return after === undefined ? [] : [after]
      }
    })
    const own = ownerOf(fiber)
    return [
      action("acquire", (v, { at, depth, entries }) => {
        const { lock } = v
        if ((at !== "out" && at !== "in") || entries === 2) return undefined
        const inside: Fiber = { at: "in", depth: depth + 1, entries: entries + 1 }
        if (lock.owner === undefined) return put(v, fiber, inside, { ...lock, owner: own, holds: 1 })
        if (lock.owner === own) return put(v, fiber, inside, { ...lock, holds: rules.count ? lock.holds + 1 : 1 })
        if (at === "in") return undefined // it has lost the lock without noticing
        const queue = lock.queue.includes(own) ? lock.queue : [...lock.queue, own]
        return put(v, fiber, { at: "waits", depth, entries: 2 }, { ...lock, queue })
      }),
      action(
        "see that it is the owner",
        (v, self) =>
          self.at === "waits" && v.lock.owner === own ? put(v, fiber, { ...self, at: "in", depth: 1 }) : undefined
      ),
      action("time out", (v, self) => {
        const { lock } = v
        if (self.at !== "waits" || lock.owner === own) return undefined
        const queue = rules.leavesQueue ? lock.queue.filter((one) => one !== own) : lock.queue
        return put(v, fiber, { ...self, at: "gave up" }, { ...lock, queue })
      }),
      action("release", (v, self) => {
        const { lock } = v
        if (self.at !== "in") return undefined
        const left: Fiber = { ...self, at: self.depth > 1 ? "in" : "over", depth: self.depth - 1 }
        if (lock.owner !== own) return put(v, fiber, left) // NotOwner
        if (lock.holds > 1) return put(v, fiber, left, { ...lock, holds: lock.holds - 1 })
        const [next, ...queue] = lock.queue
        return put(v, fiber, left, { owner: next, holds: next === undefined ? 0 : 1, queue })
      })
    ]
  })
  const at = (v: Variables, fiber: string): Fiber => v[fiber as `fiber.${string}`]! // the claims use these names
  const isFair = (name: string): boolean => !name.startsWith("acquire") && !name.startsWith("time out")
  const free: Fiber = { at: "out", depth: 0, entries: 0 }
  return makeActions<Variables>({
    name: "the naive lock",
    initial: [{
      lock: { owner: undefined, holds: 0, queue: [] },
      ...Object.fromEntries(fibers.map((fiber) => [fiber, free]))
    }],
    actions,
    fairness: each("weak", actions.map(({ name }) => name).filter(isFair)),
    properties: Lock.claims<Variables>({
      clients: fibers,
      isWaiting: (v, fiber) => at(v, fiber).at === "waits",
      isHolding: (v, fiber) => at(v, fiber).at === "in"
    })
  })
}
