/**
 * No two runners hold a shard at the same time. Runners, replicas and commands have different speeds, and the
 * production machine decides who holds which shard.
 */
import { describe, expect, it } from "@effect/vitest"
import type { Choice } from "synod/core/Choice"
import { random } from "synod/core/Choice"
import type { Command, Result, State } from "synod/services/effect-cluster/internal/runners"
import { apply, initial, Watch } from "synod/services/effect-cluster/internal/runners"

const lease = 1_000
/** A runner uses answers that arrive within this time, and has stopped its entities after this part of the lease. */
const interval = lease / 3
const believed = 0.9

interface Hold {
  until: number
}

/** Clocks run up to 5 % faster or slower than the time of the test. */
const clock = (choice: Choice) => {
  const [rate, start] = [0.95 + choice.below(101, "rate") / 1_000, choice.below(10_000, "start")]
  return (time: number) => start + time * rate
}

/**
 * Runs a cluster. Returns the first shard that two runners held at once, and how often a shard changed its runner.
 * `rule` changes commands when they take effect.
 */
const run = (seed: number, rule: (command: Command, state: State) => Command = (command) => command) => {
  const choice = random(seed)
  const events: Array<{ readonly time: number; readonly act: () => void }> = []
  let [time, passed, violation] = [0, 0, ""]
  const after = (delay: number, act: () => void): void => void events.push({ time: time + delay, act })
  const log: Array<State> = [initial]

  /** A command reaches the log with a short or long delay. Its answer has such a delay too, or is lost. */
  const send = (command: Command, onAnswer: (result: Result) => void = () => {}): void => {
    const late = () => choice.below(10, "late") === 9 ? choice.below(3 * lease, "very") : choice.below(60, "delay")
    after(late(), () => {
      const state = log.at(-1)!
      const [next, result] = apply(state, rule(command, state))
      log.push(next)
      if (choice.below(10, "lost") !== 9) after(late(), () => onAnswer(result))
    })
  }

  const holders = new Map<string, string>()
  const runners = ["a", "b", "c"].map((address) => {
    const now = clock(choice.fork(address))
    const holds = new Map<string, Hold>()
    const releasing = new Set<string>()
    let known = 0
    /** Passes on the time until which the answer is valid, unless the answer is too late. */
    const ask = (command: Command, onAnswer: (result: Result, until: number) => void): void => {
      const sentAt = now(time)
      send(command, (result) => {
        known = Math.max(known, result.revision)
        if (now(time) - sentAt <= interval) onAnswer(result, sentAt + lease * believed)
      })
    }
    const release = (shard: string): void => {
      if (!releasing.has(shard)) return
      ask({ _tag: "Release", address, shard, known }, () => releasing.delete(shard))
      after(100, () => release(shard))
    }
    const act = (): void => {
      after(choice.below(200, "pause"), act)
      const shard = String(choice.below(2, "shard"))
      const kind = choice.below(4, "act")
      if (kind === 0 && holds.delete(shard)) {
        releasing.add(shard)
        release(shard)
      } else if (kind === 1 && !releasing.has(shard) && !holds.has(shard)) {
        ask({ _tag: "Acquire", address, lease, shards: [shard] }, ({ shards }, until) => {
          if (shards.length === 0 || releasing.has(shard)) return
          holds.set(shard, { until })
          if (holders.get(shard) !== address) passed++
          holders.set(shard, address)
        })
      } else if (kind > 1) {
        const asked = [...holds]
        ask({ _tag: "Refresh", address, lease }, ({ shards }, until) => {
          for (const [shard, hold] of asked) {
            if (!shards.includes(shard)) holds.delete(shard)
            else hold.until = Math.max(hold.until, until)
          }
        })
      }
    }
    after(0, act)
    return {
      address,
      held: (): ReadonlyArray<string> => {
        for (const [shard, { until }] of holds) if (now(time) >= until) holds.delete(shard)
        return [...holds.keys()]
      }
    }
  })

  // the second one falls behind, and ends leases according to its outdated state
  for (const [name, looksPerNews] of [["x", 1], ["y", 30]] as const) {
    const now = clock(choice.fork(name))
    const watch = new Watch()
    let applied = 0
    const look = (): void => {
      after(choice.below(100, "look") + 1, look)
      if (choice.below(looksPerNews, "news") === 0) applied += choice.below(log.length - applied, "applied")
      for (const command of watch.look(log[applied]!, now(time))) send(command)
    }
    after(0, look)
  }

  while (time < 40 * lease && violation === "") {
    let next = 0
    for (let i = 1; i < events.length; i++) if (events[i]!.time < events[next]!.time) next = i
    const [event] = events.splice(next, 1)
    time = event!.time
    event!.act()
    const all = runners.flatMap(({ address, held }) => held().map((shard) => ({ address, shard })))
    const twice = all.find((one, at) => all.findIndex(({ shard }) => shard === one.shard) < at)
    if (twice !== undefined) {
      violation = `seed ${seed}: ${twice.address} and another runner hold shard ${twice.shard} at ${time}`
    }
  }
  return { violation, passed }
}

const seeds = Array.from({ length: 25 }, (_, seed) => seed)
/** The first violation of some runs. */
const violation = (rule?: Parameters<typeof run>[1]): string | undefined => {
  for (const seed of seeds) {
    const found = run(seed, rule).violation
    if (found !== "") return found
  }
  return undefined
}

describe("Shard locks", () => {
  it("have one holder at a time, even if messages are late, and pass to the next runner", () => {
    expect(violation()).toBeUndefined()
    expect(run(1).passed).toBeGreaterThan(5)
  })

  it("would have two holders if a late release applied to a shard that was acquired again", () => {
    expect(violation((command) => command._tag === "Release" ? { ...command, known: Infinity } : command)).toBeDefined()
  })

  it("would have two holders if a lease ended although it had been renewed", () => {
    expect(violation((command, state) =>
      command._tag === "Expire"
        ? { ...command, beat: state.runners.get(command.address)?.beat ?? command.beat }
        : command
    )).toBeDefined()
  })
})
