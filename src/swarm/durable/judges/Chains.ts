/** The committed executions of each actor, as the last states of the actors name them. */
import { append, type Execution, type History } from "../History.js"
import { type Cell, describe, type Operation } from "../Script.js"

/** The short name of a law, and what contradicts it. */
export type Finding = readonly [property: string, detail: string]

export class Chains {
  readonly byCell = new Map<Cell, ReadonlyArray<Execution>>()
  private readonly ids = new Set<number>()
  private readonly byOperation = new Map<Operation, Array<Execution>>()

  /** The chain of the archive names the last execution of each incarnation that a deletion has ended. */
  constructor(readonly history: History, states: ReadonlyMap<Cell, number>, archive: Cell) {
    const deletions = this.incarnationOf(states.get(archive) ?? 0).map(({ cause }) => cause)
    for (const [cell, state] of states) {
      const ends = deletions.filter((id) => history.execution(id)?.operation.cell === cell)
      // an actor may have been deleted since its state was read
      const chain = [...new Set([...ends, state].flatMap((id) => this.incarnationOf(id)))]
      this.byCell.set(cell, chain)
      for (const execution of chain) {
        this.ids.add(execution.id)
        append(this.byOperation, execution.operation, execution)
      }
    }
  }

  private incarnationOf(last: number): ReadonlyArray<Execution> {
    const executions: Array<Execution> = []
    for (let one = this.history.execution(last); one !== undefined; one = this.history.execution(one.previous)) {
      executions.push(one)
    }
    return executions.toReversed()
  }

  has(id: number): boolean {
    return this.ids.has(id)
  }

  of(operation: Operation): ReadonlyArray<Execution> {
    return this.byOperation.get(operation) ?? []
  }

  /** Yields what was seen outside of an actor, and is not in its chain. */
  *lost(): Iterable<Finding> {
    for (const [id, witness] of this.history.exposed) {
      if (this.has(id)) continue
      const { operation } = this.history.execution(id)! // only executions are exposed
      yield ["what is seen is durable", `${witness} has seen execution ${id} of ${describe(operation)}, which is lost`]
    }
  }
}
