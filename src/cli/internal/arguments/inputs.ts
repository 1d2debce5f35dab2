/**
 * What a command takes from its words: options, such as `--seeds 1..9`, and arguments, which have no name.
 *
 * An input is data for the help and a function that reads it. Loading a library for this took most of the time of a
 * short command.
 */
import * as Option from "effect/Option"
import { type Pipeable, pipeArguments } from "effect/Pipeable"
import * as Result from "effect/Result"

/** An option or an argument, as the help shows it. */
export interface Described {
  readonly kind: "option" | "argument"
  /** The name of an option is without hyphens. */
  readonly name: string
  /** What stands for the value in the help. Undefined for an option without a value, and for an argument. */
  readonly value: string | undefined
  readonly text: string
  readonly isRepeated: boolean
}

/** Why an input cannot be read. */
export interface Problem {
  readonly _tag: "Missing" | "Invalid"
  readonly line: string
}

/** The words of a command, by the names of the options. */
export interface Given {
  readonly options: ReadonlyMap<string, ReadonlyArray<string>>
  /** The arguments that were not read yet. */
  readonly words: Array<string>
}

export interface Input<A> extends Pipeable {
  readonly described: ReadonlyArray<Described>
  readonly read: (given: Given) => Result.Result<A, Problem>
}

const make = <A>(described: Input<A>["described"], read: Input<A>["read"]): Input<A> => ({
  described,
  read,
  pipe() {
    return pipeArguments(this, arguments)
  }
})

/** Refuses a value with this line. */
export const refuse = (line: string): Result.Result<never, Problem> => Result.fail({ _tag: "Invalid", line })

const missing = (line: string): Result.Result<never, Problem> => Result.fail({ _tag: "Missing", line })

/** How people write an option. */
export const flagOf = (name: string): string => `${name.length === 1 ? "-" : "--"}${name}`

const optionOf = (name: string, value: string | undefined): Described => ({
  kind: "option",
  name,
  value,
  text: "",
  isRepeated: false
})

/** An option with a value. */
export const text = (name: string): Input<string> =>
  make([optionOf(name, "text")], ({ options }) => {
    const [value, ...others] = options.get(name) ?? []
    if (value === undefined) return missing(`${flagOf(name)} is missing`)
    return others.length === 0 ? Result.succeed(value) : refuse(`${flagOf(name)} is given ${others.length + 1} times`)
  })

/** An option without a value. `--json false` is the same as no option. */
export const boolean = (name: string): Input<boolean> =>
  make([optionOf(name, undefined)], ({ options }) => Result.succeed(options.get(name)?.at(-1) === "true"))

/** The next argument. */
export const argument = (name: string): Input<string> =>
  make([{ kind: "argument", name, value: undefined, text: "", isRepeated: false }], ({ words }) => {
    const word = words.shift()
    return word === undefined ? missing(`${name} is missing`) : Result.succeed(word)
  })

/** Takes nothing. */
export const none: Input<undefined> = make([], () => Result.succeed(undefined))

export const map = <A, B>(f: (value: A) => B) => (self: Input<A>): Input<B> =>
  make(self.described, (given) => Result.map(self.read(given), f))

/** Reads the value further, or refuses it. */
export const parse = <A, B>(f: (value: A) => Result.Result<B, Problem>) => (self: Input<A>): Input<B> =>
  make(self.described, (given) => Result.flatMap(self.read(given), f))

export const withDefault = <const B>(value: B) => <A>(self: Input<A>): Input<A | B> =>
  make(self.described, (given): Result.Result<A | B, Problem> => {
    const read = self.read(given)
    return Result.isFailure(read) && read.failure._tag === "Missing" ? Result.succeed(value) : read
  })

export const optional = <A>(self: Input<A>): Input<Option.Option<A>> =>
  self.pipe(map(Option.some<A>), withDefault(Option.none<A>()))

const describe = (change: Partial<Described>) => <A>(self: Input<A>): Input<A> =>
  make(self.described.map((described) => ({ ...described, ...change })), self.read)

export const withDescription = (text: string): <A>(self: Input<A>) => Input<A> => describe({ text })

/** Names what stands for the value in the help. */
export const withValue = (value: string): <A>(self: Input<A>) => Input<A> => describe({ value })

/** Reads an option each time that it is given, or all arguments that are left. */
export const repeated = <A>(self: Input<A>): Input<ReadonlyArray<A>> =>
  make(self.described.map((described) => ({ ...described, isRepeated: true })), ({ options, words }) => {
    const [{ kind, name } = { kind: "argument", name: "" }] = self.described
    const values = kind === "argument" ? words.splice(0) : options.get(name) ?? []
    return Result.all(
      values.map((value) => self.read({ options: new Map([[name, [value]]]), words: [value] }))
    )
  })

/** Refuses an empty list. */
export const atLeastOne = <A>(self: Input<ReadonlyArray<A>>): Input<ReadonlyArray<A>> =>
  self.pipe(
    parse((values) => values.length === 0 ? missing(`${self.described[0]!.name} is missing`) : Result.succeed(values))
  )

/** What is read from each input of a record. */
export type Values<R> = { readonly [K in keyof R]: R[K] extends Input<infer A> ? A : never }

/** Reads each input. The arguments are read in the order of their fields. */
export const all = <const R extends { readonly [field: string]: Input<unknown> }>(inputs: R): Input<Values<R>> =>
  make(
    Object.values(inputs).flatMap(({ described }) => described),
    (given) =>
      Result.map(
        Result.all(
          Object.entries(inputs).map(([field, input]) =>
            Result.map(input.read(given), (value) => [field, value] as const)
          )
        ),
        (fields) => Object.fromEntries(fields) as Values<R> // each field has the value of its input
      )
  )
