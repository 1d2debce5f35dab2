/**
 * The control plane of bulk computations: all partitions go through rounds together, and know the end from the
 * messages.
 *
 * Guarantee: a node computes round r + 1 when it has received what every partition sent in round r. So no level of a
 * search begins before the last one has ended everywhere. A job ends in the same round at all nodes, because the counts
 * arrive with the data. Its result is equal to the bit to that of a run without faults.
 * Model: asynchronous, crash-recovery, fair-loss links. Messages may be delayed, repeated and reordered. A job needs
 * all nodes, and waits while one is down.
 * Message flow: the leader starts, and its first message starts the job at the others. Said goes to all in each round.
 * At the end, Part goes to the leader, and Over to all. A node that misses a message asks for it. A node that crashed
 * continues from its last checkpoint, or starts again. The others have kept their messages since the last checkpoint
 * that all nodes have, so no other node computes anything again.
 * Non-goals: continuing without a node that does not return; several leaders of one job.
 * Source: Valiant's supersteps (1990); sender-based message logging, Johnson and Zwaenepoel (1987).
 *
 * @since 0.1.0
 */
import { encode } from "../../core/Canonical.js"
import type { Millis, Outbox, Protocol } from "../../core/Protocol.js"
import type { Config } from "./Rounds.js"
import { indexOf, isSame, resumed, Rounds, silent, workOf } from "./Rounds.js"
import type { State, Words, Work } from "./Words.js"

export type { Config } from "./Rounds.js"

type Out = Outbox<Words>

/**
 * Creates the protocol. Partition `i` is at the `i`th node.
 *
 * @example
 * ```ts
 * import { GraphProtocol } from "synod"
 *
 * const { Generators, Partition, Supersteps, Tasks } = GraphProtocol
 * // three nodes compute on a grid, and write a checkpoint every 100 rounds
 * const parts = Partition.cut(Generators.grid(100, 100), 3)
 * const protocol = Supersteps.protocol({
 *   compute: (task, index) => Tasks.computationOf(parts[index]!, task),
 *   every: 100
 * })
 * ```
 *
 * @since 0.1.0
 * @category constructors
 */
export const protocol = (config: Config): Protocol<Words> => {
  const { compute, every = Infinity, isInPlace = false, packRounds, patience = 1_000 } = config
  const rounds = new Rounds({ compute, every, isInPlace, packRounds })
  return {
    name: "supersteps",
    durable: {
      empty: [],
      fold: (kept, record) => {
        const job = record._tag === "Kept" ? record.checkpoint.job : record.job
        const others = kept.filter((checkpoint) => !isSame(checkpoint.job, job))
        return record._tag === "Kept" ? [...others, record.checkpoint] : others
      }
    },
    start: (self, kept, out) => {
      if (kept.length > 0) out.setTimer("Ask", patience)
      return { self, work: kept.map((checkpoint) => rounds.advance(self, resumed(self, checkpoint, out), out)) }
    },
    onMessage: (state, from, message, out) => {
      const { self } = state
      if (indexOf(self, from) === -1) return state
      const known = state.work.find(({ job }) => isSame(job, message.job))
      return withWork(patience, state, known, rounds.hear(self, known, from, message, out), out)
    },
    onTimer: (state, timer, out) => {
      const { self } = state
      if (timer === "Next") {
        return {
          ...state,
          work: state.work.flatMap((work) => rounds.finish(self, rounds.advance(self, work, out), out) ?? [])
        }
      }
      const work = state.work.flatMap((one) => rounds.ask(self, one, out) ?? [])
      if (work.length > 0) out.setTimer("Ask", patience)
      return { ...state, work }
    },
    onRequest: (state, id, request, out) => {
      const { self } = state
      const { number } = request
      if (request._tag === "Cancel") {
        const known = state.work.find(({ client }) => client?.number === number)
        const cancelled = { _tag: "Cancelled", silent: known === undefined ? [] : silent(self, known) } as const
        out.reply(id, cancelled)
        if (known?.client !== undefined) out.reply(known.client.id, cancelled)
        return withWork(patience, state, known, known && rounds.drop(self, known, out), out)
      }
      const { task } = request
      const orphan = state.work.find(({ client, job }) =>
        job.leader === self.id && client === undefined && encode(job.task) === encode(task)
      )
      const client = { id, number }
      const work = orphan
        ? { ...orphan, client }
        : rounds.begin(self, { ...workOf({ leader: self.id, number, task }), client }, out)
      if (work === undefined) out.reply(id, { _tag: "Unknown" })
      return withWork(patience, state, orphan, work && rounds.finish(self, work, out), out)
    }
  }
}

/** Replaces the work of a job, and keeps the timer set as long as there is work. */
const withWork = (
  patience: Millis,
  state: State,
  before: Work | undefined,
  after: Work | undefined,
  out: Out
): State => {
  if (before === after) return state
  const others = state.work.filter((work) => work !== before)
  const work = after === undefined ? others : [...others, after]
  if (state.work.length === 0) out.setTimer("Ask", patience)
  else if (work.length === 0) out.cancelTimer("Ask")
  return { ...state, work }
}
