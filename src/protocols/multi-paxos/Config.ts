/**
 * The settings of a Multi-Paxos cluster. All nodes should have the same settings.
 *
 * @since 0.1.0
 */
import type { Millis } from "../../core/Protocol.js"
import * as Limits from "../replication/Limits.js"
import type { StateMachine } from "../replication/Types.js"
import type { Rules } from "./Rules.js"
import { published } from "./Rules.js"

/**
 * @since 0.1.0
 * @category models
 */
export interface Config<S, C, R> extends Limits.Limits<C> {
  readonly machine: StateMachine<S, C, R>
  /**
   * The time between two beats of the election, which also repeat lost messages. It should be longer than a round trip.
   * Defaults to 50.
   */
  readonly beatInterval: Millis
  /** The number of beats without an answer after which a node counts as lost. Defaults to 4. */
  readonly patience: number
  /**
   * The number of beats for which a node waits for a part of an earlier configuration's log, if that is above `patience`.
   *
   * @internal
   */
  readonly sourcePatience?: number
  /**
   * The sizes of the quorums that elect and that decide. Their sum must exceed the number of nodes. Defaults to
   * majorities.
   */
  readonly quorums: { readonly elect: number; readonly commit: number } | undefined
  /**
   * Maximum number of entries that a leader has not decided and applied. Beyond it the leader answers `Overloaded`. Its
   * seal does not count. Defaults to 8,192.
   */
  readonly maxUndecided: number
  /**
   * Whether nodes run behind `admitting` and promise nothing until they are admitted. A change that needs their
   * promises first adds them as learners. Defaults to false.
   */
  readonly isAdmitting: boolean
  /**
   * Whether each round belongs to one node, so that it can serve as a term with one leader. Safety does not depend on
   * it. Defaults to false.
   *
   * @since 0.3.0
   */
  readonly hasOwnRounds?: boolean
  /** The rules that safety depends on. Only tests that plant a bug replace one. */
  readonly rules: Rules
}

/**
 * Fills a configuration with the defaults. Throws a `RangeError` that names the option if a value is invalid.
 *
 * @example
 * ```ts
 * import { MultiPaxosProtocol, Replication } from "synod"
 *
 * const counter = Replication.JsonImage.inJson({
 *   initial: 0,
 *   apply: (total: number, by: number) => [total + by, total + by],
 *   restore: (total: number) => total
 * })
 * const config = MultiPaxosProtocol.Config.make({ machine: counter, snapshotEvery: 1_000 })
 * const protocol = MultiPaxosProtocol.MultiPaxos.protocol(config)
 * ```
 *
 * @since 0.1.0
 * @category constructors
 */
export const make = <S, C, R>(
  options: Partial<Config<S, C, R>> & { readonly machine: StateMachine<S, C, R> }
): Config<S, C, R> => {
  const config: Config<S, C, R> = {
    ...Limits.defaults,
    beatInterval: 50,
    patience: 4,
    quorums: undefined,
    maxUndecided: 8_192,
    isAdmitting: false,
    rules: published,
    ...options
  }
  const { beatInterval, maxUndecided, patience } = config
  Limits.check("multi-paxos", config, { beatInterval, patience, maxUndecided })
  return config
}
