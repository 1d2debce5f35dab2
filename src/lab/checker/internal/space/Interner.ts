/**
 * Stores components of states once and numbers them. Components with equal canonical encodings have the same number. A
 * component is encoded only when it first appears, and after that the checker works with integers.
 *
 * The 64-bit key of a component depends only on its content and its slot, not on its number. So all runs, workers and
 * machines use the same keys.
 */
import { deepFreeze, Digest } from "../../../../core/Canonical.js"
import { Refusal } from "../Refusal.js"
import { Audit } from "./Audit.js"

/** Mixes bits: every input bit affects every output bit. */
const mix = (x: number): number => {
  let h = x
  h = Math.imul(h ^ (h >>> 16), 0x85ebca6b)
  h = Math.imul(h ^ (h >>> 13), 0xc2b2ae35)
  return h ^ (h >>> 16)
}

/** After this number of variants, each component keeps only one more. */
const mostVariants = 1 << 15

/** A value with the text of a component, and another form (see `Encoder`). */
interface Variant<A> {
  readonly form: number
  readonly value: A
}

export class Interner<A> {
  readonly values: Array<A> = []
  /** The two words of each component's digest. */
  readonly low: Array<number> = []
  readonly high: Array<number> = []
  private readonly numbers = new Map<string, number>()

  readonly forms: Array<number> = []
  readonly variants = new Map<number, Array<Variant<A>>>()
  /** During an audit: the form that a function sees of a component, and the value that it replaces. */
  private readonly shown = new Map<number, Variant<A>>()

  /**
   * With `isFrozen`, values are frozen, so that a function that changes one throws. With `isFrame`, they are records
   * of the checker. Without an audit, they contain no values of the model that are not stored elsewhere.
   */
  constructor(
    private readonly isFrozen = false,
    private readonly audit = new Audit(),
    private readonly isFrame = false
  ) {
    audit.stores.push(this)
  }

  get size(): number {
    return this.values.length
  }

  intern(value: A): number {
    const { encoder } = this.audit
    const text = encoder.text(value, this.isFrame)
    const { form } = encoder
    const known = this.numbers.get(text)
    if (known !== undefined) {
      if (this.shown.size > 0 && (this.shown.get(known)?.form ?? form) !== form) this.audit.isReordered = true
      if (form !== this.forms[known]) this.vary(known, { form, value })
      return known
    }
    this.forms.push(form)
    const number = this.values.length
    const words = new Digest().string(text).lanes()
    this.values.push(this.isFrozen ? deepFreeze(value) : value)
    this.low.push(words[0])
    this.high.push(words[1])
    this.numbers.set(text, number)
    return number
  }

  private vary(component: number, variant: Variant<A>): void {
    const variants = this.variants.get(component) ?? []
    if (variants.some(({ form }) => form === variant.form)) return
    this.variants.set(component, variants)
    if (variants.length >= (this.audit.variants < mostVariants ? 720 : 1)) {
      this.audit.isSampled = true
      variants.pop()
    } else this.audit.variants++
    variants.push(variant)
  }

  formsOf(component: number): number {
    return 1 + (this.variants.get(component)?.length ?? 0)
  }

  /** Replaces a value by one of its forms, until `restore`. 0 is its own. */
  show(component: number, index: number): void {
    const own = this.shown.has(component) ? this.shown.get(component)!.value : this.values[component] as A
    const { form, value } = this.variants.get(component)?.[index - 1] ?? { form: this.forms[component]!, value: own }
    this.shown.set(component, { form, value: own })
    this.values[component] = value
  }

  restore(): void {
    for (const [component, { value }] of this.shown) this.values[component] = value
    this.shown.clear()
  }

  /** Whether a value has changed since it was stored. */
  isChanged(): boolean {
    const { encoder } = this.audit
    for (const [text, number] of this.numbers) {
      if (encoder.text(this.values[number], this.isFrame) !== text || encoder.form !== this.forms[number]) return true
    }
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
