/**
 * Searches many states in one call of search.wat: it expands them, looks up their successors among the visited states,
 * and adds the new ones to the queue, which is in its memory. The kernel asks JavaScript what an action, an event or a
 * property does, once for each combination of the parts that decide it. States are found in the same order as by
 * `Space.expand`, which is the slow twin.
 *
 * With the kernel, a check of the ABD register with 1.2 million states takes about a third of the processor time.
 *
 * If a function of the model throws, or a state does not fit, the kernel stops before this state. The search then
 * continues without the kernel, and reports the error itself.
 *
 * In its memory, besides `Answers`:
 * ```
 * state      number, fingerprint (2), size in bytes (16 bits), parts (16 bits each) ...
 * successor  fingerprint (2), address of a state with the number of the parent, event, address of the writes, a mark
 * write      place (16 bits), component (16 bits); the place 0 ends a list
 * ```
 * A place is a distance in bytes from the start of a state.
 */
import type { Global } from "../../../../core/internal/webAssembly.js"
import * as WebAssembly from "../../../../core/internal/webAssembly.js"
import { Entry } from "../search/Frontier.js"
import type { Questions } from "../search/SearchOptions.js"
import type { Batch, Course } from "../space/Space.js"
import type { Visited } from "../tables/StateTable.js"
import { visitedOf } from "../tables/Visited.js"
import { Answers, nothing } from "./Answers.js"
import { Arena } from "./Arena.js"
import { searchModule } from "./SearchModule.js"

type OfSearch = "edges" | "end" | "isSystem" | "judgesEnds" | "left" | "recent" | "recentMask" | "state"
type OfSuccessors = "next" | "out" | "successors" | "successorsEnd"
type OfQueue = "eventBits" | "events" | "number" | "parents" | "tail" | "tailEnd"
type OfActions = "enabled" | "groups" | "slots" | "sums"
type OfSystems = "drafts" | "draftsEnd" | "isCut" | "largest" | "network" | "root"

/** The exports of search.wat. */
interface Exports extends Readonly<Record<OfActions | OfQueue | OfSearch | OfSuccessors | OfSystems, Global>> {
  readonly search: () => number
}

/** Writes the tables of a model into a kernel. It may return a function to call before each visit. */
export type Setup = (kernel: Kernel) => (() => void) | undefined

/** The largest component of a part. The next number stands for none. */
export const largestPart = 0xfffe

const stateHead = 14

/** Returns the place of the part with this index. */
export const offsetOf = (slot: number): number => stateHead + 2 * slot

/** Returns the component that 16 bits stand for. */
export const componentOf = (bits: number): number => bits > largestPart ? -1 : bits

/** Returns the 16 bits of a component. The kernel stops if they are not enough. */
export const bitsOf = (component: number): number => component > largestPart ? giveUp() : component & 0xffff

/** The number of successors that have room: those that are looked up together, and those of one more state. */
const mostSuccessors = 256 + 4_096

/**
 * The number of successors that are remembered, to leave out those that are found again a short time later: a few, and
 * more after as many states.
 */
const few = 1 << 12
const many = 1 << 16

const chunkBytes = 1 << 16

/** The largest number of states in a chunk. */
const inChunk = chunkBytes / 16

/** A model whose tables and queue need more memory is searched without the kernel. */
const mostBytes = 2 ** 31 - 2 ** 28

/** The kernel gains nothing if it needs more than one new answer for each state, besides these first ones. */
const firstAnswers = 1 << 15

/** Leaves the kernel after the state that decided the last property. */
class Decided extends Error {}

const giveUp = (): never => {
  throw new RangeError("a state does not fit into the kernel")
}

export class Kernel implements Batch {
  size = 0
  expanded = 0
  edges = 0
  failure: Batch["failure"] = undefined
  readonly arena = new Arena()
  readonly answers = new Answers(this.arena)
  readonly questions: Questions
  exports: Exports
  private visited: Visited
  private readonly prepare: ReturnType<Setup>
  private readonly entry = new Entry()
  private isFitting = true
  private total = 0
  /** The paths to the new states, in integers: the previous state of each, and then the event of each. */
  private readonly paths: number
  /** The addresses of the chunks of the queue. The first one is read, and the last one is written. */
  private readonly chunks: Array<number> = []
  /** Where the states end in each chunk but the last. */
  private readonly ends: Array<number> = []
  private readonly spares: Array<number> = []
  /** The address of the first waiting state. */
  private head: number

  constructor(private readonly course: Course, setup: Setup) {
    const { arena } = this
    this.visited = visitedOf(course.states)
    const exports = this.exports = this.link()
    this.questions = course.judge.questions ?? { reads: [undefined], isOpen: () => true }
    exports.judgesEnds.value = course.judge.ended === undefined ? 0 : 1
    this.paths = arena.allocate(2 * inChunk)
    exports.parents.value = 4 * this.paths
    exports.successors.value = 4 * arena.allocate(6 * mostSuccessors)
    exports.successorsEnd.value = exports.successors.value + 24 * mostSuccessors
    this.remember(few)
    this.nextChunk()
    this.head = this.chunks[0]!
    this.prepare = setup(this)
  }

  get bytes(): number {
    return this.arena.bytes
  }

  get isUseful(): boolean {
    return this.isFitting && this.answers.size <= this.total + firstAnswers && this.bytes < mostBytes
  }

  get isPending(): boolean {
    return this.exports.next.value !== this.exports.out.value
  }

  get isCut(): boolean {
    return this.exports.isCut.value !== 0
  }

  add({ high, length, low, number, vector }: Entry): void {
    const { exports } = this
    if (exports.tail.value + offsetOf(length) > exports.tailEnd.value) this.nextChunk()
    const at = exports.tail.value
    const { cells, halves } = this.arena
    cells[at >> 2] = number
    cells[(at >> 2) + 1] = low
    cells[(at >> 2) + 2] = high
    const parts = (at + stateHead) >> 1
    halves[parts - 1] = offsetOf(length)
    for (let i = 0; i < length; i++) halves[parts + i] = vector[i]!
    exports.tail.value = this.after(at)
    this.size++
  }

  shift(entry: Entry): boolean {
    if (this.size === 0) return false
    this.read(this.waiting(), entry)
    this.head = this.after(this.head)
    this.size--
    return true
  }

  /** Returns the state at an address. The next call overwrites it. */
  read(at: number, entry = this.entry): Entry {
    const { cells, halves } = this.arena
    entry.number = cells[at >> 2]!
    entry.low = cells[(at >> 2) + 1]!
    entry.high = cells[(at >> 2) + 2]!
    const parts = (at + stateHead) >> 1
    const length = entry.length = (halves[parts - 1]! - stateHead) >> 1
    if (entry.vector.length < length) entry.vector = new Int32Array(length * 2)
    for (let i = 0; i < length; i++) entry.vector[i] = componentOf(halves[parts + i]!)
    return entry
  }

  /** Shows the judge the state at an address. Returns the answer for a group of its questions, as a `Teacher` does. */
  judge(group: number, state: number): number | undefined {
    const { course: { judge }, questions } = this
    const { length, number, vector } = this.read(state)
    judge.state(vector, length, number)
    if (judge.isDecided) throw new Decided()
    return questions.reads[group] === undefined && questions.isOpen(group) ? undefined : nothing
  }

  visit(most: number): void {
    if (!this.visited.isUsable()) this.relink()
    const { exports } = this
    this.expanded = 0
    this.failure = undefined
    this.prepare?.()
    this.visited.open()
    exports.edges.value = 0
    exports.number.value = this.course.states().size
    if (this.total > many && exports.recentMask.value < 8 * (many - 1)) this.remember(many)
    try {
      let isGoing = this.search(0)
      while (isGoing && this.expanded < most) isGoing = this.expand(most - this.expanded)
    } finally {
      this.keepPaths()
      this.visited.close()
    }
    this.edges = this.exports.edges.value
  }

  /** Expands states of one chunk. Returns false if the search cannot go on. */
  private expand(most: number): boolean {
    this.exports.state.value = this.waiting()
    this.exports.end.value = this.ends[0] ?? this.exports.tail.value
    let isDecided = false
    let isGoing = false
    try {
      isGoing = this.search(most)
    } catch (error) {
      isDecided = error instanceof Decided
      this.isFitting &&= isDecided
    }
    const { left: { value: left }, state: { value: state } } = this.exports
    const count = most - left + (isDecided ? 1 : 0)
    this.head = isDecided ? this.after(state) : state
    this.size -= count
    this.expanded += count
    this.total += count
    if (!isGoing && this.failure === undefined) this.search(0) // the successors of the states before the error
    return isGoing
  }

  /** Looks up the waiting successors, and expands states. Returns false if the set of states has no room. */
  private search(most: number): boolean {
    this.exports.left.value = most
    for (let result = this.exports.search(); result !== 0; result = this.exports.search()) {
      if (result === 2) {
        this.nextChunk()
        continue
      }
      try {
        this.visited.grow()
      } catch (error) {
        const { cells } = this.arena
        this.failure = { number: cells[cells[(this.exports.next.value >> 2) + 2]! >> 2]!, error }
        return false
      }
      if (!this.visited.isUsable()) this.relink()
    }
    return true
  }

  /** Returns the address after a state. */
  private after(state: number): number {
    return (state + this.arena.halves[(state + stateHead - 2) >> 1]! + 3) & ~3
  }

  /** Returns the address of the first waiting state. */
  private waiting(): number {
    if (this.head === this.ends[0]) {
      this.ends.shift()
      this.spares.push(this.chunks.shift()!)
      this.head = this.chunks[0]!
    }
    return this.head
  }

  /** Gives the queue another chunk, after the paths to the states of the last one are kept. */
  private nextChunk(): void {
    const { tail, tailEnd } = this.exports
    this.keepPaths()
    if (this.chunks.length > 0) this.ends.push(tail.value)
    const chunk = this.spares.pop() ?? 4 * this.arena.allocate(chunkBytes / 4 + 4) // copies end late
    this.chunks.push(chunk)
    tail.value = chunk
    tailEnd.value = chunk + chunkBytes
  }

  /** Counts the new states, and moves the paths to them from the memory of the kernel. */
  private keepPaths(): void {
    const { arena: { cells }, exports, paths } = this
    const count = (exports.parents.value >> 2) - paths
    if (count > 0) {
      const parents = cells.subarray(paths, paths + count)
      const events = cells.subarray(paths + inChunk, paths + inChunk + count)
      this.course.trail.append(exports.number.value - count, parents, events, exports.eventBits.value)
      this.size += count
    }
    exports.parents.value = 4 * paths
    exports.events.value = 4 * (paths + inChunk)
    exports.eventBits.value = 0
  }

  private remember(successors: number): void {
    const recent = this.arena.allocate(2 * successors)
    this.arena.cells[recent] = 8 // the fingerprint 0 is not known yet, and this one has another entry
    this.exports.recent.value = 4 * recent
    this.exports.recentMask.value = 8 * (successors - 1)
  }

  private link(): Exports {
    const { answers, arena, course: { judge }, visited: { functions: { add, peek } } } = this
    const learn = (question: number, low: number, high: number, state: number): number =>
      answers.learn(question, low, high, state)
    const ended = (state: number): void => {
      judge.ended?.(this.read(state))
      if (judge.isDecided) throw new Decided()
    }
    return WebAssembly.run(searchModule, arena.memory, { add, peek, learn, giveUp, ended }) as Exports // of search.wat
  }

  /** Goes on with other functions for the set of states. */
  private relink(): void {
    const before = this.exports
    this.visited = visitedOf(this.course.states)
    this.visited.open()
    this.exports = this.link()
    for (const [name, global] of Object.entries(before) as ReadonlyArray<[keyof Exports, unknown]>) {
      if (typeof global !== "function") (this.exports[name] as Global).value = (global as Global).value
    }
  }
}
