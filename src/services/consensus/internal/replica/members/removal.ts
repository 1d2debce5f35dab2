/**
 * Tells a member of Raft or Multi-Paxos that it was removed. A leader of Raft sends nothing more to such a member, not
 * even the entry that removes it. So a member without a leader asks the others every second, and the leader answers.
 *
 * ```
 * member --"am I a member?"--> all that it knows
 * leader --"member" or "removed"--> member
 * member that has removed it --"removed"--> member
 * ```
 * Lost messages are replaced by the next question. A node that has not joined the channel is not asked.
 */
import * as Effect from "effect/Effect"
import * as Queue from "effect/Queue"
import * as Schema from "effect/Schema"
import type * as Scope from "effect/Scope"
import type { NodeId } from "../../../../../core/NodeId.js"
import * as Microtask from "../../../../../fibers/Microtask.js"
import * as ObservedLog from "../../../../../fibers/ObservedLog.js"
import * as Codec from "../../../../../network/Codec.js"
import type { NetworkService } from "../../../../../network/Network.js"
import type { Status } from "../../../ReplicatedStateMachine.js"
import type { Administered } from "./changes.js"

export interface Removal {
  /** Returns a sentence for the operator while this member knows that it was removed. */
  (): string | undefined
  /** Tells a node that this member has removed it, before that node misses its leader. */
  readonly announce: (removed: NodeId) => Effect.Effect<void>
  readonly isConnected: (node: NodeId) => boolean
}

const Message = Schema.Literals(["question", "member", "removed"])

const askMillis = 1_000

const sentence = "this node was removed from the cluster; its process can be stopped"

const roleIn = ({ members }: Status, id: NodeId) => members.find(({ node }) => node === id)?.role

/** Asks and answers until the Scope closes. */
export const follow = (
  replica: Pick<Administered, "read" | "status">,
  network: NetworkService,
  channel = "synod/removal"
): Effect.Effect<Removal, never, Scope.Scope> =>
  Effect.gen(function*() {
    const { node } = yield* replica.status
    const inbox = yield* Microtask.queue<readonly [NodeId, typeof Message.Type]>({ capacity: 64, strategy: "sliding" })
    const endpoint = yield* Effect.orDie(network.join({ // the network hosts this node, and the channel is free
      node,
      channel,
      codec: Codec.fromSchema(Message),
      receive: (from, message) => void Queue.offerUnsafe(inbox, [from, message])
    }))
    /** The commit index of this node when it learnt of its removal. */
    let removedAt: number | undefined
    let wasMember = false
    const learn = ({ commitIndex }: Status) => {
      const isNew = removedAt === undefined
      removedAt = commitIndex
      return isNew ? ObservedLog.warning(`${node}: ${sentence}`) : Effect.void
    }
    const serve = Effect.gen(function*() {
      const [from, message] = yield* Queue.take(inbox)
      const status = yield* replica.status
      if (status.members.some((member) => member.node === from && member.isForeign === true)) return
      if (message === "removed") return yield* learn(status)
      if (message === "member") return void (removedAt = undefined)
      if (status.role !== "leader") return
      // a deposed leader may not know a new member
      if (roleIn(status, from) === undefined) yield* replica.read(() => {}, { timeout: askMillis })
      endpoint.send(from, roleIn(yield* replica.status, from) === undefined ? "removed" : "member")
    })
    const ask = Effect.gen(function*() {
      const status = yield* replica.status
      if (status.role === "restarting" || status.role === "stopped") return // it lists the nodes of its options
      const { commitIndex, leader, members, term } = status
      const role = roleIn(status, node)
      if (leader !== undefined && commitIndex > (removedAt ?? Infinity)) removedAt = undefined // it was added again
      if (role === undefined && wasMember && leader === undefined) yield* learn(status) // it has removed itself
      wasMember ||= role !== undefined && leader !== undefined
      // a learner does not notice that its leader is silent, and a node in no term has never been a member
      if (term === 0 || (leader !== undefined && role === "voter" && removedAt === undefined)) return
      for (const { node: other } of members) {
        if (other !== node && endpoint.peer?.(other)?.declaration !== undefined) endpoint.send(other, "question")
      }
    })
    yield* Microtask.forkScoped(Microtask.forever(Effect.ignore(serve)))
    yield* Microtask.forkScoped(Microtask.forever(Effect.delay(ask, askMillis)))
    const announce = (removed: NodeId): Effect.Effect<void> =>
      removed === node ? Effect.flatMap(replica.status, learn) : Effect.sync(() => {
        if (endpoint.peer?.(removed)?.declaration !== undefined) endpoint.send(removed, "removed")
      })
    return Object.assign(() => removedAt === undefined ? undefined : sentence, {
      announce,
      isConnected: (other: NodeId) => endpoint.reachable(other)
    })
  })
