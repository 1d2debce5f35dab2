/**
 * The tail of the log: the entries that a node holds and has not applied. A node learns from a leader which of them are
 * committed, also after a crash. Any of them may have been acknowledged, so a recovery without a majority takes all.
 *
 * @internal
 */
import type * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import type * as Scope from "effect/Scope"
import type { Log } from "../../../../core/Log.js"
import type { Entry } from "../../../../protocols/replication/Applying.js"
import { Execution } from "../../../../protocols/replication/Execution.js"
import type { Machine } from "../../ReplicatedStateMachine.js"
import type { Algorithm, OpenAlgorithm, Replicating } from "./algorithm.js"
import { type Batch, Results, type Versioned } from "./batch.js"
import { fenced } from "./batchMachine.js"
import { controlOf, skipsFrom } from "./controlEntries.js"

export interface LogTail<C> {
  /** The last entry of the log. */
  readonly term: number
  readonly index: number
  /** The commands that the state lacks, with the revision of the first one. A repeated proposal occurs once. */
  readonly batches: ReadonlyArray<{ readonly revision: number; readonly commands: ReadonlyArray<C> }>
  /** The revision after the last command. */
  readonly revision: number
  /** The number of commands that this node does not know to be committed. */
  readonly unconfirmed: number
  /** Runs changes of a state on disk, and takes them back. */
  readonly rehearse: (change: () => void) => void
}

/** Returns the tail, or why the node cannot tell its data. Call it within a read, so that it continues that state. */
export type ReadTail<C> = () => Result.Result<LogTail<C>, string>

/** The property of a replica that reads its tail. It is no part of the public interface. */
export const readTail: unique symbol = Symbol("synod/readTail")

export interface HasTail<C> {
  readonly [readTail]?: ReadTail<C>
}

/** The state of a stopped replica at its latest snapshot, and the tail that continues it. */
export interface Stored<S, C> {
  readonly state: S
  readonly tail: LogTail<C>
}

/** Run it only when the scope of the replica is closed, and start no replica on its data until this scope is. */
export type ReadStored<S, C> = Effect.Effect<Stored<S, C>, string, Scope.Scope>

/** The property of a replica that reads its files. It is no part of the public interface. */
export const readStored: unique symbol = Symbol("synod/readStored")

export interface HasStored<S, C> {
  readonly [readStored]?: ReadStored<S, C>
}

export const tailReader = <S, C, R, P extends Replicating<S, C, R>>(
  machine: Machine<S, C, R>,
  algorithm: Algorithm<P>,
  stateOf: () => P["state"] | undefined
): ReadTail<C> => {
  const { hasExecutedAll, logOf } = algorithm
  return () => {
    const state = stateOf()
    if (state === undefined) return Result.fail("this member is restarting")
    if (logOf === undefined) {
      const { term } = algorithm.leadership(state)
      const { applied: index, machine: { revision, state: data } } = state
      return hasExecutedAll?.(state) === true
        ? Result.succeed({ term, index, batches: [], revision, unconfirmed: 0, rehearse: rehearsalOf(machine, data) })
        : Result.fail("this member holds commands that it can execute only with a quorum; ask another member")
    }
    const { config } = algorithm as OpenAlgorithm<S, C, R, P> // only these have `logOf`
    const log = logOf(state) as Log<Entry<Batch<C>>> // the log of this machine
    if (log.floor > state.applied) return Result.fail("this member is still loading its snapshot")
    if (log.last === 0) return Result.fail("this member has no data")
    return Result.succeed(tailOf(machine, config, log, state, algorithm.progress(state).commitIndex))
  }
}

const rehearsalOf = <S, C, R>({ disk }: Machine<S, C, R>, data: S) => (change: () => void): void =>
  disk === undefined ? change() : disk.rehearse(data, change)

/** Returns the entries of a log that follow a state. */
export const tailOf = <S, C, R>(
  own: Machine<S, C, R>,
  config: OpenAlgorithm<S, C, R, never>["config"],
  log: Log<Entry<Batch<C>>>,
  state: Replicating<S, C, R>["state"],
  commitIndex: number
): LogTail<C> => {
  const data = state.machine.state
  const position = own.disk?.position(data) ?? 0
  const committed = Math.max(position, commitIndex)
  const batches: Array<LogTail<C>["batches"][number]> = []
  let unconfirmed = 0
  const apply = (before: Versioned<S>, batch: Batch<C>, index = 0) => {
    const { revision } = before
    if (batch.size > 0 && index > position) batches.push({ revision: revision + 1, commands: batch.commands })
    if (index > committed) unconfirmed += batch.size
    const result = new Results<R>(revision + 1, batch.size, [])
    return { state: { ...before, revision: revisionAfter(revision, batch) }, result }
  }
  // the sessions decide which commands are repetitions
  const machine = { ...config.machine, apply: fenced(apply) }
  const execution = new Execution({ ...config, machine }, state.machine, state.sessions, { emit: () => {} })
  for (let index = state.applied + 1; index <= log.last; index++) {
    const entry = log.at(index)! // it is above the floor
    if (entry._tag === "Command" || entry._tag === "OpenSession") execution.run(index, entry)
  }
  const { revision } = execution.state
  return { term: log.lastTerm, index: log.last, batches, revision, unconfirmed, rehearse: rehearsalOf(own, data) }
}

const revisionAfter = (revision: number, { bytes, size }: Batch<unknown>): number => {
  if (size > 0) return revision + size
  const control = controlOf(bytes)
  return control._tag === "Skip" && skipsFrom(control, revision) ? control.to : revision
}
