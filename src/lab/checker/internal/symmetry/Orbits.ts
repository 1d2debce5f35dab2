/**
 * Computes the fingerprint of a state's orbit, and the size of the orbit. The orbit of a state contains all states that
 * a permutation of interchangeable names produces from it.
 *
 * The names ("atoms") of each class are sorted by what the state says about each one with all other names blanked out.
 * If no part of the state relates one atom to another, this determines the orbit. This is the common case for models
 * with variables, and takes tens of nanoseconds per part. Otherwise each atom takes its position in the sorted order.
 * Atoms that the sorting does not distinguish are tried in every order, unless exchanging them does not change the
 * state. The smallest fingerprint then represents the orbit.
 *
 * Keys depend only on content, so all runs agree. The tests compare this with the smallest fingerprint of all
 * permutations (test/lab/checker/Symmetry.slow.test.ts).
 */
import { Refusal } from "../Refusal.js"
import type { Parts } from "../space/Space.js"
import { Lexicon } from "./NameIndex.js"

/** Maximum number of orders to try for one state. */
const maxOrders = 40_320

/** Atoms that the sorting does not distinguish. */
interface Tie {
  readonly atoms: ReadonlyArray<number>
  /** The positions that they share in the sorted order. */
  readonly positions: ReadonlyArray<number>
}

export class Orbits {
  /** The fingerprint of the last state's orbit. */
  low = 0
  high = 0
  private readonly lexicon: Lexicon
  private readonly count: number
  /** For each class, the index of its first atom, and the index after its last one. */
  private readonly ranges: ReadonlyArray<readonly [first: number, end: number]>
  // for the current state, by atom: the words about the atom alone, and its new name
  private readonly lows: Int32Array
  private readonly highs: Int32Array
  private readonly image: Int32Array
  private readonly identity: Int32Array
  private readonly sorted: Int32Array
  private parts = new Int32Array(64)
  private partCount = 0
  private isSimple = true

  constructor(private readonly space: Parts, classes: ReadonlyArray<ReadonlyArray<string>>) {
    this.lexicon = new Lexicon(space, classes)
    this.count = classes.flat().length
    let first = 0
    this.ranges = classes.map(({ length }) => [first, first += length] as const)
    this.lows = new Int32Array(this.count)
    this.highs = new Int32Array(this.count)
    this.identity = Int32Array.from({ length: this.count }, (_, atom) => atom)
    this.image = this.identity.slice()
    this.sorted = this.identity.slice()
  }

  /** Whether some state so far has a name of the class with this number. */
  isUsed(at: number): boolean {
    return this.lexicon.usedClasses.has(at)
  }

  /** Sets `low` and `high` to the fingerprint of the state's orbit. */
  canonical(vector: Int32Array, length: number): void {
    if (this.collect(vector, length)) this.sum()
    else this.smallest(this.ties().filter((tie) => !this.areInterchangeable(tie)))
  }

  /** Returns the number of states in the orbit of a state. */
  sizeOf(vector: Int32Array, length: number): number {
    const isSimple = this.collect(vector, length)
    const ties = this.ties()
    const open = isSimple ? [] : ties.filter((tie) => !this.areInterchangeable(tie))
    let size = 1
    for (const [first, end] of this.ranges) size *= factorial(end - first)
    for (const tie of ties) if (!open.includes(tie)) size /= factorial(tie.atoms.length)
    return size / (open.length === 0 ? 1 : this.smallest(open))
  }

  /**
   * Collects the parts of the state and what they say about each atom. Returns true if no part relates atoms to each
   * other.
   */
  private collect(vector: Int32Array, length: number): boolean {
    this.partCount = 0
    this.isSimple = true
    this.lows.fill(0)
    this.highs.fill(0)
    this.space.eachPart(vector, length, this.note)
    return this.isSimple
  }

  private readonly note = (position: number, component: number): void => {
    const part = this.lexicon.part(position, component)
    if (this.partCount === this.parts.length) {
      const longer = new Int32Array(this.partCount * 2)
      longer.set(this.parts)
      this.parts = longer
    }
    this.parts[this.partCount++] = part
    const { alone, atoms, isSimple } = this.lexicon.known[part]!
    if (!isSimple) this.isSimple = false
    for (let i = 0; i < atoms.length; i++) {
      const atom = atoms[i]!
      this.lows[atom] = (this.lows[atom]! + alone[2 * i]!) | 0
      this.highs[atom] = (this.highs[atom]! + alone[2 * i + 1]!) | 0
    }
  }

  /** Adds up what the parts say without names, and about each atom. */
  private sum(): void {
    const { highs, lexicon: { known }, lows, parts } = this
    let low = 0
    let high = 0
    for (let i = 0; i < this.partCount; i++) {
      const { blankHigh, blankLow } = known[parts[i]!]!
      low = (low + blankLow) | 0
      high = (high + blankHigh) | 0
    }
    for (let c = 0; c < this.ranges.length; c++) {
      const [first, end] = this.ranges[c]!
      for (let atom = first; atom < end; atom++) {
        if (lows[atom] === 0 && highs[atom] === 0) continue
        low = (low + mix(lows[atom]! ^ mix(highs[atom]! + c))) | 0
        high = (high + mix(highs[atom]! ^ mix(Math.imul(lows[atom]!, 3) - c))) | 0
      }
    }
    this.low = low
    this.high = high
  }

  /**
   * Sorts the atoms of each class, and returns those that compare equal. Afterwards `image` maps each atom to its
   * position.
   */
  private ties(): ReadonlyArray<Tie> {
    const { highs, image, lows, sorted } = this
    const ties: Array<Tie> = []
    for (let c = 0; c < this.ranges.length; c++) {
      const [first, end] = this.ranges[c]!
      for (let at = first; at < end; at++) {
        let to = at
        for (; to > first && compare(lows, highs, sorted[to - 1]!, at) > 0; to--) sorted[to] = sorted[to - 1]!
        sorted[to] = at
      }
      let start = first
      for (let at = first; at < end; at++) {
        const atom = sorted[at]!
        image[atom] = at
        if (at + 1 < end && compare(lows, highs, atom, sorted[at + 1]!) === 0) continue
        if (at > start) {
          const positions = Array.from({ length: at + 1 - start }, (_, i) => start + i)
          ties.push({ atoms: positions.map((position) => sorted[position]!), positions })
        }
        start = at + 1
      }
    }
    return ties
  }

  /** Whether exchanging any two of the atoms leaves the state unchanged. */
  private areInterchangeable({ atoms }: Tie): boolean {
    const { identity } = this
    this.measure(identity)
    const { high, low } = this
    return atoms.every((atom, i) => {
      const before = atoms[i - 1]
      if (before === undefined) return true
      identity[before] = atom
      identity[atom] = before
      this.measure(identity)
      identity[before] = before
      identity[atom] = atom
      return this.low === low && this.high === high
    })
  }

  /** Sets the smallest fingerprint over all orders of these ties. Returns how many orders have it. */
  private smallest(open: ReadonlyArray<Tie>): number {
    const { image } = this
    this.measure(image)
    if (open.length === 0) return 1
    const orders = open.reduce((product, { atoms }) => product * factorial(atoms.length), 1)
    if (orders > maxOrders) {
      throw new Refusal(
        "limit",
        "symmetry",
        `a state needs ${orders} orders of names to be tried, more than ${maxOrders}`
      )
    }
    let { high, low } = this
    let found = 0
    const tryAll = (tie: number): void => {
      if (tie === open.length) {
        this.measure(image)
        if (this.high === high && this.low === low) found++
        else if (this.high < high || (this.high === high && this.low < low)) {
          low = this.low
          high = this.high
          found = 1
        }
        return
      }
      const { atoms, positions } = open[tie]!
      for (const order of ordersOf(positions.length)) {
        for (let i = 0; i < atoms.length; i++) image[atoms[i]!] = positions[order[i]!]!
        tryAll(tie + 1)
      }
    }
    tryAll(0)
    this.low = low
    this.high = high
    return found
  }

  /** Calculates the fingerprint of the state with each atom replaced. */
  private measure(image: Int32Array): void {
    const { lexicon, parts } = this
    let low = 0
    let high = 0
    for (let i = 0; i < this.partCount; i++) {
      const key = lexicon.imageOf(parts[i]!, image)
      low = (low + lexicon.lows[key]!) | 0
      high = (high + lexicon.highs[key]!) | 0
    }
    this.low = low
    this.high = high
  }
}

/** Mixes bits: every input bit affects every output bit. */
const mix = (x: number): number => {
  let h = x
  h = Math.imul(h ^ (h >>> 16), 0x85ebca6b)
  h = Math.imul(h ^ (h >>> 13), 0xc2b2ae35)
  return h ^ (h >>> 16)
}

const compare = (lows: Int32Array, highs: Int32Array, a: number, b: number): number =>
  highs[a]! - highs[b]! || lows[a]! - lows[b]!

const factorial = (n: number): number => n <= 1 ? 1 : n * factorial(n - 1)

const arrangements = (items: ReadonlyArray<number>): ReadonlyArray<ReadonlyArray<number>> =>
  items.length <= 1
    ? [items]
    : items.flatMap((item, i) => arrangements(items.toSpliced(i, 1)).map((rest) => [item, ...rest]))

const orders: Array<ReadonlyArray<ReadonlyArray<number>> | undefined> = []

/** Returns all orders of `length` items. Calculated once for each length. */
const ordersOf = (length: number): ReadonlyArray<ReadonlyArray<number>> =>
  orders[length] ??= arrangements(Array.from({ length }, (_, i) => i))
