/**
 * The log from which a node starts. A node applies the commands after its latest snapshot again, so it must read them
 * whole. If it skipped a part that the others executed, its state would differ.
 *
 * @internal
 */
import type { Log } from "../../../../core/Log.js"
import { CodecError } from "../../../../network/Codec.js"
import { type Batch, waysForward } from "./batch.js"

type Entry = { readonly _tag: string; readonly term: number; readonly command?: Batch<unknown> }

/** The durable part of a replicated log. */
export interface Logged {
  readonly log: Log<Entry>
  readonly snapshot: { readonly index: number; readonly data: Uint8Array } | undefined
}

/** Reads the state of the latest snapshot. */
export const advising = <A>(read: () => A): A => {
  try {
    return read()
  } catch (error) {
    if (!(error instanceof CodecError)) throw error
    throw new CodecError({ reason: `${error.reason.replace(/\.$/, "")}; ${waysForward(error)}`, offset: -1 })
  }
}

/**
 * Reads the commands after the snapshot. Throws `CodecError` at the first command that this node cannot read whole. If
 * it cannot read one that the snapshot contains, the log starts after that command, and a peer that needs it receives
 * the snapshot.
 */
export const withReadableLog = <D extends Logged>(durable: D): D => {
  const { log, snapshot } = durable
  const applied = snapshot?.index ?? 0
  for (let index = Math.max(log.floor, applied) + 1; index <= log.last; index++) {
    const problem = problemOf(log.at(index))
    if (problem === undefined) continue
    const reason = `the command at log index ${index}, which this node has to apply again: ${problem}; start this ` +
      "node once with the Schemas that wrote it, and stop it cleanly; or declare a `migration` that converts the command"
    throw new CodecError({ reason, offset: -1 })
  }
  let floor = Math.min(log.last, applied)
  while (floor > log.floor && problemOf(log.at(floor)) === undefined) floor--
  return floor > log.floor ? { ...durable, log: log.compactTo(floor) } : durable
}

/** The index of the last command after the snapshot that another Schema wrote. */
export const lastForeign = ({ log, snapshot }: Logged): number | undefined => {
  for (let index = log.last; index > Math.max(log.floor, snapshot?.index ?? 0); index--) {
    if (log.at(index)?.command?.foreign !== undefined) return index
  }
  return undefined
}

/** Why a command cannot be read. */
const problemOf = (entry: Entry | undefined): string | undefined => {
  const batch = entry?.command
  if (batch?.foreign === undefined) return undefined
  try {
    void batch.commands
    return undefined
  } catch (error) {
    if (error instanceof CodecError) return error.reason
    throw error
  }
}

/** Whether the log has commands that the node has not applied. */
export const isBehind = ({ applied, durable: { log } }: {
  readonly applied: number
  readonly durable: Pick<Logged, "log">
}): boolean => {
  for (let index = log.last; index > applied; index--) if (log.at(index)?.command !== undefined) return true
  return false
}
