/**
 * The log messages of a replica: the leader, changes of the membership, and why the node cannot serve.
 *
 * @internal
 */
import type * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import type { NodeId } from "../../../../../core/NodeId.js"
import * as ObservedLog from "../../../../../fibers/ObservedLog.js"
import type { Status } from "../../../ReplicatedStateMachine.js"

/** For this long after its start, a member may wait for its disk and its connections without a warning. */
const startMillis = 10_000

export class StatusLog {
  private leadership: Pick<Status, "leader" | "term"> | undefined
  private members: Status["members"] | undefined
  /** The problem at the last check, and the one that was logged last. */
  private seen: string | undefined
  private logged: string | undefined
  private looked: number
  private readonly began: number
  /** Whether the logged problem was a warning. */
  private hasWarned = false

  /** A problem that lasts less than `patienceMillis` is not logged. An election is shorter. */
  constructor(
    private readonly runtime: Context.Context<never>,
    private readonly of: { readonly node: NodeId; readonly machine: string },
    private readonly status: () => Status,
    private readonly now: () => number,
    private readonly patienceMillis: number,
    private readonly isStopping: () => boolean = () => false
  ) {
    this.looked = this.began = now()
  }

  /** Call it after each batch of steps. Without a leader, the timers of the node ensure that there are some. */
  see({ leader, term }: Pick<Status, "leader" | "term">): void {
    const now = this.now()
    if (leader !== undefined) {
      // after a problem the same leader is logged again, so that "cannot serve" is not the last message
      if (leader !== this.leadership?.leader || term !== this.leadership.term || this.logged !== undefined) {
        this.write(Effect.logInfo, `${leader} leads term ${term}`)
        this.leadership = { leader, term }
      }
      this.seen = this.logged = undefined
    }
    if (now - this.looked < this.patienceMillis) return
    this.looked = now
    const status = this.status()
    // while a node restarts, its status has the list that it was started with
    if (status.role !== "restarting") this.compare(status.members)
    const hasLasted = status.problem === this.seen
    this.seen = status.problem
    if (!hasLasted || status.problem === undefined) return
    // a node that has not even had an election waits for members or settings
    const isStarting = this.leadership === undefined && status.term > 0 && now - this.began < startMillis
    const isExpected = isStarting || this.isStopping()
    if (status.problem === this.logged && (this.hasWarned || isExpected)) return
    this.logged = status.problem
    this.hasWarned = !isExpected
    this.write(isExpected ? Effect.logInfo : ObservedLog.warning, `cannot serve: ${status.problem}`)
  }

  /** A message that the operator must read immediately. */
  alarm(text: string): void {
    this.write(ObservedLog.error, text)
  }

  /** A message that informs the operator. */
  tell(text: string): void {
    this.write(Effect.logInfo, text)
  }

  /** A warning for the operator. */
  warn(text: string): void {
    this.write(ObservedLog.warning, text)
  }

  /** A node that joins learns of all members at once. Only the node itself is new among them. */
  private compare(members: Status["members"]): void {
    const before = this.members ?? members
    this.members = members
    for (const { node, role } of members) {
      const known = before.find((member) => member.node === node)
      if (known === undefined && (before.length > 0 || node === this.of.node)) {
        this.write(Effect.logInfo, `${node} joined as a ${role}`)
      } else if (known?.role === "learner" && role === "voter") this.write(Effect.logInfo, `${node} votes`)
    }
    for (const { node } of before) {
      if (!members.some((member) => member.node === node)) this.write(Effect.logInfo, `${node} was removed`)
    }
  }

  private write(log: typeof Effect.logInfo, text: string): void {
    const line = log(`${this.of.node}: ${text}`).pipe(Effect.annotateLogs("machine", this.of.machine))
    Effect.runForkWith(this.runtime)(line)
  }
}
