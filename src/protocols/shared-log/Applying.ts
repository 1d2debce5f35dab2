/**
 * Applies the entries of the log: executes operations, answers clients, and takes snapshots.
 *
 * @since 0.2.0
 */
import { Execution } from "../replication/Execution.js"
import { serve } from "../replication/Requests.js"
import * as Sessions from "../replication/Sessions.js"
import type { Image, Operation, Reply } from "../replication/Types.js"
import type { Draft, Out } from "./Node.js"
import type { Config, Entry, Message } from "./Types.js"

/**
 * Applies `entries`, which are all entries up to `through`. Then applies what this node has appended itself, as far as
 * no entry is missing.
 *
 * @internal
 */
export const advance = <S, C, R>(
  config: Config<S, C, R>,
  draft: Draft<S, C, R>,
  entries: ReadonlyArray<Entry<C>>,
  through: number,
  out: Out<S, C, R>
): void => {
  const execution = new Execution<S, C, R>(config, draft.machine, draft.sessions, out.now)
  let count = 0
  let bytes = 0
  const run = (position: number, operation: Operation<C>): Reply<R> | undefined => {
    if (position <= draft.applied) return undefined
    count++
    if (operation._tag === "Command") bytes += config.sizeOf(operation.command)
    draft.applied = position
    return execution.run(position, operation)
  }
  for (const { operation, position } of entries) run(position, operation)
  draft.applied = Math.max(draft.applied, through)
  for (let isMore = draft.isLoaded && draft.ahead.length > 0; isMore;) {
    isMore = false
    draft.ahead = draft.ahead.filter(({ positions, previous, waiting }) => {
      const isRead = positions.at(-1)! <= draft.applied // an append is never empty
      if (!isRead && (previous === undefined || !config.rules.continues(previous, draft.applied))) return true
      isMore = true
      waiting.forEach(({ id, operation }, i) => {
        const position = positions[i]!
        out.now.reply(id, run(position, operation) ?? answerOf(execution.sessions, position, operation))
      })
      return false
    })
  }
  draft.machine = execution.state
  draft.sessions = execution.sessions
  draft.reads = serve(draft.reads, draft.applied, out.now)
  if (count === 0) return
  draft.since = { entries: draft.since.entries + count, bytes: draft.since.bytes + bytes }
  takeSnapshot(config, draft, out)
}

/** Returns the answer to an operation that this node has already executed, because it had read it from the log. */
const answerOf = <C, R>(sessions: Sessions.Sessions<R>, position: number, operation: Operation<C>): Reply<R> => {
  if (operation._tag === "OpenSession") return { _tag: "SessionOpened", session: position }
  const kept = Sessions.keptOf(sessions, operation.session, operation.sequence)
  return kept === undefined
    ? { _tag: "LeadershipLost" } // the client repeats the command, and then learns what happened to its session
    : { _tag: "Applied", index: kept.index, result: kept.result }
}

const takeSnapshot = <S, C, R>(config: Config<S, C, R>, draft: Draft<S, C, R>, out: Out<S, C, R>): void => {
  const { due, leader, saving, self, since, snapshot } = draft
  if (leader !== self || due !== undefined || saving !== undefined || since.bytes < snapshot.bytes) return
  if (since.entries < config.snapshotEvery && since.bytes < config.snapshotBytes) return
  beginSnapshot(draft, out)
}

/**
 * Requests the image for a snapshot from the application. It has everything that was applied so far.
 *
 * @internal
 */
export const beginSnapshot = <S, C, R>(draft: Draft<S, C, R>, out: Out<S, C, R>): void => {
  const { applied: index } = draft
  const image = { state: draft.machine, sessions: draft.sessions }
  draft.since = { entries: 0, bytes: 0 }
  draft.due = { index, image }
  out.now.emit({ _tag: "SnapshotDue", index, image })
}

/**
 * Handles the newest snapshot of the log, if there is one. If this node is behind it, the application must restore its
 * image first. The result is then true, and the node waits.
 *
 * @internal
 */
export const isAwaited = <S, C, R>(
  { log }: Config<S, C, R>,
  draft: Draft<S, C, R>,
  found: Extract<Message<C>, { readonly _tag: "Loaded" }>["snapshot"],
  out: Out<S, C, R>
): boolean => {
  if (found === undefined) return false
  const { data, index, layout } = found
  draft.snapshot = { index, bytes: data.length }
  if (index <= draft.applied) return false
  draft.arrived = { snapshot: { index, data }, layout, from: log }
  out.now.emit({ _tag: "SnapshotArrived", index, data, layout, from: log })
  return true
}

/**
 * Replaces the state of this node by the restored image of a snapshot.
 *
 * @internal
 */
export const install = <S, C, R>(
  config: Config<S, C, R>,
  draft: Draft<S, C, R>,
  index: number,
  image: Image<S, R>,
  out: Out<S, C, R>
): void => {
  draft.arrived = undefined
  draft.isLoaded = true
  draft.machine = image.state
  draft.sessions = image.sessions
  draft.applied = index
  draft.since = { entries: 0, bytes: 0 }
  draft.due = undefined
  out.now.emit({ _tag: "SnapshotInstalled", index })
  advance(config, draft, [], index, out)
}
