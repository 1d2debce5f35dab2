/**
 * The guarantees of Raft to clients, as properties of a set of nodes and of the answers that clients received. Names
 * that are also in raft-tlaplus have the same meaning there.
 *
 * @since 0.1.0
 */
import type { NodeId } from "../../../../core/NodeId.js"
import type { RequestId } from "../../../../core/Protocol.js"
import type { Invariant, Told } from "../../../../protocols/raft/Members.js"
import { highestTerm, live } from "../../../../protocols/raft/Members.js"
import type { Answered, Asked } from "../../../../protocols/replication/Types.js"

/**
 * A leader that no higher term superseded has every command that a client received an acknowledgement for, at the
 * acknowledged index.
 *
 * @since 0.1.0
 * @category invariants
 */
export const LeaderHasAllAckedValues: Invariant = {
  name: "LeaderHasAllAckedValues",
  violated: (members, { acknowledged }) => {
    const highest = highestTerm(members)
    for (const { state } of members) {
      if (state?.role._tag !== "Leader" || state.durable.term < highest) continue
      const { log } = state.durable
      for (const { index, sequence, session } of acknowledged) {
        if (index <= log.floor) continue
        const entry = log.at(index)
        if (entry?._tag === "Command" && entry.session === session && entry.sequence === sequence) continue
        return `the leader ${state.self} lacks the command ${session}.${sequence}, acknowledged at ${index}`
      }
    }
    return undefined
  }
}

/**
 * The index that a read was assigned is not lower than any index that was acknowledged before the read began.
 *
 * @since 0.1.0
 * @category invariants
 */
export const ReadIndexFresh: Invariant = {
  name: "ReadIndexFresh",
  violated: (_, { reads }) => {
    const stale = reads.find(({ floor, index }) => index < floor)
    return stale && `a read at ${stale.node} got index ${stale.index} after ${stale.floor} was acknowledged`
  }
}

/**
 * A command (session, sequence) takes effect at one index, which is the same at every node that remembers it and in
 * every answer.
 *
 * @since 0.1.0
 * @category invariants
 */
export const SessionExactlyOnce: Invariant = {
  name: "SessionExactlyOnce",
  violated: (members, { acknowledged }) => {
    const executed = new Map<string, number>()
    const twice = (session: number, sequence: number, index: number): string | undefined => {
      const key = `${session}.${sequence}`
      const other = executed.get(key)
      if (other !== undefined && other !== index) return `command ${key} took effect at ${other} and at ${index}`
      executed.set(key, index)
      return undefined
    }
    for (const { index, sequence, session } of acknowledged) {
      const found = twice(session, sequence, index)
      if (found !== undefined) return found
    }
    for (const { sessions } of live(members)) {
      for (const { id, results } of sessions) {
        for (const { index, sequence } of results) {
          const found = twice(id, sequence, index)
          if (found !== undefined) return found
        }
      }
    }
    return undefined
  }
}

/** The content of an answer. */
type Heard =
  | { readonly _tag: "Acknowledged"; readonly index: number; readonly session: number; readonly sequence: number }
  | ({ readonly _tag: "Read" } & Told["reads"][number])

/**
 * The requests that wait for an answer. They determine what an answer guarantees.
 *
 * @since 0.1.0
 * @category models
 */
export class Requests {
  /** For each node, the latest term that it led, and the latest such term of all nodes. */
  private readonly terms = new Map<NodeId, number>()
  private newest = 0
  /** The highest index that any client received an acknowledgement for. */
  private floor = 0
  /** Waiting requests, each with the floor and the term of the latest leader at the time of the request. */
  private readonly waiting = new Map<
    NodeId,
    Map<
      RequestId,
      { readonly request: Asked<unknown>; readonly floor: number; readonly newest: number }
    >
  >()

  /** A node leads a term. */
  led(node: NodeId, term: number): void {
    this.terms.set(node, term)
    this.newest = Math.max(this.newest, term)
  }

  /** A node receives a request. */
  requested(node: NodeId, id: RequestId, request: Asked<unknown>): void {
    let requests = this.waiting.get(node)
    if (requests === undefined) this.waiting.set(node, requests = new Map())
    requests.set(id, { request, floor: this.floor, newest: this.newest })
  }

  /** A node answers a request. */
  answered(node: NodeId, id: RequestId, reply: Answered<unknown>): Heard | undefined {
    const requests = this.waiting.get(node)
    const asked = requests?.get(id)
    if (asked === undefined) return undefined
    requests?.delete(id)
    switch (reply._tag) {
      case "SessionOpened":
        this.floor = Math.max(this.floor, reply.session)
        return undefined
      case "Applied": {
        this.floor = Math.max(this.floor, reply.index)
        if (asked.request._tag !== "Propose") return undefined
        const { sequence, session } = asked.request
        return { _tag: "Acknowledged", index: reply.index, session, sequence }
      }
      case "Readable": {
        const isSuperseded = reply.byLease === true && (this.terms.get(node) ?? 0) < asked.newest
        return { _tag: "Read", node, floor: asked.floor, index: reply.index, isSuperseded }
      }
      default:
        return undefined
    }
  }
}

/**
 * Records the requests and answers of all clients.
 *
 * @since 0.1.0
 * @category models
 */
export class Listener extends Requests implements Told {
  readonly acknowledged: Array<Told["acknowledged"][number]> = []
  readonly reads: Array<Told["reads"][number]> = []

  /** A node answers a request. */
  override answered(node: NodeId, id: RequestId, reply: Answered<unknown>): Heard | undefined {
    const heard = super.answered(node, id, reply)
    if (heard?._tag === "Acknowledged") this.acknowledged.push(heard)
    else if (heard?._tag === "Read") this.reads.push(heard)
    return heard
  }
}
