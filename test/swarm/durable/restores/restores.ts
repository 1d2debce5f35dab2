/**
 * An operator restores one backup at one node or, by mistake, at several. The other nodes join whom they reach.
 *
 * ```
 * restore -> grow, perhaps in separate sites -> meet, perhaps over one link -> kills and partitions
 *         -> perhaps keep one side by its token -> empty the other folders -> perhaps restore at one member
 * ```
 * The judge is the balance of one account. A status only tells the operator what to do.
 *
 * - Nodes that reach each other, or whose clusters have met before, never give different balances.
 * - A side that is kept serves again, also if the operator then gives the other side its earlier token.
 * - When the other folders are empty, all nodes serve, with each deposit that the remaining side has acknowledged.
 * - A restore at one member of a healthy majority does not stop that majority.
 */
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import * as Globals from "../../../../src/lab/testing/internal/Globals.js"
import type { Simulation } from "../../../../src/lab/testing/internal/Simulator.js"
import type { Draws } from "../../Draws.js"
import type { Observations } from "../../Observations.js"
import { together } from "../../workloads/callers.js"
import { Bank, lostAfter, opening } from "./Bank.js"

export const rareEvents = [
  "restores: two sides have served apart",
  "restores: rivals meet over one link",
  "restores: a side is kept",
  "restores: the other side tries its token",
  "restores: a member is restored"
]

type Names = ReadonlyArray<string>

const liveness = { boundMillis: 120_000, pauseMillis: 1_000 }

export const restores = (draws: Draws, observations: Observations): Effect.Effect<void, never, Scope.Scope> =>
  Effect.gen(function*() {
    const simulation = Globals.current() as unknown as Simulation // the program runs in a simulation
    simulation.patience = Infinity
    observations.used("restores of single nodes")
    const own = draws.fork("restores")
    const bank = yield* Bank.make(observations, [..."abcde"].slice(0, own.between(3, 5)))
    for (const phase of new Trial(own, observations, bank).phases) {
      if (observations.violations.length === 0) yield* phase
    }
  })

class Trial {
  /** The nodes at which the backup is restored. The data of the first one stay. */
  private readonly restored: Names
  /** For each of them, the nodes that reach it at first. */
  private readonly sites: ReadonlyArray<Names>
  private readonly isApart: boolean
  private readonly acknowledged: Array<{ readonly node: string; readonly amount: number }> = []
  private lastAmount = opening

  constructor(private readonly draws: Draws, private readonly observations: Observations, private readonly bank: Bank) {
    const names = draws.shuffled(bank.names)
    this.restored = names.slice(0, draws.pick([1, 2, 2, 2, 2, 3]))
    const sites = this.sites = this.restored.map((founder) => [founder])
    for (const name of names.slice(sites.length)) draws.pick(sites).push(name)
    this.isApart = sites.length > 1 && draws.chance(0.75)
  }

  get phases(): ReadonlyArray<Effect.Effect<unknown>> {
    const { draws, restored } = this
    return [
      this.grow,
      ...this.isApart ? [this.meet] : [],
      this.storm,
      ...restored.length > 1 && draws.chance(0.6) ? [this.keep] : [],
      this.unite,
      ...draws.chance(0.4) ? [this.restoreMember] : []
    ]
  }

  private readonly grow = Effect.gen({ self: this }, function*() {
    const { bank, draws, isApart, observations, sites } = this
    for (const name of this.restored) yield* bank.restore(name)
    if (isApart) yield* this.separate([])
    for (const name of draws.shuffled(bank.names)) yield* Effect.delay(bank.start(name), draws.size(1, 1_000))
    yield* Effect.sleep(2 * lostAfter)
    const answers = yield* this.round(isApart ? sites : [bank.names])
    if (sites.filter((site) => site.some((name) => answers.has(name))).length > 1 && isApart) {
      observations.count("restores: two sides have served apart")
    }
  })

  private readonly meet = Effect.gen({ self: this }, function*() {
    const { bank, draws, observations, sites } = this
    if (draws.chance(0.5)) yield* bank.network.heal
    else {
      observations.count("restores: rivals meet over one link")
      yield* this.separate(sites.slice(1).map((site) => [draws.pick(sites[0]!), draws.pick(site)]))
    }
    // each node looks five times in `lostAfter`, and the news passes at most three of them
    yield* Effect.sleep(lostAfter)
    yield* this.round([bank.names])
  })

  /** Each node has heard of its rivals by now, so neither a restart nor a partition may let two sides serve. */
  private readonly storm = Effect.gen({ self: this }, function*() {
    const { bank, draws } = this
    if (this.isApart && draws.chance(0.5)) {
      yield* this.separate([])
      for (const name of bank.names) yield* bank.start(name)
      yield* Effect.sleep(2 * lostAfter)
    } else {
      yield* bank.network.heal
      const nodes = bank.names.map((name) => bank.node(name))
      const faults = ["kill", "kill-all", "pause", "partition", "lossy-link"] as const
      const duration = draws.between(2, 4) * lostAfter
      yield* together([
        Effect.map(bank.network.nemesis({ duration, nodes, faults }), (drawn) => drawn.forEach(this.observations.used)),
        Effect.delay(this.round([bank.names]), draws.between(1, duration))
      ])
    }
    yield* this.round([bank.names])
    yield* bank.network.heal
    yield* Effect.sleep(lostAfter)
  })

  private readonly keep = Effect.gen({ self: this }, function*() {
    const { bank, draws, observations, restored: [founder, rival] } = this
    const side = yield* bank.votersAt(founder!)
    const [tokens, ofRival] = [yield* bank.offeredAt(founder!), yield* bank.offeredAt(rival!)]
    observations.count("restores: a side is kept")
    observations.tell(`the operator keeps ${side.join(", ")} with ${tokens.join()}`)
    yield* bank.start(draws.pick(side), "same", tokens)
    yield* this.serves("a side that is kept serves again", side)
    if (draws.chance(0.5)) {
      observations.count("restores: the other side tries its token")
      yield* bank.start(rival!, "same", ofRival)
      yield* Effect.sleep(lostAfter)
      yield* this.serves("a side that is kept serves again", side)
    }
    yield* this.round([bank.names])
  })

  private readonly unite = Effect.gen({ self: this }, function*() {
    const { bank, restored } = this
    const side = restored.length === 1 ? bank.names : yield* bank.votersAt(restored[0]!)
    for (const name of bank.names) if (!side.includes(name)) yield* bank.start(name, "blank")
    const kept = this.acknowledged.filter(({ node }) => side.includes(node))
    yield* this.serves("a cluster without rivals serves", bank.names, kept.map(({ amount }) => amount))
  })

  private readonly restoreMember = Effect.gen({ self: this }, function*() {
    const { bank, draws, observations } = this
    const [stray, ...others] = draws.shuffled(bank.names)
    const voters = Effect.forEach(bank.names, (name) => bank.votersAt(name))
    const lack = Effect.map(
      voters,
      (all) => all.every(({ length }) => length === bank.names.length) ? undefined : JSON.stringify(all)
    )
    yield* observations.eventually("each node joins", lack, liveness)
    observations.count("restores: a member is restored")
    yield* bank.restore(stray!)
    yield* bank.start(stray!)
    yield* this.round([bank.names])
    yield* this.serves("a stray member does not stop its majority", others)
  })

  /** Cuts all links between the sites but these. */
  private separate(bridges: ReadonlyArray<Names>): Effect.Effect<void> {
    const { bank, sites } = this
    const isLinked = (one: string, other: string) =>
      [...sites, ...bridges].some((group) => group.includes(one) && group.includes(other))
    return Effect.gen(function*() {
      yield* bank.network.heal
      for (const one of bank.names) {
        const far = bank.names.filter((other) => one < other && !isLinked(one, other))
        if (far.length > 0) yield* bank.network.cut(bank.node(one), far.map((name) => bank.node(name)))
      }
    })
  }

  /** Deposits at all nodes, and then asks all. Within a group, each answer must have each acknowledged deposit. */
  private round(groups: ReadonlyArray<Names>): Effect.Effect<ReadonlyMap<string, number>> {
    const { bank, observations } = this
    const atAll = (amountAt: (name: string) => number) =>
      Effect.gen(function*() {
        const answers = new Map<string, number>()
        yield* together(bank.names.map((name) =>
          Effect.map(
            bank.deposit(name, amountAt(name)),
            (balance) => balance === undefined || answers.set(name, balance)
          )
        ))
        return answers
      })
    return Effect.gen({ self: this }, function*() {
      const amounts = new Map(bank.names.map((name) => [name, this.lastAmount *= 2]))
      const made = [...(yield* atAll((name) => amounts.get(name)!)).keys()]
        .map((node) => ({ node, amount: amounts.get(node)! }))
      for (const deposit of made) this.acknowledged.push(deposit)
      const balances = yield* atAll(() => 0)
      observations.tell(`the deposits ${JSON.stringify(made)} give the balances ${JSON.stringify([...balances])}`)
      for (const [reader, balance] of balances) {
        const group = groups.find((one) => one.includes(reader)) ?? []
        const lost = made.find(({ amount, node }) => group.includes(node) && !has(balance, amount))
        if (lost === undefined) continue
        const detail = `${lost.node} has acknowledged a deposit of ${lost.amount}, and ${reader} then gives ${balance}`
        observations.violation("one cluster has one balance", detail)
      }
      return balances
    })
  }

  /** Waits until each of these nodes gives a balance with the opening and these deposits. */
  private serves(law: string, names: Names, amounts: ReadonlyArray<number> = []): Effect.Effect<void> {
    const obstacle = Effect.gen({ self: this }, function*() {
      for (const name of names) {
        const balance = yield* this.bank.deposit(name, 0)
        if (balance === undefined) return `${name} gives no balance`
        const lost = [opening, ...amounts].find((amount) => !has(balance, amount))
        if (lost !== undefined) this.observations.violation(law, `${name} gives ${balance}, which lacks ${lost}`)
      }
      return undefined
    })
    return this.observations.eventually(law, obstacle, liveness)
  }
}

/** The amounts outgrow the 32 bits of `&`. */
const has = (balance: number, amount: number): boolean => Math.floor(balance / amount) % 2 === 1
