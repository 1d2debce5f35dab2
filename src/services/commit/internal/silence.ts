/**
 * Names the participant that caused an abort by timeout. The protocols know only nodes, because each node has one vote
 * for all its participants.
 *
 * @internal
 */
import type { NodeId } from "../../../core/NodeId.js"
import type { TxId } from "../../../protocols/two-phase-commit/TxId.js"
import type { Culprit, Reply } from "../../../protocols/two-phase-commit/Types.js"
import type { Work } from "./codec.js"
import type { CommitNode, Missed } from "./node.js"

type WorkByNode = ReadonlyArray<{ readonly node: NodeId; readonly work: Work }>

const enlistedAt = (all: WorkByNode, node: NodeId): ReadonlyArray<string> =>
  all.find((one) => one.node === node)?.work.map(({ participant }) => participant) ?? []

/** No participant of an unreachable node can vote. */
export const unreachableIn = (all: WorkByNode, node: NodeId): Culprit => ({
  node,
  participant: enlistedAt(all, node)[0],
  detail: "it cannot be reached"
})

const silentAt = ({ participants, settings }: CommitNode, tx: TxId, all: WorkByNode, node: NodeId): Culprit => {
  const isOwn = node === settings.node
  const names = isOwn ? participants.silentIn(tx) : enlistedAt(all, node)
  if (names.length === 0) {
    return { node, detail: "the node has not stored and sent the vote of its participants in time" }
  }
  if (names.length === 1) return { node, participant: names[0], detail: "it has not voted in time" }
  return isOwn
    ? { node, participant: names[0], detail: `${names.join(", ")} have not voted in time` }
    : { node, detail: `at least one of ${names.join(", ")} has not voted in time` }
}

/** Adds the silent participant to the reply of an abort by timeout. Other replies stay as they are. */
export const withSilent = (node: CommitNode, tx: TxId, all: WorkByNode, reply: Reply | Missed): Reply | Missed =>
  typeof reply === "object" && reply._tag === "Aborted" && reply.reason === "PrepareTimeout" &&
    reply.culprit !== undefined
    ? { ...reply, culprit: silentAt(node, tx, all, reply.culprit.node) }
    : reply
