/**
 * A space that visits one state for each orbit of interchangeable names. The first state that is found represents its
 * orbit, so traces are runs of the model and need no renaming. Only the fingerprint is that of the orbit.
 */
import { Entry } from "../search/Frontier.js"
import type { Occurrences, Parts, Sink, Space, Store } from "../space/Space.js"
import { maxParts } from "../space/Space.js"
import { Orbits } from "./Orbits.js"

/** Number of states whose orbits are cached. Most edges lead to a state that was reached shortly before. */
const remembered = 1 << 16

export class SymmetricSpace implements Space, Sink {
  vector = new Int32Array(maxParts)
  /** The sum of the sizes of all expanded orbits, which is the number of states of the original model. */
  covered = 0
  readonly isInside: Space["isInside"]
  private readonly orbits: Orbits
  private sink!: Sink
  /** The sink of the search. Other sinks repeat one of its paths. */
  private owner: Sink | undefined = undefined
  /** The state that is being expanded, with its own fingerprint. */
  private readonly from = new Entry()
  private lastCovered = -1
  /** Entries of four words: the fingerprint of a state, and that of its orbit. */
  private readonly memory = new Int32Array(4 * remembered)
  // the current edge
  private low = 0
  private high = 0
  private event = 0
  private label = 0
  private isChange = true
  private isOffered = false

  constructor(
    private readonly space: Space,
    /** Describes the parts of the original space's states. */
    private readonly parts: Parts,
    private readonly classes: ReadonlyArray<ReadonlyArray<string>>,
    /** Receives the expanded states, and throws if the model is not symmetric. */
    private readonly guard: (state: () => unknown) => void
  ) {
    this.orbits = new Orbits(parts, classes)
    this.isInside = space.isInside
  }

  /** Returns whether the names of each class have occurred. Those that never do are probably mistyped. */
  occurrences(): Occurrences {
    return new Map(
      this.classes.map((atoms, at) => [`${atoms.join("/")} of the symmetry in a state`, this.orbits.isUsed(at)])
    )
  }

  /** Continues a search that has expanded orbits with this number of states. */
  resume(owner: Sink, covered: number): void {
    this.owner = owner
    this.covered = covered
  }

  begin(sink: Sink): void {
    this.owner ??= sink
    this.sink = sink
    this.from.length = -1
    this.space.begin(this)
  }

  expand(state: Entry, sink: Sink): void {
    const { from, parts, space } = this
    const { length, vector } = state
    if (sink === this.owner && state.number !== this.lastCovered) {
      this.guard(() => space.decode(vector, length))
      this.covered += this.orbits.sizeOf(vector, length)
      this.lastCovered = state.number
    }
    const { high, low } = parts.fingerprintOf(vector, length)
    from.number = state.number
    from.low = low
    from.high = high
    from.length = length
    from.vector = vector
    this.sink = sink
    space.expand(from, this)
  }

  faultEdges(): number {
    return this.space.faultEdges?.() ?? 0
  }

  // the original space uses fingerprints of states, which differ within an orbit

  edge(low: number, high: number, event: number, label = 0): boolean {
    const { from, memory } = this
    this.low = low
    this.high = high
    this.event = event
    this.label = label
    this.isChange = from.length < 0 || low !== from.low || high !== from.high
    const at = cellOf(low, high)
    this.isOffered = memory[at] === low && memory[at + 1] === high && (low !== 0 || high !== 0)
    return !this.isOffered || this.offer(memory[at + 2]!, memory[at + 3]!)
  }

  commit(length: number): void {
    const { orbits, sink, vector } = this
    if (!this.isOffered) {
      orbits.canonical(vector, length)
      this.remember()
      if (!this.offer(orbits.low, orbits.high)) return
    }
    for (let i = 0; i < length; i++) sink.vector[i] = vector[i]!
    sink.commit(length)
  }

  private offer(low: number, high: number): boolean {
    return this.sink.edge(low, high, this.event, this.label, this.isChange)
  }

  private remember(): void {
    const { high, low, memory, orbits } = this
    const at = cellOf(low, high)
    memory[at] = low
    memory[at + 1] = high
    memory[at + 2] = orbits.low
    memory[at + 3] = orbits.high
  }

  beyond(label: number): void {
    this.sink.beyond?.(label)
  }

  decode(vector: Int32Array, length: number): unknown {
    return this.space.decode(vector, length)
  }

  eventName(state: Entry, event: number): string {
    return this.space.eventName(state, event)
  }

  beginLabels(): void {
    this.space.beginLabels?.()
  }

  labelName(label: number): string {
    return this.space.labelName?.(label) ?? ""
  }

  kindOf(label: number): string {
    return this.space.kindOf?.(label) ?? ""
  }

  stores(): ReadonlyArray<Store> {
    return this.space.stores?.() ?? []
  }

  kinds(): Iterable<string> {
    return this.space.kinds?.() ?? []
  }
}

const cellOf = (low: number, high: number): number => 4 * ((low ^ (high >>> 9)) & (remembered - 1))
