/**
 * The outcomes of a model's actions for actions.wat. Each run of actions (`Runs`) is a question. Its key is the sum of
 * the keys of the parts that they read, so it tells their combinations apart as a fingerprint tells states apart.
 *
 * In 32-bit integers:
 * ```
 * slot     key of the current state's part (2), address of the keys of all components (2 each), unused
 * sum      key (2), addresses of the two slots or sums that it adds
 * group    question, addresses of two slots or sums
 * outcome  next outcome or 0, change of the fingerprint (2), event, address of the writes,
 *          addresses of the slots that it changes without reading them (at least 1) ..., 0, writes ...
 * ```
 * The address 0 stands for a slot whose key is 0. An answer is the address of the first outcome, plus the number of
 * outcomes that are left out because they change nothing.
 */
import type { SlotKeys } from "../space/Interner.js"
import { nothing, questionHead } from "./Answers.js"
import type { Kernel, Setup } from "./Kernel.js"
import { bitsOf, offsetOf } from "./Kernel.js"

// Joins neighbouring groups of actions, so that the kernel needs one lookup for all of them. The answers of a run depend
// on all slots that its groups read. So groups are joined only while these slots have few combinations of values.

/** The groups from `first` to before `end`, and the slots that they read. */
interface Run {
  readonly first: number
  readonly end: number
  readonly reads: ReadonlyArray<number>
}

/** The slots that each group reads. */
type Groups = ReadonlyArray<ReadonlyArray<number>>

/** Returns the number of values that a slot has had. */
type SizeOf = (slot: number) => number

const mostCombinations = 256

/** Whether a run has few answers, or no more than one of its groups has. */
const isSmall = ({ end, first, reads }: Run, groups: Groups, sizeOf: SizeOf): boolean => {
  for (let group = first; group < end; group++) if (new Set(groups[group]).size === reads.length) return true
  return reads.reduce((product, slot) => product * sizeOf(slot), 1) <= mostCombinations
}

/**
 * Returns the runs for the present numbers of values. Returns `before` if all of its runs are still small. Otherwise, a
 * run that does not change remains the same object.
 */
export const runsOf = (groups: Groups, sizeOf: SizeOf, before?: ReadonlyArray<Run>): ReadonlyArray<Run> => {
  if (before?.every((run) => isSmall(run, groups, sizeOf)) === true) return before
  const runs: Array<Run> = []
  const extended = ({ first, reads }: Pick<Run, "first" | "reads">, group: number): Run => ({
    first,
    end: group + 1,
    reads: [...new Set([...reads, ...groups[group]!])]
  })
  for (const group of groups.keys()) {
    const last = runs.at(-1)
    const longer = last && extended(last, group)
    if (longer !== undefined && isSmall(longer, groups, sizeOf)) runs[runs.length - 1] = longer
    else runs.push(extended({ first: group, reads: [] }, group))
  }
  const known = new Map(before?.map((run) => [run.first, run]))
  return runs.map((run) => known.get(run.first)?.end === run.end ? known.get(run.first)! : run)
}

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

/** The largest number of outcomes without an effect that an answer counts. */
const mostLoops = 7

class ActionTables {
  /** The index of the first slot. */
  private readonly slots: number
  /** By slot: how many components have their keys in memory, and for how many there is room. */
  private readonly known: Array<number>
  private readonly room: Array<number>
  private runs: ReadonlyArray<Run> = []
  /** The index of the question of each property, and then of each run. */
  private places = new Map<number | Run, number>()

  constructor(private readonly kernel: Kernel, private readonly source: Source) {
    const { groups, slots } = source
    const all = [...kernel.questions.reads.map((reads) => reads ?? []), ...groups]
    const sums = all.reduce((count, reads) => count + reads.length, 0) // enough for any runs
    this.slots = kernel.arena.allocate(4 * (slots.length + sums) + (questionHead + 3) * all.length)
    this.known = slots.map(() => 0)
    this.room = slots.map(() => 0)
    kernel.exports.slots.value = this.addressOf(0)
    kernel.exports.sums.value = this.addressOf(slots.length)
    this.arrange(runsOf(groups, this.sizeOf))
  }

  private readonly sizeOf = (slot: number): number => this.source.slots[slot]!.components.size

  /** Writes the questions. Those that were there before keep their answers. */
  private arrange(runs: ReadonlyArray<Run>): void {
    const { kernel, kernel: { answers, arena: { cells }, exports, questions }, source: { slots } } = this
    const heads = new Map([...this.places].map(([asked, at]) => [asked, cells.slice(at, at + questionHead)]))
    const all = [...questions.reads.keys(), ...runs]
    const readsOf = (asked: number | Run) => typeof asked === "number" ? questions.reads[asked] ?? [] : asked.reads
    const sums = all.reduce((count: number, asked) => count + Math.max(0, readsOf(asked).length - 2), 0)
    let sum = this.addressOf(slots.length)
    let at = (exports.groups.value = this.addressOf(slots.length + sums)) >> 2
    cells.fill(0, sum >> 2, at + (questionHead + 2) * all.length)
    this.runs = runs
    this.places = new Map()
    for (const asked of all) {
      const keys = readsOf(asked).map((slot) => this.addressOf(slot))
      for (; keys.length > 2; sum += 16) {
        cells.set(keys.splice(0, 2), (sum >> 2) + 2)
        keys.push(sum)
      }
      const head = heads.get(asked)
      if (head !== undefined) cells.set(head, at)
      else if (typeof asked === "number") answers.begin(at, (state) => kernel.judge(asked, state))
      else answers.begin(at, (state) => this.write(asked, state))
      cells.set(keys, at + questionHead)
      this.places.set(asked, at)
      at += questionHead + 2
    }
    exports.enabled.value = 4 * at
  }

  /** Copies the keys of components that were found since the last call, and divides runs that have become too large. */
  learnKeys(): void {
    const { kernel: { arena }, known, room, source: { groups, slots } } = this
    let isNew = false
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
      isNew = true
    }
    const runs = isNew ? runsOf(groups, this.sizeOf, this.runs) : this.runs
    if (runs !== this.runs) this.arrange(runs)
  }

  private addressOf(slot: number): number {
    return 4 * this.slots + 16 * slot
  }

  /** Writes the outcomes of a run in a state, and returns the answer. */
  private write({ end, first, reads }: Run, state: number): number {
    const { kernel, source: { outcomesOf, slots } } = this
    const { vector } = kernel.read(state)
    let outcomes = outcomesOf(first, vector)
    for (let group = first + 1; group < end; group++) outcomes = outcomes.concat(outcomesOf(group, vector))
    let next = 0
    let loops = 0
    for (let o = outcomes.length - 1; o >= 0; o--) {
      const outcome = outcomes[o]!
      if (loops < mostLoops && isLoop(outcome, reads, vector)) {
        loops++
        continue
      }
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
        const isRead = reads.includes(slot)
        cells[write++] = offsetOf(slot) | (bitsOf(outcome[i + 1]!) << 16)
        cells[at + 1]! += outcome[i + 2]! - (isRead ? slots[slot]!.keys.low(vector[slot]!) : 0)
        cells[at + 2]! += outcome[i + 3]! - (isRead ? slots[slot]!.keys.high(vector[slot]!) : 0)
        if (!isRead) cells[unread++] = this.addressOf(slot)
      }
      next = 4 * at
    }
    return (next === 0 ? nothing : next) + loops
  }
}

/** Whether an outcome changes nothing in any state with these values in the slots `reads`. */
const isLoop = (outcome: Int32Array, reads: ReadonlyArray<number>, vector: Int32Array): boolean => {
  for (let i = 2; i < outcome.length; i += 4) {
    if (vector[outcome[i]!] !== outcome[i + 1] || !reads.includes(outcome[i]!)) return false
  }
  return true
}
