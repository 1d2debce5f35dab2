/**
 * A node of durable actors: it calls actors (`Lanes`), and owns partitions (`Rounds`, `Owner`), whose steps it commits
 * to a store (`Commits`). The driver runs the actors: it answers each `Deliver` with a `Step` or a `Decline`.
 *
 * Guarantee: a call takes effect at most once, and exactly once if it is answered. No answer shows a step that is not
 * durable, or a state that a later owner had changed before the call. The sends of a step take effect exactly once, in
 * order for each pair of actors. After the faults have ended, each partition has an owner, and each call is answered.
 * Model: nodes crash and pause, and keep no data. Messages are lost, repeated and reordered. The store is linearizable,
 * and may execute a request late or twice. No clock is needed for safety.
 * Non-goal: an order among the calls of a node. `protocols/transactions` builds on this protocol.
 *
 * ```
 * caller -> owner   Call       repeated until it is answered
 *           owner -> store     Commit: the steps of many actors, with the epoch of each partition
 * caller <- owner   Answer     only after the verdict
 * ```
 */
import { PersistentMap } from "../../core/PersistentMap.js"
import type { Protocol } from "../../core/Protocol.js"
import { hash } from "../placement/Placement.js"
import * as Commits from "./Commits.js"
import * as Lanes from "./Lanes.js"
import * as Owner from "./Owner.js"
import * as Releases from "./Releases.js"
import * as Rounds from "./Rounds.js"
import type { Write } from "./Rows.js"
import * as Sessions from "./Sessions.js"
import {
  type Answer,
  type Config,
  type Delivery,
  type HostTypes,
  type Out,
  type Owned,
  type Request,
  type State,
  type Timer,
  withOwned
} from "./Types.js"

export type Host<V> = Protocol<HostTypes<V>> & Required<Pick<Protocol<HostTypes<V>>, "onRequest" | "onTimer">>

/** Creates the protocol. Its durable value is only a number that differs for each start of a node. */
export const protocol = <V>(config: Config<V>): Host<V> => ({
  name: "durable actors",
  durable: { empty: 0, fold: (_, incarnation) => incarnation },
  start: ({ id: node }, incarnation, out) => {
    out.persist(incarnation + 1)
    const state: State<V> = {
      node,
      id: `${incarnation + 1}${config.idSuffix ?? ""}:${node}`,
      session: `${incarnation + 1}.${hash(node).toString(36)}`,
      phase: "member",
      beat: 0,
      round: 0,
      isWaiting: false,
      isBeat: false,
      isStale: false,
      members: PersistentMap.empty(),
      routes: Array.from({ length: config.partitions }, () => ({ owner: "", epoch: 0 })),
      owned: Array.from({ length: config.partitions }, () => undefined),
      lanes: PersistentMap.empty()
    }
    return Rounds.coordinate(config, state, false, out)
  },
  onMessage: (state, from, message, out) => {
    switch (message._tag) {
      case "Call":
        return called(config, state, { from, call: message }, out)
      case "Answer":
        if (message.epoch === 0) Releases.repeat(state, from, message, out)
        return answered(config, state, message, out)
      case "Release": {
        const owned = state.owned[message.partition]
        return owned?.phase === "active" ? withOwned(state, Owner.release(config, owned, message)) : state
      }
      case "View":
        return state.isWaiting && message.round === state.round
          ? Rounds.observe(config, state, message.view, out)
          : state
      case "Loaded": {
        const owned = state.owned[message.partition]
        if (owned?.phase !== "loading" || owned.epoch !== message.epoch) return state
        return withOwned(state, Owner.load(config, owned, message.rows, out))
      }
      case "Results":
        return message.results.reduce((next, result) => Commits.settle(config, next, result, out), state)
      default:
        return state
    }
  },
  onRequest: (state, _, request, out) => perform(config, state, request, out),
  onTimer: (state, timer, out) => fire(config, state, timer, out)
})

const called = <V>(config: Config<V>, state: State<V>, delivery: Delivery<V>, out: Out<V>): State<V> => {
  const { epoch, partition } = delivery.call
  // a partition that drains still takes calls, because the handlers for which it waits may be making them
  const owned = serving(state, partition, epoch)
  if (owned !== undefined) return withOwned(state, Owner.accept(config, owned, delivery, out))
  Commits.reply(delivery, "Moved", undefined, out)
  return epoch > (state.routes[partition]?.epoch ?? Infinity) && !state.isStale ? { ...state, isStale: true } : state
}

const answered = <V>(config: Config<V>, state: State<V>, answer: Answer<V>, out: Out<V>): State<V> => {
  const waiting = Lanes.awaiting(state, answer)
  if (waiting === undefined) return state
  const [lane, call] = waiting
  if (answer.status === "Moved") return Lanes.hurry(state, lane)
  const { partition, sequence } = answer
  const next = Lanes.remove(state, lane, sequence)
  if (lane.source >= 0) {
    if (sequence === lane.floor) Lanes.catchUp(config, next, lane, out)
    out.emit({ _tag: "Delivered", partition: lane.source, call })
    return withOwned(next, Owner.delivered(next.owned[lane.source]!, { partition, sequence, call }))
  }
  out.emit({ _tag: "Answered", answer })
  return next
}

/** Returns a partition that takes steps in this epoch. */
export const serving = <V>(state: State<V>, partition: number, epoch: number): Owned<V> | undefined => {
  const owned = state.owned[partition]
  return owned?.epoch === epoch && (owned.phase === "active" || owned.phase === "draining") ? owned : undefined
}

const perform = <V>(config: Config<V>, state: State<V>, request: Request<V>, out: Out<V>): State<V> => {
  switch (request._tag) {
    case "Ask": {
      const { body, partition, sentAt } = request
      const lane = { session: state.session, source: -1, partition }
      const call = { from: "", to: "", after: 0, sentAt, body }
      return Lanes.add(config, state, lane, Lanes.nextSequence(state, partition), call, out)
    }
    case "Abandon": {
      const lane = Lanes.laneOf(state, state.session, request.partition)
      return lane?.calls.has(String(request.sequence)) === true ? Lanes.remove(state, lane, request.sequence) : state
    }
    case "Step": {
      const owned = serving(state, request.partition, request.epoch)
      return owned === undefined ? state : withOwned(state, Owner.step(config, owned, request, out))
    }
    case "Decline": {
      const { delivery, outcome } = request
      const owned = serving(state, delivery.call.partition, delivery.call.epoch)
      return owned === undefined
        ? state
        : withOwned(state, Owner.decline(owned, delivery, outcome, out, request.hasReceipt))
    }
    case "Drained": {
      const owned = serving(state, request.partition, request.epoch)
      return owned === undefined ? state : Commits.finish(state, { ...owned, phase: "drained" }, out)
    }
    case "Abort": {
      const owned = state.owned[request.partition]
      return owned?.epoch === request.epoch ? Commits.close(state, owned, out) : state
    }
    case "Announce":
      return state.isWaiting ? state : Rounds.coordinate(config, state, false, out)
    case "Leave":
      if (state.phase !== "member") return state
      return { ...Rounds.follow(config, { ...state, phase: "leaving" }, out), isStale: true }
  }
}

const fire = <V>(config: Config<V>, state: State<V>, timer: Timer, out: Out<V>): State<V> => {
  switch (timer) {
    case "flush":
      return Commits.flush(config, state, out)
    case "tick": {
      for (const owned of state.owned) {
        if (owned?.phase !== "loading") continue
        out.send(config.store, { _tag: "Load", partition: owned.partition, epoch: owned.epoch })
      }
      Commits.repeat(config, state, out)
      const next = Lanes.tick(config, state, out)
      return next.isStale && !next.isWaiting ? Rounds.coordinate(config, next, false, out) : next
    }
    case "beat":
      return Rounds.coordinate(config, Commits.flush(config, state, out), true, out)
    case "sweep":
      return {
        ...state,
        owned: state.owned.map((owned) => {
          if (owned?.phase !== "active") return owned
          Releases.request(state, owned, out)
          const writes: Array<Write<V>> = []
          const swept = Commits.tidy(Sessions.sweep(config, owned, writes), writes)
          if (swept.tombstones.size <= Sessions.maxTombstones) return swept
          out.emit({ _tag: "Drain", partition: owned.partition, epoch: owned.epoch })
          return { ...swept, phase: "draining" }
        })
      }
  }
}

/** Whether a tick has anything to do. */
export const needsTick = <V>(state: State<V>): boolean =>
  state.isStale || state.owned.some((one) => one?.phase === "loading" || one?.inFlight !== undefined) ||
  Lanes.areBusy(state)
