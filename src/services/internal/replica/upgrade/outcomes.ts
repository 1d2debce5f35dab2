/**
 * Keeps two releases from deciding one command in different ways.
 *
 * An application's own filter on the keys of a record decides whether a command fails, and a description has only the name of
 * that filter. A release with other code under that name would drop or execute commands unnoticed, in a replay after a kill or
 * in a rolling deploy. So in a machine with such a filter, the log records the outcome of each batch:
 *
 * ```
 * a replica:  execute the batch -> wait until the log has its outcome -> show it to callers, readers and watchers
 * a start:    read the outcomes after the snapshot -> apply each batch again -> halt before the first one that differs
 * ```
 * A snapshot would make another outcome permanent. So it waits for the outcomes too, and a start reads them first.
 *
 * The first recorded outcome of a batch is the true one. Only in PBFT it may come from a faulty member. There a replica ignores
 * an outcome that differs from its own, and at a start it needs only one that agrees.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import { mayHaveKeyFilter } from "../../../../codec/description/ownFilters.js"
import { acceptance, acceptedTokens } from "../../../../node/internal/identity/policy.js"
import { NodeHalted } from "../../../../node/NodeError.js"
import { type Batch, type Results, Thrown, Unreadable, type Versioned } from "../batch.js"
import { type BatchOutcome, controlOf } from "../controlEntries.js"
import { isCheckedAt, losses } from "../values/check.js"
import { parse } from "./descriptions.js"
import { nodeOf } from "./edits.js"

/** False if the release of this text has certainly recorded no outcomes. */
export const mayRecordOutcomes = (text: string): boolean => {
  const { migrations, state } = parse(text)
  return [state, ...migrations.map(([, later]) => later)].some((one) => one !== null && mayHaveKeyFilter(nodeOf(one)))
}

const mixed = (hash: number, number: number): number => Math.imul(hash ^ number, 16_777_619) >>> 0

/** A hash of the positions of the failed commands, and of the amount of lost keys. A command whose result has no encoding was executed. */
const digestOf = ({ results }: Results<unknown>, lost: number): number => {
  let hash = lost === 0 ? 0 : mixed(1 << 30, lost)
  for (const [i, one] of results.entries()) {
    if (one instanceof Thrown && !(one instanceof Unreadable)) hash = mixed(hash, i + 1)
  }
  return hash
}

const outcomesIn = (batch: Batch<unknown> | undefined): ReadonlyArray<BatchOutcome> => {
  const entry = batch?.size === 0 ? controlOf(batch.bytes) : undefined
  return entry?._tag === "Outcomes" ? entry.outcomes : []
}

/** True if a filter can take part in this batch: its commands are checked, or it runs a migration. */
export const hasOutcome = (batch: Batch<unknown>, sequence: number): boolean => {
  if (batch.size > 0) return isCheckedAt(sequence)
  const entry = controlOf(batch.bytes)
  return entry._tag === "Version" && (entry.migrations?.length ?? 0) > 0
}

interface Port {
  readonly machine: string
  /** True if the machine of this release has such a filter. */
  readonly isRecording: boolean
  /** True if a member may lie. */
  readonly isByzantine: boolean
  readonly tokenAt: (index: number) => string
  /** Called when an operator has accepted another outcome of the batch at this index. */
  readonly onAccepted: (index: number, warning: string) => void
}

/** A batch that this node has executed, and whose outcome it has not found in the log. */
export interface Unrecorded extends BatchOutcome {
  readonly before: Versioned<unknown>
}

export class Outcomes {
  /** In the order of the log. */
  unrecorded: ReadonlyArray<Unrecorded> = []
  /** The digests in the part of the log that a node applies again at its start, by the indexes of their batches. */
  private readonly recorded = new Map<number, Array<number>>()
  private first = Infinity
  /** By the last index that each waits for. */
  private readonly waiters = new Map<() => void, number>()

  constructor(private readonly port: Port) {}

  get isRecording(): boolean {
    return this.port.isRecording
  }

  get isAwaited(): boolean {
    return this.waiters.size > 0
  }

  /** Calls `done` when the log has the outcomes of all batches that the node has executed so far. Returns a cancellation. */
  onceRecorded(done: () => void): () => void {
    const last = this.unrecorded.at(-1)
    if (last === undefined) done()
    else this.waiters.set(done, last.index)
    return () => void this.waiters.delete(done)
  }

  readonly allRecorded: Effect.Effect<void> = Effect.async((resume) =>
    Effect.sync(this.onceRecorded(() => resume(Effect.void)))
  )

  /** Takes a batch of the log at a start. An outcome is true even if its own entry is not committed, because its batch is. */
  note(batch: Batch<unknown> | undefined, snapshotIndex: number): void {
    // a false outcome would stand alone if no honest member records any
    if (this.port.isByzantine && !this.port.isRecording) return
    for (const { digest, index } of outcomesIn(batch)) {
      if (index <= snapshotIndex) continue
      const digests = this.recorded.get(index)
      if (digests === undefined) this.recorded.set(index, [digest])
      else if (this.port.isByzantine && !digests.includes(digest)) digests.push(digest)
      this.first = Math.min(this.first, index)
    }
  }

  clear(): void {
    this.recorded.clear()
    this.unrecorded = []
    this.first = Infinity
  }

  /**
   * Executes a batch that has an outcome. Throws `NodeHalted` if the log has another one. `before` is undefined if no caller
   * sees this execution.
   */
  execute<A extends { readonly result: Results<unknown> }>(
    index: number,
    before: Versioned<unknown> | undefined,
    apply: () => A
  ): A {
    const digests = this.recorded.get(index)
    if (digests === undefined && !this.port.isRecording) return apply()
    const { count } = losses
    const applied = apply()
    const digest = digestOf(applied.result, losses.count - count)
    if (digests?.includes(digest) === false) this.refuse(index)
    if (this.port.isRecording && before !== undefined) {
      // a node that has restarted executes its batches again
      this.unrecorded = [...this.unrecorded.filter((one) => one.index < index), { index, digest, before }]
    }
    return applied
  }

  /** Takes a control entry that the node applies. Throws `NodeHalted` if it has another outcome than this node. */
  confirm(entry: Batch<unknown>): void {
    if (this.unrecorded.length === 0) return
    const digests = new Map(outcomesIn(entry).map(({ digest, index }) => [index, digest]))
    this.keepUnrecorded(({ digest, index }) => {
      if (!digests.has(index)) return true
      if (digests.get(index) === digest) return false
      if (!this.port.isByzantine) this.refuse(index)
      return this.port.isByzantine
    })
  }

  keepUnrecorded(isKept: (batch: Unrecorded) => boolean): void {
    this.unrecorded = this.unrecorded.filter(isKept)
    for (const [done, index] of this.waiters) {
      if (index < (this.unrecorded[0]?.index ?? Infinity) && this.waiters.delete(done)) done()
    }
  }

  private refuse(index: number): void {
    const { machine, onAccepted, tokenAt } = this.port
    const difference =
      `this release decides the commands at log index ${index} in another way than the node that has recorded them`
    const token = tokenAt(Math.min(this.first, index))
    if (acceptedTokens().includes(token)) return onAccepted(index, `${difference}, and an operator has accepted that`)
    // the next start has other outcomes in its log, and so may need another token
    const accepting = this.recorded.has(index)
      ? ` If that release cannot start, copy the data, and accept the other results by starting this node once with ${acceptance}=${token}`
      : ""
    throw new NodeHalted({
      detail: `machine ${machine}: ${difference}, so a filter on the keys of a record or \`apply\` has changed. ` +
        "Nothing was lost. Start this node with the release of that node, and stop it cleanly. That is the earlier release, " +
        `unless a node with the later one has taken these commands.${accepting}`
    })
  }
}
