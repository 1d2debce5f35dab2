/**
 * Keeps apart the nodes of clusters that have the same name and different histories.
 *
 * Guarantee: a node ignores every message from a node of another history, so it neither follows it nor votes for it. A
 * node that has always been the only member does so whatever the sender declares. Such a node stops when another
 * cluster treats it as a member, and so does a node whose voters have another history in their majority. Their data
 * stay as they are.
 * Non-goal: to decide which history is the right one.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import type { NodeId } from "../../../../../core/NodeId.js"
import type { Protocol, Vocabulary } from "../../../../../core/Protocol.js"
import { Network } from "../../../../../network/Network.js"
import { foreignData, joinSetting } from "../../../../../node/internal/identity/policy.js"
import { areApart, type History } from "../../../../../node/internal/identity/rules.js"
import { NodeHalted } from "../../../../../node/NodeError.js"
import type { Change } from "../../../../../protocols/replication/Types.js"
import type { Status } from "../../../ReplicatedStateMachine.js"
import type { Algorithm, Settings } from "../algorithm.js"
import type { Host } from "../host.js"
import type { Configurations } from "../origin.js"
import type { StatusLog } from "../status/logMessages.js"
import * as Declarations from "./declarations.js"
import { isUnchanged, withHistory } from "./history.js"

type Log = Pick<StatusLog, "alarm" | "warn">

/** Side messages have no tag. */
const tagOf = (message: unknown) => (message as { readonly _tag?: string })._tag // no message is null

/** Whether only a node with data sends such a message. */
const needsData = (message: unknown): boolean => {
  const tag = tagOf(message)
  return tag !== undefined && tag !== "Hello" && tag !== "Known"
}

/** Whether the sender of a message treats the receiver as a member. */
const isWork = (message: unknown): boolean => needsData(message) && tagOf(message) !== "Welcome"

const advice = "Keep the data folder, because it may have writes that the other cluster lacks. To make a node a " +
  "member of the other cluster, move its folder away, name the members of that cluster in its list of peers, and " +
  `start it with ${joinSetting}`

const lookMillis = 1_000

export class Separation<P extends Vocabulary> {
  /** `undefined` while the node is blank. */
  own: History | undefined
  private isAlone = false
  private isHalting = false
  private readonly reported = new Set<NodeId>()
  private hasHinted = false
  private looked = -Infinity

  constructor(
    private readonly settings: Pick<Settings, "node" | "nodes">,
    private readonly configurations: (durable: P["durable"]) => Configurations,
    private readonly host: Pick<Host<P>, "crashNode" | "disks" | "links" | "members" | "protocolState">,
    private readonly declarations: Declarations.Declarations,
    private readonly log: Log
  ) {}

  protocol({ protocol, withOlderData }: Pick<Algorithm<P>, "protocol" | "withOlderData">): Protocol<P> {
    return withHistory(withOlderData?.(protocol, (text) => this.log.warn(text)) ?? protocol, {
      configurations: this.configurations,
      onHistory: (history) => this.declarations.declare(this.own = history),
      onAlone: () => this.isAlone = true,
      historyOf: (node) => this.declarations.of(node) ?? [],
      refuses: (from, message, state) => this.refuses(from, message, state)
    })
  }

  /** Whether the message may come from another history. */
  refuses(from: NodeId, message: unknown, state = this.host.protocolState()): boolean {
    if (from === this.settings.node) return false
    if (this.isAlone && state !== undefined && isWork(message)) {
      // the states of Raft and Multi-Paxos contain their durable parts
      this.isAlone = isUnchanged(this.configurations((state as { readonly durable: P["durable"] }).durable))
      if (this.isAlone) {
        return this.halt(
          `it began a cluster of its own, and ${from} treats it as a member of another one of the same name`
        )
      }
    }
    // a former process has sent it, whose history is no longer known
    if (needsData(message) && this.declarations.isUndeclared(from)) return true
    if (!this.isForeign(from)) return false
    if (!isWork(message)) return true
    const voters = this.host.members().filter(({ role }) => role !== "learner").map(({ node }) => node)
    const foreign = voters.filter((node) => this.isForeign(node))
    if (2 * foreign.length > voters.length) return this.halt(foreignData(foreign))
    this.report(from)
    return true
  }

  /**
   * Returns the nodes that these changes would add with data of another history. A node that is not a member must also
   * be like this one in having a history or none, because the data of some clusters have none.
   */
  foreignIn(changes: ReadonlyArray<Change>): ReadonlyArray<NodeId> {
    const { own } = this
    const members = this.host.members()
    return changes.filter(({ _tag, id }) => {
      if (_tag !== "Remove" && this.host.disks()?.isForeign(id) === true) return true
      const other = _tag === "Remove" ? undefined : this.declarations.of(id)
      if (own === undefined || other === undefined || this.host.links()?.reachable(id) !== true) return false
      const isStranger = members.length > 0 && !members.some(({ node }) => node === id)
      return areApart(own, other) || (isStranger && (own.length === 0) !== (other.length === 0))
    }).map(({ id }) => id)
  }

  /** Call it after each batch of steps. */
  see(now: number): void {
    if (now - this.looked < lookMillis) return
    this.looked = now
    const members = this.host.members()
    for (const { node } of members) {
      if (this.isForeign(node)) this.report(node)
      else this.reported.delete(node)
    }
    const { node, nodes } = this.settings
    if (this.hasHinted || members.length < 2 || nodes.length !== 1 || nodes[0] !== node) return
    this.hasHinted = true
    this.log.warn(
      "the cluster has grown, and the options of this node name only itself: after the loss of its disk it would " +
        `begin another cluster. From now on, name the other members in its list of peers, and start it with ${joinSetting}`
    )
  }

  isForeign(node: NodeId): boolean {
    const other = this.own === undefined || node === this.settings.node ? undefined : this.declarations.of(node)
    return other !== undefined && areApart(this.own ?? [], other)
  }

  private report(node: NodeId): void {
    if (this.reported.has(node)) return
    this.reported.add(node)
    this.log.alarm(`${foreignData([node])}, so this node ignores its messages. ${advice}`)
  }

  private halt(cause: string): true {
    if (this.isHalting || this.host.protocolState() === undefined) return true
    this.isHalting = true
    const halted = new NodeHalted({ blames: "data", detail: `${this.settings.node} stops: ${cause}. ${advice}` })
    halted.stack = "" // no code is at fault
    this.host.crashNode(halted)
    return true
  }
}

/** Marks the members of another history, and adds them and the node's own disk to the reason why it cannot serve. */
export const explained = <P extends Vocabulary>(
  status: Status,
  host: Host<P>,
  separation: Separation<P> | undefined
): Status => {
  const disks = host.disks()
  if (status.role === "stopped") return status
  if (disks?.problem !== undefined) return { ...status, problem: `this node waits: ${disks.problem}` }
  const foreign = status.members.map(({ node }) => node)
    .filter((node) => separation?.isForeign(node) === true || disks?.isForeign(node) === true)
  if (foreign.length === 0) return status
  return {
    ...status,
    members: status.members.map((member) => foreign.includes(member.node) ? { ...member, isForeign: true } : member),
    problem: status.problem === undefined ? undefined : `${status.problem}; ${foreignData(foreign)}`
  }
}

/** Returns `undefined` for an algorithm whose members never change. */
export const make = <P extends Vocabulary>(
  settings: Pick<Settings, "node" | "nodes">,
  machine: { readonly name: string },
  { configurations }: Pick<Algorithm<P>, "configurations">,
  host: Host<P>,
  log: Log
): Effect.Effect<Separation<P> | undefined, never, Network | Scope.Scope> =>
  Effect.gen(function*() {
    if (configurations === undefined) return undefined
    const declarations = yield* Declarations.make(yield* Network, settings.node, machine.name)
    return new Separation(settings, configurations, host, declarations, log)
  })
