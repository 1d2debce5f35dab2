/**
 * Searches the states breadth first, with shortest traces, or depth first. It can stop at a limit and continue later,
 * with the counts of a single run.
 *
 * The counts are those of TLC and Stateright. `generated` is the number of initial states and edges, including edges to
 * known states. `depth` is the number of levels, where the initial states are level 1. For depth-first search it is the
 * length of the longest path. When the search reaches a state, it first checks and then expands it. Waiting states are
 * neither checked nor expanded.
 */
import { Graph, idle } from "../liveness/Graph.js"
import { Refusal } from "../Refusal.js"
import { type Batch, type Course, maxParts, type Sink, type Space } from "../space/Space.js"
import { Marks } from "../tables/Columns.js"
import { ExactTable } from "../tables/ExactTable.js"
import type { States } from "../tables/StateTable.js"
import { StateTable } from "../tables/StateTable.js"
import { Entry, Frontier } from "./Frontier.js"
import { Arrivals, together } from "./PendingStates.js"
import type { End, Judge, Limits, Settings } from "./SearchOptions.js"
import { Stack } from "./Stack.js"
import type { Paths } from "./Trail.js"
import { FewPaths, Trail } from "./Trail.js"

// When a search gives its waiting states to a batch, and how it takes them back.

/** Number of states that a search expands before it prepares to expand many together. */
const fewest = 512

/** Number of states before the limit at which the search visits one state at a time again, to end exactly there. */
const farEnough = 1 << 18

/** Whether a batch saves time, if this many states are expanded, and `left` more may be found. */
const isWorthwhile = (expanded: number, left: number): boolean => expanded >= fewest && left >= farEnough

/** Returns how many states may be visited at a time: up to the next checkpoint, and far from the limit. */
const mostTogether = (expanded: number, left: number): number =>
  Math.min(((1_022 - expanded) & 1_023) + 1, Math.floor(left / 4_096))

/** Returns a batch with all waiting states, or undefined if the space has none. */
const batchOf = (space: Space, course: Course, frontier: Frontier): Batch | undefined => {
  const batch = space.batch?.(course)
  const state = new Entry()
  if (batch !== undefined) { while (frontier.shift(state)) batch.add(state) }
  return batch
}

/** Takes all waiting states back. */
const moveAll = (batch: Batch, frontier: Frontier): void => {
  const state = new Entry()
  while (batch.shift(state)) frontier.push(state.number, state.low, state.high, state.vector, state.length)
}

export class Search implements Sink {
  states: States
  readonly trail: Paths
  readonly graph: Graph | undefined
  readonly initial: Array<number> = []
  /** The number of steps with each label, if they are counted. */
  readonly steps: Map<number, number> | undefined
  generated = 0
  depth = 0
  vector = new Int32Array(maxParts)
  /**
   * The error that a function of the model threw, and the number of the state that was being expanded, or -1 for the
   * initial states.
   */
  failure: { readonly number: number; readonly error: unknown } | undefined = undefined
  private readonly frontier = new Frontier()
  /** Used breadth first, if nothing needs the number of a successor at once. */
  private readonly arrivals: Arrivals | undefined
  private batch: Batch | undefined = undefined
  private mayBatch: boolean
  private readonly stack = new Stack()
  /** Depth first: states below the depth limit. */
  private readonly deferred = new Stack()
  private readonly entered = new Marks()
  private readonly path = new Marks()
  private readonly outside = new Marks()
  private outsideCount = 0
  /** Whether the model's boundary excluded a state or some successors. */
  isCut = false
  private readonly isDeep: boolean
  private readonly isEager: boolean
  private readonly isLean: boolean
  /** Lean: the number and the event of each state on the path to the current one, by depth. */
  private readonly way: Array<number> = []
  private hasBegun = false
  /** Breadth first: states of the current level that are not yet expanded. */
  private left = 0
  private expanded = 0
  /** The number of edges before those of the current state. */
  generatedBefore = 0
  private readonly at = new Entry()
  private atDepth = 0
  private leaves = 0
  // the current edge
  private low = 0
  private high = 0
  private event = 0
  private label = 0
  private isNew = false
  /** Whether the edge leads to another state. */
  private isChange = false

  constructor(private readonly space: Space, private readonly judge: Judge, settings: Settings) {
    const { countsSteps = false, hasGraph, isExact, isLean = false, order } = settings
    this.steps = countsSteps ? new Map() : undefined
    this.isDeep = order === "depth"
    this.graph = hasGraph ? new Graph() : undefined
    this.isLean = isLean
    this.trail = isLean ? new FewPaths() : new Trail()
    this.states = isExact ? new ExactTable() : new StateTable(!isLean && (this.isDeep || hasGraph))
    this.isEager = isExact || judge.step !== undefined
    const isAsked = this.isDeep || this.isEager || hasGraph
    this.arrivals = isAsked || space.isInside !== undefined ? undefined : new Arrivals()
    // without these, the trail is a `Trail`
    this.mayBatch = this.arrivals !== undefined && !countsSteps
  }

  /** Number of states inside the boundary. */
  get distinct(): number {
    return this.states.size - this.outsideCount
  }

  /** Number of states that are neither checked nor expanded. */
  get waiting(): number {
    return this.distinct - this.expanded
  }

  /** Number of levels whose states are all checked and expanded. Always 0 for depth-first search. */
  get finished(): number {
    return this.isDeep ? 0 : this.left === 0 ? this.depth : this.depth - 1
  }

  get bytes(): number {
    const queue = this.isDeep ? this.stack.bytes + this.deferred.bytes : this.frontier.bytes
    const marks = this.entered.bytes + this.path.bytes + this.outside.bytes
    const others = (this.arrivals?.bytes ?? 0) + (this.batch?.bytes ?? 0) + (this.graph?.bytes ?? 0)
    return this.states.bytes + this.trail.bytes + queue + marks + others
  }

  isOutside(number: number): boolean {
    return this.outside.has(number)
  }

  /** Depth first: whether the state is on the path to the current one. */
  isOnPath(number: number): boolean {
    return this.path.has(number)
  }

  /** Continues until a limit or the end, and returns which it was. */
  run(limits: Limits): End {
    if (this.failure === undefined && !this.hasBegun) {
      this.hasBegun = true
      this.at.number = -1
      try {
        this.space.begin(this)
      } catch (error) {
        this.fail(error)
      }
    }
    return this.isDeep ? this.deep(limits) : this.broad(limits)
  }

  /** Takes the waiting states back from the batch. Call it before the search is saved. */
  gather(): undefined {
    if (this.batch !== undefined) moveAll(this.batch, this.frontier)
    return this.batch = undefined
  }

  /** Keeps only the waiting states that belong to this worker. Call it between levels of a breadth-first search. */
  keep(isOurs: (low: number, high: number) => boolean): void {
    this.gather()
    const { at, frontier } = this
    for (let i = frontier.size; i > 0; i--) {
      frontier.shift(at)
      if (isOurs(at.low, at.high)) frontier.push(at.number, at.low, at.high, at.vector, at.length)
      else this.expanded++
    }
  }

  /** Continues after the table of states was full, with the waiting successors or by expanding the last state again. */
  retry(): void {
    this.failure = undefined
    if (this.arrivals !== undefined) return
    this.generated = this.generatedBefore
    this.expandAt()
  }

  private broad(limits: Limits): End {
    const { arrivals, at, frontier } = this
    for (;;) {
      if (arrivals !== undefined && this.isDue(arrivals, limits)) this.settle(arrivals)
      if (this.batch?.isPending === true && this.failure === undefined) this.visitMany(this.batch, 0)
      if (this.failure !== undefined) return "failed"
      if (this.judge.isDecided) return "decided"
      const waiting = frontier.size + (this.batch?.size ?? 0)
      if (waiting === 0) return "exhausted"
      if (this.left === 0) {
        if (this.depth >= limits.maxDepth) return "depth"
        this.depth++
        this.left = waiting
      }
      const limit = this.reached(limits)
      if (limit !== undefined) return limit
      const batch = this.batchFor(limits)
      if (batch === undefined) {
        frontier.shift(at)
        this.left--
        this.visit()
      } else this.visitMany(batch, Math.min(this.left, mostTogether(this.expanded, limits.maxStates - this.distinct)))
    }
  }

  /** Returns a faster way to search, unless the search is short or may end soon. */
  private batchFor({ maxStates }: Limits): Batch | undefined {
    if (this.batch?.isPending === true) return this.batch
    if (this.batch?.isUseful === false) this.mayBatch = false
    if (!this.mayBatch || !isWorthwhile(this.expanded, maxStates - this.distinct)) return this.gather()
    if (this.batch !== undefined || this.arrivals!.size > 0) return this.batch // waiting successors come first
    const { frontier, judge, space, trail } = this
    this.batch = batchOf(space, { judge, states: () => this.states, trail: trail as Trail }, frontier)
    this.mayBatch = this.batch !== undefined
    return this.batch
  }

  private visitMany(batch: Batch, most: number): void {
    batch.visit(most)
    this.expanded += batch.expanded
    this.left -= batch.expanded
    this.generated += batch.edges
    this.generatedBefore = this.generated
    this.failure = batch.failure
    this.isCut ||= batch.isCut
  }

  /**
   * Whether the waiting successors must be looked up now: because there are enough, or because the search may end here
   * and the counts must be complete.
   */
  private isDue({ size }: Arrivals, { maxStates }: Limits): boolean {
    return size >= together || this.left === 0 || this.distinct + size >= maxStates || this.isCheckpoint ||
      this.failure !== undefined || this.judge.isDecided
  }

  /** Looks up the waiting successors. */
  private settle(arrivals: Arrivals): void {
    const { frontier, initial, states, trail } = this
    arrivals.warm(states)
    try {
      for (; arrivals.size > 0; arrivals.drop()) {
        const { begin, cells, high, length, low } = arrivals
        if (!states.add(low, high, cells, length)) continue
        const { event, parent } = arrivals
        const number = states.last
        if (parent < 0) initial.push(number)
        trail.set(number, parent, event)
        frontier.push(number, low, high, cells, length, begin)
      }
    } catch (error) {
      // the first waiting successor found no room; an earlier error of the model is more important
      this.generatedBefore = this.generated
      this.failure ??= { number: arrivals.parent, error }
    }
  }

  private deep(limits: Limits): End {
    const { at, deferred, entered, path, stack } = this
    while (deferred.pop(at) !== undefined) {
      stack.push(at, deferred.parent, deferred.event, deferred.depth, at.vector, at.length)
    }
    for (;;) {
      if (this.failure !== undefined) return "failed"
      if (this.judge.isDecided) return "decided"
      if (stack.size === 0) return this.waiting === 0 ? "exhausted" : "depth"
      const limit = this.reached(limits)
      if (limit !== undefined) return limit
      const turn = stack.pop(at)
      if (turn === "leave") path.set(at.number, false)
      else if (this.isLean) this.dive()
      else if (!entered.has(at.number)) {
        if (stack.depth > limits.maxDepth) {
          deferred.push(at, stack.parent, stack.event, stack.depth, at.vector, at.length)
          continue
        }
        entered.set(at.number, true)
        path.set(at.number, true)
        this.trail.set(at.number, stack.parent, stack.event)
        this.atDepth = stack.depth
        if (this.atDepth > this.depth) this.depth = this.atDepth
        stack.pushLeaving(at.number)
        this.visit()
      }
    }
  }

  /** Visits a state that is pushed only once. */
  private dive(): void {
    const { at, judge, stack: { depth, event }, way } = this
    way[2 * depth] = at.number
    way[2 * depth + 1] = event
    this.atDepth = depth
    if (depth > this.depth) this.depth = depth
    const found = judge.found
    this.visit()
    if (judge.found !== found || this.failure !== undefined) this.keepWay()
  }

  /** Lean: keeps the path to the current state. */
  private keepWay(): void {
    for (let depth = 1; depth <= this.atDepth; depth++) {
      this.trail.set(this.way[2 * depth]!, depth === 1 ? -1 : this.way[2 * depth - 2]!, this.way[2 * depth + 1]!)
    }
  }

  /** Whether memory and interruption are checked now. Checking them for every state would take too long. */
  private get isCheckpoint(): boolean {
    return (this.expanded & 1_023) === 1_023
  }

  private reached(limits: Limits): End | undefined {
    if (this.distinct >= limits.maxStates) return "states"
    if (!this.isCheckpoint) return undefined
    return this.bytes >= limits.maxBytes ? "memory" : limits.isInterrupted() ? "interrupted" : undefined
  }

  private visit(): void {
    const { at, judge } = this
    this.expanded++
    judge.state(at.vector, at.length, at.number)
    if (judge.isDecided) return
    this.expandAt()
  }

  private expandAt(): void {
    const { at, graph, judge } = this
    this.leaves = 0
    this.generatedBefore = this.generated
    graph?.open()
    try {
      this.space.expand(at, this)
    } catch (error) {
      this.fail(error)
      return
    }
    graph?.close(at.number)
    if (judge.ended !== undefined && this.leaves === (this.space.faultEdges?.() ?? 0)) judge.ended(at)
  }

  /** Ends the search with an error of the model. The report contains the path to it. */
  private fail(error: unknown): void {
    if (error instanceof Refusal) throw error
    this.failure = { number: this.at.number, error }
  }

  // ---- called by the space

  edge(
    low: number,
    high: number,
    event: number,
    label = 0,
    isChange = low !== this.at.low || high !== this.at.high
  ): boolean {
    this.generated++
    this.isChange = isChange
    if (this.isChange) this.leaves++
    this.low = low
    this.high = high
    this.event = event
    this.label = label
    if (this.steps !== undefined && event >= 0) this.steps.set(label, (this.steps.get(label) ?? 0) + 1)
    if (this.arrivals !== undefined) return this.arrivals.isFresh(low, high)
    // the vector decides whether the state is new, so it is always requested, and `commit` checks it
    return this.isEager || this.arrive(this.vector, 0)
  }

  beyond(label: number): void {
    this.isCut = true
    this.leaves++
    this.graph?.push(-1, label)
  }

  idle(label: number): void {
    this.graph?.push(idle, label)
  }

  commit(length: number): void {
    const { arrivals, vector } = this
    if (arrivals !== undefined) {
      arrivals.push(this.low, this.high, this.event < 0 ? -1 : this.at.number, this.event, vector, length)
      return
    }
    if (this.isEager) {
      const { judge } = this
      const edge = this.graph?.size ?? 0
      const isWanted = this.arrive(vector, length)
      if (judge.step !== undefined && this.event >= 0) {
        if (this.isChange) judge.step(this.at, this.event, this.label, vector, length, edge)
        else judge.stutter?.()
      }
      if (!isWanted) return
    }
    const { last: number } = this.states
    if (this.isNew && this.space.isInside?.(vector, length) === false) {
      this.isCut = true
      this.outsideCount++
      this.outside.set(number, true)
      if (this.isLean) this.trail.set(number, this.event < 0 ? -1 : this.at.number, this.event)
      this.judge.state(vector, length, number)
      return
    }
    if (!this.isDeep) this.frontier.push(number, this.low, this.high, vector, length)
    else if (this.isLean || !this.isOutside(number)) {
      const parent = this.event < 0 ? -1 : this.at.number
      this.stack.push({ number, low: this.low, high: this.high }, parent, this.event, this.atDepth + 1, vector, length)
    }
  }

  /** Adds the edge and its state. Returns whether the state must be kept for later. */
  private arrive(vector: Int32Array, length: number): boolean {
    const { states } = this
    const isNew = states.add(this.low, this.high, vector, length)
    const number = states.last
    this.isNew = isNew
    if (this.event >= 0 && this.isChange) this.graph?.push(number, this.label)
    if (!isNew) return this.isDeep && !this.isLean && !this.entered.has(number)
    if (this.event < 0) this.initial.push(number)
    if (!this.isLean) this.trail.set(number, this.event < 0 ? -1 : this.at.number, this.event)
    return true
  }
}
