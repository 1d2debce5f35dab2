/**
 * What symmetry reduction knows about each part of a state: the names in it, what it says about each name, and its form
 * after a renaming. Each part is analysed once, and each renamed form is written once. After that, only integers are
 * used.
 */
import { Digest } from "../../../../core/Canonical.js"
import { Refusal } from "../Refusal.js"
import type { Parts, Say } from "../space/Space.js"

/** What is known about one component in one place. */
interface Known {
  /** The numbers of the names ("atoms") in the component or its place, in ascending order. */
  readonly atoms: Int32Array
  /**
   * For each atom, two words that identify what the part says about it when all other atoms are blanked out, minus the
   * value for an atom that does not occur.
   */
  readonly alone: Int32Array
  /** The key of the part with all atoms blanked out. */
  readonly blankLow: number
  readonly blankHigh: number
  /** True if the part relates no atom to another. It is then determined by what it says about each atom alone. */
  readonly isSimple: boolean
  /**
   * The number of the key of each renamed form, plus 1. The index combines the new names of all atoms into one number.
   */
  readonly images: Int32Array | Map<number | string, number>
  readonly text: (say: Say) => string
}

/** Up to this number of renamed forms, they are stored in an array. Larger sets use a Map. */
const maxRow = 256

export class Lexicon {
  readonly known: Array<Known> = []
  /** The words of each key's digest. */
  readonly lows: Array<number> = []
  readonly highs: Array<number> = []
  /** The numbers of the classes of which some part has a name. */
  readonly usedClasses = new Set<number>()
  private readonly numbers: ReadonlyMap<string, number>
  private readonly firstOf: ReadonlyArray<number>
  private readonly sizeOf: ReadonlyArray<number>
  private readonly classOf: ReadonlyArray<number>
  /** By place and component: the number of the part plus 1. */
  private readonly parts: Array<Array<number>> = []
  private readonly quoted = new Map<string, string>()

  constructor(private readonly space: Parts, classes: ReadonlyArray<ReadonlyArray<string>>) {
    const atoms = classes.flat()
    this.numbers = new Map(atoms.map((atom, number) => [atom, number]))
    if (this.numbers.size < atoms.length) {
      throw new Refusal("invalid", "symmetry", "a name appears twice in the classes of symmetry")
    }
    let first = 0
    this.firstOf = classes.flatMap(({ length }) => {
      first += length
      return Array.from({ length }, () => first - length)
    })
    this.sizeOf = classes.flatMap(({ length }) => Array.from({ length }, () => length))
    this.classOf = classes.flatMap(({ length }, at) => Array.from({ length }, () => at))
  }

  /** Returns the number of a part. */
  part(position: number, component: number): number {
    const row = this.parts[position] ??= []
    const known = row[component]
    if (known !== undefined) return known - 1
    row[component] = this.known.push(this.learn(position, component))
    return this.known.length - 1
  }

  /** Returns the key of a part in which each atom is replaced. */
  imageOf(part: number, image: Int32Array): number {
    const { atoms, images, text } = this.known[part]!
    let at = 0
    for (let i = 0; i < atoms.length; i++) {
      const atom = atoms[i]!
      at = at * this.sizeOf[atom]! + image[atom]! - this.firstOf[atom]!
    }
    if (!(images instanceof Map)) {
      const known = images[at]!
      return known > 0 ? known - 1 : (images[at] = this.write(text, image)) - 1
    }
    const name = Number.isSafeInteger(at) ? at : atoms.map((atom) => image[atom]!).join()
    const known = images.get(name)
    if (known !== undefined) return known - 1
    const key = this.write(text, image)
    images.set(name, key)
    return key - 1
  }

  /** Creates a key and returns its number plus 1. */
  private write(text: Known["text"], image: Int32Array): number {
    const { high, low } = keyOf(text(this.saying((atom) => `${image[atom]!}`)))
    this.highs.push(high)
    return this.lows.push(low)
  }

  private learn(position: number, component: number): Known {
    const text = this.space.textOf(position, component)
    const occurring = new Set<number>()
    const plain = text(this.saying((atom) => {
      occurring.add(atom)
      this.usedClasses.add(this.classOf[atom]!)
      return `${atom}`
    }))
    const atoms = Int32Array.from(occurring).toSorted()
    const rubbed = (atom: number): string => `class ${this.classOf[atom]!}`
    const blank = atoms.length === 0 ? keyOf(plain) : keyOf(text(this.saying(rubbed)))
    const aloneOf = (own: number) => keyOf(text(this.saying((atom) => atom === own ? "it" : rubbed(atom))))
    const isSame = (replaced: ReadonlyMap<number, number>): boolean =>
      text(this.saying((atom) => `${replaced.get(atom) ?? atom}`)) === plain
    // atoms that can be exchanged without a change get the same words, so a set of names is analysed only once
    const alike = this.isOneClass(atoms) && areAlike(atoms, isSame)
    const alone = Array.from(atoms, (atom, i) => alike && i > 0 ? undefined : aloneOf(atom))
    const keys = alone.map((key) => key ?? alone[0]!)
    const images = [...atoms].reduce((product, atom) => product * this.sizeOf[atom]!, 1)
    return {
      atoms,
      alone: Int32Array.from(keys.flatMap(({ high, low }) => [low - blank.low, high - blank.high])),
      blankLow: blank.low,
      blankHigh: blank.high,
      isSimple: atoms.length < 2 ||
        (this.isAlwaysThere(position) && (alike || this.isUnary(atoms, keys, isSame))),
      images: images > maxRow ? new Map() : new Int32Array(images),
      text
    }
  }

  private isOneClass(atoms: Int32Array): boolean {
    return atoms.every((atom) => this.classOf[atom] === this.classOf[atoms[0]!])
  }

  /**
   * Whether every renamed form of a state has this place, with exactly one part. Otherwise equal words of two atoms may
   * come from different parts.
   */
  private isAlwaysThere(position: number): boolean {
    return !this.space.isCrowded(position) && !this.space.namesOf(position).some((name) => this.numbers.has(name))
  }

  /** Whether atoms with equal words can be exchanged. */
  private isUnary(
    atoms: Int32Array,
    keys: ReadonlyArray<Key>,
    isSame: (replaced: ReadonlyMap<number, number>) => boolean
  ): boolean {
    return [...atoms].every((atom, i) => {
      const next = [...atoms].findIndex((other, j) =>
        j > i && this.classOf[other] === this.classOf[atom] && keys[j]!.low === keys[i]!.low &&
        keys[j]!.high === keys[i]!.high
      )
      return next < 0 || isSame(new Map([[atom, atoms[next]!], [atoms[next]!, atom]]))
    })
  }

  /** Writes atoms with `name`, and quotes all other texts. */
  private saying(name: (atom: number) => string): Say {
    return (text) => {
      const number = this.numbers.get(text)
      if (number !== undefined) return `@${name(number)}`
      let quoted = this.quoted.get(text)
      if (quoted === undefined) this.quoted.set(text, quoted = JSON.stringify(text))
      return quoted
    }
  }
}

/** A 64-bit key. */
interface Key {
  readonly low: number
  readonly high: number
}

const keyOf = (text: string): Key => {
  const words = new Digest().string(text).toString()
  return { low: Number.parseInt(words.slice(0, 8), 16) | 0, high: Number.parseInt(words.slice(8), 16) | 0 }
}

/**
 * Whether every permutation leaves the part unchanged. One exchange of neighbours and one rotation generate all
 * permutations.
 */
const areAlike = (atoms: Int32Array, isSame: (replaced: ReadonlyMap<number, number>) => boolean): boolean =>
  atoms.length > 1 &&
  isSame(new Map([[atoms[0]!, atoms[1]!], [atoms[1]!, atoms[0]!]])) &&
  (atoms.length < 3 || isSame(new Map(Array.from(atoms, (atom, i) => [atom, atoms[(i + 1) % atoms.length]!]))))
