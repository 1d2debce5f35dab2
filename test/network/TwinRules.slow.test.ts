/** The rules for processes with one name, under seeded orders of events. */
import { expect, it } from "@effect/vitest"
import * as Prng from "../../src/core/Prng.js"
import { areTwins, settleMillis, Verdict, type Visit, Witness } from "../../src/network/internal/tcp/twinRules.js"
import { seedsTo } from "../scale.js"

interface Life {
  readonly id: string
  readonly from: number
  readonly to?: number
  readonly pause?: readonly [from: number, to: number]
}

/** Processes dial their peers for a minute. `reached` has for each peer the process at its configured address. */
const run = (prng: Prng.Prng, lives: ReadonlyArray<Life>, reached: ReadonlyArray<string>, latency = 50) => {
  const events: Array<{ readonly at: number; readonly run: () => void }> = []
  const stopped = new Set<string>()
  const verdicts = new Map(lives.map(({ id }) => [id, new Verdict(id)]))
  let now = 0
  let reports = 0
  const within = (millis: number, run: () => void) => events.push({ at: now + 1 + prng.below(millis), run })
  const runs = ({ id, to = Infinity }: Life) => now < to && !stopped.has(id)
  for (const [peer, atAddress] of reached.entries()) {
    const witness = new Witness(() => now)
    let held: { readonly visit: Visit; readonly life: Life } | undefined
    const arrive = (life: Life, visit: Visit) => {
      const former = held
      held = { visit, life }
      if (former === undefined) return
      within(480, () => dial(former.life))
      if (!areTwins(visit, former.visit)) return
      reports++
      const twin = former.life.id
      const which = (id?: string) => id === life.id ? "you" : id === twin ? "twin" : "neither"
      const [reach, incumbent] = [which(atAddress), which(visit.incumbent)] as const
      within(latency, () => {
        if (runs(life) && verdicts.get(life.id)!.hear(`${peer}`, twin, reach, reached.length, now, incumbent)) {
          stopped.add(life.id)
        }
      })
    }
    const dial = (life: Life): void => {
      const [from, to] = life.pause ?? [0, 0]
      if (now >= from && now < to) return void events.push({ at: to, run: () => dial(life) })
      const end = witness.begin()
      within(latency, () => runs(life) && within(latency, () => arrive(life, end("a", life.id))))
    }
    // a dialler makes a further attempt for each second without an answer
    for (const life of lives) {
      for (let late = 0; late < latency; late += 1_000) events.push({ at: life.from + late, run: () => dial(life) })
    }
  }
  while (events.length > 0 && now < 60_000) {
    events.sort((one, other) => other.at - one.at)
    const event = events.pop()!
    now = event.at
    event.run()
  }
  return { reports, running: lives.filter(runs).map(({ id }) => id), stopped: [...stopped] }
}

const seeded = (law: (prng: Prng.Prng, seed: string) => void) => () => {
  for (const seed of seedsTo(100)) law(Prng.make(seed), `seed ${seed}`)
}

const peersOf = (prng: Prng.Prng, ...choices: ReadonlyArray<string>) =>
  Array.from({ length: 1 + prng.below(6) }, () => choices[prng.below(choices.length)]!)

it(
  "of two processes the one that more peers reach continues, or else the earlier one",
  seeded((prng, seed) => {
    const reached = peersOf(prng, "1", "2", "")
    const count = (id: string) => reached.filter((one) => one === id).length
    const { running } = run(prng, [{ id: "1", from: 0 }, { id: "2", from: prng.below(5_000) }], reached)
    expect(running, seed).toEqual([count("1") >= count("2") ? "1" : "2"])
  })
)

it(
  "a newcomer does not displace a running process, whatever its clock shows",
  seeded((prng, seed) => {
    const lives = [{ id: "2", from: 0 }, { id: prng.below(2) === 0 ? "1" : "3", from: 6_000 + prng.below(9_000) }]
    expect(run(prng, lives, peersOf(prng, "")).running, seed).toEqual(["2"])
  })
)

it(
  "a process that returns from a long pause does not displace its successor, and after any pause one continues",
  seeded((prng, seed) => {
    const after = (millis: number) =>
      run(prng, [{ id: "1", from: 0, pause: [9_000, 9_000 + millis] }, { id: "2", from: 9_000 }], peersOf(prng, ""))
    expect(after(6_000 + prng.below(20_000)).running, seed).toEqual(["2"])
    expect(after(4_900 + prng.below(200)).running, seed).toHaveLength(1)
  })
)

it(
  "of three processes exactly one continues",
  seeded((prng, seed) => {
    const lives = ["1", "2", "3"].map((id) => ({ id, from: prng.below(4_500) }))
    const atAddress = ["1", "2", ""][prng.below(3)]!
    expect(run(prng, lives, peersOf(prng, atAddress)).running, seed).toEqual([atAddress || "1"])
  })
)

it(
  "restarts, reconnects and late handshakes of dead processes cause no report",
  seeded((prng, seed) => {
    let time = 0
    const lives = ["3", "1", "4", "2"].map((id) => ({ id, from: time, to: time += prng.below(9_000) }))
    expect(run(prng, lives, peersOf(prng, "1", "3", ""), 4_000).reports, seed).toBe(0)
  })
)

it(
  "a process that ends soon after the start of its successor does not stop it",
  seeded((prng, seed) => {
    const lives = [{ id: "1", from: 0, to: 1_000 + prng.below(2_000) }, { id: "2", from: 1_000 }]
    expect(run(prng, lives, peersOf(prng, "1")).stopped, seed).toEqual([])
  })
)

it("f liars among 3f + 1 nodes stop nobody, even if they show a twin to a peer that reaches the node", () => {
  for (const f of [1, 2, 3]) {
    const verdict = new Verdict("1")
    for (let now = 0; now < 5 * settleMillis; now += 100) {
      for (let liar = 0; liar < f; liar++) expect(verdict.hear(`${liar}`, "2", "twin", 3 * f, now)).toBe(false)
      expect(verdict.hear("correct", "2", "you", 3 * f, now)).toBe(false)
    }
  }
})

it("a peer that has told only one twin does not make both stop", () => {
  const earlier = new Verdict("0")
  earlier.hear("gone", "1", "twin", 2, 0)
  for (let now = 0; now < 5 * settleMillis; now += 100) expect(earlier.hear("b", "1", "neither", 2, now)).toBe(false)
})
