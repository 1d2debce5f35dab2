/**
 * Decodes and encodes values by the lowered tree. Effect's parser cannot do this, because the codec rewrites that
 * tree, and because the data types of Effect have their stored forms there.
 */
import * as Option from "effect/Option"
import * as Result from "effect/Result"
import * as Tree from "./SchemaTree.js"

export const refusal: Result.Result<never, undefined> = Result.fail(undefined)

export const decoderOf = (ast: Tree.Node): Tree.Parse => resultOf(decoding(ast))

export const encoderOf = (ast: Tree.Node): Tree.Parse => resultOf(encoding(ast))

export const guardOf = (ast: Tree.Node): (value: unknown) => boolean => {
  const parse = guarding(Tree.typeAST(ast))
  return (value) => parse(value) !== invalid
}

const invalid = Symbol("invalid")

/** Returns the value, or `invalid`. */
type Step = (input: unknown) => unknown

const resultOf = (step: Step): Tree.Parse => (input) => {
  try {
    const output = step(input)
    return output === invalid ? refusal : Result.succeed(output)
  } catch (error) {
    if (error instanceof NoEncoding) return Result.fail(error.message)
    throw error
  }
}

/** A transformation has failed with a text. No other member of a union is tried, and the text becomes the issue. */
class NoEncoding extends Error {}

const stepOf = (parse: Tree.Parse): Step => (input) => {
  const output = parse(input)
  if (Result.isSuccess(output)) return output.success
  if (typeof output.failure === "string") throw new NoEncoding(output.failure)
  return invalid
}

type Go = (ast: Tree.Node) => Step

const direction = (isDecoding: boolean): Go => {
  const known = new WeakMap<Tree.Node, Step>()
  const go: Go = (ast) => {
    const step = known.get(ast) ?? derive(ast, go, isDecoding)
    known.set(ast, step)
    return step
  }
  return go
}

const decoding = direction(true)
const encoding = direction(false)
/** Only a guard requires that a value has each required field as its own. */
const guarding = direction(true)

const when = (is: (input: unknown) => boolean): Step => (input) => is(input) ? input : invalid

const chain = (first: Step, second: Step): Step => (input) => {
  const output = first(input)
  return output === invalid ? invalid : second(output)
}

const derive = (ast: Tree.Node, go: Go, isDecoding: boolean): Step => {
  switch (ast._tag) {
    case "UnknownKeyword":
    case "AnyKeyword":
    case "VoidKeyword":
      return (input) => input
    case "NeverKeyword":
      return () => invalid
    case "ObjectKeyword":
      return when((input) => Object(input) === input)
    case "Literal":
      return when((input) => input === ast.literal)
    case "UniqueSymbol":
      return when((input) => input === ast.symbol)
    case "Enums":
      return when((input) => ast.enums.some(([, value]) => value === input))
    case "TemplateLiteral":
      return when(ast.is)
    case "Suspend": {
      let step: Step | undefined
      return (input) => (step ??= go(ast.f()))(input)
    }
    case "Refinement":
      return isDecoding
        ? chain(go(ast.from), when((input) => Option.isNone(ast.filter(input))))
        : chain(decoding(Tree.typeAST(ast)), go(unrefined(ast)))
    case "Declaration":
      return stepOf((isDecoding ? ast.decodeUnknown : ast.encodeUnknown)(...ast.typeParameters))
    case "Transformation": {
      const [first, last] = isDecoding ? [ast.from, ast.to] : [ast.to, ast.from]
      return chain(chain(go(first), transforming(ast, isDecoding)), go(last))
    }
    case "Union":
      return union(ast.types.map(go))
    case "TupleType":
      return tuple(ast, go)
    case "TypeLiteral":
      return struct(ast, go)
    default: {
      const type = ast._tag.replace("Keyword", "").toLowerCase()
      return (input) => typeof input === type ? input : invalid
    }
  }
}

const unrefined = (ast: Tree.Node): Tree.Node => ast._tag === "Refinement" ? unrefined(ast.from) : ast

const transforming = ({ transformation }: Tree.Transformation, isDecoding: boolean): Step => {
  if (Tree.isFinalTransformation(transformation)) return stepOf(transformation[isDecoding ? "decode" : "encode"])
  const moves = transformation.propertySignatureTransformations.map(({ decode, encode, from, to }) =>
    isDecoding ? [from, to, decode] as const : [to, from, encode] as const
  )
  return (input) => {
    const fields = input as Fields // the result of `struct`
    const output = { ...fields }
    for (const [from] of moves) delete output[from]
    for (const [from, to, move] of moves) {
      const value = move(Object.hasOwn(fields, from) ? Option.some(fields[from]) : Option.none())
      if (Option.isSome(value)) put(output, to, value.value)
    }
    return output
  }
}

const union = (members: ReadonlyArray<Step>): Step => (input) => {
  for (const member of members) {
    const output = member(input)
    if (output !== invalid) return output
  }
  return invalid
}

const tuple = (ast: Tree.TupleType, go: Go): Step => {
  const elements = ast.elements.map(({ type }) => go(type))
  const [repeated, ...trailing] = ast.rest.map(({ type }) => go(type))
  const least = ast.elements.filter(({ isOptional }) => !isOptional).length + trailing.length
  return (input) => {
    if (!Array.isArray(input) || input.length < least) return invalid
    const output: Array<unknown> = []
    for (let i = 0; i < input.length; i++) {
      const fromEnd = i - input.length + trailing.length
      const step = i < elements.length ? elements[i] : fromEnd >= 0 ? trailing[fromEnd] : repeated
      const one = step === undefined ? invalid : step(input[i])
      if (one === invalid) return invalid
      output.push(one)
    }
    return output
  }
}

type Fields = Record<PropertyKey, unknown>

const put = (fields: Fields, name: PropertyKey, value: unknown): void => {
  if (name !== "__proto__") fields[name] = value
  else Object.defineProperty(fields, name, { value, enumerable: true, configurable: true, writable: true })
}

const struct = ({ indexSignatures, propertySignatures }: Tree.TypeLiteral, go: Go): Step => {
  if (propertySignatures.length + indexSignatures.length === 0) {
    return when((input) => input !== null && input !== undefined)
  }
  // the literals come first, so that the other members of a union refuse a value before they visit its parts
  const tags = propertySignatures.flatMap(({ isOptional, name, type }) =>
    type._tag === "Literal" && !isOptional ? [[name, type.literal] as const] : []
  )
  const fields = propertySignatures.map(({ isOptional, name, type }) => ({ isOptional, name, step: go(type) }))
  const names = new Set(fields.map(({ name }) => typeof name === "number" ? String(name) : name))
  const entries = indexSignatures.map(({ parameter, type }) => [go(parameter), go(type)] as const)
  return (input) => {
    if (typeof input !== "object" || input === null || Array.isArray(input)) return invalid
    const record = input as Fields
    for (const [name, tag] of tags) if (record[name] !== tag) return invalid
    const output: Fields = {}
    for (const { isOptional, name, step } of fields) {
      const isPresent = Object.hasOwn(record, name)
      if (!isPresent && isOptional) continue
      const value = isPresent || go !== guarding ? step(record[name]) : invalid
      if (value === invalid) return invalid
      put(output, name, value)
    }
    for (const [isKey, step] of entries) {
      for (const key of [...Object.keys(record), ...Object.getOwnPropertySymbols(record)]) {
        if (names.has(key) || isKey(key) === invalid) continue
        const value = step(record[key])
        if (value === invalid) return invalid
        put(output, key, value)
      }
    }
    return output
  }
}
