/**
 * Ballot leader election, a small state machine apart from the log. It finds a node that is connected to a quorum, and
 * keeps it as long as it is.
 *
 * At every beat a node asks all others. Each answers with its own ballot, with the latest ballot that it follows, and
 * whether it is *served*: it leads with a quorum, or it hears the leader that it follows. A node starts an election
 * only if it is not served, hears a quorum, and hears no node that is served. It takes a ballot above all that it
 * knows.
 *
 * So a node that lost only its own connection to the leader does not disturb that leader, and a leader without a quorum
 * gives up. In a partial partition (quorum loss, constrained, chained), one leader remains if any node is connected to
 * a quorum.
 *
 * Guarantee: none that safety depends on; the log provides safety. Once the network is stable, one leader remains.
 * Source: Ng, Haridi, Carbone, "Omni-Paxos: breaking the barriers of partial connectivity", EuroSys 2023.
 *
 * @since 0.1.0
 */
import type { NodeId } from "../../core/NodeId.js"
import * as Quorum from "../../core/Quorum.js"
import type { Ballot } from "../paxos/Ballot.js"
import * as Ballots from "../paxos/Ballot.js"

/**
 * The last answer of a peer, and the beat that it answered. 0 before the first answer.
 *
 * @since 0.1.0
 * @category models
 */
export interface Peer {
  readonly node: NodeId
  readonly heard: number
  readonly own: Ballot
  readonly leader: Ballot
  readonly isServed: boolean
}

/**
 * @since 0.1.0
 * @category models
 */
export interface Election {
  readonly beat: number
  /** The ballot in which this node starts an election or leads. None after a start or after it gave up. */
  readonly own: Ballot
  /** The latest ballot that it knows. */
  readonly leader: Ballot
  readonly isServed: boolean
  readonly peers: ReadonlyArray<Peer>
}

/**
 * Returns the election state of a node that starts. The node knows only the ballot that it has promised.
 *
 * @since 0.1.0
 * @category constructors
 */
export const make = (peers: ReadonlyArray<NodeId>, promised: Ballot): Election => ({
  beat: 0,
  own: Ballots.none,
  leader: promised,
  isServed: false,
  peers: peers.map((node) => ({ node, heard: 0, own: Ballots.none, leader: Ballots.none, isServed: false }))
})

/**
 * The settings of the election.
 *
 * @since 0.1.0
 * @category models
 */
export interface Settings {
  readonly self: NodeId
  readonly place: number
  /**
   * The number of nodes among which the rounds are divided. Defaults to 1: each node may use each round.
   *
   * @since 0.3.0
   */
  readonly owners?: number | undefined
  readonly elect: Quorum.Quorum
  readonly commit: Quorum.Quorum
  /** The number of beats without an answer after which a peer counts as lost. */
  readonly patience: number
  /** Whether a node that hears these peers may start an election. */
  readonly mayStand: (elect: Quorum.Quorum, commit: Quorum.Quorum, hears: (id: NodeId) => boolean) => boolean
}

/**
 * Starts the next beat, and evaluates the answers so far. If the result has a new `own` ballot, the node starts an
 * election in it. If the result has none, the node has given up.
 *
 * @since 0.1.0
 * @category transitions
 */
export const next = (election: Election, settings: Settings): Election => {
  const { commit, elect, mayStand, owners, patience, place, self } = settings
  const beat = election.beat + 1
  const alive = election.peers.filter(isAlive(beat, patience))
  const leader = alive.reduce((latest, { own }) => Math.max(latest, own), election.leader)
  const leads = leader === election.own && leader !== Ballots.none
  const isBehind = (id: NodeId): boolean =>
    id === self || alive.some((peer) => peer.node === id && peer.leader <= leader)
  const isServed = leads
    ? Quorum.vote(commit, isBehind) === "Won"
    : alive.some((peer) => peer.isServed && peer.own === leader && leader !== Ballots.none)
  if (isServed) return { ...election, beat, leader, isServed }
  const hears = (id: NodeId): boolean => id === self || alive.some(({ node }) => node === id)
  if (leads || alive.some((peer) => peer.isServed) || !mayStand(elect, commit, hears)) {
    return { ...election, beat, own: Ballots.none, leader, isServed }
  }
  return standing({ ...election, beat, leader }, place, owners)
}

const isAlive = (beat: number, patience: number) => ({ heard }: Peer): boolean => heard > 0 && beat - heard <= patience

/**
 * Whether a peer answered within the last `patience` beats.
 *
 * @since 0.1.0
 * @category guards
 */
export const hears = ({ beat, peers }: Election, node: NodeId, patience: number): boolean =>
  peers.filter(isAlive(beat, patience)).some((peer) => peer.node === node)

/**
 * Starts an election of the node at `place`, in a ballot after every known one. If the rounds are divided among
 * several `owners`, it is in the next round of that node.
 *
 * @since 0.1.0
 * @category transitions
 */
export const standing = (election: Election, place: number, owners = 1): Election => {
  let own = election.peers.reduce((latest, peer) => Math.max(latest, peer.leader), election.leader)
  do own = Ballots.after(own, place)
  while ((Ballots.roundOf(own) - 1 - place) % owners !== 0)
  return { ...election, own, leader: own, isServed: true }
}

/**
 * Gives up an election or the leadership, so that another node may start one.
 *
 * @since 0.2.0
 * @category transitions
 */
export const yielding = (election: Election): Election => ({ ...election, own: Ballots.none, isServed: false })

/**
 * Returns the election state for the next configuration, which starts with the promise of a ballot. Peers that remain
 * keep the beat of their last answer. There is no leader yet.
 *
 * @since 0.1.0
 * @category transitions
 */
export const succeeding = (election: Election, peers: ReadonlyArray<NodeId>, promised: Ballot): Election => ({
  ...make(peers, promised),
  beat: election.beat,
  peers: peers.map((node) => ({
    node,
    heard: election.peers.find((peer) => peer.node === node)?.heard ?? 0,
    own: Ballots.none,
    leader: Ballots.none,
    isServed: false
  }))
})

/**
 * Records the answer of a peer to a beat. A message that the peer sends as a leader counts as an answer. An older
 * answer changes nothing.
 *
 * @since 0.1.0
 * @category transitions
 */
export const hear = (election: Election, answer: Peer): Election => {
  const before = election.peers.find(({ node }) => node === answer.node)
  if (before === undefined || answer.heard > election.beat || answer.heard < before.heard) return election
  const isKnown = before.heard === answer.heard && before.own === answer.own && before.leader === answer.leader &&
    before.isServed === answer.isServed
  if (isKnown) return election
  return { ...election, peers: election.peers.map((peer) => peer === before ? answer : peer) }
}

/**
 * Records the ballot that another node has promised, if it is later than the known ones.
 *
 * @since 0.1.0
 * @category transitions
 */
export const learn = (election: Election, ballot: Ballot): Election =>
  ballot > election.leader ? { ...election, leader: ballot } : election
