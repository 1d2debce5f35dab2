/**
 * The instructions of systems.wat. A program makes the edges of a state. It asks questions about single parts, and
 * each answer is a program again. The kernel keeps the answers, so JavaScript writes each of them once.
 *
 * ```
 * ask     question                    runs the answer for the part that the question reads
 * each    question                    runs the answer for each distinct message or queue of the state
 * begin                               begins a successor as a copy of the state; `ask` then reads the successor
 * write   place and component, change of the fingerprint (2)
 * insert  message and the largest number of copies, change (2)
 * remove  message and the largest number of copies, change for each (2)
 * end                                 reports the successor
 * beyond                              reports an edge that leaves the boundary
 * fault                               counts an edge that is no way out of a deadlock
 * ```
 */
import type { SlotKeys } from "../space/Interner.js"
import { maxParts } from "../space/Space.js"
import type { Teacher } from "./Answers.js"
import { nothing, questionHead } from "./Answers.js"
import type { Kernel } from "./Kernel.js"
import { bitsOf, componentOf, offsetOf } from "./Kernel.js"

export type Program = Array<number>

/** The address of a question. */
export type Question = number

export const ask = 1
export const each = 2
export const begin = 3
const write = 4
const insert = 5
const remove = 6
export const end = 7
export const beyond = 8
export const fault = 9

/** The key of a part is its product with 16 times an odd number. This is the inverse of the odd number. */
const inverse = 0x2f51

/** The room for the successors that are looked up together, and for those of one more state. */
const draftBytes = 1 << 17

export class Programs {
  constructor(private readonly kernel: Kernel) {}

  /** Gives the kernel the program for all states. The questions of the judge come first. */
  start(network: number, program: Program): void {
    const { arena, exports, questions } = this.kernel
    exports.isSystem.value = 1
    exports.network.value = offsetOf(network)
    exports.largest.value = offsetOf(maxParts)
    exports.drafts.value = 4 * arena.allocate((draftBytes + offsetOf(maxParts) + 18) / 4) // copies end late
    exports.draftsEnd.value = exports.drafts.value + draftBytes
    const claims = questions.reads.flatMap((slots = [], group) => [ask, this.claim(group, slots, 0)])
    exports.root.value = this.store([...claims, ...program])
  }

  /** Returns a new question about the part with this index. `answer` adds instructions to an empty program. */
  question(slot: number, answer: (program: Program, component: number) => void): Question {
    return this.make(offsetOf(slot), (_, key) => {
      const program: Program = []
      answer(program, componentOf(Math.imul(key >>> 4, inverse) & 0xffff))
      if (program.length === 2 && program[0] === ask) return program[1]! + 1
      return program.length === 0 ? nothing : this.store(program)
    })
  }

  /** Replaces a component. Negative numbers stand for no component. */
  write(program: Program, slot: number, keys: SlotKeys, before: number, after: number): void {
    if (before === after) return
    const low = keys.low(after) - (before < 0 ? 0 : keys.low(before))
    const high = keys.high(after) - (before < 0 ? 0 : keys.high(before))
    program.push(write, offsetOf(slot) | (bitsOf(after) << 16), low | 0, high | 0)
  }

  insert(program: Program, keys: SlotKeys, envelope: number, copies = Infinity): void {
    program.push(
      insert,
      bitsOf(envelope) | (copies === Infinity ? 0 : copies << 16),
      keys.low(envelope),
      keys.high(envelope)
    )
  }

  remove(program: Program, keys: SlotKeys, envelope: number, copies: number): void {
    program.push(remove, bitsOf(envelope) | (copies << 16), -keys.low(envelope) | 0, -keys.high(envelope) | 0)
  }

  /** Returns the question that reads the parts of a group of claims from index `from` on, and then asks the judge. */
  private claim(group: number, slots: ReadonlyArray<number>, from: number): Question {
    return this.make(
      offsetOf(slots[from] ?? -1), // the size of the state, if the claims read no single parts
      (state) => from + 1 < slots.length ? this.claim(group, slots, from + 1) + 1 : this.kernel.judge(group, state)
    )
  }

  private make(position: number, teacher: Teacher): Question {
    const { answers, arena } = this.kernel
    const at = arena.allocate(questionHead + 1)
    answers.begin(at, teacher)
    arena.cells[at + questionHead] = position
    return 4 * at
  }

  /** Returns the address of a copy. The 0 after it ends the program. */
  private store(program: Program): number {
    const { arena } = this.kernel
    const at = arena.allocate(program.length + 1)
    const { cells } = arena
    for (let i = 0; i < program.length; i++) cells[at + i] = program[i]!
    return 4 * at
  }
}
