/**
 * A log that several processes share. A database or a coordination service stores it, which is called its engine.
 * `LogConsensus` runs replicated state machines on it.
 *
 * Guarantee: all readers see the same entries in the same order. A confirmed entry is never lost, unless the engine
 * loses it.
 *
 * Laws, which `test/services/consensus/shared-log/laws.ts` checks for every engine:
 * 1. Order. The entries of one `append` are written together or not at all, in their order. Positions are positive safe
 * integers that increase, and may have gaps.
 * 2. Prefix. When a reader has seen the log up to a position, no entry appears at or below it any more.
 * 3. Recency. `head` is at least the position of every append that was answered, and of every entry that was read,
 * before `head` was called.
 * 4. Honesty. After `LogUnavailable` or `LogRefused`, the entries were not written and never will be. After
 * `LogOutcomeUnknown` or an interruption, they are written once or never.
 * 5. Snapshots. `load` returns the newest saved snapshot completely, however many clients save at the same time. After
 * a `save`, its position is at least the saved one. `compact` removes only entries that this snapshot covers.
 * 6. Terms. Each new leader has a higher term than all earlier ones. `lost` completes before another candidate can
 * lead.
 * 7. Names. Logs with different names share nothing. A name is any text.
 * 8. Termination. Every operation except `campaign` ends within the timeout of the engine, and `news` never fails.
 *
 * Model: crashes, lost connections, pauses.
 * Non-goals: engines that lose confirmed entries. A client that has seen one detects this (`LogWentBack`). After a
 * compaction, it does so if the entry is of one of the 1,024 latest writers.
 *
 * @since 0.2.0
 */
import * as Context from "effect/Context"
import * as Layer from "effect/Layer"
import type { SharedLogService } from "./internal/shared-log/types.js"
import * as MemoryLog from "./MemoryLog.js"

export type {
  Appended,
  Entry,
  Leadership,
  Limits,
  Log,
  Page,
  SharedLogService,
  Snapshot
} from "./internal/shared-log/types.js"

/**
 * @since 0.2.0
 * @category tags
 */
export class SharedLog extends Context.Service<SharedLog, SharedLogService>()("synod/SharedLog") {}

/**
 * Keeps logs in memory, for tests and demonstrations. Layers that are given the same engine share its logs, as one
 * `client` each, whose connection can be cut.
 *
 * @example
 * ```ts
 * import { MemoryLog, SharedLog } from "synod"
 *
 * const engine = MemoryLog.make()
 * const [a, b] = [SharedLog.layerMemory(engine, "a"), SharedLog.layerMemory(engine, "b")]
 * ```
 *
 * @since 0.2.0
 * @category layers
 */
export const layerMemory = (engine: MemoryLog.MemoryLog = MemoryLog.make(), client = ""): Layer.Layer<SharedLog> =>
  Layer.succeed(SharedLog, engine.connect(client))
