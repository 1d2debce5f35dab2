/**
 * A commit in the log lists its nodes, and then a label for each participant at each of them. Without the labels, no node
 * could tell whether it sees all the participants of one that has left. They have the form of names of nodes, and
 * share one list with them.
 *
 * @internal
 */
import { make as nodeId, type NodeId } from "../../../core/NodeId.js"
import { hashLabel } from "../../../core/Prng.js"

const prefix = "synod#"

const labelOf = (index: number, id: string): NodeId => nodeId(`${prefix}${index}:${(hashLabel(id) >>> 0).toString(36)}`)

export const labelled = (
  hosts: ReadonlyArray<NodeId>,
  idsAt: (host: NodeId) => ReadonlyArray<string>
): ReadonlyArray<NodeId> => [...hosts, ...hosts.flatMap((host, index) => idsAt(host).map((id) => labelOf(index, id)))]

export const hostsIn = (entry: ReadonlyArray<NodeId>): ReadonlyArray<NodeId> =>
  entry.filter((one) => !one.startsWith(prefix))

/** Whether `ids` has each participant at a host. `undefined` if the entry has no labels for that host. */
export const covers = (ids: ReadonlyArray<string>, entry: ReadonlyArray<NodeId>, host: NodeId): boolean | undefined => {
  const index = entry.indexOf(host)
  const labels = entry.filter((one) => one.startsWith(`${prefix}${index}:`))
  return labels.length === 0 ? undefined : labels.every((label) => ids.some((id) => labelOf(index, id) === label))
}
