/**
 * The flow control of a session. Each receiving actor has a lane of its own, so a slow one delays no other. At most a
 * window of messages is under way or waits for its mailbox.
 * ```
 * sender -> Tells     messages, and the position of the last one
 *        <- Credit    the position up to which no message waits; sent after each half of the least window
 *        -> Probe     repeated while messages are not settled; answered with a Credit
 * ```
 * Frames carry positions, not amounts. So a later frame repairs the loss of an earlier one, and a lost message returns
 * its credit. Both ends keep a lane only while it is in use.
 */
import { type Batch, type Content, type CreditFrame, type Out, send, type State } from "./Types.js"

export interface Config {
  /** The window of a lane before the receiver has named one, and the smallest that it may name. */
  readonly leastWindow: number
}

/** Returns the number of messages that may be sent in a lane now. */
export const creditOf = <C extends Content>(config: Config, { lanes }: State<C>, lane: number): number => {
  const known = lanes.get(String(lane))
  return known === undefined ? config.leastWindow : known.settled + known.window - known.sent
}

export const tell = <C extends Content>(
  config: Config,
  state: State<C>,
  { count, data, lane }: Batch<C>,
  out: Out<C>
): State<C> => {
  const key = String(lane)
  const { lanes, told } = state
  const { sent, settled, window } = lanes.get(key) ?? { sent: told, settled: told, window: config.leastWindow }
  const position = sent + count
  const next = { ...state, lanes: lanes.set(key, { sent: position, settled, window }), told: told + count }
  return send(next, { _tag: "Tells", lane, position, count, data }, out)
}

export const admit = <C extends Content>(
  config: Config,
  state: State<C>,
  { count, lane, window }: { readonly lane: number; readonly count: number; readonly window: number },
  out: Out<C>
): State<C> => {
  const key = String(lane)
  const backlog = state.backlogs.get(key)
  if (backlog === undefined) return state
  const { position } = backlog
  const waiting = backlog.waiting - count
  const settled = position - waiting
  const step = Math.ceil(config.leastWindow / 2)
  if (settled % step < count) send(state, { _tag: "Credit", lane, settled, window }, out)
  const backlogs = waiting > 0 ? state.backlogs.set(key, { position, waiting }) : state.backlogs.delete(key)
  return { ...state, backlogs }
}

export const receive = <C extends Content>(state: State<C>, frame: CreditFrame<C>, out: Out<C>): State<C> => {
  const { lane } = frame
  const key = String(lane)
  switch (frame._tag) {
    case "Tells": {
      const { count, data, position } = frame
      out.emit({ _tag: "Told", lane, count, data })
      const waiting = (state.backlogs.get(key)?.waiting ?? 0) + count
      return { ...state, backlogs: state.backlogs.set(key, { position, waiting }) }
    }
    case "Probe": {
      const { position } = frame
      const waiting = state.backlogs.get(key)?.waiting ?? 0
      send(state, { _tag: "Credit", lane, settled: Math.max(0, position - waiting), window: 0 }, out)
      return waiting === 0 ? state : { ...state, backlogs: state.backlogs.set(key, { position, waiting }) }
    }
    case "Credit": {
      const known = state.lanes.get(key)
      if (known === undefined || frame.settled <= known.settled) return state
      out.emit({ _tag: "Credited", lane })
      const next = { sent: known.sent, settled: frame.settled, window: Math.max(known.window, frame.window) }
      return { ...state, lanes: state.lanes.set(key, next) }
    }
  }
}

/** Asks about the lanes with messages that are not settled, and forgets the others. */
export const repeat = <C extends Content>(state: State<C>, out: Out<C>): State<C> => {
  let { lanes } = state
  for (const [key, { sent, settled }] of state.lanes) {
    if (settled < sent) send(state, { _tag: "Probe", lane: Number(key), position: sent }, out)
    else lanes = lanes.delete(key)
  }
  return lanes === state.lanes ? state : { ...state, lanes }
}
