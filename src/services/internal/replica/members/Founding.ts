/**
 * Begins a new machine in a cluster that already runs other machines.
 *
 * A node with `joins` never begins a cluster: nodes that have all lost their disks would otherwise start an empty one.
 * Operators therefore set it at every node. When a later release adds a machine, every replica of that machine is
 * blank and waits to be admitted, and no leader exists that could admit it.
 *
 * Another machine of the same node proves that the cluster exists, and names its voters. A blank replica becomes a
 * first member with those voters when it knows that none of them has data of the new machine:
 *
 * ```
 * each other voter --Hello(join | return)--> replica     all are blank, since only a blank replica greets
 * one other voter  --Hello(begin)----------> replica     that voter has already found this out
 * ```
 * The usual start of a new cluster follows (`protocols/replication/Admission`). Greetings repeat, so a lost one only
 * delays it. A voter that the others leave behind is admitted later, as one with a lost disk is.
 *
 * @internal
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import type { NodeId } from "../../../../core/NodeId.js"
import type { Protocol } from "../../../../core/Protocol.js"
import type { Greeting } from "../../../../protocols/replication/Admission.js"
import type { Remembering } from "../../../../protocols/replication/Origin.js"
import type { Algorithm, Replicating } from "../algorithm.js"
import type { Host } from "../host.js"

/** What a replica learns from the other machines of its node. */
export interface Siblings {
  /**
   * Calls `listener` about once a second while `isBlank` is true, with the voters of a machine in which this node
   * votes. The voters were read after the previous call.
   */
  readonly onVoters: (isBlank: () => boolean, listener: (voters: ReadonlyArray<NodeId>) => void) => void
  /** Whether a node may add itself to the cluster. */
  readonly mayJoin: (node: NodeId) => boolean
}

/** Only a `ClusterNode` provides it. Machines on a bare `Consensus` know nothing of each other. */
export class CurrentSiblings extends Context.Reference<CurrentSiblings>()("synod/internal/Siblings", {
  defaultValue: (): Siblings | undefined => undefined
}) {}

/** Returns undefined unless the replica has siblings, and its algorithm admits new members. */
export const make = <S, C, R, P extends Replicating<S, C, R>>(
  node: NodeId,
  algorithm: Algorithm<P>,
  host: Host<P>
): Effect.Effect<Founding<S, C, R, P> | undefined> =>
  Effect.map(
    CurrentSiblings,
    (siblings) => algorithm.isAdministrable && siblings && new Founding(node, algorithm, host, siblings)
  )

const isHello = (message: unknown): message is Extract<Greeting, { _tag: "Hello" }> =>
  (message as Partial<Greeting>)._tag === "Hello" // each message is an object

export class Founding<S, C, R, P extends Replicating<S, C, R>> {
  private voters: ReadonlyArray<NodeId> | undefined
  /** The voters that have greeted since `voters` last changed. An earlier greeting says nothing about the present. */
  private readonly blank = new Set<NodeId>()
  /** The protocol recognizes this request by its identity. */
  private readonly request: P["request"] = { _tag: "ChangeMembership", id: "synod/founding", changes: [] }

  constructor(
    private readonly node: NodeId,
    private readonly algorithm: Pick<Algorithm<P>, "leadership" | "progress" | "waiting">,
    private readonly host: Host<P>,
    private readonly siblings: Siblings
  ) {
    siblings.onVoters(() => this.isBlank(), (voters) => {
      if (voters.join() !== this.voters?.join()) this.blank.clear()
      this.voters = voters
      this.beginIf(this.areAllBlank)
    })
  }

  /** Sees each message before the protocol does. Returns true if the protocol must not get it. */
  received(from: NodeId, message: unknown): boolean {
    if (!isHello(message)) return false
    if (message.wish === "join" && !this.siblings.mayJoin(message.node)) return true
    if (from !== message.node || !this.isBlank()) return false
    if (this.voters?.includes(from) === true) {
      this.blank.add(from)
      this.beginIf(message.wish === "begin" || this.areAllBlank)
    }
    // a replica that answered now could start to take part without knowing the members
    return message.wish === "begin"
  }

  /** Adds the step that starts a blank replica again, as a first member. */
  protocol(inner: Protocol<Remembering<P>>): Protocol<Remembering<P>> {
    return {
      ...inner,
      onRequest: (state, id, request, out) => {
        if (request !== this.request) return inner.onRequest?.(state, id, request, out) ?? state
        out.reply(id, { _tag: "Refused", refusal: "NotReady" }) // nobody reads it, but each request needs one
        if (!this.isBlank(state)) return state
        // the states of Raft and Multi-Paxos contain their durable part
        const { durable } = state as unknown as { readonly durable: P["durable"] }
        return inner.start({ id: this.node, nodes: this.voters! }, { origin: undefined, inner: durable }, out)
      }
    }
  }

  private get areAllBlank(): boolean {
    return this.voters?.every((voter) => voter === this.node || this.blank.has(voter)) === true
  }

  private beginIf(condition: boolean): void {
    if (condition) this.host.request(this.request, () => {})
  }

  /** True if the replica was started with `joins`, and has never been admitted. */
  private isBlank(state = this.host.protocolState()): boolean {
    const { algorithm } = this
    return state !== undefined && algorithm.waiting?.(state)?._tag === "Admission" &&
      algorithm.leadership(state).term === 0 && algorithm.progress(state).members.length === 0
  }
}
