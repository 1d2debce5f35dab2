/**
 * The status of a replica: what the state of its node says, and why it cannot serve.
 *
 * @internal
 */
import type { NodeId } from "../../../../../core/NodeId.js"
import type { Vocabulary } from "../../../../../core/Protocol.js"
import type { Status } from "../../../ReplicatedStateMachine.js"
import type { Algorithm, Settings } from "../algorithm.js"
import type { Host } from "../host.js"
import { introduced } from "../upgrade/status.js"
import { type Halt, obstacleOf, type Waiting, whileConnected } from "./obstacle.js"
import type { Readiness } from "./Readiness.js"

/** The parts of a status that only a running node has. */
type Details = Pick<Status, "catchUp" | "divergence" | "sizes" | "version" | "versionChange">

export class StatusSource<P extends Vocabulary & { readonly state: { readonly applied: number } }> {
  isStopped = false
  /** Why the node stopped without a request. */
  halt: Halt | undefined

  constructor(
    private readonly settings: Pick<Settings, "node" | "nodes">,
    private readonly algorithm: Algorithm<P>,
    private readonly host: Host<P>,
    private readonly details: (state: P["state"]) => Details,
    private readonly repair: () => Pick<Status, "problem" | "repair">,
    private readonly readiness: Pick<Readiness, "problem">,
    private readonly removal: () => string | undefined,
    private readonly corrected: (waiting: Waiting | undefined) => Waiting | undefined
  ) {}

  /** The leadership that a client may rely on. */
  relied<L extends Pick<Status, "leader" | "role">>(known: L): L {
    return whileConnected(known, this.algorithm.quorum, this.settings.node, this.host.links())
  }

  readonly status = (): Status => {
    const { algorithm, details, halt, host, settings } = this
    const state = host.protocolState()
    const links = host.links()
    const known = this.relied(this.known(state))
    const waiting = state === undefined ? undefined : this.corrected(algorithm.waiting?.(state))
    const { problem, repair } = this.repair()
    const detailed = state === undefined ? undefined : details(state)
    return {
      ...known,
      ...(repair !== undefined && { repair }),
      members: introduced(known.members, settings.node, algorithm.layout, links),
      // the progress of a peer changes only with its answers
      peers: known.peers.map((peer) => links?.reachable(peer.node) === false ? { ...peer, mode: "probe" } : peer),
      problem: (this.isStopped ? undefined : this.removal() ?? problem) ??
        obstacleOf(known, waiting, links, algorithm.quorum, algorithm.hasNodeList, this.isUnadmitted) ??
        this.readiness.problem(known, detailed?.catchUp, state !== undefined && algorithm.lacksState?.(state)),
      ...halt,
      ...detailed
    }
  }

  private readonly isUnadmitted = (node: NodeId): boolean => this.host.disks()?.isUnadmitted(node) === true

  private known(state: P["state"] | undefined): Status {
    const { algorithm, host, isStopped } = this
    const { node, nodes } = this.settings
    const incarnation = host.incarnation()
    if (state !== undefined && !isStopped) {
      return { node, ...algorithm.leadership(state), ...algorithm.progress(state), applied: state.applied, incarnation }
    }
    const role = isStopped ? "stopped" : "restarting"
    const members = nodes.map((id) => ({ node: id, role: "voter" as const }))
    return { node, role, term: 0, leader: undefined, commitIndex: 0, applied: 0, members, peers: [], incarnation }
  }
}
