/**
 * Whether a replica of PBFT that started blank still lacks the state of the others.
 *
 * Each replica sends its status regularly. The blank one waits for the first status of a quorum, and then until it has
 * executed what f + 1 of them had reached. So faulty replicas cannot keep it waiting.
 *
 * @internal
 */
import type { NodeId } from "../../../../../core/NodeId.js"
import type { Protocol } from "../../../../../core/Protocol.js"
import * as Quorum from "../../../../../core/Quorum.js"
import type { Pbft } from "../../../../../protocols/pbft/Types.js"

export class PbftReadiness {
  /** The first sequence that each other replica has reported. `undefined` if this one started with data. */
  private reached: Map<NodeId, number> | undefined

  constructor(private readonly quorum: Quorum.Quorum, private readonly faults: number) {}

  /** Observes a protocol, whose messages are authenticated. */
  protocol<S, C, R>(pbft: Protocol<Pbft<S, C, R>>): Protocol<Pbft<S, C, R>> {
    return {
      ...pbft,
      start: (self, durable, out) => {
        const state = pbft.start(self, durable, out)
        this.reached = state.executed === 0 ? new Map() : undefined
        return state
      },
      onMessage: (state, from, message, out) => {
        if (message._tag === "Status" && this.reached?.has(from) === false) this.reached.set(from, message.reached)
        return pbft.onMessage(state, from, message, out)
      }
    }
  }

  readonly lacksState = ({ executed, self }: { readonly executed: number; readonly self: NodeId }): boolean => {
    const { faults, quorum, reached } = this
    if (reached === undefined) return false
    if (Quorum.vote(quorum, (node) => node === self || reached.has(node)) !== "Won") return true
    return [...reached.values()].filter((sequence) => sequence > executed).length > faults
  }
}
