/**
 * Raft and Multi-Paxos send unanswered entries or a part of a snapshot again at each heartbeat. If the link needs longer than that for
 * one copy, the copies pile up, and the member never catches up. So this drops most copies of a large message, as the network may.
 *
 * @internal
 */
import type { NodeId } from "../../../../core/NodeId.js"
import type { Protocol, Vocabulary } from "../../../../core/Protocol.js"
import type { Batch } from "../batch.js"
import { relayed } from "./relay.js"

/** The fields that the messages with entries or with a part of a snapshot have in both algorithms. */
interface Payload {
  readonly _tag: string
  readonly term?: unknown
  readonly ballot?: unknown
  readonly prevIndex?: number
  readonly entries?: ReadonlyArray<{ readonly command?: Batch<unknown> }>
  readonly index?: number
  readonly offset?: number
  readonly data?: Uint8Array
}

const largeBytes = 8_192

/** A message waits at most one heartbeat for each of these bytes, and at most `longestWait`. */
const [bytesPerWait, longestWait] = [1_024, 256]

/** A peer that was silent for this many copies has probably restarted or reconnected, and lost the message. */
const silentCopies = 8

/** The last large message to a peer. All numbers count copies, so they measure time in heartbeats. */
interface Sent {
  readonly key: string
  /** The number to drop before the next one passes. */
  wait: number
  /** Those that were dropped since one has passed, while the peer was alive. */
  dropped: number
  /** All since one has passed. */
  age: number
  /** Those since the peer's last message. */
  silent: number
  isLost: boolean
}

const sizeOf = ({ data, entries }: Payload): number =>
  data?.length ?? entries?.reduce((sum, { command }) => sum + (command?.bytes.length ?? 0) + 16, 0) ?? 0

export const withFewerRetransmissions = <P extends Vocabulary>(inner: Protocol<P>): Protocol<P> => {
  const last = new Map<NodeId, Sent>()
  const passes = (to: NodeId, message: Payload): boolean => {
    const size = sizeOf(message)
    if (size < largeBytes) return true
    const longest = Math.min(longestWait, size / bytesPerWait)
    const { _tag, ballot, index, offset, prevIndex, term } = message
    const [key, sent] = [`${_tag} ${ballot ?? term} ${prevIndex ?? index} ${offset}`, last.get(to)]
    if (sent?.key !== key) {
      // if the last copy was answered at once, the link is fast, and earlier ones were lost
      const wait = sent === undefined || sent.age === 0 ? 1 : Math.min(longest, Math.max(sent.wait, 2 * sent.age))
      last.set(to, { key, wait, dropped: 0, age: 0, silent: 1, isLost: false })
      return true
    }
    sent.age++
    if (sent.silent++ > 0 || (!sent.isLost && sent.dropped++ < sent.wait)) return false
    Object.assign(sent, { wait: Math.min(longest, 2 * sent.wait), dropped: 0, age: 0, isLost: false })
    return true
  }
  return relayed<P, P["message"]>(inner, {
    outgoing: (to, message) => passes(to, message as Payload) ? message : undefined, // see `Payload`
    incoming: (_, from, message) => {
      const sent = last.get(from)
      if (sent !== undefined) {
        sent.isLost ||= sent.silent > silentCopies
        sent.silent = 0
      }
      return message
    }
  }) as unknown as Protocol<P> // it has the same vocabulary
}
