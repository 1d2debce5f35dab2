/**
 * Requests of several nodes. The log applies commands in any order, twice or late. News of grants come late, never, or
 * from a node that is behind.
 */
import { describe, expect, it } from "@effect/vitest"
import * as Exit from "effect/Exit"
import * as Choice from "synod/core/Choice"
import type { Command, State } from "synod/protocols/lock/index"
import { apply, exclusive, initial, shared, successorOf, tokenOf } from "synod/protocols/lock/index"
import { OutcomeUnknown } from "synod/services/ReplicatedStateMachine"
import type { Port, Request } from "../../../src/services/lock/internal/session.js"
import { LockSession } from "../../../src/services/lock/internal/session.js"
import { scaled, sized } from "../../scale.js"

const sessions = 3

/** Executes one run. Returns how often a lock was granted, and how often this was before its entry in the log. */
const run = (seed: number) => {
  const choice = Choice.random(seed)
  const below = (n: number) => choice.below(n, "step")
  const states: Array<State> = [initial]
  const underWay: Array<() => void> = []
  const counts = { entries: 0, early: 0 }
  const commit = (command: Command) => {
    const [state, result] = apply(states.at(-1)!, command)
    states.push(state)
    for (const { grants, seq, session } of result.woken) {
      underWay.push(() => lives[session - 1]!.woken(seq, grants))
    }
    return result
  }
  const port: Port = {
    now: () => 0,
    later: (_, then) => void underWay.push(then),
    machine: {
      unsafePropose: (command: Command, onDone: Parameters<Port["machine"]["unsafePropose"]>[1]) =>
        void underWay.push(() => {
          const fate = below(8)
          if (fate === 0) underWay.push(() => void commit(command)) // it may still arrive
          const result = fate < 2 ? undefined : commit(command)
          if (result === undefined || fate === 2) onDone(Exit.fail(new OutcomeUnknown({ reason: "Deadline" })))
          else onDone(Exit.succeed(result))
        })
    } as unknown as Port["machine"], // an incarnation only proposes
    handOver: (grant) => {
      const next = successorOf(states[states.length - 1 - below(Math.min(4, states.length))]!, grant)
      if (next !== undefined && below(8) > 0) {
        underWay.push(() => {
          counts.early++
          lives[next.session - 1]!.woken(next.seq, next.grants)
        })
      }
      return next !== undefined
    }
  }
  const lives = Array.from({ length: sessions }, (_, i) => {
    commit({ _tag: "Open", node: `n${i}`, lease: 1 })
    return new LockSession(i + 1, port, Infinity)
  })

  /** The holders by name, with their requests. */
  const inside = new Map<string, Map<string, Set<Request>>>()
  const newest = new Map<string, { readonly token: bigint; readonly who: string }>()
  /** The requests that an owner has not left, and those that were not alone all the time. */
  const wanted = new Map<string, Set<Request>>()
  const accompanied = new Set<Request>()
  const enter = (who: string, request: Request) => {
    if (request.outcome?._tag !== "Granted") return
    counts.entries++
    expect(request.outcome.grants.map(({ name }) => name)).toEqual(request.wish.names)
    for (const grant of request.outcome.grants) {
      const all = inside.get(grant.name) ?? new Map<string, Set<Request>>()
      inside.set(grant.name, all)
      const own = all.get(who)
      all.set(who, new Set([...own ?? [], request]))
      const isAlone = [...all.values()].some((requests) => [...requests].some(({ wish }) => wish.mode === exclusive))
      expect(all.size === 1 || !isAlone, `seed ${seed}: ${[...all.keys()].join(" and ")} are inside ${grant.name}`)
        .toBe(true)
      if (own !== undefined || !isAlone) continue
      const [token, before] = [tokenOf(grant), newest.get(grant.name) ?? { token: 0n, who }]
      // only an owner with several requests can have stayed inside
      const isLater = token > before.token ||
        (token === before.token && who === before.who && accompanied.has(request))
      expect(isLater, `seed ${seed}: the token of ${who} grows`).toBe(true)
      newest.set(grant.name, { token, who })
    }
  }
  const leave = (lockSession: LockSession, who: string, request: Request) => {
    for (const name of request.wish.names) {
      const all = inside.get(name)
      const own = all?.get(who)
      own?.delete(request)
      if (own?.size === 0) all?.delete(who)
    }
    wanted.get(who)?.delete(request)
    lockSession.release(request, () => {})
  }
  const use = () => {
    const session = below(sessions)
    const lockSession = lives[session]!
    const holder = ["a", "b"][below(2)]!
    const who = `${session + 1} ${holder}`
    const names = below(6) === 0 ? ["x", "y"] : [["x", "y"][below(4) === 0 ? 1 : 0]!]
    const mode = below(6) === 0 ? shared : exclusive
    const request = lockSession.acquire({ holder, names, mode, isTry: below(8) === 0, maxHolds: 9 })
    const own = wanted.get(who) ?? new Set()
    wanted.set(who, own.add(request))
    if (own.size > 1) { for (const one of own) accompanied.add(one) }
    request.listen(() => {
      enter(who, request)
      if (request.outcome?._tag === "Granted") underWay.push(() => leave(lockSession, who, request))
      else own.delete(request)
    })
    if (below(4) === 0) underWay.push(() => lockSession.cancel(request))
  }
  for (let step = 0; step < 300; step++) {
    if (underWay.length === 0 || (step < 200 && below(4) === 0)) use()
    else underWay.splice(below(underWay.length), 1)[0]!()
  }
  return counts
}

describe("the requests of nodes", () => {
  it("law: one owner holds the lock and tokens grow, for any delays of the log and of notifications", () => {
    const total = { entries: 0, early: 0 }
    for (let seed = 1; seed <= scaled(60, 250); seed++) {
      const { early, entries } = run(seed)
      total.entries += entries
      total.early += early
    }
    expect(total.entries).toBeGreaterThan(sized(600, 2_500))
    expect(total.early).toBeGreaterThan(sized(60, 250))
  })
})
