/** The set of visited states as `Kernel` calls it, with functions of WebAssembly if possible. */
import type { Global } from "../../../../core/internal/webAssembly.js"
import * as WebAssembly from "../../../../core/internal/webAssembly.js"
import { SharedTable } from "../parallel/SharedTable.js"
import type { States, Visited } from "./StateTable.js"
import { StateTable } from "./StateTable.js"
import { visitedModule } from "./VisitedModule.js"

/** The exports of visited.wat. */
interface Exports extends Readonly<Record<"end" | "factor" | "most" | "shift" | "size", Global>> {
  readonly add: (low: number, high: number) => number
  readonly move: (end: number) => void
  readonly peek: (low: number, high: number) => number
}

const none = new Int32Array(0)

/** `states` returns the set, which may be replaced by another one of the same class. */
export const visitedOf = (states: () => States): Visited => {
  const table = states()
  if (table instanceof SharedTable) return table.visited(() => states() === table) ?? inCode(states)
  return table instanceof StateTable && table.memory !== undefined ? new InTable(table) : inCode(states)
}

class InTable implements Visited {
  functions: Exports
  private memory: WebAssembly.Memory

  constructor(private readonly table: StateTable) {
    this.memory = table.memory!
    let aside: Array<number> = []
    const functions = { aside: (low: number, high: number) => void aside.push(low, high, 0) }
    this.functions = WebAssembly.run(visitedModule, this.memory, functions) as Exports // of visited.wat
    table.kernelMove = (cells, before) => {
      if (cells.buffer !== this.memory.buffer) return undefined
      aside = []
      this.open()
      this.functions.move(8 * before)
      return aside
    }
  }

  open(): void {
    const { functions, table } = this
    const { capacity, factor, most, shift } = table.layout
    functions.factor.value = factor
    functions.shift.value = shift
    functions.end.value = 8 * capacity
    functions.most.value = most
    functions.size.value = table.size
  }

  close(): void {
    this.table.count(this.functions.size.value)
  }

  isUsable(): boolean {
    return this.table.memory === this.memory // a table beyond 4 GiB has another memory
  }

  grow(): void {
    this.close()
    this.open()
  }
}

const inCode = (states: () => States): Visited => {
  let error: unknown
  const add = (low: number, high: number): number => {
    try {
      return states().add(low, high, none, 0) ? 1 : 0
    } catch (thrown) {
      error = thrown
      return 2
    }
  }
  return {
    functions: { add, peek: (low, high) => states().peek?.(low, high) ?? 0 },
    isUsable: () => true,
    open: () => {},
    close: () => {},
    grow: () => {
      throw error
    }
  }
}
