/**
 * Applies decided entries: executes the commands, answers the clients that waited for them, starts the next
 * configuration after a stop sign, and takes a snapshot if one is due.
 *
 * @since 0.1.0
 */
import { apply, endOfStep } from "../replication/Applying.js"
import * as Snapshots from "../replication/Snapshots.js"
import type { Config } from "./Config.js"
import { begin, closing, settle } from "./Epochs.js"
import type { Draft, Out } from "./Node.js"
import type { Snapshot, State } from "./Types.js"

/**
 * Raises the decided index, and applies entries. If the node still applies earlier ones, its timer continues with
 * these.
 *
 * A node decides a stop sign only in a step that applies everything before it. `onEnd` then tells the others, and the
 * next configuration starts. Otherwise others could decide in the next configuration while this node still answers
 * reads in the current one.
 *
 * @internal
 */
export const decide = <S, C, R>(
  config: Config<S, C, R>,
  draft: Draft<S, C, R>,
  index: number,
  out: Out<S, C, R>,
  onEnd?: () => void
): void => {
  const isApplying = draft.applied < draft.decided
  const isEnd = closing(draft, index) !== undefined
  const isEarly = isEnd && (isApplying || endOfStep(config, draft, index) < index)
  draft.decided = isEarly ? index - 1 : index
  if (draft.incoming !== undefined && draft.incoming.index <= draft.decided) draft.incoming = undefined
  if (isEarly) out.setTimer("apply", 0)
  else if (isEnd) onEnd?.()
  if (!isApplying) applyDecided(config, draft, out)
}

/**
 * Applies decided entries, as many as one step may, answers the clients that waited for them, and takes a snapshot if
 * one is due.
 *
 * @internal
 */
export const applyDecided = <S, C, R>(config: Config<S, C, R>, draft: Draft<S, C, R>, out: Out<S, C, R>): void => {
  if (draft.applied >= draft.decided) return
  const { role } = draft
  const pending = role._tag === "Leader" ? role.pending : undefined
  apply(config, draft, endOfStep(config, draft, draft.decided), pending, () => {}, out)
  if (draft.applied < draft.decided) out.setTimer("apply", 0)
  if (role._tag === "Leader" && draft.applied > role.pending.floor) {
    draft.role = { ...role, pending: role.pending.compactTo(draft.applied) }
  }
  const next = closing(draft, draft.decided)
  if (next !== undefined) begin(config, draft, next, pending?.at(next.index), out)
  else settle(draft, draft.decided, out)
  const position = () => Snapshots.placeAmong(draft.self, draft.nodes)
  const isDue = draft.due === undefined && hasReachedEpoch(draft) &&
    Snapshots.isDue(config, draft, draft.durable.snapshot, position, config.machine.costOf)
  if (isDue) Snapshots.begin(config, draft, headOf(draft), out)
}

/**
 * Whether a node has applied everything before its configuration. After a restart it may still apply entries of earlier
 * ones. It takes no snapshot then, because a snapshot contains the configuration of its index.
 *
 * @internal
 */
export const hasReachedEpoch = ({ applied, epoch }: Pick<State<unknown, unknown, unknown>, "applied" | "epoch">) =>
  applied >= epoch.index

/**
 * Returns the snapshot of everything that this node has applied, without its data.
 *
 * @internal
 */
export const headOf = <S, C, R>(
  { applied: index, durable: { log }, epoch }: State<S, C, R>
): Omit<Snapshot, "data"> => ({ index, term: log.termAt(index)!, epoch })
