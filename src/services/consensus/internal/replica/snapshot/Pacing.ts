/**
 * Slows the writes of a cluster while a member could otherwise never catch up.
 *
 * A leader keeps a limited part of its log for a member that copies the state. If more is written during the copy, the
 * member needs another copy, which would end the same way. After such a copy the leader knows how long one takes. It
 * then accepts only as many bytes per second as fit into its log in that time, and answers `Overloaded` to the others.
 * Clients repeat those commands until their deadline.
 *
 * A slow or dead member cannot stop the cluster:
 * - Only a member that has completed a copy slows the writes, and only while it is connected.
 * - The limit ends if the next copy takes much longer than the last one.
 * - There is a lowest rate. A member that would need less gets no help.
 * - Small entries have an allowance of their own. An entry is a whole batch, so a client that was refused sends its
 *   smallest commands apart (`../client/Client.ts`). Heartbeats and leases then do not wait for large commands.
 *
 * @internal
 */
import type { NodeId } from "../../../../../core/NodeId.js"
import type { Protocol, RequestId, Vocabulary } from "../../../../../core/Protocol.js"
import { answer } from "../../../../../protocols/replication/Requests.js"
import { heldBytesOf } from "../../../../../protocols/replication/Snapshots.js"
import type { Batch } from "../batch.js"

/** The parts of the kept log that large and small entries may fill during a copy. The rest is a reserve. */
const largePart = 3 / 4
const smallPart = 1 / 8

/** The lowest rate fills `maxHeldBytes` in this time. By default, that is 128 KiB or one usual batch per second. */
const slowestMillis = 512_000

/** An entry is small if its allowance has paid for it within this time. By default, that is at least 2 KiB. */
const smallMillis = 100

/** Clients wait between their attempts, so an allowance that they have not used remains for a short time. */
const burstMillis = 250
/** That time is at most this part of a copy, so that the burst fits into the reserve. */
const burstPart = 1 / 32

/** The limit ends after this many times the duration of the last copy, and this time. */
const patienceFactor = 3
const patienceMillis = 10_000

export interface PacingPort {
  readonly now: () => number
  readonly isReachable: (node: NodeId) => boolean
  readonly warn: (text: string) => void
}

interface Peer {
  readonly mode: string
  readonly match: number
}

/** The part of a state of Raft or Multi-Paxos that tells how far the peers of a leader are. */
interface Leading {
  readonly role: { readonly _tag: string; readonly progress?: ReadonlyArray<readonly [NodeId, Peer]> }
  readonly durable: { readonly snapshot: { readonly index: number } | undefined }
}

type HeldLimits = Parameters<typeof heldBytesOf>[0]

/** The present copy of a member. */
interface Copy {
  readonly begun: number
  /** The log index that the member had at that time. */
  readonly match: number
  /** How many of its earlier copies were overtaken. */
  readonly overtaken: number
  /** The most bytes that the leader would have kept for it. The next copy begins with fewer again. */
  heldBytes: number
  readonly limit: Limit | undefined
}

interface Limit {
  /** The bytes per millisecond that would fill the kept log during the copy. */
  readonly rate: number
  readonly burst: number
  readonly until: number
}

export class Pacing {
  private readonly copies = new Map<NodeId, Copy>()
  /** For each allowance, the time at which it has paid for the entries so far. */
  private readonly paid = { large: -Infinity, small: -Infinity }

  constructor(private readonly limits: HeldLimits, private readonly port: PacingPort) {}

  /** Called for each command that reaches this node. Returns false if it must be refused. */
  admits(state: Leading, bytes: number): boolean {
    const limit = this.limitFor(state)
    if (limit === undefined) return true
    const { burst, rate } = limit
    const now = this.port.now()
    const isSmall = bytes <= smallPart * rate * smallMillis
    const [kind, part] = isSmall ? ["small", smallPart] as const : ["large", largePart] as const
    if (this.paid[kind] > now) return false
    this.paid[kind] = Math.max(this.paid[kind], now - burst) + bytes / (part * rate)
    return true
  }

  /** Follows the copies, and returns the lowest limit that one of them needs. */
  private limitFor({ durable, role: { progress = [] } }: Leading): Limit | undefined {
    const { copies } = this
    for (const node of copies.keys()) if (!progress.some(([id]) => id === node)) copies.delete(node)
    let lowest: Limit | undefined
    for (const [node, { match, mode }] of progress) {
      const isCopying = mode === "snapshot" || mode === "image"
      const known = copies.get(node)
      if (!isCopying && known === undefined) continue
      if (!this.port.isReachable(node) || (!isCopying && match >= (durable.snapshot?.index ?? 0))) {
        copies.delete(node)
        continue
      }
      const now = this.port.now()
      let copy = known ?? { begun: now, match, overtaken: 0, heldBytes: 0, limit: undefined }
      copy.heldBytes = Math.max(copy.heldBytes, heldBytesOf(this.limits))
      if (isCopying && match > copy.match) copy = this.afterOvertaken(node, copy, match, now)
      copies.set(node, copy)
      const { limit } = copy
      if (limit !== undefined && now < limit.until && limit.rate < (lowest?.rate ?? Infinity)) lowest = limit
    }
    return lowest
  }

  /** The member has installed a state, and needs another one. Each further attempt halves the rate. */
  private afterOvertaken(node: NodeId, { begun, heldBytes, overtaken }: Copy, match: number, now: number): Copy {
    const millis = Math.max(1, now - begun)
    const rate = heldBytes / millis / 2 ** overtaken
    const isTooSlow = largePart * rate < this.limits.maxHeldBytes / slowestMillis
    const perSecond = Math.floor(1_000 * largePart * rate)
    const cause =
      `${node} has copied the state in ${Math.ceil(millis / 1_000)} s, and more was written meanwhile than ` +
      "this leader keeps of its log"
    this.port.warn(
      isTooSlow
        ? `${cause}. Writes would almost have to stop for it to catch up, so they are not slowed. Give it a faster disk ` +
          "or link, or pause the writes"
        : `${cause}. Writes are slowed to ${perSecond} bytes per second until it has caught up`
    )
    const burst = Math.min(burstMillis, burstPart * millis)
    const limit = isTooSlow ? undefined : { rate, burst, until: now + patienceFactor * millis + patienceMillis }
    return { begun: now, match, overtaken: overtaken + 1, heldBytes, limit }
  }
}

/** The fields of requests and messages that pacing reads. */
interface Asking {
  readonly _tag: string
  readonly id?: RequestId
  readonly request?: Asking
  readonly command?: Batch<unknown>
}

interface Paced extends Vocabulary {
  readonly state: Leading
  readonly request: { readonly _tag: string }
  readonly message: { readonly _tag: string }
}

/** Refuses the commands of local and remote clients that exceed the rate. */
export const paced = <P extends Paced>(protocol: Protocol<P>, limits: HeldLimits, port: PacingPort): Protocol<P> => {
  const pacing = new Pacing(limits, port)
  const refuses = (state: P["state"], request: Asking | undefined): boolean =>
    request?._tag === "Propose" && !pacing.admits(state, request.command!.bytes.length)
  type Outlet = Parameters<typeof answer>[3] // both protocols have its replies and messages
  return {
    ...protocol,
    onRequest: (state, id, request, out) => {
      if (!refuses(state, request)) return protocol.onRequest!(state, id, request, out)
      answer(undefined, id, { _tag: "Overloaded" }, out as Outlet)
      return state
    },
    onMessage: (state, from, message, out) => {
      const asking: Asking = message
      if (asking._tag !== "Forward" || !refuses(state, asking.request)) {
        return protocol.onMessage(state, from, message, out)
      }
      answer(from, asking.id!, { _tag: "Overloaded" }, out as Outlet)
      return state
    }
  }
}
