/**
 * The watches of a session. Each fires exactly once: with the reason of the termination, or when the session ends.
 * ```
 * watcher -> Watch       repeated until Watching or Ended arrives
 *         <- Watching
 *         <- Ended       repeated until Unwatch arrives
 *         -> Unwatch
 * ```
 */
import { type Content, type Out, send, type State, type WatchFrame } from "./Types.js"

export const watch = <C extends Content>(state: State<C>, id: number, target: C["target"], out: Out<C>): State<C> => {
  const key = String(id)
  const next = { ...state, watches: state.watches.set(key, true), unconfirmed: state.unconfirmed.set(key, target) }
  return send(next, { _tag: "Watch", id, target }, out)
}

export const unwatch = <C extends Content>(state: State<C>, id: number, out: Out<C>): State<C> => {
  const key = String(id)
  const next = { ...state, watches: state.watches.delete(key), unconfirmed: state.unconfirmed.delete(key) }
  return send(next, { _tag: "Unwatch", id }, out)
}

export const terminate = <C extends Content>(
  state: State<C>,
  id: number,
  reason: C["reason"],
  out: Out<C>
): State<C> => {
  const key = String(id)
  if (!state.watched.has(key)) return state
  const next = { ...state, watched: state.watched.delete(key), terminated: state.terminated.set(key, reason) }
  return send(next, { _tag: "Ended", id, reason }, out)
}

export const receive = <C extends Content>(state: State<C>, frame: WatchFrame<C>, out: Out<C>): State<C> => {
  const { id } = frame
  const key = String(id)
  switch (frame._tag) {
    case "Watch": {
      const reason = state.terminated.get(key)
      if (reason !== undefined) return send(state, { _tag: "Ended", id, reason }, out)
      if (!state.watched.has(key)) out.emit({ _tag: "Watched", id, target: frame.target })
      return send({ ...state, watched: state.watched.set(key, true) }, { _tag: "Watching", id }, out)
    }
    case "Watching":
      return { ...state, unconfirmed: state.unconfirmed.delete(key) }
    case "Ended":
      if (state.watches.has(key)) out.emit({ _tag: "Notified", id, reason: frame.reason })
      return unwatch(state, id, out)
    case "Unwatch":
      if (state.watched.has(key)) out.emit({ _tag: "Unwatched", id })
      return { ...state, watched: state.watched.delete(key), terminated: state.terminated.delete(key) }
  }
}

export const repeat = <C extends Content>(state: State<C>, out: Out<C>): void => {
  for (const [key, target] of state.unconfirmed) send(state, { _tag: "Watch", id: Number(key), target }, out)
  for (const [key, reason] of state.terminated) send(state, { _tag: "Ended", id: Number(key), reason }, out)
}

/** Ends the watches of both nodes, each in the order in which they began. */
export const end = <C extends Content>({ watched, watches }: State<C>, out: Out<C>): void => {
  for (const id of idsOf(watched)) out.emit({ _tag: "Unwatched", id })
  for (const id of idsOf(watches)) out.emit({ _tag: "Notified", id, reason: undefined })
}

const idsOf = (watches: Iterable<readonly [string, unknown]>): ReadonlyArray<number> =>
  Array.from(watches, ([key]) => Number(key)).toSorted((a, b) => a - b)
