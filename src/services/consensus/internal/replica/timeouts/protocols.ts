/**
 * Measures the delays of Raft and Multi-Paxos for `Backoff.ts`, and gives them its timeout.
 *
 * @internal
 */
import type { Protocol } from "../../../../../core/Protocol.js"
import type { MultiPaxos } from "../../../../../protocols/multi-paxos/Types.js"
import { configurationOf } from "../../../../../protocols/paxos/Ballot.js"
import type { Raft } from "../../../../../protocols/raft/Types.js"
import { payloadBytesOf, slowestRate } from "../algorithms/payload.js"
import { relayed } from "../algorithms/relay.js"
import { Backoff, type BackoffPort } from "./Backoff.js"

/** Raft times out after silence. A follower measures it before entries, and a leader before an answer. */
export const withRaftBackoff = <S, C, R>(
  inner: Protocol<Raft<S, C, R>>,
  electionTimeout: number,
  port: BackoffPort
): Protocol<Raft<S, C, R>> => {
  const backoff = new Backoff(electionTimeout, port)
  return relayed(inner, {
    outgoing: (to, message) => {
      if (message._tag === "Forwarded") backoff.linkTo(to).sent(message)
      else if (message._tag === "Append" || message._tag === "Heartbeat" || message._tag === "SnapshotChunk") {
        const link = backoff.linkTo(to)
        link.sent(message)
        if (link.asked?.term !== message.term) link.asked = { at: port.now(), term: message.term }
      }
      return message
    },
    incoming: ({ durable, role }, from, message) => {
      const [time, bytes, link, { _tag }] = [port.now(), payloadBytesOf(message), backoff.linkTo(from), message]
      if (bytes > 0) backoff.delayed(bytes, time - (link.heardAt ?? time))
      else if (_tag === "Appended" || _tag === "Rejected" || _tag === "Alive" || _tag === "SnapshotReceived") {
        const stillLeads = role._tag === "Leader" && link.asked?.term === durable.term
        const isLate = backoff.delayed(link.bytes, time - (link.asked?.at ?? time), stillLeads)
        if (!isLate && message._tag === "Appended") link.passed(message.match, durable.log.last)
        link.asked = undefined
      }
      link.heardAt = time
      backoff.update(time, durable.term, _tag === "Forward" ? 0 : bytes)
      return message
    },
    timerFactor: (timer) => timer === "election" || timer === "lease" ? backoff.sharedFactor : 1
  })
}

/** Multi-Paxos times out if the answers to its beats are too old. `settings` is the object that `inner` reads. */
export const withMultiPaxosBackoff = <S, C, R>(
  inner: Protocol<MultiPaxos<S, C, R>>,
  { beatInterval, patience }: { readonly beatInterval: number; readonly patience: number },
  settings: { patience: number; sourcePatience?: number },
  port: BackoffPort
): Protocol<MultiPaxos<S, C, R>> => {
  const backoff = new Backoff(beatInterval * patience, port)
  return relayed(inner, {
    outgoing: (to, message) => {
      const link = backoff.linkTo(to)
      link.sent(message)
      if (message._tag === "Pull" && link.asked?.term !== message.ballot) {
        link.asked = { at: port.now(), term: message.ballot }
      }
      return message
    },
    incoming: ({ durable, election, epoch, source }, from, message) => {
      const [time, bytes, link] = [port.now(), payloadBytesOf(message), backoff.linkTo(from)]
      const isCatchUp = (message._tag === "Suffix" || message._tag === "Image") &&
        configurationOf(message.ballot) > epoch.number
      if (isCatchUp) {
        // a node that gives up on such an answer too early asks another one from the start, without end
        const millis = Math.min(2 * (time - (link.asked?.at ?? time)), bytes / slowestRate)
        settings.sourcePatience = Math.max(settings.sourcePatience ?? 0, millis / beatInterval)
        link.asked = undefined
      } else if (message._tag === "Alive" && source === undefined) settings.sourcePatience = 0
      link.count(bytes)
      if (link.endsOutage(time, bytes, beatInterval * patience) || link.outageBeat > election.beat) {
        link.outageBeat = election.beat
      }
      if (message._tag === "Alive" && message.beat > link.outageBeat) {
        const isLate = backoff.delayed(link.bytes, (election.beat - message.beat) * beatInterval)
        if (!isLate) link.passed(message.beat - 1, election.beat) // the earlier bytes have left after their beat
      }
      backoff.update(time, durable.promised, message._tag === "Accept" || message._tag === "Image" ? bytes : 0)
      settings.patience = Math.round(patience * backoff.sharedFactor)
      return message
    }
  })
}
