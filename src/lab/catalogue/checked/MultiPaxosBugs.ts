/**
 * Known bugs of Paxos implementations. Each is planted as one replaced rule or one wrapper around the protocol:
 * `synod simulate multi-paxos --bug NAME`, `synod check multi-paxos --mutant NAME`.
 *
 * @since 0.1.0
 */
import type { Outbox, Protocol } from "../../../core/Protocol.js"
import * as Quorum from "../../../core/Quorum.js"
import type * as KeyValue from "../../../protocols/key-value/KeyValue.js"
import { machine } from "../../../protocols/key-value/KeyValue.js"
import type { Rules } from "../../../protocols/multi-paxos/Rules.js"
import { published } from "../../../protocols/multi-paxos/Rules.js"
import type * as Types from "../../../protocols/multi-paxos/Types.js"
import * as Sessions from "../../../protocols/replication/Sessions.js"
import { acknowledgesAtArrival, writesAtArrival } from "./ArrivalBugs.js"

/**
 * Multi-Paxos over the key-value store.
 *
 * @since 0.1.0
 * @category models
 */
export type Words = Types.MultiPaxos<KeyValue.Store, KeyValue.Command, KeyValue.Result>

/**
 * The parts that a bug replaces.
 *
 * @since 0.1.0
 * @category models
 */
export interface Plant {
  readonly rules?: Partial<Rules>
  readonly wrap?: (protocol: Protocol<Words>) => Protocol<Words>
  /**
   * The time in milliseconds within which the application makes a snapshot. Only for bugs that need such an
   * application. A scenario may set another time.
   */
  readonly imaging?: number
}

/**
 * @since 0.1.0
 * @category models
 */
export interface Bug {
  readonly name: string
  readonly bug: string
  readonly plant: Plant
}

type Message = Words["message"]
type Out = Outbox<Words>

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

const someone = (size: number, quorum: Quorum.Quorum): Quorum.Quorum =>
  quorum._tag === "Threshold" ? { ...quorum, size } : quorum

/**
 * Truncates the log as soon as a snapshot is due. The record has the new index, but the image of the previous snapshot.
 */
const cutsEarly: Plant = {
  imaging: 400,
  wrap: (protocol) => {
    const cut = (before: Words["state"], next: Words["state"], out: Out): Words["state"] => {
      const { due, durable } = next
      if (due === undefined || due === before.due) return next
      const data = durable.snapshot?.data ?? machine.encode({ state: machine.initial, sessions: Sessions.empty })
      const snapshot = { index: due.index, term: due.term, epoch: due.epoch, data }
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

/** A snapshot in which some fields do not belong to the moment when it was due. */
const misdated = (change: (now: Parameters<Rules["imaged"]>[2]) => Partial<Types.Snapshot>): Plant => ({
  imaging: 400,
  rules: {
    imaged: (due, made, now) => {
      const snapshot = published.imaged(due, made, now)
      return snapshot && { ...snapshot, ...change(now) }
    }
  }
})

/**
 * All bugs.
 *
 * @since 0.1.0
 * @category constants
 */
export const bugs: ReadonlyArray<Bug> = [
  {
    name: "P2-no-promise-quorum",
    bug: "a leader adopts the log of the first node that promises",
    plant: { rules: { adopt: (elect, promises, compare) => published.adopt(someone(1, elect), promises, compare) } }
  },
  {
    name: "P3-no-value-rule",
    bug: "a leader continues with its own log and ignores what was accepted",
    plant: {
      rules: {
        adopt: (elect, promises, compare) => {
          const found = published.adopt(elect, promises, compare)
          return found === undefined ? undefined : [found[0], { accepted: 0, last: 0 }, 0]
        }
      }
    }
  },
  {
    name: "P10-hasty-promise",
    bug: "a promise leaves before it is on the disk",
    plant: {
      wrap: (protocol) => ({
        ...protocol,
        onMessage: (state, from, message, out) => protocol.onMessage(state, from, message, ungated(out, "Promise"))
      })
    }
  },
  {
    name: "P10-early-accepted",
    bug: "a follower reports entries as accepted that are not on its disk",
    plant: { rules: { accepted: (_disk, _log, match) => match } }
  },
  {
    name: "P11-blank-acceptor",
    bug: "an acceptor whose disk was lost comes back with a blank one and promises as if it remembered",
    plant: { rules: { mayTakePart: () => true } }
  },
  {
    name: "P12-adopts-any",
    bug: "a leader adopts one of the promised logs, and not the furthest",
    plant: {
      rules: {
        adopt: (elect, promises, compare) =>
          published.adopt(elect, promises, compare) &&
          promises.toSorted(([, a], [, b]) => compare(a, b))[0]
      }
    }
  },
  {
    name: "P13-longest-log",
    bug: "the longest log is adopted, and not that of the latest ballot",
    plant: { rules: { compare: (a, b) => a.last - b.last || a.accepted - b.accepted } }
  },
  {
    name: "P14-holes",
    bug: "entries are written after a gap that is never filled",
    plant: { rules: { continues: () => true } }
  },
  {
    name: "P15-unsynchronised",
    bug: "entries are written after others that the leader of this ballot may lack",
    plant: { rules: { continues: (_, prevIndex, last) => prevIndex <= last } }
  },
  {
    name: "P16-behind-stop-sign",
    bug: "entries are proposed behind the stop sign of their configuration",
    plant: { rules: { mayFollow: () => true } }
  },
  {
    name: "P16-two-live",
    bug: "the next configuration begins when its leader has written the stop sign, and the previous one stays active",
    plant: {
      rules: {
        decided: (commit, accepted, log, ballot, before) =>
          log.at(log.last)?._tag === "StopSign"
            ? log.last
            : published.decided(commit, accepted, log, ballot, before)
      }
    }
  },
  {
    name: "P17-disjoint-quorums",
    bug: "half of the nodes elect, and half of them decide",
    plant: {
      rules: {
        adopt: (elect, promises, compare) =>
          published.adopt(someone(Math.floor(Quorum.members(elect).length / 2), elect), promises, compare)
      }
    }
  },
  {
    name: "P17-unconfirmed-read",
    bug: "a read is served before a quorum confirmed that its leader still leads",
    plant: { rules: { confirmed: () => Infinity } }
  },
  {
    name: "P20-older-ballot",
    bug: "entries of an older ballot are decided by counting the nodes that have them",
    plant: {
      rules: {
        decided: (commit, accepted, log, _, before) =>
          Math.max(before, Math.min(Quorum.committed(commit, accepted), log.last))
      }
    }
  },
  {
    name: "P21-cuts-before-image",
    bug: "the log is cut when the application is asked for the image, and not in the record that holds it",
    plant: cutsEarly
  },
  {
    name: "P21-image-of-another-index",
    bug: "the log is cut up to what was applied when the image came, and the image is older",
    plant: misdated(({ applied: index, durable: { log } }) => ({ index, term: log.termAt(index)! }))
  },
  {
    name: "P21-takes-replaced-image",
    bug: "an image that was replaced by a later one is taken for the later one",
    plant: {
      imaging: 400,
      rules: { imaged: (due, made, now) => due && published.imaged(due, { ...made, index: due.index }, now) }
    }
  },
  {
    name: "P21-members-of-today",
    bug: "a snapshot keeps the configuration of the time at which its image is ready, not that of its index",
    plant: misdated(({ epoch }) => ({ epoch }))
  },
  {
    name: "P22-writes-at-arrival",
    bug: "an image that arrives is written, and the log cut, before the application has restored it",
    plant: { imaging: 400, wrap: writesAtArrival }
  },
  {
    name: "P22-accepts-at-arrival",
    bug: "a follower reports an arrived image as accepted before the image is restored and written",
    plant: {
      imaging: 400,
      wrap: acknowledgesAtArrival((message: Message, match) =>
        message._tag === "Pull" ? { _tag: "Accepted", ballot: message.ballot, match, position: 0 } : message
      )
    }
  },
  {
    name: "P22-image-of-another-arrival",
    bug:
      "a restored image is installed for the index that the application names, even if the node waits for another one",
    plant: {
      imaging: 400,
      rules: { restored: (arrived, { data, index }) => arrived && { ...arrived.snapshot, index, data } }
    }
  }
]
