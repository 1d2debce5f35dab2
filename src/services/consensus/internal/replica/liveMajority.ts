/**
 * Refuses a change of the members after which too few voters would run. Such a change could never be taken back,
 * because the next one needs a quorum of the new voters.
 *
 * ```
 * node that was asked --Probe--> present and next voters --ProbeAnswer--> a quorum of the next voters has answered
 * ```
 * The check precedes the request to the leader, and is no part of the algorithm: it cannot affect its safety.
 * Non-goal: a member that fails between its answer and the change.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import type { NodeId } from "../../../../core/NodeId.js"
import type { Vocabulary } from "../../../../core/Protocol.js"
import * as Quorum from "../../../../core/Quorum.js"
import type { Codec } from "../../../../network/Codec.js"
import { boolean, list, nodeId, varint } from "../../../../network/codec/combinators.js"
import type { Change } from "../../../../protocols/replication/Types.js"
import { AdministrationRefused, type Status, Unavailable } from "../../ReplicatedStateMachine.js"
import type { Algorithm } from "./algorithm.js"
import type { Host } from "./host.js"
import { sideKind, withSideMessages } from "./sideMessages.js"

export class Probe {
  constructor(readonly id: number) {}
}

export class ProbeAnswer {
  constructor(
    readonly id: number,
    /** Whether the node has a new disk, and waits for its admission. */
    readonly isBlank: boolean,
    /** The voters according to the node. */
    readonly voters: ReadonlyArray<NodeId>
  ) {}
}

const kinds = [
  sideKind(242, Probe, { id: varint }),
  sideKind(243, ProbeAnswer, { id: varint, isBlank: boolean, voters: list(nodeId) })
]

export const withProbes = <M>(messages: Codec<M>): Codec<M> => withSideMessages(messages, kinds)

const lookMillis = 10
/** A probe is sent again after this number of looks. */
const looksPerProbe = 10
/** The longest wait for a node that does not answer. It may have been started a moment ago. */
const patienceMillis = 3_000

/** The functions of its replica that it uses. */
interface Port {
  readonly status: () => Pick<Status, "leader" | "members" | "node" | "role">
  readonly isBlank: () => boolean
  readonly links: Host<never>["links"]
  readonly quorumsOf: Algorithm<never>["quorumsOf"]
  readonly now: () => number
}

type Answers = Map<NodeId, ProbeAnswer>

type Verdict =
  /** A quorum of the next voters runs, or the voters stay the same. */
  | { readonly _tag: "Live" }
  | { readonly _tag: "NoLeader" }
  /** A quorum runs, but needs these new nodes, which are not admitted yet. */
  | { readonly _tag: "Blank"; readonly nodes: ReadonlyArray<NodeId> }
  /** There is no quorum without these nodes. */
  | { readonly _tag: "Silent"; readonly nodes: ReadonlyArray<NodeId> }

const votersAfter = (voters: ReadonlyArray<NodeId>, changes: ReadonlyArray<Change>): ReadonlyArray<NodeId> =>
  changes.reduce(
    (before, { _tag, id }) => [...before.filter((voter) => voter !== id), ..._tag === "AddVoter" ? [id] : []],
    voters
  )

export class LiveMajority {
  private readonly checks = new Map<number, Answers>()
  private lastId = 0

  constructor(private readonly port: Port) {}

  /** Returns whether the message was a probe or its answer. */
  received(from: NodeId, message: unknown): boolean {
    if (message instanceof ProbeAnswer) this.checks.get(message.id)?.set(from, message)
    else if (message instanceof Probe) this.send(from, this.answer(message.id))
    else return false
    return true
  }

  /**
   * Succeeds with the time that is left, as soon as the voters after the changes are known to have a live quorum. A node
   * with a new disk acknowledges nothing before its admission. If the quorum needs such nodes, `invite` makes them
   * learners first.
   */
  check<E>(
    changes: ReadonlyArray<Change>,
    timeoutMillis: number,
    invite: (nodes: ReadonlyArray<NodeId>, timeoutMillis: number) => Effect.Effect<void, E>
  ): Effect.Effect<number, AdministrationRefused | Unavailable | E> {
    const { now, status } = this.port
    return Effect.suspend(() => {
      const [id, begun] = [++this.lastId, now()]
      const answers: Answers = new Map()
      this.checks.set(id, answers)
      const invited = new Set<NodeId>()
      const waiting = Effect.gen({ self: this }, function*() {
        /** Since when the leader has answered and too few of the others have. */
        let since: number | undefined
        for (let count = 0;; count++) {
          if (status().role === "stopped") return yield* new Unavailable({ reason: "Stopped" })
          answers.set(status().node, this.answer(id))
          const verdict = this.judge(changes, answers, invited)
          const left = timeoutMillis - (now() - begun)
          if (verdict._tag === "Live") return Math.max(1, left)
          since = verdict._tag === "Silent" ? since ?? now() : undefined
          if (verdict._tag === "Silent" && now() - (since ?? 0) >= Math.min(patienceMillis, timeoutMillis / 2)) {
            return yield* new AdministrationRefused({ reason: "NoMajority", silent: verdict.nodes })
          }
          if (left <= 0) return yield* new Unavailable({ reason: "NoLeader" })
          if (count % looksPerProbe === 0) this.probe(id, changes, answers)
          // voters that answer a moment later may make the invitation unnecessary
          const fresh = verdict._tag === "Blank" && count >= looksPerProbe
            ? verdict.nodes.filter((node) => !invited.has(node))
            : []
          for (const node of fresh) invited.add(node)
          yield* fresh.length > 0 ? invite(fresh, left) : Effect.sleep(lookMillis)
        }
      })
      return Effect.ensuring(waiting, Effect.sync(() => this.checks.delete(id)))
    })
  }

  private judge(changes: ReadonlyArray<Change>, answers: Answers, invited: ReadonlySet<NodeId>): Verdict {
    const { leader } = this.port.status()
    if (leader === undefined) return { _tag: "NoLeader" }
    // this node may not have heard of the last change yet
    const voters = answers.get(leader)?.voters
    if (voters === undefined) return { _tag: "NoLeader" }
    const next = votersAfter(voters, changes)
    const isSame = next.length === voters.length && next.every((voter) => voters.includes(voter))
    if (isSame || next.length === 0) return { _tag: "Live" } // the leader refuses a cluster without voters
    const quorums = this.port.quorumsOf?.(next) ?? [Quorum.majority(next)]
    const suffice = (nodes: ReadonlyArray<NodeId>): boolean =>
      quorums.every((quorum) => Quorum.vote(quorum, (node) => nodes.includes(node)) === "Won")
    const live = next.filter((node) => answers.get(node)?.isBlank === false)
    const blank = next.filter((node) => answers.get(node)?.isBlank === true && !voters.includes(node))
    // the leader is busy until it has admitted all invited nodes
    if (suffice(live) && !blank.some((node) => invited.has(node))) return { _tag: "Live" }
    return suffice([...live, ...blank])
      ? { _tag: "Blank", nodes: blank }
      : { _tag: "Silent", nodes: next.filter((node) => !live.includes(node) && !blank.includes(node)) }
  }

  private probe(id: number, changes: ReadonlyArray<Change>, answers: Answers): void {
    const { leader } = this.port.status()
    const ofLeader = leader === undefined ? [] : [leader, ...answers.get(leader)?.voters ?? []]
    for (const node of new Set([...this.voters(), ...ofLeader, ...changes.map((change) => change.id)])) {
      if (node !== this.port.status().node && this.port.links()?.reachable(node) === true) {
        this.send(node, new Probe(id))
      }
    }
  }

  private answer(id: number): ProbeAnswer {
    return new ProbeAnswer(id, this.port.isBlank(), this.voters())
  }

  private voters(): ReadonlyArray<NodeId> {
    return this.port.status().members.filter(({ role }) => role === "voter").map(({ node }) => node)
  }

  private send(to: NodeId, message: Probe | ProbeAnswer): void {
    this.port.links()?.send(to, message as never) // not in the type of the endpoint, see `withProbes`
  }
}

export const liveMajorityOf = <P extends Vocabulary>(
  { quorumsOf, waiting }: Algorithm<P>,
  { links, protocolState }: Host<P>,
  status: Port["status"],
  now: Port["now"]
): LiveMajority => {
  const isBlank = (): boolean => {
    const state = protocolState()
    return state === undefined || waiting?.(state) !== undefined
  }
  return new LiveMajority({ isBlank, links, now, quorumsOf, status })
}
