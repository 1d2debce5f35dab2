/**
 * A specification compiled to integers. States and operation classes get numbers, and each pair of state and class is
 * stepped once.
 *
 * The search asks for the same transition thousands of times. A lookup in three Int32Arrays takes a few nanoseconds,
 * and `step` on long strings takes some microseconds.
 */
import type { Keys, Specification, Value } from "../Specification.js"

/** Counts the bytes that a check uses over all its partitions, and holds the limit. */
export interface Meter {
  bytes: number
  readonly limit: number
  /**
   * Counts the work of a step on a large state, and throws to end the check. A step on a long queue takes a thousand
   * times as long as one on a register.
   */
  readonly poll?: (work: number) => void
}

/** The work on smaller states is not counted. */
const LARGE = 64

const EMPTY = -1

export class Transitions<S, I, O> {
  readonly classOf: Int32Array
  private readonly members: Array<number> = []
  /**
   * Whether a class is pure for its output. Such classes are not cached: their step only compares, and most of them are
   * illegal in most states.
   */
  private readonly isPure: Array<boolean> = []
  private readonly states: Array<S> = []
  private readonly sizes: Array<number> = []
  private readonly stateIds = new Map<Value, number>()
  private fromState = new Int32Array(64).fill(EMPTY)
  private byClass = new Int32Array(64)
  private target = new Int32Array(64)
  private count = 0

  constructor(
    private readonly specification: Specification<S, I, O>,
    private readonly inputs: ReadonlyArray<I>,
    private readonly outputs: ReadonlyArray<O | undefined>,
    private readonly meter: Meter,
    private readonly keys: Keys<S, I, O> = specification
  ) {
    const classes = new Map<string, number>()
    this.classOf = Int32Array.from(inputs, (input, operation) => {
      meter.poll?.(16)
      const key = keys.operationKey(input, outputs[operation])
      const known = classes.get(key)
      if (known !== undefined) return known
      classes.set(key, this.members.length)
      const output = outputs[operation]
      this.isPure.push(output !== undefined && specification.isPure(input, output))
      return this.members.push(operation) - 1
    })
    this.intern(specification.initial) // the initial state is 0
  }

  /** Returns the state after an operation of this class, or -1 if its output is not legal. */
  next(state: number, operationClass: number): number {
    if (this.isPure[operationClass]) return this.isLegal(state, operationClass) ? state : -1
    const slot = this.find(state, operationClass)
    if (this.fromState[slot] === state) return this.target[slot]!
    const operation = this.members[operationClass]!
    if (this.sizes[state]! > LARGE) this.meter.poll?.(this.sizes[state]!)
    const after = this.specification.step(this.states[state]!, this.inputs[operation]!, this.outputs[operation])
    const id = after === undefined ? -1 : this.intern(after)
    this.fromState[slot] = state
    this.byClass[slot] = operationClass
    this.target[slot] = id
    if (++this.count * 2 > this.fromState.length) this.grow()
    return id
  }

  private isLegal(state: number, operationClass: number): boolean {
    if (this.sizes[state]! > LARGE) this.meter.poll?.(this.sizes[state]!)
    const operation = this.members[operationClass]!
    return this.specification.step(this.states[state]!, this.inputs[operation]!, this.outputs[operation]) !== undefined
  }

  private intern(state: S): number {
    const key = this.keys.stateKey(state)
    const known = this.stateIds.get(key)
    if (known !== undefined) return known
    const id = this.states.push(state) - 1
    this.sizes.push(typeof key === "string" ? key.length : 1)
    this.stateIds.set(key, id)
    this.meter.bytes += 96 + (typeof key === "string" ? 4 * key.length : 0)
    return id
  }

  private find(state: number, operationClass: number): number {
    const mask = this.fromState.length - 1
    let slot = (Math.imul(state, 0x9e3779b1) ^ Math.imul(operationClass, 0x85ebca6b)) >>> 7 & mask
    while (
      this.fromState[slot] !== EMPTY && (this.fromState[slot] !== state || this.byClass[slot] !== operationClass)
    ) slot = (slot + 1) & mask
    return slot
  }

  private grow(): void {
    const { byClass, fromState, target } = this
    const size = fromState.length * 2
    this.meter.bytes += 12 * fromState.length
    this.fromState = new Int32Array(size).fill(EMPTY)
    this.byClass = new Int32Array(size)
    this.target = new Int32Array(size)
    for (let i = 0; i < fromState.length; i++) {
      if (fromState[i] === EMPTY) continue
      const slot = this.find(fromState[i]!, byClass[i]!)
      this.fromState[slot] = fromState[i]!
      this.byClass[slot] = byClass[i]!
      this.target[slot] = target[i]!
    }
  }
}
