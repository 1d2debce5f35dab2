/**
 * The node below a replica. The other parts of the replica are made before the node, and use it through a `Host`. Until
 * the node runs, it has no state and no connections, and refuses requests.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import type { Vocabulary } from "../../../../core/Protocol.js"
import type { ProtocolNode } from "../../../../node/ProtocolNode.js"
import type { Remembering } from "../../../../protocols/replication/Origin.js"
import type { Status } from "../../ReplicatedStateMachine.js"
import type { Algorithm } from "./algorithm.js"

export class Host<P extends Vocabulary> {
  private node: ProtocolNode<Remembering<P>> | undefined

  /** The node takes its first steps before `runs` is called, and may already fail to restore a snapshot. */
  private earlyCrash: { readonly defect: unknown } | undefined

  /** Set if the node can repair a damaged state. */
  repair: { readonly isDamaged: () => boolean; readonly crash: (defect: unknown) => void } | undefined

  /** The time of the start. */
  begun = 0

  constructor(private readonly algorithm: Pick<Algorithm<P>, "leadership" | "progress">) {}

  /** The node has started at this time. */
  runs(node: ProtocolNode<Remembering<P>>, at: number): void {
    this.node = node
    this.begun = at
    if (this.earlyCrash !== undefined) this.crashNode(this.earlyCrash.defect)
  }

  get isRunning(): boolean {
    return this.node !== undefined
  }

  readonly request: ProtocolNode<Remembering<P>>["unsafeRequest"] = (request, onReply) =>
    this.node?.unsafeRequest(request, onReply) ?? "overloaded"

  /** `undefined` while the node restarts. */
  readonly protocolState = (): P["state"] | undefined => this.node?.unsafeState()

  /** For those who use the machine. `undefined` also while its state is damaged. */
  readonly state = (): P["state"] | undefined => this.repair?.isDamaged() === true ? undefined : this.protocolState()

  readonly links: ProtocolNode<P>["unsafeLinks"] = () => this.node?.unsafeLinks()

  readonly disks = () => this.node?.unsafeDisks?.()

  readonly incarnation = (): number => this.node?.unsafeIncarnation() ?? 0

  /** The members according to the state of the node. Empty while it restarts. */
  readonly members = (): Status["members"] => {
    const state = this.protocolState()
    return state === undefined ? [] : this.algorithm.progress(state).members
  }

  readonly isLeader = (): boolean => {
    const state = this.protocolState()
    return state !== undefined && this.algorithm.leadership(state).role === "leader"
  }

  readonly crash = (defect: unknown): void => this.repair ? this.repair.crash(defect) : this.crashNode(defect)

  readonly crashNode = (defect: unknown): void => {
    if (this.node === undefined) this.earlyCrash ??= { defect }
    else Effect.runSync(this.node.crash(defect))
  }
}
