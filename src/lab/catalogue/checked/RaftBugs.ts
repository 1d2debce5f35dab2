/**
 * Known bugs of Raft implementations. Each is planted as one replaced rule, one wrapper around the protocol or one
 * broken store. They test the simulator and the checker: `synod simulate raft --bug NAME`,
 * `synod check raft --mutant NAME`.
 *
 * @since 0.1.0
 */
import { Log } from "../../../core/Log.js"
import type { Outbox, Protocol } from "../../../core/Protocol.js"
import type * as KeyValue from "../../../protocols/key-value/KeyValue.js"
import { machine } from "../../../protocols/key-value/KeyValue.js"
import type { Rules } from "../../../protocols/raft/Rules.js"
import { published } from "../../../protocols/raft/Rules.js"
import type { Raft } from "../../../protocols/raft/Types.js"
import * as Sessions from "../../../protocols/replication/Sessions.js"
import type { StateMachine } from "../../../protocols/replication/Types.js"
import { acknowledgesAtArrival, writesAtArrival } from "./ArrivalBugs.js"

type Vocabulary = Raft<KeyValue.Store, KeyValue.Command, KeyValue.Result>

/**
 * The parts of Raft over the key-value store that a bug replaces.
 *
 * @since 0.1.0
 * @category models
 */
export interface Plant {
  readonly rules?: Rules
  /** Wraps the protocol of every node, for a bug that is not a rule. */
  readonly wrap?: (protocol: Protocol<Vocabulary>) => Protocol<Vocabulary>
  /**
   * The time in milliseconds within which the application makes a snapshot. Only for bugs that need such an
   * application. A scenario may set another time.
   */
  readonly imaging?: number
  /** Replaces the key-value store, for a bug in it. */
  readonly machine?: StateMachine<KeyValue.Store, KeyValue.Command, KeyValue.Result>
}

/**
 * A bug: its description, and the code that plants it.
 *
 * @since 0.1.0
 * @category models
 */
export interface Bug {
  readonly name: string
  readonly bug: string
  readonly plant: Plant
  /** The correct part of the plant, for a run that must pass. */
  readonly control?: Plant
}

type Message = Vocabulary["message"]
type Out = Outbox<Vocabulary>

/** Plants a bug in the rules of Raft: the published rules with some of them replaced. */
export const rules = (replaced: Partial<Rules>): Plant => ({ rules: { ...published, ...replaced } })

/** An outbox whose messages of one kind do not wait for the durability gate. */
const ungated = (out: Out, tag: Message["_tag"]): Out => ({
  now: out.now,
  persist: (record) => out.persist(record),
  setTimer: (timer, min, max) => out.setTimer(timer, min, max),
  cancelTimer: (timer) => out.cancelTimer(timer),
  reply: (id, reply) => out.reply(id, reply),
  emit: (event) => out.emit(event),
  choose: (n, label) => out.choose(n, label),
  send: (to, message) => message._tag === tag ? out.now.send(to, message) : out.send(to, message)
})

/** An outbox that loses messages of one kind that do not wait for the gate. */
const without = (out: Out, tag: Message["_tag"]): Out => ({
  ...ungated(out, tag),
  now: {
    send: (to, message) => {
      if (message._tag !== tag) out.now.send(to, message)
    },
    reply: (id, reply) => out.now.reply(id, reply),
    emit: (event) => out.now.emit(event)
  }
})

const hasty = (tag: Message["_tag"]): Plant => ({
  wrap: (protocol) => ({
    ...protocol,
    onMessage: (state, from, message, out) => protocol.onMessage(state, from, message, ungated(out, tag)),
    onTimer: (state, timer, out) => protocol.onTimer?.(state, timer, ungated(out, tag)) ?? state
  })
})

/** Nodes receive a different message than the one that was sent. */
const mishears = (hear: (state: Vocabulary["state"], message: Message) => Message): Plant => ({
  wrap: (protocol: Protocol<Vocabulary>): Protocol<Vocabulary> => ({
    ...protocol,
    onMessage: (state, from, message, out) => protocol.onMessage(state, from, hear(state, message), out)
  })
})

/**
 * Truncates the log as soon as a snapshot is due. The record has the new index, but the image of the previous snapshot.
 */
const cutsEarly: Plant = {
  imaging: 400,
  wrap: (protocol) => {
    const cut = (before: Vocabulary["state"], next: Vocabulary["state"], out: Out): Vocabulary["state"] => {
      const { due, durable } = next
      if (due === undefined || due === before.due) return next
      const data = durable.snapshot?.data ?? machine.encode({ state: machine.initial, sessions: Sessions.empty })
      const snapshot = { index: due.index, term: due.term, placed: due.placed, data }
      const record = { _tag: "Snapshot", snapshot, floor: due.index } as const
      out.persist(record)
      return { ...next, durable: published.fold(durable, record) }
    }
    return {
      ...protocol,
      onMessage: (state, from, message, out) => cut(state, protocol.onMessage(state, from, message, out), out),
      onDurable: (state, durable, out) => cut(state, protocol.onDurable?.(state, durable, out) ?? state, out)
    }
  }
}

/** Followers reject without a hint, so a leader starts from the beginning. This is slow and correct. */
const hintless = mishears((_, message) =>
  message._tag === "Rejected" ? { ...message, hintIndex: 0, hintTerm: 0 } : message
)

/**
 * All bugs that break safety.
 *
 * @since 0.1.0
 * @category constants
 */
export const bugs: ReadonlyArray<Bug> = [
  {
    name: "R1-old-term-commit",
    bug: "an entry of an older term is committed by counting (figure 8 of the paper)",
    plant: rules({
      leaderCommit: (quorum, ack, _termAt, _term, commit) =>
        Math.max(commit, published.leaderCommit(quorum, ack, () => 0, 0, commit))
    })
  },
  {
    name: "R2-hasty-vote",
    bug: "a vote leaves before it is on the disk",
    plant: hasty("Vote")
  },
  {
    name: "R3-hasty-candidate",
    bug: "a candidate asks before its own vote is on the disk",
    plant: hasty("RequestVote")
  },
  {
    name: "R4-votes-twice",
    bug: "a second vote in one term",
    plant: rules({ mayVote: () => true })
  },
  {
    name: "R5-own-undurable",
    bug: "the leader counts entries that are not on its disk",
    plant: rules({ ownMatch: (_durable, _term, log) => log.last })
  },
  {
    name: "R6-early-ack",
    bug: "a follower acknowledges entries that are not on its disk",
    plant: rules({ durableMatch: (_durable, _log, match) => match })
  },
  {
    name: "R9-fresh-leader-read",
    bug: "a fresh leader reads before its no-op is committed",
    plant: rules({ readIndex: (commit) => commit })
  },
  {
    name: "R10-unconfirmed-read",
    bug: "a read is served before a quorum confirmed the leader",
    plant: rules({ confirmed: () => Infinity })
  },
  {
    name: "R11-reused-position",
    bug: "a late answer confirms reads that were asked after it left",
    plant: mishears(({ role }, message) =>
      message._tag === "Alive" && role._tag === "Leader" ? { ...message, position: role.reads.last } : message
    )
  },
  {
    name: "R20-keeps-trailing-log",
    bug: "the log behind an installed snapshot is kept although it does not match",
    plant: rules({
      fold: (durable, record) =>
        record._tag === "Snapshot" && durable.log.last >= record.snapshot.index &&
          durable.log.floor < record.snapshot.index
          ? {
            ...durable,
            log: durable.log.compactTo(Math.max(durable.log.floor, record.floor)),
            snapshot: record.snapshot
          }
          : published.fold(durable, record)
    })
  },
  {
    name: "R21-truncates-always",
    bug: "every append cuts the log, so a delayed short one loses what came after",
    plant: rules({ firstNew: () => 0 })
  },
  {
    name: "R23-prev-term-unchecked",
    bug: "an append is accepted without a check of the preceding term",
    plant: rules({ matches: (log, prevIndex) => prevIndex <= log.last })
  },
  {
    name: "R24-commits-uncovered",
    bug: "a follower commits up to the leader's commit index, also entries that the message did not confirm",
    plant: { ...rules({ followerCommit: (commit, leaderCommit) => Math.max(commit, leaderCommit) }), ...hintless },
    control: hintless
  },
  {
    name: "R25-raw-heartbeat-commit",
    bug: "a heartbeat carries the leader's commit index, not the part that the peer has",
    plant: rules({ heartbeatCommit: (commit) => commit })
  },
  {
    name: "R26-below-quorum",
    bug: "the leader commits entries that only one node has",
    plant: rules({
      leaderCommit: (quorum, ack, termAt, term, commit) => {
        const voters = quorum._tag === "Threshold" ? quorum.voters : []
        const index = Math.max(...voters.map(ack))
        return index > commit && termAt(index) === term ? index : commit
      }
    })
  },
  {
    name: "R27-other-leaders-acks",
    bug: "a leader counts acknowledgements of an earlier leadership",
    plant: mishears((state, message) =>
      message._tag === "Appended" && message.term < state.durable.term
        ? { ...message, term: state.durable.term }
        : message
    )
  },
  {
    name: "R29-no-up-to-date-check",
    bug: "a vote is granted to a candidate whose log is behind",
    plant: rules({ isUpToDate: () => true })
  },
  {
    name: "R29-index-before-term",
    bug: "logs are compared by their length first, and only then by the term of their end",
    plant: rules({
      isUpToDate: (log, { lastIndex, lastTerm }) =>
        lastIndex > log.last || (lastIndex === log.last && lastTerm >= log.lastTerm)
    })
  },
  {
    name: "R32-minority-elects",
    bug: "one vote less than a majority elects",
    plant: rules({
      tally: (quorum, votes) => {
        const granted = [...votes.values()].filter((vote) => vote).length
        return granted >= Math.floor((quorum._tag === "Threshold" ? quorum.voters.length : 0) / 2)
          ? "Won"
          : published.tally(quorum, votes)
      }
    })
  },
  {
    name: "R36-blank-voter",
    bug: "a voter whose disk was lost comes back with a blank one and votes as if it remembered",
    plant: rules({ mayTakePart: () => true })
  },
  {
    name: "R36-log-lost-on-term-change",
    bug: "appended entries are forgotten when the term changes",
    plant: rules({
      fold: (durable, record) =>
        record._tag === "Term" && record.votedFor === undefined && durable.log.floor === 0
          ? { ...published.fold(durable, record), log: Log.empty() }
          : published.fold(durable, record)
    })
  },
  {
    name: "R41-sessions-not-in-snapshot",
    bug: "a snapshot forgets the sessions, so a retry after it executes again or is refused",
    plant: { machine: { ...machine, decode: (bytes) => ({ ...machine.decode(bytes), sessions: Sessions.empty }) } }
  },
  {
    name: "R49-cuts-before-image",
    bug: "the log is cut when the application is asked for the image, and not in the record that holds it",
    plant: cutsEarly
  },
  {
    name: "R49-image-of-another-index",
    bug: "the log is cut up to what was applied when the image came, and the image is older",
    plant: {
      imaging: 400,
      ...rules({
        imaged: (due, made, now) => {
          const { applied: index, durable: { log } } = now
          const snapshot = published.imaged(due, made, now)
          return snapshot && { ...snapshot, index, term: log.termAt(index)! }
        }
      })
    }
  },
  {
    name: "R49-takes-replaced-image",
    bug: "an image that was replaced by a later one is taken for the later one",
    plant: {
      imaging: 400,
      ...rules({ imaged: (due, made, now) => due && published.imaged(due, { ...made, index: due.index }, now) })
    }
  },
  {
    name: "R50-writes-at-arrival",
    bug: "a snapshot that arrives is written, and the log cut, before the application has restored its image",
    plant: { imaging: 400, wrap: writesAtArrival }
  },
  {
    name: "R50-acknowledges-at-arrival",
    bug: "a follower acknowledges a snapshot that has arrived before it is restored and written",
    plant: {
      imaging: 400,
      wrap: acknowledgesAtArrival((message: Message, match) =>
        message._tag === "SnapshotReceived" ? { _tag: "Appended", term: message.term, match } : message
      )
    }
  },
  {
    name: "R50-image-of-another-arrival",
    bug:
      "a restored image is installed for the index that the application names, even if the node waits for another snapshot",
    plant: {
      imaging: 400,
      ...rules({
        restored: (arrived, { data, index }) => arrived && { ...arrived.snapshot, index, data }
      })
    }
  }
]

/**
 * Bugs that break only liveness: the cluster makes no progress.
 *
 * @since 0.1.0
 * @category constants
 */
export const stalls: ReadonlyArray<Bug> = [
  {
    name: "R30-reset-on-request",
    bug:
      "a node that is asked for a vote resets its election timer, so that a candidate with an old log keeps all others from standing",
    plant: {
      wrap: (protocol) => ({
        ...protocol,
        onMessage: (state, from, message, out) => {
          const next = protocol.onMessage(state, from, message, out)
          if (message._tag === "RequestVote") out.setTimer("election", 300, 600)
          return next
        }
      })
    }
  },
  {
    name: "R47-never-sends-again",
    bug: "after a heartbeat, lost entries are not sent again",
    plant: {
      wrap: (protocol) => ({
        ...protocol,
        onTimer: (state, timer, out) =>
          protocol.onTimer?.(state, timer, timer === "heartbeat" ? without(out, "Append") : out) ?? state
      })
    }
  }
]
