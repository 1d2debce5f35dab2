/**
 * Checks a Multi-Paxos cluster that may lose a disk. Before the loss it checks everything that `Monitor` checks. After
 * it, decided entries may be on fewer disks than a quorum, and the promise of a node starts again. The decisions of all
 * nodes must still agree, and the observations of the clients are checked separately.
 *
 * @since 0.2.0
 */
import type { NodeId } from "../../../core/NodeId.js"
import type { RequestId } from "../../../core/Protocol.js"
import type * as KeyValue from "../../../protocols/key-value/KeyValue.js"
import type { MultiPaxos } from "../../../protocols/multi-paxos/Types.js"
import type { Member } from "../../simulation/Scenario.js"
import * as Invariants from "../invariants/multi-paxos/Invariants.js"
import type { Violation } from "../invariants/multi-paxos/Monitor.js"
import { Monitor } from "../invariants/multi-paxos/Monitor.js"

type Vocabulary = MultiPaxos<KeyValue.Store, KeyValue.Command, KeyValue.Result>

const remaining = [
  Invariants.DecidedPrefix,
  Invariants.OneValuePerBallot,
  Invariants.LeaderHasDecided,
  Invariants.NothingAfterStopSign,
  Invariants.AcceptedWithinPromised,
  Invariants.StateOrdering
]

/**
 * @since 0.2.0
 * @category models
 */
export class LossMonitor {
  private readonly whole = new Monitor()
  private isLost = false
  private found: Violation | undefined

  /** The first violation, or `undefined`. */
  get violation(): Violation | undefined {
    return this.found ?? this.whole.violation
  }

  /** Called after a step of the node at index `changed`. */
  check(
    members: ReadonlyArray<Member<Vocabulary>>,
    changed: number,
    before: Member<Vocabulary>
  ): Violation | undefined {
    const { durable, state } = members[changed]!
    this.isLost ||= durable.promised === 0 && before.durable.promised > 0
    if (!this.isLost) return this.whole.check(members, changed, before)
    if (state === undefined || (before.state?.durable === state.durable && before.state.decided === state.decided)) {
      return this.violation
    }
    for (const { name, violated } of remaining) {
      const detail = violated(members)
      if (detail !== undefined) this.found ??= { property: name, detail }
    }
    return this.violation
  }

  /** Called when a node sends a message. */
  sent(from: Member<Vocabulary>, to: NodeId, message: Vocabulary["message"]): void {
    this.whole.sent(from, to, message)
  }

  /** Called when a node receives a request of a client. */
  requested(node: NodeId, id: RequestId, request: Vocabulary["request"]): void {
    this.whole.requested(node, id, request)
  }

  /** Called when a node answers a client. */
  answered(node: NodeId, id: RequestId, reply: Vocabulary["reply"]): void {
    if (!this.isLost) this.whole.answered(node, id, reply)
  }
}
