/**
 * Searches for a linearization of one partition, with the algorithm of Wing and Gong and the cache of Lowe. It works on
 * typed arrays, and can be paused so that partitions take turns.
 *
 * One list holds the calls and returns of completed operations in real-time order, and another the calls of open ones.
 * The next operation of a linearization is one whose call comes before the first return. Choosing it removes it from its
 * list. Completed operations are tried first. If none of either list is left to try, the choices so far are refuted.
 *
 * Six sound prunings:
 * - (a) Equal open operations are interchangeable, so only the earliest one that is not linearized is tried.
 * - (b) An open operation that would not change the state is never tried. The search ends when all *completed*
 *   operations are linearized.
 * - (c) An operation that is pure in *every* state for its recorded output, and legal now, is committed without a
 *   branch point when the scan reaches it. Wherever a linearization has it, it can be moved here.
 * - (d) After an open operation, an operation that leads to the same state without it is not tried. A linearization
 *   with the fewest open operations never has this pair.
 * - (e) A configuration is skipped if the cache has the same one with only some of its open operations, because that can
 *   do all that this one can. Trying open operations last puts the smaller sets into the cache first.
 * - (f) States and operations that this history cannot tell apart count as equal (`Specification.keysFor`).
 *
 * Sources: Wing and Gong, JPDC 1993; Lowe, Testing for linearizability, CCPE 2017; Horn and Kroening, FORTE 2015
 * (partitions).
 */
import type { Operation } from "../History.js"
import type { Specification } from "../Specification.js"
import { Configurations } from "./configurations.js"
import { type Meter, Transitions } from "./transitions.js"

/**
 * Variants of rule (c). "pure-in-this-state" is a plausible but wrong rule, also applied to open operations. It exists
 * to show that the tests detect it. "never" is the slow but simple variant.
 */
export type CommitRule = "pure-in-every-state" | "pure-in-this-state" | "never"

export type Progress = "running" | "consistent" | "inconsistent" | "out-of-memory"

export class Search<S, I, O> {
  /** Search steps taken so far. */
  steps = 0
  /** The position of the latest return that the search could not pass, and the local index of its operation. */
  furthest = -1
  furthestOperation = -1

  private readonly completed: number
  private readonly operations: ReadonlyArray<Operation<I, O>>
  private readonly transitions: Transitions<S, I, O>
  private readonly configurations: Configurations
  private readonly pure: Uint8Array
  /** For an open operation, the previous equal one, or -1. */
  private readonly twin: Int32Array
  private readonly bit: Int32Array
  /**
   * Two doubly linked lists, whose heads are 0 and `openHead`. Entry 2i + 1 is the call of operation i, and 2i + 2 is its
   * return.
   */
  private readonly openHead: number
  private readonly after: Int32Array
  private readonly before: Int32Array
  private readonly stack: Int32Array
  private readonly stackState: Int32Array
  private readonly stackCommitted: Uint8Array
  /** For each depth, the position of the first return, once the scan has reached it. */
  private readonly firstReturn: Int32Array
  private isRefuted = false
  private depth = 0
  private state = 0
  private cursor = 0
  private remaining: number
  /**
   * A copy of the stack at `furthest`. Its first `synced` elements still equal the stack, so that copying costs no more
   * than the search.
   */
  private readonly best: Int32Array
  private bestDepth = 0
  private synced = 0

  constructor(
    specification: Specification<S, I, O>,
    operations: ReadonlyArray<Operation<I, O>>,
    private readonly meter: Meter,
    private readonly rule: CommitRule = "pure-in-every-state"
  ) {
    const done = operations.filter((operation) => operation.outcome === "ok")
    const open = operations.filter((operation) => operation.outcome === "unknown")
    this.operations = [...done, ...open]
    this.completed = this.remaining = done.length
    const n = this.operations.length
    const inputs = this.operations.map(({ input }) => input)
    const outputs = this.operations.map((operation) => operation.outcome === "ok" ? operation.output : undefined)
    const keys = specification.keysFor?.(inputs.map((input, i) => ({ input, output: outputs[i] })))
    this.transitions = new Transitions(specification, inputs, outputs, meter, keys)
    this.configurations = new Configurations(done.length, open.length, meter)
    meter.poll?.(4 * n)
    this.bit = Int32Array.from({ length: n }, (_, i) => this.configurations.bitOf(i, done.length))
    this.pure = Uint8Array.from(done, ({ input, output }) => specification.isPure(input, output) ? 1 : 0)
    this.twin = new Int32Array(n).fill(-1)
    const latest = new Map<number, number>()
    for (let i = done.length; i < n; i++) {
      const operationClass = this.transitions.classOf[i]!
      this.twin[i] = latest.get(operationClass) ?? -1
      latest.set(operationClass, i)
    }
    this.openHead = 2 * n + 2
    this.after = new Int32Array(2 * n + 3)
    this.before = new Int32Array(2 * n + 3)
    meter.poll?.(4 * n)
    this.link()
    meter.poll?.(4 * n)
    this.stack = new Int32Array(n)
    this.stackState = new Int32Array(n)
    this.stackCommitted = new Uint8Array(n)
    this.best = new Int32Array(n)
    this.firstReturn = new Int32Array(n)
    meter.bytes += 52 * n
    this.cursor = this.after[0]!
  }

  /** Searches for about `budget` more steps. After a verdict, further calls return the same verdict. */
  run(budget: number): Progress {
    const { after, completed, firstReturn, openHead, operations, rule, transitions, twin } = this
    const end = this.steps + budget
    while (this.steps < end && !this.isRefuted) {
      if (this.remaining === 0) return "consistent"
      this.steps++
      const entry = this.cursor
      const operation = (entry - 1) >> 1
      if (entry === openHead || (operation >= completed && operations[operation]!.call > firstReturn[this.depth]!)) {
        this.backtrack()
        continue
      }
      if ((entry & 1) === 0) {
        this.note(operation)
        this.cursor = after[openHead]!
        continue
      }
      const next = transitions.next(this.state, transitions.classOf[operation]!)
      const isTried = next >= 0 && (operation < completed ||
        (next !== this.state || rule === "pure-in-this-state") &&
          (twin[operation]! < 0 || this.configurations.has(this.bit[twin[operation]!]!)))
      if (!isTried || this.isIdle(operation, next)) {
        this.cursor = after[entry]!
        continue
      }
      this.lift(operation, this.commits(operation, next))
      this.state = next
      if (this.remaining > 0 && !this.configurations.insert(this.state)) this.backtrack()
      else this.cursor = after[0]!
      if (this.meter.bytes > this.meter.limit) return "out-of-memory"
    }
    if (this.isRefuted) return "inconsistent"
    return this.remaining === 0 ? "consistent" : "running"
  }

  /**
   * Returns operations in the order found: the whole linearization if consistent, and otherwise the order that reaches
   * `furthest`.
   */
  order(): Array<Operation<I, O>> {
    const ended = this.remaining === 0
    return Array.from(
      (ended ? this.stack : this.best).subarray(0, ended ? this.depth : this.bestDepth),
      (i) => this.operations[i]!
    )
  }

  /** Returns the operation that completes at `furthest`. */
  blocked(): Operation<I, O> | undefined {
    return this.operations[this.furthestOperation]
  }

  /**
   * Builds the lists. Positions are distinct, so one number holds a position and its entry, and numbers sort without a
   * comparator.
   */
  private link(): void {
    const { after, before, operations } = this
    const entries = after.length
    const keys = new Float64Array(this.completed + operations.length)
    for (let i = 0, at = 0; i < operations.length; i++) {
      const operation = operations[i]!
      keys[at++] = operation.call * entries + 2 * i + 1
      if (operation.outcome === "ok") keys[at++] = operation.return * entries + 2 * i + 2
    }
    keys.sort()
    after[this.openHead] = before[this.openHead] = this.openHead
    for (let i = 0; i < keys.length; i++) {
      const entry = keys[i]! % entries
      const head = entry > 2 * this.completed ? this.openHead : 0
      before[entry] = before[head]!
      after[entry] = head
      this.relink(entry)
    }
  }

  /** Rule (d): the latest choice was an open operation, and this operation would lead to `next` without it too. */
  private isIdle(operation: number, next: number): boolean {
    const latest = this.depth - 1
    return latest >= 0 && this.stack[latest]! >= this.completed &&
      this.transitions.next(this.stackState[latest]!, this.transitions.classOf[operation]!) === next
  }

  /** Rule (c): whether the candidate can be committed now. */
  private commits(operation: number, next: number): boolean {
    switch (this.rule) {
      case "never":
        return false
      case "pure-in-this-state":
        return next === this.state
      case "pure-in-every-state":
        return this.pure[operation] === 1
    }
  }

  private lift(operation: number, committed: boolean): void {
    this.stack[this.depth] = operation
    this.stackState[this.depth] = this.state
    this.stackCommitted[this.depth] = committed ? 1 : 0
    this.depth++
    this.configurations.add(this.bit[operation]!)
    this.unlink(2 * operation + 1)
    if (operation >= this.completed) return
    this.unlink(2 * operation + 2)
    this.remaining--
  }

  /** Undoes the latest choice and the commits that followed it, and continues after it. */
  private backtrack(): void {
    while (this.depth > 0) {
      const operation = this.stack[--this.depth]!
      this.configurations.remove(this.bit[operation]!)
      if (operation < this.completed) {
        this.relink(2 * operation + 2)
        this.remaining++
      }
      this.relink(2 * operation + 1)
      if (this.stackCommitted[this.depth] === 1) continue
      this.state = this.stackState[this.depth]!
      this.cursor = this.after[2 * operation + 1]!
      if (this.depth < this.synced) this.synced = this.depth
      return
    }
    this.isRefuted = true
  }

  /** Records that the scan has reached the return of this operation. */
  private note(operation: number): void {
    const position = this.operations[operation]!
    if (position.outcome !== "ok") return
    this.firstReturn[this.depth] = position.return
    if (position.return <= this.furthest) return
    this.furthest = position.return
    this.furthestOperation = operation
    for (let i = this.synced; i < this.depth; i++) this.best[i] = this.stack[i]!
    this.bestDepth = this.synced = this.depth
  }

  /** Removes an entry from the list. It keeps its own links, which `relink` uses. */
  private unlink(entry: number): void {
    const next = this.after[entry]!
    const previous = this.before[entry]!
    this.after[previous] = next
    this.before[next] = previous
  }

  private relink(entry: number): void {
    this.after[this.before[entry]!] = entry
    this.before[this.after[entry]!] = entry
  }
}
