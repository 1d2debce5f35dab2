/** An index of a type at runtime. Each actor has at most one entry in it: the prefix of the index, and a sort key. */
import * as Option from "effect/Option"
import type { Index as Declared } from "../collections/types.js"
import { hashed, part } from "../rows/rowKeys.js"
import { sortKeyOf } from "../rows/sortKeys.js"

const tokens = /"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'|`(?:\\.|[^`\\])*`|\.?[\w$]+|\S/g

/** Returns the source of a function without what a compiler usually changes: spaces, quotes and the name of the parameter. */
const sourceOf = (f: unknown): string => {
  const [, parameter, body = String(f)] = /^\(?\s*([\w$]+)\s*\)?\s*=>(.*)$/s.exec(String(f)) ?? []
  return Array.from(
    body.match(tokens) ?? [],
    (token) => token === parameter ? "#" : token.replace(/^'(.*)'$/, "\"$1\"")
  )
    .join(" ")
}

export class Index {
  readonly prefix: string
  /** It changes when the entries may. */
  readonly fingerprint: string
  private readonly compute: (state: unknown) => unknown

  constructor(
    type: { readonly name: string; readonly version: number },
    readonly name: string,
    declared: Declared<unknown>
  ) {
    const isPlain = typeof declared === "function"
    this.compute = isPlain ? declared : declared.value
    this.prefix = `%i/${hashed(`${part(type.name)}/${name}`).slice(0, 8)}/`
    this.fingerprint = hashed(
      JSON.stringify([type.name, type.version, name, isPlain ? sourceOf(declared) : declared.version])
    )
  }

  /** Returns undefined if the index leaves the actor out. Throws if the function does, or returns no key. */
  entryOf(state: unknown): string | undefined {
    let result: unknown
    try {
      result = this.compute(state)
    } catch (error) {
      throw new Error(`the function of the index ${this.name} has thrown`, { cause: error })
    }
    const value = Option.isOption(result) ? Option.getOrUndefined(result) : result
    return value === undefined || value === null
      ? undefined
      : this.prefix + sortKeyOf(value, `the value of the index ${this.name}`)
  }
}
