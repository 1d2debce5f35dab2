/**
 * Chooses the next ready task and the length of its turn. In every choice 0 is the normal case: the task that has
 * waited longest, for as long as Effect itself would let it run.
 */
import type * as Fiber from "effect/Fiber"
import type { CellImpl } from "../../../actor/internal/CellImpl.js"
import type { References } from "../../../actor/internal/fiber.js"
import type { Ring } from "../../../actor/internal/Ring.js"
import type { Choice } from "../../../core/Choice.js"
import type { Process } from "./Process.js"
import type { Entry, Transcript } from "./Transcript.js"

/** A ready task: a fiber, the dispatcher of an actor system, or the next message of one actor. */
export interface Task {
  readonly run: () => void
  readonly fiber: Fiber.Fiber<unknown, unknown> | undefined
  readonly process: Process | undefined
  readonly actor?: CellImpl
  /** What an order with ranks has noted: the rank, and the turn at which it first saw the task. */
  rank?: number
  readySince?: number
}

export interface Order {
  /** Removes and returns the next task. */
  readonly next: (ready: Ring<Task>) => Task | undefined
  /** Returns the maximum number of Effect operations in the turn of the last task. */
  readonly quota: () => number
  /**
   * Returns that number for a fiber that continues on the stack of other code. With 0 it becomes a ready
   * task instead. Defaults to `quota`.
   */
  readonly nestedQuota?: (fiber: Fiber.Fiber<unknown, unknown>) => number
  /** Only for a systematic search. */
  readonly search?: Search
  /** Only for the members of the strategy `mixed` that rank their tasks. */
  readonly steering?: Steering
}

/** The further functions of an order that holds tasks back on purpose. */
export interface Steering {
  readonly name: string
  /** Whether it decides the next turn. Each message of an actor then is a task of its own. */
  readonly isActive: boolean
  /** The turns that `random` may not have needed. They do not count towards `maxTurns`. */
  readonly extraTurns: number
  /** Called when the program creates an actor system. */
  readonly onActorSystem: () => void
  /** Called when no task is ready, before the next timers fire. */
  readonly onIdle: () => void
}

/** The further functions of an order that chooses among deliveries. */
export interface Search {
  /** Whether a message has waited for a timer. The search cannot vary its order. */
  hasSlowLink: boolean
  /** Called before the run. */
  readonly attach: (stage: Stage) => void
  /** Called between two turns. Returns whether the run should be abandoned. */
  readonly isBlocked: (ready: Ring<Task>) => boolean
  /** Takes a message of the network that is due, or the end of a sync. */
  readonly transmit: (link: string, text: string, deliver: () => void) => void
  /** Runs a fiber that continues on the stack of other code. With a quota of 0 it becomes a ready task. */
  readonly nest: <A>(fiber: Fiber.Fiber<unknown, unknown>, run: (quota: number) => A) => A
  /** Called for each task that becomes ready. Returns whether the search keeps it for later. */
  readonly hold: (task: Task) => boolean
  /** Called before each operation of a fiber. Returns whether the search delays the rest of its turn. */
  readonly mustYield: (fiber: Fiber.Fiber<unknown, unknown>) => boolean
}

/** The functions of the simulation that a search uses. */
export interface Stage {
  readonly transcript: Transcript
  readonly ready: Ring<Task>
  /** Adds a task. It belongs to the process of a fiber with these references, or to the test. */
  readonly soon: (run: () => void, references: References | undefined) => void
  /** Makes the running fiber yield at its next operation. */
  readonly endTurn: () => void
  /** Whether a fiber runs that ignores `endTurn`, because it has another scheduler or never yields. */
  readonly isFiberForeign: () => boolean
  /** Adds an entry to the trace, and returns its index. `who` defaults to the running fiber. */
  readonly record: (who: string | undefined, what: Entry["what"], text: () => string, sent?: number) => number
}

export const defaultStrategy = "mixed"

/** The number of operations after which Effect makes a fiber yield. */
export const stock = 2_048

export const operations = (cut: number): number => cut === 0 ? stock : cut + 1

/** The next task is one of this number of tasks that have waited longest. */
export const window = 64

/** Each run draws one of these as the limit for the operations of a shortened turn. */
const paces = [0, 4, 8, 16, 64]

/** Chooses any ready task, and sometimes ends its turn between two operations. */
export const random = (choice: Choice): Required<Pick<Order, "next" | "quota" | "nestedQuota">> => {
  const [order, preemption] = [choice.fork("order"), choice.fork("preemption")]
  const pace = paces[preemption.below(paces.length, "pace")]!
  const quota = () => operations(preemption.below(1 + pace, "preempt"))
  return {
    next: (ready) => {
      let i = ready.length > 1 ? order.below(Math.min(ready.length, window), "ready") : 0
      return i === 0 ? ready.shift() : ready.take(() => i-- === 0)
    },
    quota,
    nestedQuota: () => order.below(2, "defer") === 1 ? 0 : quota()
  }
}

/**
 * Returns the normal schedule with one shortened turn. `turn` counts from 0, and `operations` is its length (2 to 65).
 * Most races need no more.
 */
export const oneCut = (turn: number, operations: number): Choice => {
  let turns = 0
  const choice: Choice = {
    below: (n, label) => label === "pace" ? n - 1 : label === "preempt" && turns++ === turn ? operations - 1 : 0,
    fork: () => choice
  }
  return choice
}

export const ranks = 1_024
const pctPace = 32

/**
 * Assumed lengths of a program in turns. The real length is not known when the turns with a change of priority are
 * drawn.
 */
const lengths = [16, 128, 1_024]

/**
 * After this number of consecutive turns while others wait, a fiber counts as spinning: it waits for another one
 * without yielding.
 */
const spinning = 100

/**
 * Probabilistic concurrency testing (Burckhardt, Kothari, Musuvathi, Nagarakatte, "A randomized scheduler with
 * probabilistic guarantees of finding bugs", 2010). The fiber with the highest random priority always runs. At `depth -
 * 1` turns the running fiber is interrupted and gets the lowest priority. With n fibers and k turns, this finds a bug
 * of the given depth with a probability of at least 1 / (n k^(depth - 1)).
 */
export const pct = (choice: Choice, depth: number): Order => {
  const [priorities, points] = [choice.fork("priorities"), choice.fork("points")]
  const turns = lengths[points.below(lengths.length, "length")]!
  const changes = new Set(Array.from({ length: depth - 1 }, () => points.below(turns, "turn")))
  const rankOf = new WeakMap<object, number>()
  let turn = 0
  let last: object | undefined
  let streak = 0
  const rank = (owner: object): number => {
    let drawn = rankOf.get(owner)
    if (drawn === undefined) rankOf.set(owner, drawn = priorities.below(ranks, "rank"))
    return drawn
  }
  return {
    next: (ready) => {
      let least = Number.POSITIVE_INFINITY
      let chosen: Task | undefined
      ready.take((task) => {
        const own = rank(task.fiber ?? task.run)
        if (own < least) [least, chosen] = [own, task]
        return false
      })
      if (chosen === undefined) return undefined
      const owner = chosen.fiber ?? chosen.run
      streak = owner === last ? streak + 1 : 0
      last = owner
      if (changes.has(++turn) || (streak > spinning && ready.length > 1)) rankOf.set(owner, ranks + turn)
      return ready.take((task) => task === chosen)
    },
    quota: () => changes.has(turn) ? operations(points.below(1 + pctPace, "preempt")) : stock,
    nestedQuota: () => 0 // only the priorities decide
  }
}

/** The number of seeds of a check. */
export const defaultSeeds = 100
