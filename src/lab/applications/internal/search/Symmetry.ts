/**
 * Lets one state stand for all that differ from it only by an exchange of names. That is sound if the rules treat the names
 * alike, so each result of a rule is compared with those for the exchanged states. A difference ends the use of symmetry.
 */
import { createHash } from "node:crypto"
import { Restart } from "../Application.js"
import type { Slot } from "../rules/cells.js"
import { renameUuids } from "../tasks/Sources.js"
import { ascending, type Change, type World, type Worlds } from "./Worlds.js"

const ordersOf = (names: ReadonlyArray<string>): ReadonlyArray<ReadonlyArray<string>> =>
  names.length < 2
    ? [names]
    : names.flatMap((name, i) => ordersOf(names.toSpliced(i, 1)).map((rest) => [name, ...rest]))

const renamed = (value: unknown, rename: (text: string) => string): unknown => {
  if (typeof value === "string") return rename(value)
  if (typeof value !== "object" || value === null) return value
  return Array.isArray(value)
    ? value.map((part) => renamed(part, rename))
    : Object.fromEntries(Object.entries(value).map(([key, part]) => [rename(key), renamed(part, rename)]))
}

/** Returns the two words of the fingerprint of a cell. */
const wordsOf = (cell: number): ReadonlyArray<number> => {
  const digest = createHash("sha256").update(String(cell)).digest()
  return [digest.readInt32LE(0), digest.readInt32LE(4)]
}

export const asymmetry = (what: string): Restart =>
  new Restart(
    { symmetry: [] },
    `symmetry was not used, because ${what} tells the names apart, or a name is a part of another word`
  )

class Exchange {
  private readonly images: Array<number> = []
  private readonly pattern: RegExp

  constructor(
    private readonly worlds: Worlds,
    private readonly from: ReadonlyArray<string>,
    private readonly to: ReadonlyArray<string>
  ) {
    this.pattern = new RegExp(from.join("|"), "g")
  }

  readonly text = (text: string): string => {
    const { from, pattern, to } = this
    const image = text.replace(pattern, (name) => to[from.indexOf(name)]!)
    if (image !== text && image.replace(pattern, (name) => from[to.indexOf(name)]!) !== text) throw asymmetry("a text")
    return renameUuids(this.worlds.runner.findings, image, this.text)
  }

  readonly cell = (cell: number): number => {
    const { images, worlds } = this
    while (images.length <= cell) images.push(-1)
    if (images[cell]! >= 0) return images[cell]!
    const { slot, value } = worlds.cells[cell]!
    return images[cell] = worlds.intern(this.text(slot) as Slot, renamed(value, this.text)) // a changed kind is an asymmetry
  }

  world(world: World): World {
    return world.map(this.cell).sort(ascending)
  }
}

const textOf = (changes: ReadonlyArray<Change>, image: (cells: World) => World): string =>
  changes.map(({ added, isCut, isOptional, removed }) => `${isCut} ${isOptional} ${image(removed)} ${image(added)}`)
    .sort().join(";")

export class Symmetry {
  /** All but the identity. */
  readonly exchanges: ReadonlyArray<Exchange>
  private readonly words: Array<Int32Array | undefined> = []
  private readonly sums: Int32Array

  constructor(worlds: Worlds, names: ReadonlyArray<string>) {
    this.exchanges = ordersOf(names).slice(1).map((order) => new Exchange(worlds, names, order))
    this.sums = new Int32Array(2 + 2 * this.exchanges.length)
    worlds.onComputed = (world, cell, { changes, read }) => {
      const isAlike = (exchange: Exchange): boolean => {
        try {
          const other = worlds.compute(exchange.world(world), exchange.cell(cell))
          return other.read.size === read.size &&
            [...read.keys()].every((slot) => other.read.has(exchange.text(slot) as Slot)) && // it is only compared
            textOf(other.changes, (cells) => cells) === textOf(changes, (cells) => exchange.world(cells))
        } catch (error) { // a name inside of another word has made a state that no rule can read
          if (error instanceof Restart) throw error
          return false
        }
      }
      if (!this.exchanges.every(isAlike) && !worlds.runner.isLate) throw asymmetry(`the ${worlds.cells[cell]!.slot}`)
    }
  }

  /** Throws unless each exchange of a first state is one too. */
  verify(first: ReadonlyArray<World>): void {
    const known = new Set(first.map(String))
    if (!this.exchanges.every((exchange) => first.every((world) => known.has(String(exchange.world(world)))))) {
      throw asymmetry("a client")
    }
  }

  /** Returns the two words of the fingerprint of some cells, and then those of each exchange. The next call overwrites them. */
  sumsOf(cells: World, count = this.sums.length): Int32Array {
    const { exchanges, sums, words } = this
    sums.fill(0)
    for (const cell of cells) {
      while (words.length <= cell) words.push(undefined)
      const own = words[cell] ??= Int32Array.from([cell, ...exchanges.map((one) => one.cell(cell))].flatMap(wordsOf))
      for (let at = 0; at < count; at++) sums[at]! += own[at]!
    }
    return sums
  }
}
