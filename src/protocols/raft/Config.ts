/**
 * The settings of a Raft cluster. All nodes should have the same settings.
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
   * The election timeout T. Timeouts are drawn from [T, 2T]. A leader that was not heard for T may be replaced.
   * Defaults to 300.
   */
  readonly electionTimeout: Millis
  /**
   * The interval between heartbeats. It must be at most T / 3, or an election may interrupt a healthy leader. Defaults
   * to 60.
   */
  readonly heartbeatInterval: Millis
  /**
   * Maximum number of entries that a leader has not committed and applied. Beyond it the leader answers `Overloaded`.
   * Its no-op does not count. Defaults to 8,192.
   */
  readonly maxUncommitted: number
  /**
   * The declared maximum by which one node's clock runs faster than another's, as a fraction of T in [0, 1). With it, a
   * leader answers reads under a lease, without a round of messages (thesis 6.4.1). If a clock drifts by more than
   * this, reads may be stale. The default is `undefined`: no leases.
   */
  readonly clockDrift: number | undefined
  /**
   * Whether nodes run behind `admitting` and acknowledge nothing until they are admitted. A change that needs their
   * acknowledgements first adds them as learners. Defaults to false.
   */
  readonly isAdmitting: boolean
  /** The rules that safety depends on. Only tests that plant a bug replace one. */
  readonly rules: Rules
}

/**
 * Fills a configuration with the defaults. Throws a `RangeError` that names the option if a value is invalid.
 *
 * @example
 * ```ts
 * import { RaftProtocol, Replication } from "synod"
 *
 * const counter = Replication.JsonImage.inJson({
 *   initial: 0,
 *   apply: (total: number, by: number) => [total + by, total + by],
 *   restore: (total: number) => total
 * })
 * // nodes on several continents: a longer timeout prevents elections because of slow messages
 * const config = RaftProtocol.Config.make({ machine: counter, electionTimeout: 2_000, heartbeatInterval: 400 })
 * const protocol = RaftProtocol.Raft.protocol(config)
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
    electionTimeout: 300,
    heartbeatInterval: 60,
    maxUncommitted: 8_192,
    clockDrift: undefined,
    isAdmitting: false,
    rules: published,
    ...options
  }
  const { electionTimeout, heartbeatInterval, maxUncommitted } = config
  Limits.check("raft", config, { electionTimeout, heartbeatInterval, maxUncommitted })
  if (config.heartbeatInterval * 3 > config.electionTimeout) {
    throw new RangeError(
      `raft: heartbeatInterval (${config.heartbeatInterval}) must be at most a third of electionTimeout (${config.electionTimeout})`
    )
  }
  if (config.clockDrift !== undefined && !(config.clockDrift >= 0 && config.clockDrift < 1)) {
    throw new RangeError(`raft: clockDrift must be at least 0 and less than 1, got ${config.clockDrift}`)
  }
  return config
}
