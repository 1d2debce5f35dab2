/**
 * Stores components of states once and numbers them. Components with equal canonical encodings have the same number. A
 * component is encoded only when it first appears, and after that the checker works with integers.
 *
 * The 64-bit key of a component depends only on its content and its slot, not on its number. So all runs, workers and
 * machines use the same keys.
 */
import { deepFreeze, Digest, encode } from "../../../../core/Canonical.js"
import { Refusal } from "../Refusal.js"

/** Mixes bits: every input bit affects every output bit. */
const mix = (x: number): number => {
  let h = x
  h = Math.imul(h ^ (h >>> 16), 0x85ebca6b)
  h = Math.imul(h ^ (h >>> 13), 0xc2b2ae35)
  return h ^ (h >>> 16)
}

export class Interner<A> {
  readonly values: Array<A> = []
  /** The two words of each component's digest. */
  readonly low: Array<number> = []
  readonly high: Array<number> = []
  private readonly numbers = new Map<string, number>()

  /** With `isFrozen`, values are frozen, so that a function that changes one throws. */
  constructor(private readonly isFrozen = false) {}

  get size(): number {
    return this.values.length
  }

  intern(value: A): number {
    const text = encode(value)
    const known = this.numbers.get(text)
    if (known !== undefined) return known
    const number = this.values.length
    const words = new Digest().string(text).lanes()
    this.values.push(this.isFrozen ? deepFreeze(value) : value)
    this.low.push(words[0])
    this.high.push(words[1])
    this.numbers.set(text, number)
    return number
  }

  /** Whether a value has changed since it was stored. */
  isChanged(): boolean {
    for (const [text, number] of this.numbers) if (encode(this.values[number]) !== text) return true
    return false
  }
}

/** Throws if a function of the model has changed a component in place. Cached results would then be wrong. */
export const assertUnchanged = (components: Interner<unknown>, what: () => string): void => {
  if (!components.isChanged()) return
  throw new Refusal(
    "impure",
    what(),
    `${what()} was changed in place by a function of the model, which must return new values instead. Set \`purity: 1\` to find the function`
  )
}

/** The keys of the components in one slot. A key is computed when the component first appears there. */
export class SlotKeys {
  private made = 0
  private lows = new Int32Array(64)
  private highs = new Int32Array(64)

  constructor(private readonly components: Interner<unknown>, private readonly slot: number) {}

  low(component: number): number {
    if (component >= this.made) this.make()
    return this.lows[component]!
  }

  high(component: number): number {
    if (component >= this.made) this.make()
    return this.highs[component]!
  }

  /** Computes the keys of all components that exist so far. */
  private make(): void {
    const { high, low, size } = this.components
    if (size > this.lows.length) {
      const length = Math.max(size, this.lows.length * 2)
      this.lows = lengthened(this.lows, length)
      this.highs = lengthened(this.highs, length)
    }
    const salt = Math.imul(this.slot + 1, 0x9e3779b1)
    for (; this.made < size; this.made++) {
      const a = low[this.made]!
      const b = high[this.made]!
      this.lows[this.made] = mix(a ^ salt) ^ mix(Math.imul(b, 3) + salt)
      this.highs[this.made] = mix(b ^ Math.imul(salt, 5)) ^ mix(Math.imul(a, 7) - salt)
    }
  }
}

const lengthened = (array: Int32Array<ArrayBuffer>, length: number): Int32Array<ArrayBuffer> => {
  const longer = new Int32Array(length)
  longer.set(array)
  return longer
}

/** A 64-bit sum of keys. A transition subtracts the old keys and adds the new ones. */
export class Fingerprint {
  low = 0
  high = 0

  set(of: { readonly low: number; readonly high: number }): void {
    this.low = of.low
    this.high = of.high
  }

  plus(keys: SlotKeys, component: number): void {
    this.low = (this.low + keys.low(component)) | 0
    this.high = (this.high + keys.high(component)) | 0
  }

  subtract(keys: SlotKeys, component: number): void {
    this.low = (this.low - keys.low(component)) | 0
    this.high = (this.high - keys.high(component)) | 0
  }

  /** Replaces a component. Negative numbers stand for no component. */
  replace(keys: SlotKeys, before: number, after: number): void {
    if (before === after) return
    if (before >= 0) this.subtract(keys, before)
    if (after >= 0) this.plus(keys, after)
  }
}
