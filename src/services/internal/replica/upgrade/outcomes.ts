/**
 * Keeps a replay from deciding an acknowledged command in another way.
 *
 * An application's own filter on the keys of a record decides whether a command fails, and a description has only the name of
 * that filter. After a kill, a release with other code under that name would drop or execute commands unnoticed. So in a
 * machine with such a filter, the log records which commands of a batch have failed, before their callers get an answer:
 *
 * ```
 * client:   propose the batch -> get its results -> propose its outcome -> answer the callers
 * a start:  read the outcomes after the snapshot -> apply each batch again -> halt before the first one that differs
 * ```
 * The outcomes are read first, because a snapshot between a batch and its outcome would otherwise make the loss permanent.
 *
 * @internal
 */
import { hasOwnKeyFilter } from "../../../../codec/description/ownFilters.js"
import { acceptance, acceptedTokens } from "../../../../node/internal/identity/policy.js"
import { NodeHalted } from "../../../../node/NodeError.js"
import { type Batch, type Results, Thrown, Unreadable } from "../batch.js"
import { controlBatch, controlOf } from "../controlEntries.js"
import { parse } from "./descriptions.js"
import { nodeOf } from "./edits.js"

/** Whether the release of this text records outcomes. */
export const recordsOutcomes = (text: string): boolean => {
  const { migrations, state } = parse(text)
  return [state, ...migrations.map(([, later]) => later)].some((one) => one !== null && hasOwnKeyFilter(nodeOf(one)))
}

/** A hash of the positions of the failed commands. A command whose result has no encoding was executed. */
const failuresOf = ({ results }: Results<unknown>): number =>
  results.reduce<number>(
    (hash, one, i) =>
      one instanceof Thrown && !(one instanceof Unreadable) ? Math.imul(hash ^ (i + 1), 16_777_619) >>> 0 : hash,
    0
  )

/** The entry that records the results of the batch at a log index. */
export const outcomeEntry = (index: number, results: Results<unknown>): Batch<never> =>
  controlBatch({ _tag: "Outcome", index, failures: failuresOf(results) })

interface Port {
  readonly machine: string
  readonly tokenAt: (index: number) => string
  /** Called when an operator has accepted another outcome of the batch at this index. */
  readonly onAccepted: (index: number, warning: string) => void
}

/** The outcomes in the part of the log that a node applies again at its start. */
export class RecordedOutcomes {
  private readonly failures = new Map<number, number>()
  private first = Infinity

  constructor(private readonly port: Port) {}

  /** Takes a batch of the log. An outcome is true even if its own entry is not committed, because its batch is. */
  note(batch: Batch<unknown> | undefined, snapshotIndex: number): void {
    const entry = batch?.size === 0 ? controlOf(batch.bytes) : undefined
    if (entry?._tag !== "Outcome" || entry.index <= snapshotIndex) return
    this.failures.set(entry.index, entry.failures)
    this.first = Math.min(this.first, entry.index)
  }

  clear(): void {
    this.failures.clear()
    this.first = Infinity
  }

  /** Throws `NodeHalted` if the batch at this index has had other results. */
  verify(index: number, results: Results<unknown>): void {
    const recorded = this.failures.get(index)
    if (recorded === undefined || recorded === failuresOf(results)) return
    const { machine, onAccepted, tokenAt } = this.port
    const difference = `this release fails other commands at log index ${index} than the release that has answered them`
    const token = tokenAt(this.first)
    if (acceptedTokens().includes(token)) return onAccepted(index, `${difference}, and an operator has accepted that`)
    throw new NodeHalted({
      detail: `machine ${machine}: ${difference}, so a filter on the keys of a record or \`apply\` has changed. ` +
        "Nothing was lost: start this node with the earlier release, and stop it cleanly. If that release cannot start, " +
        `copy the data, and accept the other results by starting this node once with ${acceptance}=${token}`
    })
  }
}
