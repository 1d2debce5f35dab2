/**
 * The history of a node's data: the random numbers of the disks with which its cluster began. It tells apart clusters
 * that have the same name.
 *
 * | a node that | records |
 * |---|---|
 * | begins alone, or has always been alone | a new number |
 * | begins with others | its own disk, and those of the members that recognised it |
 * | is admitted | the history of the member that admits it |
 *
 * Each first member records a majority of the first disks, so the histories within one cluster share a number. A node
 * writes its history in the frame with which it stops being blank. Data of earlier releases have none.
 *
 * The numbers are stored as the disks of reserved names.
 *
 * @internal
 */
import * as NodeId from "../../../../../core/NodeId.js"
import type { Protocol, Vocabulary } from "../../../../../core/Protocol.js"
import type { History } from "../../../../../node/internal/identity/rules.js"
import { type Disks, type Newcomer, reserved } from "../../../../../protocols/replication/Admission.js"
import type { Configurations } from "../origin.js"

/** The parts of the states of Raft and Multi-Paxos that concern the history. */
interface State {
  readonly role: Newcomer | { readonly _tag: "Other" }
  readonly durable: { readonly disks?: Disks | undefined }
}

const storedIn = ({ disks = [] }: State["durable"]): History =>
  disks.filter(([name]) => name.startsWith(reserved)).map(([, number]) => number)

/** Whether no configuration has followed the first one. */
export const isUnchanged = (configurations: Configurations): boolean => configurations.every(({ index }) => index === 0)

export interface Port<P extends Vocabulary> {
  readonly configurations: (durable: P["durable"]) => Configurations
  /** Called before the node sends anything under this history. It is `undefined` while the node is blank. */
  readonly onHistory: (history: History | undefined) => void
  /** Called at the start of a node that has always been the only member. */
  readonly onAlone: () => void
  readonly historyOf: (node: NodeId.NodeId) => History
  readonly refuses: (from: NodeId.NodeId, message: unknown, state: P["state"]) => boolean
}

/** Makes Raft or Multi-Paxos record the history, and ignore the messages that the port refuses. */
export const withHistory = <P extends Vocabulary>(protocol: Protocol<P>, port: Port<P>): Protocol<P> => {
  const record = (state: State, history: History, persist: (record: P["record"]) => void): P["state"] => {
    let { durable } = state
    for (const [i, disk] of history.entries()) {
      const one = { _tag: "Disk", node: NodeId.make(reserved + i), disk }
      persist(one)
      durable = protocol.durable?.fold(durable, one) as State["durable"] // both protocols have this record
    }
    port.onHistory(history)
    return history.length === 0 ? state : { ...state, durable }
  }
  return {
    ...protocol,
    start: (self, durable, out) => {
      const state = protocol.start(self, durable, out) as State
      const stored = storedIn(state.durable)
      const isAlone = self.nodes.length === 1 && self.nodes[0] === self.id && isUnchanged(port.configurations(durable))
      if (isAlone) port.onAlone()
      if (isAlone && stored.length === 0) {
        return record(state, [1 + out.choose(2 ** 32, "history")], (one) => out.persist(one))
      }
      port.onHistory(stored.length === 0 && state.role._tag === "Newcomer" ? undefined : stored)
      return state
    },
    onMessage: (state, from, message, out) => {
      if (port.refuses(from, message, state)) return state
      const { role } = state as State
      const next = protocol.onMessage(state, from, message, out) as State
      if (role._tag !== "Newcomer" || next.role._tag === "Newcomer" || storedIn(next.durable).length > 0) return next
      const history = (message as { readonly _tag: string })._tag === "Welcome"
        ? port.historyOf(from)
        : (next.durable.disks ?? []).filter(([node]) => role.known.get(node) !== false).map(([, disk]) => disk)
      return record(next, history, (one) => out.persist(one))
    }
  }
}
