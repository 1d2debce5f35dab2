/**
 * Raft and Multi-Paxos send unanswered entries or a part of a snapshot again at each heartbeat. If the link needs longer than that for
 * one copy, the copies pile up, and the member never catches up. So this drops copies of a large message, as the network may, until
 * the member has answered a heartbeat that was sent after the last one. That copy has then arrived, or is lost.
 *
 * For the same reason, a leader drops the repetition of a large batch that it is still replicating.
 *
 * @internal
 */
import type { Log } from "../../../../../core/Log.js"
import type { NodeId } from "../../../../../core/NodeId.js"
import type { Protocol, Vocabulary } from "../../../../../core/Protocol.js"
import { type Ballot, configurationOf } from "../../../../../protocols/paxos/Ballot.js"
import { type Carrier, maxPeers, type Payload, payloadBytesOf } from "./payload.js"
import { relayed } from "./relay.js"

const largeBytes = 8_192

/** Without an answer, a copy passes after one heartbeat for each of these bytes, and then after twice as many. */
const [bytesPerHeartbeat, fewestHeartbeats, mostHeartbeats] = [1_024, 16, 4_096]

/** A follower of Raft returns the read position of a heartbeat unchanged. So the position also carries a mark below this number. */
const marks = 1_024

/** The last large message to a peer. Times are counted in heartbeats. */
interface Sent {
  readonly key: string
  /** The number of its copies that have passed. */
  readonly copies: number
  /** Identifies the heartbeats after the last copy: by a mark in Raft, and by their lowest number in Multi-Paxos. */
  readonly mark: number
  /** When the next copy may pass. */
  due: number
}

/** The parts of a state that both algorithms have. */
interface Leading {
  readonly role: { readonly _tag: string }
  readonly applied: number
  /** Only in Multi-Paxos. */
  readonly epoch?: { readonly number: number }
  readonly durable: { readonly log: Log<Carrier & { readonly term: number }> }
}

/** A batch from this size on is looked for among this many of the last entries. */
const [searchedBytes, searchedEntries] = [2_048, 256]

/** True if this leader has appended the batch of a request and has not applied it, so that it will still answer the first copy. */
const isUnderWay = (state: unknown, request: unknown): boolean => {
  const { command, sequence, session } = (request ?? {}) as Carrier // all its fields are optional
  if (command === undefined || command.bytes.length < searchedBytes) return false
  const { applied, durable: { log }, role } = state as Leading // see `Leading`
  const first = role._tag === "Leader" ? Math.max(applied, log.last - searchedEntries) : Infinity
  for (let index = log.last; index > first; index--) {
    const entry = log.at(index)
    if (entry?.term !== log.lastTerm) return false
    if (entry.sequence === sequence && entry.session === session) return true
  }
  return false
}

export const withFewerRetransmissions = <P extends Vocabulary>(inner: Protocol<P>): Protocol<P> => {
  const last = new Map<NodeId, Sent>()
  let now = 0
  let beat: number | undefined
  const passes = (to: NodeId, message: Payload): boolean => {
    const size = payloadBytesOf(message)
    if (size < largeBytes || (message.request ?? message.reply) !== undefined) return true // the client paces those
    const { _tag, ballot, index, offset, prevIndex, term } = message
    const [key, sent] = [`${_tag} ${ballot ?? term} ${prevIndex ?? index} ${offset}`, last.get(to)]
    if (sent?.key === key && now < sent.due) return false
    const copies = sent?.key === key ? sent.copies + 1 : 1
    const wait = Math.max(fewestHeartbeats, size / bytesPerHeartbeat) * 2 ** (copies - 1)
    const mark = beat === undefined ? (sent?.mark ?? 0) % (marks - 1) + 1 : beat + 1
    if (last.size >= maxPeers) last.clear()
    last.set(to, { key, copies, mark, due: now + Math.min(wait, mostHeartbeats) })
    return true
  }
  /** The answer to the message itself may still wait for the disk of the peer, or for its restoring of a snapshot. */
  const overtaken = (sent: Sent): void => {
    sent.due = Math.min(sent.due, now + Math.min(1 + sent.copies, fewestHeartbeats))
  }
  const timed: Protocol<P> = {
    ...inner,
    onTimer: (state, timer, out) => {
      if (timer === "heartbeat" || timer === "beat") now++
      return inner.onTimer!(state, timer, out) // both algorithms have timers and take requests
    },
    onRequest: (state, id, request, out) =>
      isUnderWay(state, request) ? state : inner.onRequest!(state, id, request, out)
  }
  return relayed<P, P["message"]>(timed, {
    outgoing: (to, given) => {
      const message = given as Payload // see `Payload`
      if (message._tag === "Beat") beat = message.beat
      if (message._tag !== "Heartbeat") return passes(to, message) ? message : undefined
      return { ...message, position: marks * message.position! + (last.get(to)?.mark ?? 0) }
    },
    incoming: (state, from, given) => {
      const message = given as Payload // see `Payload`
      // a node of an earlier configuration answers no beat, and asks again only after a wait of its own
      if (message._tag === "Pull" && configurationOf(message.ballot as Ballot) < (state as Leading).epoch!.number) {
        last.delete(from)
      }
      if (message._tag !== "Alive") return isUnderWay(state, message.request) ? undefined : message
      const [{ beat, position }, sent] = [message, last.get(from)]
      if (sent !== undefined && (position === undefined ? beat! >= sent.mark : position % marks === sent.mark)) {
        overtaken(sent)
      }
      return position === undefined ? message : { ...message, position: Math.floor(position / marks) }
    }
  }) as unknown as Protocol<P> // it has the same vocabulary
}
