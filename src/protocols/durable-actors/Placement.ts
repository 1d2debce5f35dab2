/**
 * Who owns which partition. Each host writes a heartbeat into the store in rounds, and reads the members and the owners.
 * A partition belongs at the member with the highest weight for it, so a change of the members moves few of them.
 *
 * An owner drains a partition that belongs elsewhere, and then assigns it. A partition whose owner is no member is
 * claimed by the member at which it belongs. Safety does not depend on any of this: each claim raises the epoch.
 *
 * Source: D. Thaler and C. Ravishankar, "Using Name-Based Mappings to Increase Hit Rates", 1998.
 */
import { PersistentMap } from "../../core/PersistentMap.js"
import * as Commits from "./Commits.js"
import { isImporter } from "./Imports.js"
import * as Lanes from "./Lanes.js"
import type { Claim, View, Write } from "./Rows.js"
import { type Config, type Member, nodeOf, type Out, type State, withOwned } from "./Types.js"

/** FNV-1a of the UTF-16 code units, with the final mix of MurmurHash3. Stored data depend on it. */
export const hash = (text: string, seed = 0): number => {
  let h = 0x811c9dc5 ^ Math.imul(seed, 0x9e3779b1)
  for (let i = 0; i < text.length; i++) h = Math.imul(h ^ text.charCodeAt(i), 0x01000193)
  h = Math.imul(h ^ h >>> 16, 0x85ebca6b)
  h = Math.imul(h ^ h >>> 13, 0xc2b2ae35)
  return (h ^ h >>> 16) >>> 0
}

/** Returns the key of a member's row. */
const keyOf = (id: string): string =>
  encodeURIComponent(nodeOf(id).slice(0, 80).toWellFormed()) + `/${hash(nodeOf(id))}`

/** Returns the members that take partitions. */
const candidatesOf = <V>({ id, members, phase }: State<V>): ReadonlyArray<string> =>
  Array.from(members, ([, member]) => member)
    .filter((member) => !member.isLeaving && (member.id !== id || phase === "member"))
    .map((member) => member.id)

/** Returns the member at which a partition belongs, or "". */
const homeOf = <V>({ affinity }: Config<V>, candidates: ReadonlyArray<string>, partition: number): string => {
  let home = ""
  let highest = -1
  for (const id of candidates) {
    const weight = 2 ** 32 * (affinity?.(id, partition) ?? 0) + hash(nodeOf(id), partition)
    if (weight > highest || (weight === highest && id < home)) [home, highest] = [id, weight]
  }
  return home
}

const claimsOf = <V>(config: Config<V>, state: State<V>): ReadonlyArray<Claim> => {
  const candidates = candidatesOf(state)
  const members = new Set(Array.from(state.members, ([, member]) => member.id))
  return state.routes.flatMap(({ epoch, owner }, partition): ReadonlyArray<Claim> => {
    if (owner === state.id ? state.owned[partition]?.phase !== "closed" : members.has(owner)) return []
    if (isImporter(owner)) return []
    const home = homeOf(config, candidates, partition)
    return owner === state.id || home === state.id ? [{ partition, epoch, owner: home }] : []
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
    const { beat, id, isLeaving } = stored
    const known = state.members.get(key)
    const rounds = known?.id === id && known.beat === beat ? known.silence + (state.isBeat ? 1 : 0) : 0
    return [[key, { id, beat, isLeaving, silence: Math.min(rounds, config.lostAfterRounds) }]]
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
    const isHome = homeOf(config, candidates, partition) === state.id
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
