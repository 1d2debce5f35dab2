/**
 * Verdicts, evidence and budgets of the checkers for levels below linearizability.
 *
 * Guarantee: `consistent` and `inconsistent` are exact. `unknown` gives the budget or the ambiguity that prevented an
 * answer.
 *
 * @since 0.1.0
 */

/**
 * Limits of a check. The checkers read no clock: to set a deadline, pass `isInterrupted`.
 *
 * @since 0.1.0
 * @category models
 */
export interface Budget {
  /** Maximum number of steps. Defaults to 50,000,000, which takes some seconds. */
  readonly steps?: number
  /** Maximum working memory in bytes. Defaults to 512 MiB. */
  readonly memory?: number
  /** Called every few thousand steps. If it returns true, the check ends as `unknown`. */
  readonly isInterrupted?: () => boolean
}

/**
 * Why the operation (or transaction) `from` comes before `to`.
 *
 * - `session`: both are in one session, in this order.
 * - `real-time`: `from` returned before `to` was called.
 * - `reads-from`: `to` read the value that `from` wrote.
 * - `read-before`: `from` read the value that `to` overwrote.
 * - `follows`: the session of `to` had read `from`.
 * - `versions`: the store reports this order.
 * - `overwritten`: `from` comes before `reader`, which still read `key` from `to`. So `to` is the later write.
 *
 * @since 0.1.0
 * @category models
 */
export type Edge =
  | { readonly because: "session" | "real-time"; readonly from: number; readonly to: number }
  | {
    readonly because: "reads-from" | "read-before" | "follows" | "versions"
    readonly from: number
    readonly to: number
    readonly key: string
  }
  | {
    readonly because: "overwritten"
    readonly from: number
    readonly to: number
    readonly key: string
    readonly reader: number
  }

/**
 * Patterns that a consistent history cannot contain.
 *
 * The first ten are the bad patterns of Bouajjani, Enea, Guerraoui and Hamza, On verifying causal consistency (POPL
 * 2017), and those that transactions add: reads of aborted or intermediate writes, and a transaction that does not read
 * its own writes.
 *
 * - `Stale`: the read misses a later write that a session guarantee makes visible to it.
 * - `CyclicVersions`: no order of the versions of a key satisfies the reads of a session.
 * - `CyclicOrder`: the operations have no total order.
 * - `NoOrder`: a search has tried all orders.
 * - `Diverged`, `Lost`: violations of eventual consistency.
 *
 * @since 0.1.0
 * @category models
 */
export type Pattern =
  | "ThinAirRead"
  | "AbortedRead"
  | "IntermediateRead"
  | "InternalRead"
  | "CyclicCO"
  | "WriteCOInitRead"
  | "WriteCORead"
  | "CyclicCF"
  | "WriteHBInitRead"
  | "CyclicHB"
  | "Stale"
  | "CyclicVersions"
  | "CyclicOrder"
  | "NoOrder"
  | "Diverged"
  | "Lost"

/**
 * Evidence of a violation. `operations` are the ids of the reads that cannot be explained, and of the writes that they
 * conflict with. `path` is the cycle, or the chain of reasons between these operations. It is empty if a single read is
 * enough evidence.
 *
 * @since 0.1.0
 * @category models
 */
export interface Violation {
  readonly pattern: Pattern
  readonly operations: ReadonlyArray<number>
  readonly path: ReadonlyArray<Edge>
}

/**
 * Why there is no answer.
 *
 * - `values`: a value that was read has several possible sources.
 * - `operation`: an operation is not a read, a write or a successful swap.
 * - `quiescence`: nothing was read after the last update.
 * - `empty`: the file has no entries.
 * - `order`: the order of the entries and their times give different verdicts.
 * - `steps`, `memory`, `interrupted`: a budget was exceeded.
 *
 * @since 0.1.0
 * @category models
 */
export type Reason = "values" | "operation" | "quiescence" | "empty" | "order" | "steps" | "memory" | "interrupted"

/**
 * The verdict with its evidence. Operations (or transactions) are named by their ids.
 *
 * @since 0.1.0
 * @category models
 */
export type Verdict =
  | {
    readonly verdict: "consistent"
    readonly operations: number
    readonly steps: number
    /**
     * One order that explains the history, at the levels that need one order of all operations: sequential consistency
     * and causal convergence.
     */
    readonly witness?: ReadonlyArray<number>
  }
  | {
    readonly verdict: "inconsistent"
    readonly operations: number
    readonly steps: number
    readonly violation: Violation
  }
  | {
    readonly verdict: "unknown"
    readonly operations: number
    readonly steps: number
    readonly reason: Reason
    /** The operation that prevented an answer, for `values` and `operation`. */
    readonly at?: number
  }
