/**
 * All logs that any node ever had, as one tree. A place in the tree is an entry with all entries before it. Two logs
 * are equal up to an index exactly if they have the same place there, so the comparison is one operation. By Log
 * Matching, (index, term) identifies one place.
 *
 * @since 0.1.0
 */
import type { AnyLog } from "./Members.js"
import { sameEntry } from "./Members.js"
import type { Entry } from "./Types.js"

/** An unknown place: it is below a snapshot, and none of its entries were seen. */
const unknown = -1

/**
 * @since 0.1.0
 * @category models
 */
export class EntryTree {
  // place 0 is the empty log
  private readonly parents: Array<number> = [0]
  private readonly entries: Array<Entry<unknown> | undefined> = [undefined]
  private readonly firstChild: Array<number> = [0]
  private readonly nextSibling: Array<number> = [0]
  /**
   * For each index, the latest place, and for each place, the previous one at the same index. Few logs differ at an
   * index, and a map by name would need boxed doubles as keys.
   */
  private readonly newest: Array<number> = [0]
  private readonly older: Array<number> = [0]
  /** The first violation of Log Matching. */
  conflict: string | undefined

  /** The place of the log at `parent`, extended by an entry at `index`. */
  extend(parent: number, index: number, entry: Entry<unknown>): number {
    for (let child = this.firstChild[parent]!; child !== 0; child = this.nextSibling[child]!) {
      if (sameEntry(this.entries[child]!, entry)) return child
    }
    const place = this.parents.length
    this.parents.push(parent)
    this.entries.push(entry)
    this.firstChild.push(0)
    this.nextSibling.push(this.firstChild[parent]!)
    this.firstChild[parent] = place
    if (this.locate(index, entry.term) !== undefined) {
      this.conflict ??= `two logs hold an entry of term ${entry.term} at ${index}, but differ there or before`
    }
    while (this.newest.length <= index) this.newest.push(0)
    this.older.push(this.newest[index]!)
    this.newest[index] = place
    return place
  }

  /** The place of (index, term), if any node ever had that entry. */
  locate(index: number, term: number): number | undefined {
    if (index === 0) return 0
    for (let place = this.newest[index] ?? 0; place !== 0; place = this.older[place]!) {
      if (this.entries[place]!.term === term) return place
    }
    return undefined
  }

  /** The last entry of a place. `undefined` for the empty log and for an unknown place. */
  entry(place: number): Entry<unknown> | undefined {
    return place === unknown ? undefined : this.entries[place]
  }

  parent(place: number): number {
    return this.parents[place]!
  }
}

/**
 * One log as a path through the tree. It follows the log from version to version.
 *
 * @since 0.1.0
 * @category models
 */
export class Path {
  /** The place at each index. Values beyond `last` are outdated. */
  private places: Array<number> = [0]
  last = 0
  lastTerm = 0

  constructor(private readonly tree: EntryTree, private log: AnyLog) {
    this.restart()
  }

  /** Copies another path. */
  become(other: Path): void {
    this.places = other.places.slice(0, other.last + 1)
    this.log = other.log
    this.last = other.last
    this.lastTerm = other.lastTerm
  }

  /** Moves to another version of its log. */
  follow(log: AnyLog): void {
    const old = this.log
    if (log === old) return
    this.log = log
    const isContinued = log.floor >= old.floor && log.floor <= old.last &&
      (this.tree.entry(this.places[log.floor]!)?.term ?? log.floorTerm) === log.floorTerm
    if (isContinued) this.walk(Math.max(log.floor, old.sharedUpTo(log)) + 1)
    else this.restart()
  }

  /** The place at an index up to `last`. */
  at(index: number): number {
    return this.places[index]!
  }

  /** Whether the log contains a place at an index. */
  isAt(index: number, place: number): boolean {
    return index <= this.last && (this.places[index] === place || this.places[index] === unknown)
  }

  /** Starts from the floor. Its place is known if any node ever had that entry. */
  private restart(): void {
    const { floor, floorTerm } = this.log
    let place = this.tree.locate(floor, floorTerm) ?? unknown
    for (let i = floor; i >= 0; i--) {
      if (place !== unknown && this.places[i] === place) break
      this.places[i] = place
      if (place !== unknown) place = this.tree.parent(place)
    }
    this.walk(floor + 1)
  }

  private walk(from: number): void {
    const { log, places: positions, tree } = this
    let place = positions[from - 1]!
    for (let i = from; i <= log.last; i++) {
      const entry = log.at(i)!
      place = place === unknown ? tree.locate(i, entry.term) ?? unknown : tree.extend(place, i, entry)
      positions[i] = place
    }
    this.last = log.last
    this.lastTerm = log.lastTerm
  }
}
