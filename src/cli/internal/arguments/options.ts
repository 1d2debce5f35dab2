/** Options whose errors are one line with the name of the option and the given value. */
import * as Result from "effect/Result"
import type { Input } from "./inputs.js"
import { parse, refuse, text, withValue } from "./inputs.js"

/** An integer from `min` to `max`, inclusive. */
export const integer = (
  name: string,
  { max, min }: { readonly min: number; readonly max: number }
): Input<number> =>
  text(name).pipe(
    withValue("integer"),
    parse((text) => {
      const value = /^-?\d{1,16}$/.test(text) ? Number(text) : NaN
      return value >= min && value <= max
        ? Result.succeed(value)
        : refuse(`--${name} must be an integer from ${min} to ${max}, got ${JSON.stringify(text)}`)
    })
  )

/** A decimal number from `min` to `max`, inclusive. */
export const decimal = (
  name: string,
  { max, min }: { readonly min: number; readonly max: number }
): Input<number> =>
  text(name).pipe(
    withValue("number"),
    parse((text) => {
      const value = /^-?(\d+\.?\d*|\.\d+)(e[-+]?\d+)?$/i.test(text) ? Number(text) : NaN
      return value >= min && value <= max
        ? Result.succeed(value)
        : refuse(`--${name} must be a number from ${min} to ${max}, got ${JSON.stringify(text)}`)
    })
  )

/** One of several words. */
export const choice = <const A extends string>(name: string, choices: ReadonlyArray<A>): Input<A> =>
  text(name).pipe(
    withValue(choices.join("|")),
    parse((text) => {
      const found = choices.find((word) => word === text)
      return found === undefined
        ? refuse(`--${name} is one of ${choices.join(", ")}; got ${JSON.stringify(text)}`)
        : Result.succeed(found)
    })
  )

const units: { readonly [unit: string]: number | undefined } = { "": 0, k: 1, m: 2, g: 3, t: 4 }

/**
 * A size in bytes. 64000000, 512k, 64M, 1.5G and 1GiB use powers of 1024, and 64MB uses a power of 1000. A plain number
 * counts units of `unit` bytes, which defaults to 1.
 */
export const bytes = (
  name: string,
  { max, min, unit = 1 }: { readonly min: number; readonly max: number; readonly unit?: number }
): Input<number> =>
  text(name).pipe(
    withValue("size"),
    parse((text) => {
      const [, digits, prefix = "", suffix = ""] = /^(\d{1,16}(?:\.\d{1,9})?) ?([kmgt]?)(i?b)?$/i.exec(text) ?? []
      const base = suffix.toLowerCase() === "b" ? 1000 : 1024
      const scale = prefix === "" && suffix === "" ? unit : base ** (units[prefix.toLowerCase()] ?? 0)
      const value = Math.floor(Number(digits) * scale)
      return value >= min && value <= max
        ? Result.succeed(value)
        : refuse(`--${name} must be a size from ${min} to ${max} bytes, such as 64M or 1G, got ${JSON.stringify(text)}`)
    })
  )
