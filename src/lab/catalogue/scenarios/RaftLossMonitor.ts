/**
 * Checks a Raft cluster that may lose a disk. Before the loss it checks everything that `Monitor` checks. After it,
 * committed entries may be on fewer disks than a quorum, and the term of a node starts again. The properties on which
 * clients and other nodes rely must still hold.
 *
 * @since 0.1.0
 */
import type { NodeId } from "../../../core/NodeId.js"
import type { RequestId } from "../../../core/Protocol.js"
import type * as KeyValue from "../../../protocols/key-value/KeyValue.js"
import type { Violation } from "../../../protocols/raft/Members.js"
import type { Raft } from "../../../protocols/raft/Types.js"
import type { Member } from "../../simulation/Scenario.js"
import {
  LeaderHasAllAckedValues,
  Listener,
  ReadIndexFresh,
  SessionExactlyOnce
} from "../invariants/raft/ClientInvariants.js"
import {
  LeaderCompletenessInv,
  LogInv,
  LogMatchingInv,
  MoreThanOneLeaderInv,
  StateOrdering
} from "../invariants/raft/Invariants.js"
import { Monitor } from "../invariants/raft/Monitor.js"
import * as Steps from "../invariants/raft/StepInvariants.js"

type Vocabulary = Raft<KeyValue.Store, KeyValue.Command, KeyValue.Result>

const remaining = [
  LeaderHasAllAckedValues,
  LogInv,
  MoreThanOneLeaderInv,
  LeaderCompletenessInv,
  LogMatchingInv,
  StateOrdering,
  ReadIndexFresh,
  SessionExactlyOnce
]

/**
 * @since 0.1.0
 * @category models
 */
export class LossMonitor {
  private readonly whole: Monitor
  private readonly told = new Listener()
  private isLost = false
  private found: Violation | undefined

  constructor(members: ReadonlyArray<Member<Vocabulary>>) {
    this.whole = new Monitor(members)
  }

  /** The first violation, or `undefined`. */
  get violation(): Violation | undefined {
    return this.found
  }

  /** Called after a step of the node at index `changed`. */
  check(
    members: ReadonlyArray<Member<Vocabulary>>,
    changed: number,
    before: Member<Vocabulary>
  ): Violation | undefined {
    const after = members[changed]!
    this.isLost ||= after.durable.term < before.durable.term && after.durable.term === 0
    if (!this.isLost) return this.found ??= this.whole.check(members, changed, before)
    const a = before.state
    const b = after.state
    if (b === undefined || (a?.durable === b.durable && a.commit === b.commit && a.role._tag === b.role._tag)) {
      return this.found
    }
    for (const { name, violated } of remaining) {
      const detail = violated(members, this.told)
      if (detail !== undefined) this.found ??= { property: name, detail }
    }
    return this.found
  }

  /** Called when a node sends a message. */
  sent(from: Member<Vocabulary>, to: NodeId, message: Vocabulary["message"]): void {
    const detail = Steps.brokenPromise(from, to, message)
    if (detail !== undefined) this.found ??= { property: "PromisesAreDurable", detail }
  }

  /** Called when a node receives a request of a client. */
  requested(node: NodeId, id: RequestId, request: Vocabulary["request"]): void {
    this.told.requested(node, id, request)
    this.whole.requested(node, id, request)
  }

  /** Called when a node answers a client. */
  answered(node: NodeId, id: RequestId, reply: Vocabulary["reply"]): void {
    this.told.answered(node, id, reply)
    if (this.isLost) return
    this.whole.answered(node, id, reply)
    this.found ??= this.whole.violation
  }
}
