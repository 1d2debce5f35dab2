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

/** Returns the operations of each attempt at the last requests. Reads come first, because a write can hide what was lost. */
export const lastOperationsOf = ({ promise }: Kind): ReadonlyArray<ReadonlyArray<"read" | "write">> =>
  promise._tag === "Linearizable"
    ? Array.from({ length: readAttempts }, () => ["read", "write"])
    : [...Array.from({ length: readAttempts }, () => ["read"] as const), ["write"], ["write"]]

const readAttempts = 3

type Obstacle = Ending["claims"][number]["obstacle"]

/**
 * The first `regular` clients ask during the faults. Then follow the attempts, with one client for each node. `servers` are the
 * nodes that take reads, and those that take writes.
 */
export const progressOf = (
  { promise }: Kind,
  nodes: ReadonlyArray<NodeId>,
  regular: number,
  servers: Readonly<Record<"read" | "write", ReadonlyArray<NodeId>>>
): Pick<Ending, "claims" | "isNeeded"> => {
  const attemptOf = ({ process }: Calls[number]) => Math.floor((clientOf(process) - regular) / nodes.length)
  const nodeOf = ({ process }: Calls[number]) => nodes[(clientOf(process) - regular) % nodes.length]
  const isReading = (attempt: number) => attempt >= 0 && attempt < readAttempts
  const isWriting = (attempt: number) => attempt >= readAttempts

  /** Returns the calls of the latest of these attempts at each running node. */
  const lastCalls = (history: unknown, running: ReadonlyArray<NodeId>, counts: (attempt: number) => boolean) => {
    const all = historyOf(history as Seen).operations.filter((call) => counts(attemptOf(call)))
    return running.map((node) => {
      const own = all.filter((call) => nodeOf(call) === node)
      const latest = Math.max(...own.map(attemptOf))
      return { node, calls: own.filter((call) => attemptOf(call) === latest) }
    })
  }

  /** Whether a node has served all calls of one of these attempts. */
  const hasServed = (history: unknown, node: NodeId, counts: (attempt: number) => boolean): boolean => {
    const own = historyOf(history as Seen).operations.filter((call) => counts(attemptOf(call)) && nodeOf(call) === node)
    return Map.groupBy(own, attemptOf).values().some((calls) => calls.every(({ outcome }) => outcome === "ok"))
  }

  const unserved =
    (counts: (attempt: number) => boolean, kinds: ReadonlyArray<"read" | "write">): Obstacle => (history, running) => {
      const asked = running.filter((node) => kinds.some((kind) => servers[kind].includes(node)))
      const last = lastCalls(history, asked, counts)
      const { events } = history as Seen
      for (const { calls, node } of last) {
        const call = calls.at(-1)
        if (call === undefined) return `no last request has reached ${node}`
        const isOpen = events.findLast(({ process }) => process === call.process)?.type === "invoke"
        if (isOpen) return `${node} does not answer ${encode(call.input)}, not even with a refusal`
      }
      const isServed = kinds.every((kind) => {
        const own = asked.filter((node) => servers[kind].includes(node))
        return own.length === 0 || own.some((node) => hasServed(history, node, counts))
      })
      return isServed ? undefined : "no node serves its last requests"
    }
  const unread = unserved(isReading, promise._tag === "Linearizable" ? ["read", "write"] : ["read"])
  const unwritten = unserved(isWriting, ["write"])
  const name = "requests are answered after the faults"
  if (promise._tag === "Linearizable") {
    return { claims: [{ name, obstacle: unread }], isNeeded: (_, ...now) => unread(...now) !== undefined }
  }

  const diverged: Obstacle = (history, running) => {
    const { operations } = historyOf(history as Seen)
    const confirmed = operations.filter((call) => call.outcome === "ok" && !isRead(call.input) && attemptOf(call) < 0)
    const lastWritesBegin = Math.min(...operations.flatMap((call) => isWriting(attemptOf(call)) ? call.call : []))
    const reads = lastCalls(history, running, isReading).flatMap(({ calls, node }) => {
      const read = calls.at(-1)
      return read?.outcome === "ok" && read.return < lastWritesBegin ? [{ node, result: read.output }] : []
    })
    for (const { node, result } of reads) {
      const lack = promise.lack(result, confirmed)
      if (lack !== undefined) return `the last read ${encode(result)} at ${node} ${lack}`
    }
    if (new Set(reads.map(({ result }) => promise.content(result))).size <= 1) return undefined
    return `the last reads differ: ${reads.map(({ node, result }) => `${encode(result)} at ${node}`).join(", ")}`
  }
  return {
    claims: [
      { name: "all nodes converge after the faults", obstacle: diverged },
      { name, obstacle: (...now) => unread(...now) ?? unwritten(...now) }
    ],
    isNeeded: (attempt, ...now) => {
      const hasConverged = (unread(...now) ?? diverged(...now)) === undefined
      return isReading(attempt) ? !hasConverged : hasConverged && unwritten(...now) !== undefined
    }
  }
}
