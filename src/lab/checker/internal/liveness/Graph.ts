/**
 * The edges between states, stored only if the model has liveness properties. Each state has a row of edges in the
 * order in which the space reports them.
 */
import { Refusal } from "../Refusal.js"
import { Narrow, Wide } from "../tables/Columns.js"

/** Maximum number of edges in one search. */
const maxEdges = 2 ** 31 - 1

/** The target of a step that changes nothing. It is not followed, and is stored only for fairness. */
export const idle = -2

export class Graph {
  /** Number of edges so far. */
  size = 0
  /** By state: the index of its first edge plus 1, or 0 if its row is not complete. */
  private readonly rows = new Wide()
  private readonly lengths = new Narrow()
  /** By edge. */
  private readonly targets = new Wide()
  private readonly labels = new Narrow()
  private row = 0

  get bytes(): number {
    return this.rows.bytes + this.lengths.bytes + this.targets.bytes + this.labels.bytes
  }

  /** Begins a row. */
  open(): void {
    this.row = this.size
  }

  /** Adds an edge. The target is -1 if it is outside the model's boundary. */
  push(target: number, label: number): void {
    if (this.size === maxEdges) throw new Refusal("limit", "edges", `liveness keeps at most ${maxEdges} edges`)
    this.targets.set(this.size, target)
    this.labels.set(this.size++, label)
  }

  /** Ends the row and assigns it to a state. */
  close(state: number): void {
    this.rows.set(state, this.row + 1)
    this.lengths.set(state, this.size - this.row)
  }

  /** Makes room for this many states. States that were not expanded have no edges. */
  cover(states: number): void {
    if (states > 0) this.rows.reserve(states - 1)
  }

  isExpanded(state: number): boolean {
    return this.rows.get(state) !== 0
  }

  /** The edges of a state are those from `start` up to, but not including, `end`. */
  start(state: number): number {
    const row = this.rows.get(state)
    return row === 0 ? 0 : row - 1
  }

  end(state: number): number {
    const row = this.rows.get(state)
    return row === 0 ? 0 : row - 1 + this.lengths.get(state)
  }

  target(edge: number): number {
    return this.targets.get(edge)
  }

  label(edge: number): number {
    return this.labels.get(edge)
  }
}
