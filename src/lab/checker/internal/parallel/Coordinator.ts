/**
 * Coordinates a breadth-first search by several workers, level by level, so that the first path to a state is a
 * shortest one.
 *
 * Every worker searches the first levels itself, until there is enough work to share. A search that ends earlier needs
 * no other worker. Then each worker expands its part of each level, and keeps the states that it found first. When the
 * table of states is full, all workers pause, move to a larger table and continue. The counts are added up between
 * levels.
 *
 * Which worker finds a state first depends on timing. So if there are several shortest paths, the reported one may
 * differ from run to run. The counts and verdicts of a complete search do not.
 */
import { Refusal } from "../Refusal.js"
import type { Check, Counts, Explored } from "../search/exploration.js"
import type { Failure, Report, Verdict } from "../search/Report.js"
import type { End, Limits } from "../search/SearchOptions.js"
import { Dependence } from "../space/Audit.js"
import { Thrown } from "../space/ModelError.js"
import type { Shape } from "../tables/Capacities.js"
import { capacityOf, larger, mostOf, shapeFor } from "../tables/Capacities.js"
import type { Answer, Order, Tally } from "./Messages.js"
import type { Peer } from "./Peer.js"
import { Local } from "./Peer.js"
import type { Allocation } from "./SharedTable.js"
import { cellsFor, Control } from "./SharedTable.js"
import { follow } from "./Waypoints.js"
import { Worker } from "./Worker.js"

/** The first levels end when this many states wait for each worker, or when this many states are known. */
const wide = 1_024
const many = 1 << 15

/** Initial capacity of the shared table, and the number of places that a worker reserves at a time. */
const firstCapacity = 1 << 18
const largestBlock = 256

/**
 * Up to this capacity the table doubles, because moving has a cost. Beyond it, the table grows in smaller steps to save
 * memory.
 */
const large = 1 << 24

/** Number of states that the worker on this thread expands in one turn. Takes some tens of milliseconds. */
const turnStates = 1 << 15

export class Coordinator<S> {
  private readonly control = Control.make()
  private tallies: ReadonlyArray<Tally> = []
  private base: Counts & { readonly stored: number }
  private shape: Shape | undefined = undefined
  private isStopped = false
  private readonly workers: number
  private readonly untilViolated: boolean
  private readonly explored: Explored<S, unknown>
  private peers: ReadonlyArray<Peer>

  constructor(
    check: Check<S, unknown>,
    /** Start the workers on other threads. */
    private readonly others: ReadonlyArray<() => Peer>,
    private readonly limits: Limits,
    turns: { readonly turn: () => Promise<void>; readonly untilViolated: boolean }
  ) {
    this.explored = check.inside
    refuse(this.explored)
    this.workers = 1 + others.length
    this.untilViolated = turns.untilViolated
    this.base = this.known()
    this.peers = [new Local(new Worker(check, turnStates), turns.turn)]
  }

  /** The counts so far. */
  get counts(): Counts {
    const { base, tallies } = this
    const sum = (of: (tally: Tally) => number): number => tallies.reduce((total, tally) => total + of(tally), 0)
    const further = (of: (tally: Tally | Counts) => number): number => of(base) + sum((tally) => of(tally) - of(base))
    if (tallies.length === 0) return base
    const depth = tallies.reduce((most, tally) => Math.max(most, tally.depth), 0)
    const isWithin = tallies.some((tally) => tally.depth === depth && tally.finished < depth)
    return {
      distinct: further(({ distinct }) => distinct),
      generated: further(({ generated }) => generated),
      depth,
      finished: isWithin ? depth - 1 : depth,
      waiting: sum(({ waiting }) => waiting),
      bytes: sum(({ bytes }) => bytes) + 8 * this.capacity,
      covered: base.covered === undefined ? undefined : further(({ covered = 0 }) => covered),
      isCut: tallies.some(({ isCut }) => isCut === true)
    }
  }

  stop(): void {
    this.isStopped = true
    this.control.stop()
  }

  async run(): Promise<Report<S>> {
    const alone = this.explored.states.audit.watching(() => this.alone())
    if (alone !== undefined) return this.explored.conclude(alone)
    try {
      return await this.report(await this.together())
    } catch (error) {
      this.stop() // the others can stop
      throw error
    }
  }

  private async together(): Promise<End> {
    this.peers = [...this.peers, ...this.others.map((begin) => begin())]
    const { orderSeenBy } = this.explored.states.audit
    const levels = this.base.depth
    // this thread starts its part while the others reach the same level
    const begun = this.tally((index) => ({ _tag: "Begin", levels, index, workers: this.workers, orderSeenBy }))
    const shared = this.table(shapeFor(Math.max(firstCapacity, 4 * this.base.stored)))
    const compared = Promise.all([begun, shared]).then(([tallies]) => this.compare(tallies))
    const [end] = await Promise.all([this.levels(), compared])
    return end
  }

  // ---- the first levels

  private known(): Counts & { readonly stored: number } {
    return { ...this.explored.counts(), stored: this.explored.search.states.size }
  }

  /** Searches alone until there is enough work to share. Returns why the search ended, or undefined. */
  private alone(): End | undefined {
    const { limits, explored: { search }, workers } = this
    for (let depth = 1;; depth++) {
      const end = search.run({ ...limits, maxDepth: Math.min(depth, limits.maxDepth) })
      this.base = this.known()
      if (end !== "depth" || depth >= limits.maxDepth) return end
      if (search.waiting >= wide * workers || search.distinct >= many) return undefined
    }
  }

  /** Compares the counts of the first levels. They differ only if a worker has another model. */
  private compare(tallies: ReadonlyArray<Tally>): void {
    const { base, explored: { model } } = this
    for (const { distinct, generated, waiting } of tallies) {
      if (distinct === base.distinct && generated === base.generated && waiting === base.waiting) continue
      throw new Refusal(
        "invalid",
        "workers",
        `the model of a worker differs from ${model}, or is not deterministic: it has ${distinct} states in the first ${base.depth} levels, not ${base.distinct}`
      )
    }
  }

  // ---- the shared levels

  private async levels(): Promise<End> {
    for (let depth = this.base.depth + 1; depth <= this.limits.maxDepth; depth++) {
      const end = await this.level(depth)
      if (end !== undefined) return end
    }
    return "depth"
  }

  /** Expands all states of a level. Returns why the search ended, or undefined. */
  private async level(depth: number): Promise<End | undefined> {
    const { limits, workers } = this
    for (;;) {
      if (this.isStopped) return "interrupted"
      const maxBytes = (limits.maxBytes - 8 * this.capacity) / workers
      this.tallies = await this.tally(() => ({ _tag: "Level", depth, maxBytes }))
      const ends = this.tallies.map(({ end }) => end)
      if (ends.includes("failed")) return "failed"
      if (ends.includes("decided") || this.isDecided()) return "decided"
      if (ends.every((end) => end === "exhausted")) return "exhausted"
      if (this.untilViolated && this.isViolated()) return "interrupted"
      if (this.counts.distinct >= limits.maxStates) return "states"
      if (ends.includes("memory")) return "memory"
      if (!ends.includes("full")) {
        if (ends.includes("interrupted")) continue
        return undefined
      }
      if (!await this.grow()) return "memory"
    }
  }

  private isDecided(): boolean {
    const { properties, settings: { exhaustive = true } } = this.explored
    return !exhaustive && properties.length > 0 &&
      properties.every((_, at) => this.finder(at) !== undefined)
  }

  private isViolated(): boolean {
    return this.explored.properties.some(({ kind }, at) => kind !== "sometimes" && this.finder(at) !== undefined)
  }

  // ---- the table of states

  private get capacity(): number {
    return this.shape === undefined ? 0 : capacityOf(this.shape)
  }

  private get stored(): number {
    return this.tallies.reduce((sum, { stored }) => sum + stored - this.base.stored, this.base.stored)
  }

  /** Calculates how much the workers may add, so that the number of states ends as close to its limit as possible. */
  private allocation(): Allocation {
    const { capacity, limits, stored, workers } = this
    const most = Math.min(mostOf(capacity), stored + limits.maxStates - this.counts.distinct)
    const block = Math.min(largestBlock, Math.max(1, Math.floor((most - stored) / (2 * workers))))
    return { most, block }
  }

  /**
   * Lets the workers add more states, in a larger table if necessary. Returns false if that exceeds the memory limit.
   */
  private async grow(): Promise<boolean> {
    const { capacity, limits, stored, workers } = this
    if (mostOf(capacity) - stored >= 2 * largestBlock * workers) {
      const allocation = this.allocation()
      this.control.reset(stored)
      await this.all(() => ({ _tag: "Allow", allocation }))
      return true
    }
    let shape = larger(this.shape!)
    const fits = (shape: Shape): boolean => this.counts.bytes + 8 * capacityOf(shape) <= limits.maxBytes
    if (!fits(shape)) return false
    if (capacity < large && fits(larger(shape))) shape = larger(shape)
    await this.table(shape)
    return true
  }

  private async table(shape: Shape): Promise<void> {
    this.shape = shape
    const cells = cellsFor(shape)
    const allocation = this.allocation()
    this.control.reset(this.stored)
    await this.all(() => ({ _tag: "Table", cells, shape, control: this.control.words, allocation }))
  }

  // ---- the results

  /** The worker with the shortest path to a state that decided the property. */
  private finder(property: number): number | undefined {
    return this.nearest(({ findings }) => findings[property])
  }

  private nearest(length: (tally: Tally) => number | undefined): number | undefined {
    let nearest: number | undefined
    for (const [index, tally] of this.tallies.entries()) {
      const found = length(tally)
      if (found === undefined) continue
      if (nearest === undefined || found < length(this.tallies[nearest]!)!) nearest = index
    }
    return nearest
  }

  /** Collects what only single workers have seen. No worker has tried the forms of the others. */
  private async finish(): Promise<void> {
    const { audit } = this.explored.states
    const known = new Map<number, number>()
    for (const answer of await this.all(() => ({ _tag: "Finish" }))) {
      if (answer._tag !== "Finished") continue
      if (answer.dependent !== undefined) throw new Dependence(answer.dependent)
      this.explored.include(answer.occurrences)
      audit.callsRandom ||= answer.callsRandom
      audit.isSampled ||= answer.forms === undefined
      for (const [digest, form] of answer.forms ?? []) {
        audit.isSampled ||= (known.get(digest) ?? form) !== form
        known.set(digest, form)
      }
    }
  }

  private async report(end: End): Promise<Report<S>> {
    const { explored } = this
    await this.finish()
    const verdicts: Array<Verdict<S>> = []
    for (const [at, property] of explored.properties.entries()) {
      const finder = this.finder(at) ?? 0
      if (finder === 0) verdicts.push(explored.verdictOf(property, at, end))
      else {
        const { path, reason } = await this.path(finder, at)
        verdicts.push(explored.decided(property, explored.traceOf(follow(explored.space, path)), reason))
      }
    }
    return explored.report(end, this.counts, verdicts, await this.failure())
  }

  private async failure(): Promise<Failure<S> | undefined> {
    const { explored } = this
    const finder = this.nearest(({ failure }) => failure)
    if (finder === undefined) return undefined
    if (finder === 0) return explored.failureOf()
    const { path, place: location, reason = "" } = await this.path(finder, -1)
    const visits = follow(explored.space, path)
    let cause: unknown = new Error(reason)
    try {
      explored.space.expand(visits.at(-1)!.state, { vector: new Int32Array(0), edge: () => false, commit: () => {} })
    } catch (error) {
      cause = error instanceof Thrown ? error.cause : error
    }
    return { place: location, reason, cause, trace: explored.traceOf(visits) }
  }

  private async path(index: number, property: number): Promise<Extract<Answer, { _tag: "Found" }>> {
    const answer = await this.peers[index]!.ask({ _tag: "Path", property })
    if (answer._tag !== "Found") throw new Error(`worker ${index + 1} answers ${answer._tag} to Path`)
    return answer
  }

  // ---- the workers

  private async tally(order: (index: number) => Order): Promise<ReadonlyArray<Tally>> {
    const answers = await this.all(order)
    return answers.map((answer, index) => {
      if (answer._tag === "Tally") return answer
      throw new Error(`worker ${index + 1} answers ${answer._tag} where its counts were asked for`)
    })
  }

  private async all(order: (index: number) => Order): Promise<ReadonlyArray<Answer>> {
    // ask the others first, because the worker on this thread starts immediately
    const others = this.peers.slice(1).map((peer, i) => peer.ask(order(i + 1)))
    return Promise.all([this.peers[0]!.ask(order(0)), ...others])
  }
}

/** Throws for checks that several workers cannot do. */
const refuse = <S>(
  { claims, model, search, settings }: Explored<S, unknown>
): void => {
  const { exact = false, lean = false, order = "breadth" } = settings
  const unable = (location: string, why: string): never => {
    throw new Refusal("unsupported", location, why)
  }
  if (search.depth > 0) {
    throw new Refusal(
      "invalid",
      "workers",
      `the search of ${model} has already started, so its states cannot be shared`
    )
  }
  if (claims.asksLiveness) {
    unable(
      "workers",
      `${model} has a property of whole runs, which needs the whole graph in one worker: check it with one worker`
    )
  }
  if (exact) unable("exact", "exact mode compares whole states, but several workers share only fingerprints")
  if (order === "depth" || lean) unable("order", "several workers can search only breadth first")
}
