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
import { boolean, list, nodeId, varint } from "../../../codec/combinators.js"
import type { NodeId } from "../../../core/NodeId.js"
import type { Vocabulary } from "../../../core/Protocol.js"
import * as Quorum from "../../../core/Quorum.js"
import type { Codec } from "../../../network/Codec.js"
import type { Change } from "../../../protocols/replication/Types.js"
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

/** The first version of the network protocol with probes. An older node counts as running while it is connected. */
const firstProbing = 5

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

  /** Succeeds with the time that is left, as soon as the voters after the changes are known to have a live quorum. */
  check(
    changes: ReadonlyArray<Change>,
    timeoutMillis: number
  ): Effect.Effect<number, AdministrationRefused | Unavailable> {
    const { now, status } = this.port
    return Effect.suspend(() => {
      const [id, begun] = [++this.lastId, now()]
      const answers: Answers = new Map()
      this.checks.set(id, answers)
      /** Since when a leader is known. A silence before that says nothing about the change. */
      let since: number | undefined
      const look = (count: number): Effect.Effect<number, AdministrationRefused | Unavailable> =>
        Effect.suspend(() => {
          if (status().role === "stopped") return new Unavailable({ reason: "Stopped" })
          answers.set(status().node, this.answer(id))
          const silent = this.lacking(changes, answers)
          const left = timeoutMillis - (now() - begun)
          if (silent?.length === 0) return Effect.succeed(Math.max(1, left))
          since = silent === undefined ? undefined : since ?? now()
          if (since !== undefined && now() - since >= Math.min(patienceMillis, timeoutMillis / 2)) {
            return new AdministrationRefused({ reason: "NoMajority", silent })
          }
          if (left <= 0) return new Unavailable({ reason: "NoLeader" })
          if (count % looksPerProbe === 0) this.probe(id, changes, answers)
          return Effect.zipRight(Effect.sleep(lookMillis), look(count + 1))
        })
      return Effect.ensuring(look(0), Effect.sync(() => this.checks.delete(id)))
    })
  }

  /**
   * The next voters that are not known to run, or none if the change is harmless. `undefined` until the leader has
   * answered.
   */
  private lacking(changes: ReadonlyArray<Change>, answers: Answers): ReadonlyArray<NodeId> | undefined {
    const { leader } = this.port.status()
    if (leader === undefined) return undefined
    // this node may not have heard of the last change yet
    const voters = this.isOld(leader) ? this.voters() : answers.get(leader)?.voters
    if (voters === undefined) return undefined
    const next = votersAfter(voters, changes)
    const isSame = next.length === voters.length && next.every((voter) => voters.includes(voter))
    if (isSame || next.length === 0) return [] // the leader refuses a cluster without voters
    const runs = (node: NodeId): boolean => {
      const answer = answers.get(node)
      // a new voter is admitted by the change itself
      return answer === undefined ? this.isOld(node) : !answer.isBlank || !voters.includes(node)
    }
    const quorums = this.port.quorumsOf?.(next) ?? [Quorum.majority(next)]
    if (quorums.every((quorum) => Quorum.vote(quorum, runs) === "Won")) return []
    return next.filter((node) => !runs(node))
  }

  private probe(id: number, changes: ReadonlyArray<Change>, answers: Answers): void {
    const { leader } = this.port.status()
    const ofLeader = leader === undefined ? [] : [leader, ...answers.get(leader)?.voters ?? []]
    for (const node of new Set([...this.voters(), ...ofLeader, ...changes.map((change) => change.id)])) {
      if (node !== this.port.status().node && this.knowsProbes(node)) this.send(node, new Probe(id))
    }
  }

  private answer(id: number): ProbeAnswer {
    return new ProbeAnswer(id, this.port.isBlank(), this.voters())
  }

  private voters(): ReadonlyArray<NodeId> {
    return this.port.status().members.filter(({ role }) => role === "voter").map(({ node }) => node)
  }

  private knowsProbes(node: NodeId): boolean {
    return (this.port.links()?.peer?.(node)?.protocol ?? 0) >= firstProbing
  }

  /** Whether a node is connected, and cannot be probed. */
  private isOld(node: NodeId): boolean {
    return !this.knowsProbes(node) && this.port.links()?.reachable(node) === true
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
