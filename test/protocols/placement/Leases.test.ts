/** Hosts take leases in a store whose rounds are late, fail, and miss concurrent writes. */
import { describe, expect, it } from "vitest"
import * as Choice from "../../../src/core/Choice.js"
import { Leases } from "../../../src/protocols/placement/Leases.js"
import { scaled } from "../../scale.js"

const times = { duration: 40, grace: 10 }
const partitions = [0, 5]

const run = (seed: number) => {
  const choice = Choice.random(seed)
  const below = (bound: number) => choice.below(bound, "number")
  const agenda = new Map<number, Array<() => void>>()
  let now = 0
  let hasFaults = true
  const after = (delay: number, step: () => void) => agenda.getOrInsert(now + 1 + delay, []).push(step)
  const delay = () => hasFaults && below(25) === 0 ? below(120) : below(3)

  const rows = new Set<string>()
  const routes = new Map(partitions.map((partition) => [partition, { owner: "a", epoch: 1 }]))
  const hosts = ["a", "b", "c"].map((name) => ({
    name,
    leases: new Leases(name, times),
    latest: 0,
    /** The partitions that it names in its rounds, and the epochs of those at which it works. */
    wanted: new Set<number>(),
    working: new Map<number, number>()
  }))
  let checks = 0

  const onView = (host, round, keys, seen) => {
    // work may go on for `grace` after the end of a lease, but never under the next one
    if (now >= host.leases.validUntil) host.working.clear()
    const covered = host.leases.end(now, round, keys)
    for (const [partition, { epoch, owner }] of seen) {
      if (owner === host.name) host.wanted.add(partition)
      else if (!hasFaults || below(4) === 0) {
        host.wanted.delete(partition)
        host.working.delete(partition)
      }
      if (owner !== host.name || !covered.has(partition) || !host.wanted.has(partition)) continue
      if (!host.working.has(partition)) host.working.set(partition, epoch)

      for (const other of hosts) {
        const end = other.leases.validUntil + other.leases.stretch * times.grace
        const isWorking = other.working.get(partition) < epoch && now < end
        if (other === host || !isWorking) continue
        checks++
        expect([...host.leases.holders(partition)], `seed ${seed} at ${now}`).toContain(other.name)
      }
    }
  }

  const beginRound = (host) => {
    const round = host.leases.begin(now, new Set(host.wanted), hasFaults && below(8) === 0 ? 3 : 1)
    const number = ++host.latest
    after(delay(), () => {
      if (hasFaults && below(15) === 0) return
      // it reads first, and others see its writes only later
      const keys = [...rows].filter((key) => !round.deleted.includes(key)).concat(round.written ?? [])
      const seen = new Map(routes)
      after(delay(), () => {
        for (const key of round.deleted) rows.delete(key)
        if (round.written !== undefined) rows.add(round.written)
        if (hasFaults && below(15) === 0) return
        after(delay(), () => number === host.latest && onView(host, round, keys, seen))
      })
    })
    after(hasFaults ? 6 + below(8) + delay() : 12, () => beginRound(host))
  }

  hosts.forEach(beginRound)
  for (; now < 1_400; now++) {
    hasFaults = now < 1_000
    if (hasFaults && below(25) === 0) {
      const partition = partitions[below(2)]
      routes.set(partition, { owner: hosts[below(3)].name, epoch: routes.get(partition).epoch + 1 })
    }
    for (const step of agenda.get(now) ?? []) step()
  }
  return { checks, hosts, routes, rows }
}

describe("leases", () => {
  const seeds = Array.from({ length: scaled(100) }, (_, i) => i + 1)

  it("name each host that may still work in an earlier epoch", () => {
    expect(seeds.reduce((sum, seed) => sum + run(seed).checks, 0)).toBeGreaterThan(seeds.length)
  })

  it("leave one row for each owner when the faults have ended", () => {
    for (const seed of seeds) {
      const { hosts, routes, rows } = run(seed)
      const owners = new Set(routes.values().map(({ owner }) => owner))
      expect([...rows].map((key) => key.at(-1)).toSorted(), `seed ${seed}`).toEqual([...owners].toSorted())
      for (const { leases, name } of hosts) expect(leases.isReleased).toBe(!owners.has(name))
    }
  })
})
