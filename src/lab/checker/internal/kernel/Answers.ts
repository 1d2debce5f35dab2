/**
 * The questions that the kernel asks about the parts of a state, and the answers that it has received. Each question
 * has a hash table of its own, so the few answers of most questions are close together.
 *
 * In 32-bit integers:
 * ```
 * question  address of the table, mask for an address in it, number of answers, index of its function, others ...
 * entry     key (2), answer or 0, unused
 * ```
 */
import type { Arena } from "./Arena.js"

/** The answer without an effect: an address at which the memory is 0. */
export const nothing = 8

/** The length of a question before its other integers. */
export const questionHead = 4

/** Returns the answer for a key, in the state at an address. Undefined stands for `nothing` in this state alone. */
export type Teacher = (state: number, key: number) => number | undefined

/** A table with fewer entries is at most a quarter full, and a larger one at most half. */
const sparse = 1 << 11

export class Answers {
  /** The number of answers of all questions. */
  size = 0
  private readonly teachers: Array<Teacher> = []
  /** The addresses of tables that were replaced by larger ones, by their length. */
  private readonly spares = new Map<number, Array<number>>()

  constructor(private readonly arena: Arena) {}

  /** Makes the integers from index `at` a question. It has the empty table at address 0 until its first answer. */
  begin(at: number, teacher: Teacher): void {
    this.arena.cells[at + 3] = this.teachers.push(teacher) - 1
  }

  /** Computes the answer that the kernel has not found, and keeps it. */
  learn(question: number, low: number, high: number, state: number): number {
    const at = question >> 2
    const answer = this.teachers[this.arena.cells[at + 3]!]!(state, low)
    if (answer === undefined) return nothing
    this.size++
    const { cells } = this.arena
    const entries = (cells[at + 1]! >> 4) + 1
    if (++cells[at + 2]! > entries >> (entries < sparse ? 2 : 1)) this.grow(at)
    this.put(at, low, high, answer)
    return answer
  }

  private put(at: number, low: number, high: number, answer: number): void {
    const { cells } = this.arena
    for (let index = low;; index += 16) {
      const entry = (cells[at]! + (index & cells[at + 1]!)) >> 2
      if (cells[entry + 2] !== 0) continue
      cells[entry] = low
      cells[entry + 1] = high
      cells[entry + 2] = answer
      return
    }
  }

  private grow(at: number): void {
    const { arena, spares } = this
    const before = arena.cells[at]! >> 2
    const length = before === 0 ? 0 : (arena.cells[at + 1]! + 16) >> 2
    const longer = Math.max(32, 2 * length)
    const table = spares.get(longer)?.pop() ?? arena.allocate(longer)
    const { cells } = arena
    cells[at] = 4 * table
    cells[at + 1] = 4 * longer - 16
    if (length === 0) return
    for (let entry = before; entry < before + length; entry += 4) {
      if (cells[entry + 2] !== 0) this.put(at, cells[entry]!, cells[entry + 1]!, cells[entry + 2]!)
    }
    cells.fill(0, before, before + length)
    if (spares.get(length)?.push(before) === undefined) spares.set(length, [before])
  }
}
