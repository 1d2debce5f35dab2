/** The rounds of a host with the store (see `placement/Placement`), and the opening and draining of its partitions. */
import { PersistentMap } from "../../core/PersistentMap.js"
import * as Placement from "../placement/Placement.js"
import { type Claim, keyOf, type Member, nodeOf } from "../placement/Placement.js"
import * as Commits from "./Commits.js"
import { isImporter } from "./Imports.js"
import * as Lanes from "./Lanes.js"
import type { View, Write } from "./Rows.js"
import { type Config, type Out, type State, withOwned } from "./Types.js"

/** Returns the members that take partitions. */
const candidatesOf = <V>({ id, members, phase }: State<V>): ReadonlyArray<string> =>
  Array.from(members, ([, member]) => member)
    .filter((member) => !member.isLeaving && (member.id !== id || phase === "member"))
    .map((member) => member.id)

const claimsOf = <V>(config: Config<V>, state: State<V>): ReadonlyArray<Claim> => {
  const candidates = candidatesOf(state)
  const members = new Set(Array.from(state.members, ([, member]) => member.id))
  return Placement.claimsOf({
    id: state.id,
    routes: state.routes,
    isPresent: (owner) => members.has(owner) || isImporter(owner),
    isReleased: (partition) => state.owned[partition]?.phase === "closed",
    homeOf: (partition) => Placement.homeOf(candidates, partition, config.affinity)
  })
}

/** Begins a round. `isBeat` says that an interval has passed, so silent members are counted. */
export const coordinate = <V>(config: Config<V>, state: State<V>, isBeat: boolean, out: Out<V>): State<V> => {
  const { id, phase } = state
  const round = (state.round + 1) % config.beats
  const beat = (state.beat + 1) % config.beats
  const writes: Array<Write<V>> = []
  let claims: ReadonlyArray<Claim> = []
  if (config.isHost && phase !== "left") {
    claims = claimsOf(config, state)
    const isGone = phase === "leaving" && state.routes.filter(({ owner }) => owner === id).length === claims.length
    const value = isGone ? undefined : config.encode({ _tag: "Member", id, beat, isLeaving: phase === "leaving" })
    writes.push({ table: "members", key: keyOf(id), value })
    for (const [key, member] of state.members) {
      if (key === keyOf(id) || member.silence < config.lostAfterRounds) continue
      writes.push({ table: "members", key, value: undefined })
      out.emit({ _tag: "Expelled", node: nodeOf(member.id) })
    }
  }
  out.send(config.store, { _tag: "Coordinate", round, writes, claims })
  return { ...state, round, beat, isWaiting: true, isBeat, isStale: false }
}

const membersOf = <V>(config: Config<V>, state: State<V>, view: View<V>): PersistentMap<Member> =>
  PersistentMap.from(view.members.flatMap(([key, value]): ReadonlyArray<readonly [string, Member]> => {
    const stored = config.decode(value)
    if (stored._tag !== "Member") return []
    return [[key, Placement.heard(state.members.get(key), stored, state.isBeat, config.lostAfterRounds)]]
  }))

/** Opens, drains and closes partitions as the routes and the members require. */
export const follow = <V>(config: Config<V>, before: State<V>, out: Out<V>): State<V> => {
  const candidates = candidatesOf(before)
  let state = before
  for (const [partition, { epoch, owner }] of before.routes.entries()) {
    let owned = state.owned[partition]
    if (owned !== undefined && owned.epoch < epoch) {
      state = Commits.close(state, owned, out)
      owned = undefined
    }
    if (owner !== state.id) continue
    const isHome = Placement.homeOf(candidates, partition, config.affinity) === state.id
    if (owned === undefined) {
      state = withOwned(state, Commits.blank(partition, epoch, isHome ? "loading" : "closed"))
      if (isHome) out.send(config.store, { _tag: "Load", partition, epoch })
    } else if (!isHome && owned.phase === "active") {
      state = withOwned(state, { ...owned, phase: "draining" })
      out.emit({ _tag: "Drain", partition, epoch })
    } else if (!isHome && (owned.phase === "loading" || owned.phase === "checking")) {
      state = Commits.close(state, owned, out)
    }
  }
  return state
}

export const observe = <V>(config: Config<V>, before: State<V>, view: View<V>, out: Out<V>): State<V> => {
  const routes = before.routes.map((known, i) => view.partitions[i]!.epoch > known.epoch ? view.partitions[i]! : known)
  const members = membersOf(config, before, view)
  const state = Lanes.reroute(config, before, { ...before, routes, members, isWaiting: false, isBeat: false }, out)
  if (!config.isHost || state.phase === "left") return state
  const next = follow(config, state, out)
  const isOwner = routes.some(({ owner }) => owner === state.id)
  if (next.phase === "leaving" && !isOwner && members.get(keyOf(state.id))?.id !== state.id) {
    out.emit({ _tag: "Left" })
    return { ...next, phase: "left" }
  }
  const isLost = [...members].some(([, { id, silence }]) => id !== state.id && silence >= config.lostAfterRounds)
  const hasWork = isLost || claimsOf(config, next).length > 0 || (next.phase === "leaving" && !isOwner)
  return hasWork ? coordinate(config, next, false, out) : next
}
