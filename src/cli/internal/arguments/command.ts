/** A command of `synod`: what it takes, and what it does. Options and arguments may be in any order. */
import type * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import type { Described, Given, Input, Problem, Values } from "./inputs.js"
import { all, boolean, flagOf, refuse, text } from "./inputs.js"
import { suggestion } from "./nearest.js"

export interface Command<E = unknown> {
  readonly name: string
  /** A sentence for the help. */
  readonly summary: string
  readonly described: ReadonlyArray<Described>
  /** Returns what the command does with its words, or why it refuses them. */
  readonly read: (given: Given) => Result.Result<Effect.Effect<void, E>, Problem>
}

export const make = <const R extends { readonly [field: string]: Input<unknown> }, E>(
  name: string,
  summary: string,
  inputs: R,
  run: (given: Values<R>) => Effect.Effect<void, E>
): Command<E> => {
  const input = all(inputs)
  return {
    name,
    summary,
    described: input.described,
    read: (given) =>
      Result.flatMap(input.read(given), (values) => {
        const [stray] = given.words
        return stray === undefined ? Result.succeed(run(values)) : refuse(`${name} takes no ${JSON.stringify(stray)}`)
      })
  }
}

/** The options of every command, besides --help. */
export const common: ReadonlyArray<Described> =
  all({ version: boolean("version"), logLevel: text("log-level") }).described

const switches: { readonly [word: string]: boolean | undefined } = {
  true: true,
  "1": true,
  y: true,
  yes: true,
  on: true,
  false: false,
  "0": false,
  n: false,
  no: false,
  off: false
}

/** Separates the options of a command from its arguments. Every word after `--` is an argument. */
export const sorted = (
  name: string,
  described: ReadonlyArray<Described>,
  words: ReadonlyArray<string>
): Result.Result<Given, Problem> => {
  const known = new Map(
    [...common, ...described].flatMap((input) => input.kind === "option" ? [[flagOf(input.name), input]] : [])
  )
  const options = new Map<string, Array<string>>()
  const end = words.includes("--") ? words.indexOf("--") : words.length
  const rest: Array<string> = []
  for (let at = 0; at < end; at++) {
    const word = words[at]!
    if (!/^-./.test(word)) {
      rest.push(word)
      continue
    }
    const [, flag = word, written] = /^(--[^=]+)=([^]*)$/.exec(word) ?? []
    const option = known.get(flag.toLowerCase())
    if (option === undefined) return refuse(`${name} has no option ${flag}${suggestion(flag, [...known.keys()])}`)
    let value = written
    if (option.value === undefined) {
      if (value === undefined && at + 1 < end && switches[words[at + 1]!] !== undefined) value = words[++at]
      const isOn = switches[value ?? "true"]
      if (isOn === undefined) return refuse(`${flag} takes true or false, got ${JSON.stringify(value)}`)
      value = String(isOn)
    } else if (value === undefined) {
      if (at + 1 === end) return refuse(`${flag} needs a value`)
      value = words[++at]!
    }
    options.set(option.name, [...options.get(option.name) ?? [], value])
  }
  return Result.succeed({ options, words: [...rest, ...words.slice(end + 1)] })
}
