/**
 * The outcomes of a model's actions for actions.wat. Each group of actions that read the same parts is a question. Its
 * key is the sum of the keys of these parts, so it tells their combinations apart as a fingerprint tells states apart.
 *
 * In 32-bit integers:
 * ```
 * slot     key of the current state's part (2), address of the keys of all components (2 each), unused
 * sum      key (2), addresses of the two slots or sums that it adds
 * group    question, addresses of two slots or sums
 * outcome  next outcome or 0, change of the fingerprint (2), event, address of the writes,
 *          addresses of the slots that it changes without reading them (at least 1) ..., 0, writes ...
 * ```
 * The address 0 stands for a slot whose key is 0.
 */
import { nothing, questionHead } from "./Answers.js"
import type { SlotKeys } from "./Interner.js"
import type { Kernel, Setup } from "./Kernel.js"
import { bitsOf, placeOf } from "./Kernel.js"

/** The model as the kernel needs it. */
export interface Source {
  readonly slots: ReadonlyArray<{ readonly keys: SlotKeys; readonly components: { readonly size: number } }>
  /** The slots that each group of actions reads. */
  readonly groups: ReadonlyArray<ReadonlyArray<number>>
  /** Returns the outcomes of a group in a state: `event, label, (slot, component, key (2)) ...` each. */
  readonly outcomesOf: (group: number, vector: Int32Array) => ReadonlyArray<Int32Array>
}

export const actionTables = (source: Source): Setup => (kernel) => {
  const tables = new ActionTables(kernel, source)
  return () => tables.learnKeys()
}

class ActionTables {
  /** The index of the first slot. */
  private readonly slots: number
  /** By slot: how many components have their keys in memory, and for how many there is room. */
  private readonly known: Array<number>
  private readonly room: Array<number>

  constructor(private readonly kernel: Kernel, private readonly source: Source) {
    const { answers, arena, exports, questions } = kernel
    const { slots } = source
    const groups = [...questions.reads.map((reads) => reads ?? []), ...source.groups]
    const sums = groups.reduce((count, reads) => count + Math.max(0, reads.length - 2), 0)
    this.slots = arena.allocate(4 * (slots.length + sums) + (questionHead + 3) * groups.length)
    this.known = slots.map(() => 0)
    this.room = slots.map(() => 0)
    exports.slots.value = this.addressOf(0)
    let sum = exports.sums.value = this.addressOf(slots.length)
    let at = (exports.groups.value = this.addressOf(slots.length + sums)) >> 2
    for (const [group, reads] of groups.entries()) {
      const keys = reads.map((slot) => this.addressOf(slot))
      for (; keys.length > 2; sum += 16) {
        arena.cells.set(keys.splice(0, 2), (sum >> 2) + 2)
        keys.push(sum)
      }
      const action = group - questions.reads.length
      answers.begin(at, (state) => action < 0 ? kernel.judge(group, state) : this.write(action, state))
      arena.cells.set(keys, at + questionHead)
      at += questionHead + 2
    }
    exports.enabled.value = 4 * at
  }

  /** Copies the keys of components that were found since the last call. */
  learnKeys(): void {
    const { kernel: { arena }, known, room, source: { slots } } = this
    for (let slot = 0; slot < slots.length; slot++) {
      const { components: { size }, keys } = slots[slot]!
      if (known[slot] === size) continue
      if (size > room[slot]!) {
        room[slot] = Math.max(16, 2 * size)
        const longer = arena.allocate(2 * room[slot]!)
        arena.cells[this.slots + 4 * slot + 2] = 4 * longer
        known[slot] = 0
      }
      const { cells } = arena
      const at = cells[this.slots + 4 * slot + 2]! >> 2
      for (let component = known[slot]!; component < size; component++) {
        cells[at + 2 * component] = keys.low(component)
        cells[at + 2 * component + 1] = keys.high(component)
      }
      known[slot] = size
    }
  }

  private addressOf(slot: number): number {
    return 4 * this.slots + 16 * slot
  }

  /** Writes the outcomes of a group in a state, and returns the address of the first one. */
  private write(group: number, state: number): number {
    const { kernel, source: { groups, outcomesOf, slots } } = this
    const { vector } = kernel.read(state)
    const outcomes = outcomesOf(group, vector)
    let next = 0
    for (let o = outcomes.length - 1; o >= 0; o--) {
      const outcome = outcomes[o]!
      const parts = (outcome.length - 2) / 4
      const at = kernel.arena.allocate(8 + 2 * parts)
      const { cells } = kernel.arena
      let unread = at + 5
      let write = at + 7 + parts
      cells[at] = next
      cells[at + 3] = outcome[0]!
      cells[at + 4] = 4 * write
      for (let i = 2; i < outcome.length; i += 4) {
        const slot = outcome[i]!
        const isRead = groups[group]!.includes(slot)
        cells[write++] = placeOf(slot) | (bitsOf(outcome[i + 1]!) << 16)
        cells[at + 1]! += outcome[i + 2]! - (isRead ? slots[slot]!.keys.low(vector[slot]!) : 0)
        cells[at + 2]! += outcome[i + 3]! - (isRead ? slots[slot]!.keys.high(vector[slot]!) : 0)
        if (!isRead) cells[unread++] = this.addressOf(slot)
      }
      next = 4 * at
    }
    return next === 0 ? nothing : next
  }
}
