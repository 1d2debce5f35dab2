/**
 * Calls the functions of a model, and adds the name of the function to what it throws. It can also detect impure
 * functions: it computes some cached results again and compares them, and checks that a function does not change its
 * arguments.
 */
import { encode } from "../../../../core/Canonical.js"
import { Refusal } from "../Refusal.js"
import { guarded, Thrown } from "./ModelError.js"

export class Purity {
  /** Whether functions are checked. Their arguments are then frozen. */
  readonly isOn: boolean
  private left: number

  /** Checks one in `stride` cached results. Checks nothing if it is undefined. */
  constructor(private readonly stride?: number | undefined) {
    this.isOn = stride !== undefined
    this.left = stride ?? 0
    if (stride !== undefined && (!Number.isSafeInteger(stride) || stride < 1)) {
      throw new Refusal("limit", "purity", `purity must be a positive integer, but is ${stride}`)
    }
  }

  /** Whether the next cached result must be computed again. Call it only if `isOn`. */
  isDue(): boolean {
    if (--this.left > 0) return false
    this.left = this.stride ?? 0
    return true
  }

  /** Calls a function of the model. */
  call<A>(location: () => string, given: unknown, run: () => A): A {
    if (!this.isOn) return guarded(location, run)
    const before = encode(given)
    let result: A
    try {
      result = guarded(location, run)
    } catch (error) {
      if (error instanceof Thrown && isFrozen(error.cause)) throw changes(location(), error.cause)
      throw error
    }
    if (encode(given) !== before) throw changes(location(), undefined)
    return result
  }

  /** Throws a `Refusal` if a function returned different results for the same arguments. */
  compare(location: () => string, first: unknown, second: unknown): void {
    if (encode(plain(first)) === encode(plain(second))) return
    throw new Refusal("impure", location(), `${location()} returns different results for the same arguments`)
  }
}

const changes = (location: string, cause: unknown): Refusal =>
  new Refusal("impure", location, `${location} changes its arguments`, { cause })

/** Recognises the error that the JavaScript engine throws for a write to a frozen value. */
const isFrozen = (error: unknown): boolean =>
  error instanceof TypeError && /read only|read-only|not extensible|Cannot delete|not writable/.test(error.message)

/** Converts integer arrays to plain ones. */
const plain = (value: unknown): unknown =>
  value instanceof Int32Array ? [...value] : Array.isArray(value) ? value.map(plain) : value
