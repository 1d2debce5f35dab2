/**
 * The children of an actor, or the top-level actors of a system, in start order.
 *
 * They are a linked list. Only children with a name that the spawner chose are also in a map. A growing map leaves its
 * former table behind, which keeps the actors in it from being collected early. With all children in one map,
 * short-lived actors took twice the time (`synod bench actor --case creation`).
 */

const numbered = /-(\d+)$/

/** What the list needs of an actor. */
interface Child<C> {
  readonly name: string
  readonly definition: { readonly name?: string }
  readonly options: { readonly shutdownMillis: number }
  elder: C | undefined
  younger: C | undefined
}

/** The number of children with one behaviour above which they count as independent of each other. */
const crowd = 16

export class Children<C extends Child<C>> {
  size = 0
  /** Which children need not wait for each other when they stop. `crowds` are many children with one behaviour. */
  independent: "none" | "crowds" | "all" = "crowds"
  private first: C | undefined = undefined
  /** The child that was started last. It is stopped first. */
  youngest: C | undefined = undefined
  /** The longest `shutdown` of all children so far, in milliseconds. */
  shutdownMillis = 0
  /** The time that the stop of a pool gives its routees, in place of their `shutdown`. */
  withinMillis: number | undefined = undefined
  private readonly byName = new Map<string, C>()
  /**
   * Whether the map also contains the children with generated names. This is the case after the first lookup of such a
   * name.
   */
  private isComplete = false
  private counter = 0
  /** The last result of `freshName`. */
  private fresh = ""

  get(name: string): C | undefined {
    const cell = this.byName.get(name)
    if (cell !== undefined || this.isComplete || this.counter === 0) return cell
    if (!(Number(numbered.exec(name)?.[1]) <= this.counter)) return undefined
    this.isComplete = true
    for (const child of this.inStartOrder()) this.byName.set(child.name, child)
    return this.byName.get(name)
  }

  /** Returns a name that no child has. */
  freshName(base: string): string {
    do this.fresh = `${base}-${++this.counter}`
    while (this.byName.size > 0 && this.byName.has(this.fresh))
    return this.fresh
  }

  add(cell: C): void {
    this.size++
    this.shutdownMillis = Math.max(this.shutdownMillis, cell.options.shutdownMillis)
    cell.elder = this.youngest
    if (this.youngest === undefined) this.first = cell
    else this.youngest.younger = cell
    this.youngest = cell
    if (this.isComplete || cell.name !== this.fresh) this.byName.set(cell.name, cell)
  }

  remove(cell: C): void {
    const { elder, younger } = cell
    this.size--
    if (elder === undefined) this.first = younger
    else elder.younger = younger
    if (younger === undefined) this.youngest = elder
    else younger.elder = elder
    cell.elder = undefined
    cell.younger = undefined
    if (this.byName.size > 0) this.byName.delete(cell.name)
  }

  /** Returns a test for the present children that are `independent`. */
  independence(): (cell: C) => boolean {
    const { independent } = this
    if (independent !== "crowds" || this.size <= crowd) return () => independent === "all"
    const counts = new Map<string | undefined, number>()
    for (const { definition: { name } } of this.inStartOrder()) counts.set(name, (counts.get(name) ?? 0) + 1)
    return ({ definition: { name } }) => (counts.get(name) ?? 0) > crowd
  }

  inStartOrder(): Array<C> {
    const cells: Array<C> = []
    for (let cell = this.first; cell !== undefined; cell = cell.younger) cells.push(cell)
    return cells
  }

  inStopOrder(): Array<C> {
    return this.inStartOrder().toReversed()
  }
}
