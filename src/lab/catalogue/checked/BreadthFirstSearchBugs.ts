/**
 * Bugs of distributed searches, planted in the production code from outside: in the computation of a partition, or in
 * the messages that it receives and sends. The first five occur in textbook sketches.
 */
import type { Outbox, Protocol } from "../../../core/Protocol.js"
import type { Search } from "../../../protocols/graph/BreadthFirstSearch.js"
import { breadthFirstSearch } from "../../../protocols/graph/BreadthFirstSearch.js"
import type { AnyComputation, Computation, Said } from "../../../protocols/graph/Computation.js"
import { erased } from "../../../protocols/graph/Computation.js"
import type { Partition } from "../../../protocols/graph/Partition.js"
import type { Message, Words } from "../../../protocols/graph/Words.js"

export interface Bug {
  readonly says: string
  /** Parameters with which the bug shows, if the defaults do not suffice. */
  readonly bounds?: { readonly [parameter: string]: number | string }
  readonly compute?: (search: Computation<Search>, partition: Partition) => Computation<Search>
  readonly wrap?: (protocol: Protocol<Words>) => Protocol<Words>
}

/**
 * Returns the search of a partition with a planted bug.
 *
 * @internal
 */
export const searchOf = (partition: Partition, source: number, bug: Bug | undefined): AnyComputation => {
  const search = breadthFirstSearch(partition, source)
  return erased(bug?.compute?.(search, partition) ?? search)
}

const nothing: Said = { columns: [new Uint32Array(0)], counts: [0, 0] }

/** Changes each message before the protocol receives it. */
const hearing =
  (change: (message: Message, round: number) => Message) => (plain: Protocol<Words>): Protocol<Words> => ({
    ...plain,
    onMessage: (state, from, message, out) => {
      const { round = 0 } = state.work.find(({ job }) => job.number === message.job.number) ?? {}
      return plain.onMessage(state, from, change(message, round), out)
    }
  })

/** An outbox whose messages do not wait for the disk. */
const ungated = (out: Outbox<Words>): Outbox<Words> => ({
  now: out.now,
  persist: (record) => out.persist(record),
  setTimer: (timer, min, max) => out.setTimer(timer, min, max),
  cancelTimer: (timer) => out.cancelTimer(timer),
  reply: (id, reply) => out.reply(id, reply),
  emit: (event) => out.emit(event),
  choose: (n, label) => out.choose(n, label),
  send: (to, message) => out.now.send(to, message)
})

/** The planted bugs by name. */
export const bugs: { readonly [name: string]: Bug } = {
  "source-asleep": {
    says: "the source has its distance and does not send it",
    compute: (search) => ({ ...search, start: () => ({ ...search.start(), said: nothing }) })
  },
  "distance-of-sender": {
    says: "a neighbour takes the sender's distance without adding the edge",
    compute: (search) => ({
      ...search,
      step: (state, said) => search.step({ ...state, level: state.level - 1 }, said)
    })
  },
  "unreached-is-zero": {
    says: "an unreachable vertex has the distance 0",
    compute: (search) => ({
      ...search,
      result: (state) => ({ ...search.result(state), distances: state.distances.map((hops) => Math.max(0, hops)) })
    })
  },
  "first-arrival": {
    says: "a partition continues after the first message of a round, as if the others had sent nothing",
    bounds: { partitions: 3, network: "unordered" },
    wrap: (plain) => ({
      ...plain,
      onMessage: (state, from, message, out) => {
        const heard = plain.onMessage(state, from, message, out)
        if (message._tag !== "Said") return heard
        return state.self.nodes.reduce((now, node) => {
          const work = now.work.find(({ job }) => job.number === message.job.number)
          const isMissing = work?.state !== undefined && work.round === message.round &&
            work.heard[0]?.[now.self.nodes.indexOf(node)] === undefined
          return isMissing ? plain.onMessage(now, node, { ...message, said: nothing }, out) : now
        }, heard)
      }
    })
  },
  "own-end": {
    says: "a partition without new vertices ends the search, even if messages to it are in flight",
    compute: (search, { index }) => ({
      ...search,
      step: (state, said) => said[index]!.counts[0] === 0 ? { state, said: undefined } : search.step(state, said)
    })
  },
  "stale-level": {
    says: "messages of an earlier level count for this one",
    wrap: hearing((message, round) =>
      message._tag === "Said" && message.round < round ? { ...message, round } : message
    )
  },
  "marked-by-sender": {
    says: "new vertices count as known when they are sent, so lost ones are never sent again",
    wrap: hearing((message) =>
      message._tag === "Said" && message.round === 1
        ? { ...message, said: { columns: nothing.columns, counts: message.said.counts } }
        : message
    )
  },
  "hasty-checkpoint": {
    says:
      "the messages of a round leave before its checkpoint is on the disk, so others delete what this node may need again",
    bounds: { network: "unordered", every: 1, durability: "delayed" },
    wrap: (plain) => ({
      ...plain,
      onMessage: (state, from, message, out) => plain.onMessage(state, from, message, ungated(out))
    })
  }
}
