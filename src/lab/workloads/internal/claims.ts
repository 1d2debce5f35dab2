/** The claims of a ready workload, about the history of its clients. */
import { encode } from "../../../core/Canonical.js"
import type { NodeId } from "../../../core/NodeId.js"
import type { Vocabulary } from "../../../core/Protocol.js"
import { type ClientHistory, clientOf, historyOf, linearizable } from "../../model/ClientHistory.js"
import type { Ending, SystemProperty } from "../../model/SystemModel.js"
import { type Calls, isRead, type Kind, type Operation } from "./kinds.js"

/**
 * The history of a ready workload.
 *
 * @since 0.9.0
 * @category models
 */
export type Seen = ClientHistory<Operation, unknown>

export const safetyOf = <P extends Vocabulary>({ promise }: Kind): SystemProperty<P, Seen> => {
  // the specification of a kind takes its operations
  if (promise._tag === "Linearizable") return linearizable(promise.specification) as SystemProperty<P, Seen>
  const explain = ({ history }: { readonly history: Seen }): string | undefined => {
    const { operations } = historyOf(history)
    for (const read of operations) {
      if (read.outcome !== "ok" || !isRead(read.input)) continue
      const writes = operations.filter(({ call, input, outcome }) =>
        !isRead(input) && outcome !== "fail" && call < read.return
      )
      const excess = promise.excess(read.output, writes)
      if (excess !== undefined) return `the read ${encode(read.output)} of client ${clientOf(read.process)} ${excess}`
    }
    return undefined
  }
  const holds = (system: { readonly history: Seen }) => explain(system) === undefined
  return { name: "reads invent nothing", kind: "always", reads: "history", isLasting: true, holds, explain }
}

/** The first `regular` clients ask during the faults. Then follow the attempts, with one client for each node. */
export const progressOf = ({ promise }: Kind, nodes: ReadonlyArray<NodeId>, regular: number): Ending["claims"] => {
  /** Returns the calls of the latest attempt at each of these nodes. */
  const lastCalls = (history: unknown, running: ReadonlyArray<NodeId>) => {
    const byClient = Map.groupBy(historyOf(history as Seen).operations, ({ process }) => clientOf(process) - regular)
    return running.map((node) => {
      const own = byClient.keys().filter((client) => client >= 0 && nodes[client % nodes.length] === node)
      const calls: Calls = byClient.get(own.reduce((a, b) => Math.max(a, b), -Infinity)) ?? []
      return { node, calls }
    })
  }

  const answered: Ending["claims"][number] = {
    name: "requests are answered after the faults",
    obstacle: (history, running) => {
      const last = lastCalls(history, running)
      const { events } = history as Seen
      for (const { calls, node } of last) {
        const call = calls.at(-1)
        if (call === undefined) return `no last request has reached ${node}`
        const isOpen = events.findLast(({ process }) => process === call.process)?.type === "invoke"
        if (isOpen) return `${node} does not answer ${encode(call.input)}, not even with a refusal`
      }
      const isServed = last.some(({ calls }) => calls.every(({ outcome }) => outcome === "ok"))
      return isServed || running.length === 0 ? undefined : "no node serves its last requests"
    }
  }
  if (promise._tag === "Linearizable") return [answered]

  return [answered, {
    name: "all nodes converge after the faults",
    obstacle: (history, running) => {
      const confirmed = historyOf(history as Seen).operations.filter(({ input, outcome }) =>
        outcome === "ok" && !isRead(input)
      )
      const reads = lastCalls(history, running).flatMap(({ calls, node }) => {
        const read = calls.at(-1)
        return read?.outcome === "ok" ? [{ node, result: read.output }] : []
      })
      for (const { node, result } of reads) {
        const lack = promise.lack(result, confirmed)
        if (lack !== undefined) return `the last read ${encode(result)} at ${node} ${lack}`
      }
      if (new Set(reads.map(({ result }) => promise.content(result))).size <= 1) return undefined
      return `the last reads differ: ${reads.map(({ node, result }) => `${encode(result)} at ${node}`).join(", ")}`
    }
  }]
}
