/**
 * The caller's side. A lane sends each call until it has an answer, and only to the latest known epoch of its partition.
 *
 * It accepts an answer only from that epoch. A step that changes nothing leaves no receipt, so a later epoch executes
 * its call again, perhaps with another result. The caller must then get that result.
 */
import { PersistentMap } from "../../core/PersistentMap.js"
import { isHost } from "./Imports.js"
import {
  type Answer,
  type Config,
  isDurable,
  type Lane,
  nodeOf,
  type Out,
  type Pending,
  type Range,
  type State,
  withCalls
} from "./Types.js"

/** A node has one session of its own. */
const keyOf = (session: string, partition: number): string =>
  isDurable(session) ? `${partition}<${session}` : String(partition)

/** The session of an earlier start of this node has no lane, although answers to it may still arrive. */
export const laneOf = <V>(state: State<V>, session: string, partition: number): Lane<V> | undefined =>
  session === state.session || isDurable(session) ? state.lanes.get(keyOf(session, partition)) : undefined

/** Returns the number that the next call of this node to a partition gets. */
export const nextSequence = <V>(state: State<V>, partition: number): number =>
  laneOf(state, state.session, partition)?.next ?? 1

const withLane = <V>(state: State<V>, lane: Lane<V>): State<V> =>
  withCalls(state, state.owned, state.lanes.set(keyOf(lane.session, lane.partition), lane))

/** Returns a lane whose owner has been told its floor, with other times for its repetition. */
const timed = <V>(lane: Lane<V>, overdue: number, wait: number, delay: number): Lane<V> => {
  const { calls, floor, next, partition, session, source } = lane
  return { session, source, partition, calls, floor, next, told: floor, overdue, wait, delay }
}

/** Adds a call behind all others of its lane, and sends it. `source` is the sending partition, or -1. */
export const add = <V>(
  config: Config<V>,
  state: State<V>,
  { partition, session, source }: Pick<Lane<V>, "partition" | "session" | "source">,
  sequence: number,
  call: Pending<V>,
  out: Out<V>
): State<V> => {
  const before = laneOf(state, session, partition)
  const isBusy = before !== undefined && before.calls.size > 0
  const floor = isBusy ? before.floor : sequence
  const lane: Lane<V> = {
    session,
    source,
    partition,
    calls: (before?.calls ?? PersistentMap.empty<Pending<V>>()).set(String(sequence), call),
    floor,
    next: sequence + 1,
    told: floor,
    overdue: isBusy ? before.overdue : sequence + 1,
    wait: isBusy ? before.wait : config.minResendTicks,
    delay: isBusy ? before.delay : config.minResendTicks
  }
  transmit(state, lane, sequence, call, false, out)
  return withLane(state, lane)
}

const transmit = <V>(
  state: State<V>,
  { floor, partition, session }: Lane<V>,
  sequence: number,
  { after, body, sentAt }: Pending<V>,
  isRetry: boolean,
  out: Out<V>
): void => {
  const { epoch, owner } = state.routes[partition]!
  if (!isHost(owner)) return
  out.send(nodeOf(owner), { _tag: "Call", partition, epoch, session, sequence, floor, after, sentAt, isRetry, body })
}

/** Sends the calls below a number again, in order. */
const resend = <V>(state: State<V>, lane: Lane<V>, below: number, out: Out<V>): void => {
  if (lane.floor >= below) return
  const calls = Array.from(lane.calls, ([key, call]) => [Number(key), call] as const)
  for (const [sequence, call] of calls.filter(([sequence]) => sequence < below).sort(([a], [b]) => a - b)) {
    transmit(state, lane, sequence, call, true, out)
  }
}

export const remove = <V>(state: State<V>, lane: Lane<V>, sequence: number): State<V> => {
  const calls = lane.calls.delete(String(sequence))
  let floor = calls.size === 0 ? lane.next : lane.floor
  while (floor < lane.next && !calls.has(String(floor))) floor++
  const { delay, next, overdue, partition, session, source, told, wait } = lane
  return withLane(state, { session, source, partition, calls, floor, next, told, overdue, wait, delay })
}

/**
 * Call it when the first send of a lane has been answered. If the lane is far behind, the owner has probably declined the next
 * one, and now has room. So that one does not wait for the next repetition.
 */
export const catchUp = <V>(
  config: Config<V>,
  state: State<V>,
  { delay, partition, session }: Lane<V>,
  out: Out<V>
): void => {
  if (delay <= 2 * config.minResendTicks) return
  const lane = laneOf(state, session, partition)!
  const call = lane.calls.get(String(lane.floor))
  if (call !== undefined) transmit(state, lane, lane.floor, call, true, out)
}

/** Returns the lane and the call that wait for this answer. */
export const awaiting = <V>(state: State<V>, answer: Answer<V>): readonly [Lane<V>, Pending<V>] | undefined => {
  const lane = laneOf(state, answer.session, answer.partition)
  const call = lane?.calls.get(String(answer.sequence))
  return lane && call && answer.epoch === state.routes[answer.partition]!.epoch ? [lane, call] : undefined
}

/** After `Moved`: the next tick asks for a view, and sends all calls of the lane again. */
export const hurry = <V>(state: State<V>, lane: Lane<V>): State<V> =>
  lane.wait === 0 && lane.overdue === lane.next && state.isStale
    ? state
    : { ...withLane(state, { ...lane, wait: 0, overdue: lane.next }), isStale: true }

/** Sends all calls to the partitions whose epoch has changed since `before`. */
export const reroute = <V>(config: Config<V>, before: State<V>, state: State<V>, out: Out<V>): State<V> => {
  let next = state
  for (const [, lane] of state.lanes) {
    if (lane.calls.size === 0 || before.routes[lane.partition] === state.routes[lane.partition]) continue
    resend(state, lane, lane.next, out)
    const { minResendTicks } = config
    next = withLane(next, timed(lane, lane.next, minResendTicks, minResendTicks))
  }
  return next
}

/** Returns the longest ranges of the calls above the floor that no longer wait. */
const answeredOf = <V>({ calls, next }: Lane<V>): ReadonlyArray<Range> => {
  const waiting = Array.from(calls, ([key]) => Number(key)).sort((a, b) => a - b)
  return waiting
    .map((sequence, i): Range => [sequence + 1, (waiting[i + 1] ?? next) - 1])
    .filter(([first, last]) => first <= last)
    .sort((a, b) => b[1] - b[0] - (a[1] - a[0]))
    .slice(0, maxRanges)
}

/** Maximum number of ranges in one message. */
const maxRanges = 256

/** A long lane waits one tick for this many calls before it repeats them, up to three times the usual wait. */
const callsPerTick = 200

export const tick = <V>(config: Config<V>, state: State<V>, out: Out<V>): State<V> => {
  let next = state
  for (const [key, lane] of state.lanes) {
    const { floor, overdue, partition, session, wait } = lane
    const { owner } = state.routes[partition]!
    if (lane.told < floor) {
      if (isHost(owner)) out.send(nodeOf(owner), { _tag: "Release", partition, session, floor })
    } else if (lane.calls.size === 0) continue
    if (lane.calls.size === 0 && lane.source >= 0) {
      // its partition has the next number, and a tick must not visit each pair of partitions
      next = withCalls(next, next.owned, next.lanes.delete(key))
      continue
    }
    if (lane.calls.size === 0 || wait > 0) {
      next = withLane(next, timed(lane, overdue, Math.max(0, wait - 1), lane.delay))
      continue
    }
    resend(state, lane, overdue, out)
    if (isHost(owner) && floor < overdue && lane.next - floor - lane.calls.size >= (config.maxAnswered ?? Infinity)) {
      out.send(nodeOf(owner), { _tag: "Release", partition, session, floor, answered: answeredOf(lane) })
    }
    const longest = config.maxResendTicks *
      Math.min(3, Math.ceil(lane.calls.size / callsPerTick / config.maxResendTicks))
    const delay = floor < overdue ? Math.min(2 * lane.delay, longest) : config.minResendTicks
    next = withLane(next, timed(lane, lane.next, delay, delay))
  }
  return next
}

/** Whether a tick has anything to do for the lanes. */
export const areBusy = <V>(state: State<V>): boolean => {
  for (const [, lane] of state.lanes) if (lane.calls.size > 0 || lane.told < lane.floor) return true
  return false
}

/** Removes the lanes of a partition that this node no longer owns. */
export const drop = <V>(state: State<V>, source: number): State<V> => {
  let { lanes } = state
  for (const [key, lane] of state.lanes) if (lane.source === source) lanes = lanes.delete(key)
  return { ...state, lanes }
}
