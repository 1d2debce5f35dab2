/**
 * Known bugs of PBFT implementations. Each is planted as one replaced rule, one wrapper around the protocol, or one
 * broken store.
 *
 * @since 0.1.0
 */
import type { Outbox, Protocol } from "../../../core/Protocol.js"
import * as Quorum from "../../../core/Quorum.js"
import type * as KeyValue from "../../../protocols/key-value/KeyValue.js"
import { machine } from "../../../protocols/key-value/KeyValue.js"
import type { Rules } from "../../../protocols/pbft/Rules.js"
import { published } from "../../../protocols/pbft/Rules.js"
import type * as Types from "../../../protocols/pbft/Types.js"
import * as Sessions from "../../../protocols/replication/Sessions.js"
import type { StateMachine } from "../../../protocols/replication/Types.js"

/**
 * PBFT with the key-value store.
 *
 * @since 0.1.0
 * @category models
 */
export type Words = Types.Pbft<KeyValue.Store, KeyValue.Command, KeyValue.Result>

/**
 * The parts of PBFT that are replaced.
 *
 * @since 0.1.0
 * @category models
 */
export interface Plant {
  readonly rules?: Rules
  readonly wrap?: (protocol: Protocol<Words>) => Protocol<Words>
  readonly machine?: StateMachine<KeyValue.Store, KeyValue.Command, KeyValue.Result>
}

/**
 * A bug: its description, and how it is planted.
 *
 * @since 0.1.0
 * @category models
 */
export interface Bug {
  readonly name: string
  readonly bug: string
  readonly plant: Plant
}

const rules = (replaced: Partial<Rules>): Plant => ({ rules: { ...published, ...replaced } })

const size = (quorum: Quorum.Quorum): number => quorum._tag === "Threshold" ? quorum.size : 0

/** Accepts f + 1 replicas as a quorum. */
const weakened = (quorum: Quorum.Quorum): Quorum.Quorum =>
  quorum._tag === "Threshold" ? { ...quorum, size: Math.floor((quorum.voters.length - 1) / 3) + 1 } : quorum

/** An outbox that sends immediately what must wait for the disk. */
const hasty = (out: Outbox<Words>): Outbox<Words> => ({
  now: out.now,
  persist: (record) => out.persist(record),
  setTimer: (timer, min, max) => out.setTimer(timer, min, max),
  cancelTimer: (timer) => out.cancelTimer(timer),
  reply: (id, reply) => out.reply(id, reply),
  emit: (event) => out.emit(event),
  choose: (n, label) => out.choose(n, label),
  send: (to, message) => out.now.send(to, message)
})

/**
 * All bugs.
 *
 * @since 0.1.0
 * @category constants
 */
export const bugs: ReadonlyArray<Bug> = [
  {
    name: "B1-too-few-replicas",
    bug: "quorums have 2f + 1 nodes for any n, and n = 3f is accepted",
    plant: rules({
      quorums: (voters, f) => ({
        quorum: { _tag: "Threshold", voters: voters.toSorted(), size: voters.length < 4 ? 2 : 2 * f + 1 },
        weak: { _tag: "Threshold", voters: voters.toSorted(), size: f + 1 }
      })
    })
  },
  {
    name: "B2-votes-unmatched",
    bug: "votes are counted without a check of their digest",
    plant: rules({
      isPrepared: (quorum, _, votes) => votes.length + 1 >= size(quorum),
      isCommitted: (quorum, votes) => votes.length >= size(quorum)
    })
  },
  {
    name: "B3-one-answer",
    bug: "a client takes the first answer that it gets",
    plant: rules({ isAnswered: () => true })
  },
  {
    name: "B4-new-view-believed",
    bug: "backups accept a new view without checking it",
    plant: rules({ isImplied: () => true })
  },
  {
    name: "B5-claims-believed",
    bug: "the certificates in a view change are not checked",
    plant: rules({ isProved: () => true })
  },
  {
    name: "B6-gaps",
    bug: "a new view omits sequence numbers without a certificate",
    plant: rules({
      outset: (changes, nullDigest) => {
        const outset = published.outset(changes, nullDigest)
        return { ...outset, digests: outset.digests.filter((digest) => digest !== nullDigest) }
      }
    })
  },
  {
    name: "B7-lowest-view",
    bug: "a new view takes the batch that was prepared in the first view, not in the highest",
    plant: rules({
      outset: (changes, nullDigest) =>
        published.outset(
          changes.map((change) => ({
            ...change,
            prepared: change.prepared.map((one) => ({ ...one, view: -one.view }))
          })),
          nullDigest
        )
    })
  },
  {
    name: "B8-checkpoint-believed",
    bug: "a view change's checkpoint counts without its certificate",
    plant: rules({ isCertified: () => true })
  },
  {
    name: "B9-patience-constant",
    bug: "the timeout is not doubled when a view fails",
    plant: rules({ patience: (base) => base })
  },
  {
    name: "B10-joins-nobody",
    bug: "a replica does not follow f + 1 others that have left the view",
    plant: rules({ joins: () => undefined })
  },
  {
    name: "B11-patience-not-renewed",
    bug: "the timeout does not start again when an order is executed",
    plant: rules({ isProgress: (before, after) => before === undefined || after === undefined })
  },
  {
    name: "B12-hasty-vote",
    bug: "a signed statement leaves before it is on the disk, so that a restart may contradict it",
    plant: {
      wrap: (protocol) => ({
        ...protocol,
        onMessage: (state, from, message, out) => protocol.onMessage(state, from, message, hasty(out)),
        onTimer: (state, timer, out) => protocol.onTimer?.(state, timer, hasty(out)) ?? state
      })
    }
  },
  {
    name: "B13-votes-before-the-view",
    bug: "a replica that left a view takes part in the next one before it has begun",
    plant: rules({ isVoting: () => true })
  },
  {
    name: "B14-no-watermarks",
    bug: "any sequence number above the low watermark is accepted",
    plant: rules({ isWithin: (sequence, low) => sequence > low })
  },
  {
    name: "B15-second-proposal",
    bug: "a second proposal for the same view and sequence replaces the first",
    plant: rules({ mayAccept: () => true })
  },
  {
    name: "B16-primary-counted-twice",
    bug: "the primary's prepare counts in addition to its proposal",
    plant: rules({
      isPrepared: (quorum, _, votes, digest) =>
        votes.filter((vote) => vote.digest === digest).length + 1 >= size(quorum)
    })
  },
  {
    name: "B17-invented-orders",
    bug: "the primary may order requests without a signature",
    plant: rules({ isGenuine: () => true })
  },
  {
    name: "B20-state-unchecked",
    bug: "the state that another replica sends is accepted without comparing its digest",
    plant: rules({ isImage: () => true })
  },
  {
    name: "B21-answers-not-in-checkpoint",
    bug: "a checkpoint forgets the sessions, so that a retry after it executes again or is refused",
    plant: { machine: { ...machine, decode: (bytes) => ({ ...machine.decode(bytes), sessions: Sessions.empty }) } }
  },
  {
    name: "B22-prepared-by-few",
    bug: "f + 1 votes are enough to prepare",
    plant: rules({
      isPrepared: (quorum, primary, votes, digest) => published.isPrepared(weakened(quorum), primary, votes, digest)
    })
  },
  {
    name: "B22-committed-by-few",
    bug: "f + 1 votes are enough to commit",
    plant: rules({ isCommitted: (quorum, votes, digest) => published.isCommitted(weakened(quorum), votes, digest) })
  },
  {
    name: "B22-stable-by-few",
    bug: "f + 1 signatures are enough for a stable checkpoint",
    plant: rules({ isStable: (quorum, votes, digest) => published.isStable(weakened(quorum), votes, digest) })
  },
  {
    name: "B22-view-by-few",
    bug: "f + 1 view changes are enough to begin a view",
    plant: rules({ mayBegin: (quorum, changes) => published.mayBegin(weakened(quorum), changes) })
  },
  {
    name: "B23-evidence-across-views",
    bug: "two proposals for a sequence number count as evidence of a lie, although they belong to different views",
    plant: rules({
      isConflict: (one, other) =>
        one.kind === other.kind && one.sequence === other.sequence && one.digest !== other.digest
    })
  },
  {
    name: "B24-executed-twice",
    bug: "batches that a new view proposes again are executed again",
    plant: rules({ resumesAfter: (_, low) => low })
  }
]

/**
 * Returns the bug with this name. Throws a `RangeError` for an unknown name.
 *
 * @since 0.1.0
 * @category accessors
 */
export const planted = (name: string): Plant => {
  const found = bugs.find((bug) => bug.name === name)
  if (found === undefined) throw new RangeError(`no bug of PBFT is called ${JSON.stringify(name)}`)
  return found.plant
}

/**
 * Returns what these bugs break, by name, for the entry of the model that shows them.
 *
 * @since 0.2.0
 * @category accessors
 */
export const mutantsOf = (names: ReadonlyArray<string>): { readonly [name: string]: string } =>
  Object.fromEntries(bugs.filter(({ name }) => names.includes(name)).map(({ bug, name }) => [name, bug]))
