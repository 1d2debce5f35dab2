/**
 * Checks the invariants of replicas on a shared log during a run, after each step.
 *
 * @since 0.2.0
 */
import * as Canonical from "../../../../core/Canonical.js"
import type { NodeId } from "../../../../core/NodeId.js"
import type { RequestId } from "../../../../core/Protocol.js"
import type { Answered, Asked, StateMachine } from "../../../../protocols/replication/Types.js"
import type { KeeperState } from "../../../../protocols/shared-log/Keeper.js"
import { isKeeper } from "../../../../protocols/shared-log/Keeper.js"
import type { State } from "../../../../protocols/shared-log/Types.js"

/**
 * The violated property, and what was observed.
 *
 * - `CompactedIsCovered`: the log removes only entries that its snapshot contains.
 * - `ReadIndexFresh`: a read sees every command that was answered before the read began.
 * - `SameStateAtPosition`: all nodes have the same state at the same position.
 *
 * @since 0.2.0
 * @category models
 */
export interface Violation {
  readonly property: "CompactedIsCovered" | "ReadIndexFresh" | "SameStateAtPosition"
  readonly detail: string
}

/**
 * Observes a system, and keeps the first violation.
 *
 * @since 0.2.0
 * @category models
 */
export class Monitor<S, C, R> {
  /** For each position, the state of the first node that reached it. */
  private readonly states = new Map<number, string>()
  /** The highest position in any answer to a client. */
  private told = 0
  /** The value of `told` when each read began. */
  private readonly floors = new Map<string, number>()
  private found: Violation | undefined

  constructor(private readonly machine: Pick<StateMachine<S, C, R>, "encode">) {}

  /** Returns the first violation, or `undefined`. */
  get violation(): Violation | undefined {
    return this.found
  }

  /** Call this when a client sends a request to a node. */
  requested(node: NodeId, id: RequestId, request: Asked<unknown>): void {
    if (request._tag === "Read") this.floors.set(`${node} ${id}`, this.told)
  }

  /** Call this when a node answers a client. */
  answered(node: NodeId, id: RequestId, reply: Answered<unknown>): void {
    if (reply._tag === "SessionOpened") this.told = Math.max(this.told, reply.session)
    if (reply._tag === "Applied") this.told = Math.max(this.told, reply.index)
    const floor = this.floors.get(`${node} ${id}`) ?? 0
    if (reply._tag === "Readable" && reply.index < floor) {
      this.fail("ReadIndexFresh", `${node} read at ${reply.index}, and ${floor} had been answered before`)
    }
  }

  /** Call this after each step of a node. `before` is what `applied` was before the step. */
  changed(node: NodeId, state: KeeperState<S, C> | State<S, C, R>, before: number | undefined): Violation | undefined {
    if (isKeeper(state)) {
      const { floor, snapshot } = state.ledger
      if (floor > (snapshot?.index ?? 0)) this.fail("CompactedIsCovered", `entries up to ${floor} are in no snapshot`)
    } else if (state.applied !== before) {
      const image = Canonical.fingerprint(this.machine.encode({ state: state.machine, sessions: state.sessions }))
      const first = this.states.get(state.applied)
      if (first === undefined) this.states.set(state.applied, image)
      else if (first !== image) {
        this.fail("SameStateAtPosition", `${node} differs from another node at ${state.applied}`)
      }
    }
    return this.found
  }

  private fail(property: Violation["property"], detail: string): void {
    this.found ??= { property, detail }
  }
}
