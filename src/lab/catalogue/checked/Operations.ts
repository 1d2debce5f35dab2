/**
 * The requests of operators in models of clusters whose members change.
 *
 * @since 0.1.0
 */
import type { NodeId } from "../../../core/NodeId.js"
import * as NodeIds from "../../../core/NodeId.js"
import type { Administration, Change } from "../../../protocols/replication/Types.js"

const node = (place: number): NodeId => NodeIds.make(`n${place}`)

const change = (id: string, ...changes: ReadonlyArray<Change>): Administration => ({
  _tag: "ChangeMembership",
  id,
  changes
})

const add = (place: number): Change => ({ _tag: "AddVoter", id: node(place) })
const learn = (place: number): Change => ({ _tag: "AddLearner", id: node(place) })
const remove = (place: number): Change => ({ _tag: "Remove", id: node(place) })

/**
 * The requests by name, for a number of nodes.
 *
 * @since 0.1.0
 * @category constants
 */
export const operations = {
  /** The last node becomes a voter. */
  add: (nodes: number) => [change("add", add(nodes))],
  remove: () => [change("remove", remove(1))],
  /** The last node becomes a voter instead of the first. */
  replace: (nodes: number) => [change("replace", remove(1), add(nodes))],
  /** Of three nodes only the first stays. */
  shrink: () => [change("shrink", remove(2), remove(3))],
  /** The second and the third node become learners. */
  learn: () => [change("learn", learn(2), learn(3))],
  "add-and-remove": (nodes: number) => [change("add", add(nodes)), change("remove", remove(2))],
  transfer: () => [{ _tag: "TransferLeadership", to: node(2) }],
  nothing: () => []
} satisfies { readonly [name: string]: (nodes: number) => ReadonlyArray<Administration> }
