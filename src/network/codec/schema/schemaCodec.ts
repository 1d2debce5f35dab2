/**
 * Derives a codec from the tree of a Schema, for the values of its Type side. A struct is written as its fields in order, after
 * a bitmap of the optional ones, a union as an index and the member, and a literal as nothing. A recursive part refers
 * to a box that is filled when its node is complete.
 */
import * as Option from "effect/Option"
import * as Result from "effect/Result"
import { CodecError, type Writer } from "../bytes.js"
import { branded, type Described, nameOf, ruleOf } from "../description/shape.js"
import { OmittingWriter } from "../OmittingWriter.js"
import * as Schemas from "../tree/Schemas.js"
import * as Tree from "../tree/SchemaTree.js"
import * as declared from "./declaredCodec.js"
import * as dynamic from "./dynamicCodec.js"
import { fieldIn, hasField } from "./fields.js"
import { invalidDateAdvice, mismatchOf, notA } from "./hints.js"
import { anything, checked, compileEnums, constant, defect, leaf, refused, symbol } from "./leafCodec.js"
import { type Compile, type Node, padded, placeOf } from "./node.js"
import { type Field, recordOf } from "./recordCodec.js"
import { storedKeysOf } from "./recordKeys.js"
import { containerOf, isLacking, propertiesOf, unfolded } from "./sides.js"
import { compileEffectType, throughSchema } from "./throughSchema.js"
import { instanceMakerOf, wholeClassOf } from "./typeSide.js"
import { compileUnion } from "./unionCodec.js"

const compilers = new WeakMap<Described, Compile>()

/** The transformations that a compiler has met. */
const transformations = new WeakMap<Compile, Set<Tree.Node>>()

/** Declares that a replica stores the values of a node that `compile` returned. */
export const stored = (node: Described): void => {
  const go = compilers.get(node)
  if (go !== undefined) go.isStored = true
}

export const compiler = (isStored: boolean, keepsKeys = true): Compile => {
  const known = new Map<Tree.Node, Node>()
  const go = (ast: Tree.Node): Node => {
    const seen = known.get(ast)
    if (seen !== undefined) return seen
    const box: Node = { encode: unfilled, decode: unfilled, isEmpty: true, shape: { kind: "never" } }
    known.set(ast, box)
    return Object.assign(box, branded(ast, compileNode(ast, go)))
  }
  go.isStored = isStored
  go.keepsKeys = keepsKeys
  return go
}

export const compile = (root: Tree.Node): Node => {
  const go = compiler(false)
  const node = go(root)
  go.root = node
  compilers.set(node, go)
  const found = refusalIn(node, "", new Set())
  if (found !== undefined) throw new CodecError({ reason: found, offset: -1 })
  return node
}

/** The first part that every value has and that has no encoding. */
const refusalIn = (node: Node, path: string, seen: Set<Described>): string | undefined => {
  if (seen.has(node)) return undefined
  seen.add(node)
  if (node.refusal !== undefined) return `${path === "" ? "" : `${path}: `}${node.refusal}`
  const { shape } = node
  const parts = shape.kind === "struct"
    ? shape.fields.flatMap(({ name, of, optional }) =>
      optional ? [] : [[path === "" ? name : `${path}.${name}`, of] as const]
    )
    : shape.kind === "tuple"
    ? shape.elements.flatMap(({ of, optional }, i) => optional ? [] : [[`${path}[${i}]`, of] as const])
    : shape.kind === "refined" || shape.kind === "suspended" || shape.kind === "padded" || shape.kind === "encoded"
    ? [[path, shape.of] as const]
    : []
  for (const [at, part] of parts) {
    const found = refusalIn(part as Node, at, seen) // a shape that was compiled here has nodes as its parts
    if (found !== undefined) return found
  }
  return undefined
}

const unfilled = (): never => {
  throw new CodecError({ reason: "a codec was used while it was being derived", offset: -1 })
}

const compileNode = (ast: Tree.Node, go: Compile): Node => {
  switch (ast._tag) {
    case "StringKeyword":
      return leaf("string", (value: string, writer) => writer.string(value), (reader) => reader.string())
    case "NumberKeyword":
      return leaf("number", (value: number, writer) => writer.number(value), (reader) => reader.number())
    case "BooleanKeyword":
      return leaf("boolean", (value: boolean, writer) => writer.boolean(value), (reader) => reader.boolean())
    case "BigIntKeyword":
      return leaf("bigint", (value: bigint, writer) => writer.bigint(value), (reader) => reader.bigint())
    case "UndefinedKeyword":
    case "VoidKeyword":
      return constant(undefined)
    case "Literal":
      return constant(ast.literal)
    case "UniqueSymbol":
      return constant(ast.symbol)
    case "Enums":
      return compileEnums(ast)
    case "TemplateLiteral":
      return checked(leaf("string", (value: string, writer) => writer.string(value), (reader) => reader.string()), ast)
    case "UnknownKeyword":
    case "AnyKeyword":
      return anything
    case "ObjectKeyword":
      return checked(anything, ast)
    case "NeverKeyword":
      return refused(ast)
    case "SymbolKeyword":
      return symbol
    case "Refinement":
      return compileRefinement(ast, go)
    case "TupleType":
      return compileTuple(ast, go)
    case "TypeLiteral":
      return isOdd(ast) ? compileOddStruct(ast, go) : compileStruct(ast, go)
    case "Union":
      return compileUnion(ast, go)
    case "Suspend":
      return compileSuspend(ast, go)
    case "Declaration":
      return declared.compile(ast, go) ?? compileTypeSide(ast, go) ?? compileEffectType(ast, go) ??
        throughSchema(ast, go)
    case "Transformation":
      return compileTransformation(ast, go)
  }
}

/** A chain of refinements is one node. The innermost filter runs first, as in the Schema itself. */
const compileRefinement = (ast: Tree.Refinement, go: Compile): Node => {
  const chain = [ast]
  for (let from = ast.from; from._tag === "Refinement"; from = from.from) chain.unshift(from)
  const from = go(chain[0]!.from)
  const shape: Node["shape"] = { kind: "refined", rules: chain.map(ruleOf), of: from }
  let invalidDate: string | undefined
  const reasonOf = (refinement: Tree.Refinement, value: unknown): string =>
    value instanceof Date && Number.isNaN(value.getTime())
      ? invalidDate ??= `${placeOf(shape, go)}${notA(refinement)}, but an invalid date. ${invalidDateAdvice}`
      : mismatchOf(refinement, value)
  return {
    encode: (value, writer) => from.encode(value, writer),
    decode: (reader) => {
      const value = from.decode(reader)
      for (let i = 0; i < chain.length; i++) {
        const refinement = chain[i]!
        if (refinement.filter(value)._tag === "Some") {
          reader.breach(reasonOf(refinement, value))
          break
        }
      }
      return value
    },
    isEmpty: from.isEmpty,
    shape
  }
}

const compileSuspend = (ast: Tree.Suspend, go: Compile): Node => {
  const inner = go(unfolded(ast))
  return {
    encode: (value, writer) => writer.nested(() => inner.encode(value, writer)),
    decode: (reader) => reader.nested(() => inner.decode(reader)),
    isEmpty: true,
    shape: { kind: "suspended", of: inner }
  }
}

const compileTuple = (ast: Tree.TupleType, go: Compile): Node => {
  const elements = ast.elements.map((element) => padded(go(element.type)))
  const [repeated, ...trailing] = ast.rest.map((rest) => padded(go(rest.type)))
  const required = ast.elements.filter((element) => !element.isOptional).length + trailing.length
  const most = repeated === undefined ? elements.length : Number.MAX_SAFE_INTEGER
  const nodeAt = (i: number, n: number): Node => {
    if (i < elements.length) return elements[i]!
    const fromEnd = i - (n - trailing.length)
    return fromEnd >= 0 ? trailing[fromEnd]! : repeated!
  }
  const isPlainArray = elements.length === 0 && trailing.length === 0
  return {
    encode: (value, writer) => {
      const list = value as ReadonlyArray<unknown> // guaranteed by the tree
      writer.varint(list.length)
      for (let i = 0; i < list.length; i++) {
        ;(isPlainArray ? repeated! : nodeAt(i, list.length)).encode(list[i], writer)
      }
    },
    decode: (reader) => {
      const n = reader.count()
      if (n < required || n > most) reader.fail(`${n} elements in a tuple of ${required} or more`)
      const out: Array<unknown> = []
      for (let i = 0; i < n; i++) out.push((isPlainArray ? repeated! : nodeAt(i, n)).decode(reader))
      return out
    },
    isEmpty: false,
    shape: {
      kind: "tuple",
      elements: elements.map((of, i) => ({ ...(ast.elements[i]!.isOptional && { optional: true }), of })),
      rest: repeated === undefined ? [] : [repeated, ...trailing]
    }
  }
}

/** Tells the keys that the encoding and the digest of a record have. */
const keyGuardOf = (record: Tree.TypeLiteral, key: Tree.Node, go: Compile): (key: unknown) => boolean => {
  const isValid = Schemas.guardOf(key)
  if (key._tag !== "Refinement" || !go.keepsKeys) return isValid
  const isKept = Schemas.guardOf(storedKeysOf(record))
  return (one) => go.isStored ? isKept(one) : isValid(one)
}

const compileStruct = (ast: Tree.TypeLiteral, go: Compile): Node => {
  // a struct with a symbol among its names is written through its Schema
  const required = ast.propertySignatures.filter((p) => !p.isOptional).map((p): Field => [p.name as string, go(p.type)])
  const optional = ast.propertySignatures.filter((p) => p.isOptional).map((p): Field => [p.name as string, go(p.type)])
  const names = new Set<PropertyKey>(ast.propertySignatures.map((p) => p.name))
  const signature = ast.indexSignatures[0]
  const index = signature === undefined
    ? undefined
    : { key: go(signature.parameter), value: go(signature.type), is: keyGuardOf(ast, signature.parameter, go) }
  const keysOf = (signature?.parameter._tag === "SymbolKeyword" ? Object.getOwnPropertySymbols : Object.keys) as (
    record: object
  ) => ReadonlyArray<PropertyKey>
  const mask = (optional.length + 7) >> 3
  const fixed = recordOf(required)
  const shape: Node["shape"] = {
    kind: "struct",
    fields: [
      ...required.map(([name, of]) => ({ name, of })),
      ...optional.map(([name, of]) => ({ name, optional: true as const, of }))
    ],
    ...(index !== undefined && { entries: index }),
    source: ast.propertySignatures
  }
  if (mask === 0 && index === undefined) {
    return { ...fixed, isEmpty: required.every((field) => field[1].isEmpty), shape }
  }
  return {
    encode: (value, writer) => {
      const record = value as Record<PropertyKey, unknown> // guaranteed by the tree
      fixed.encode(record, writer)
      if (mask > 0) encodeOptional(record, optional, mask, writer)
      if (index === undefined) return
      const keys = keysOf(record).filter((key) => !names.has(key) && index.is(key))
      writer.varint(keys.length)
      for (const key of keys) {
        index.key.encode(key, writer)
        index.value.encode(record[key], writer)
      }
    },
    decode: (reader) => {
      const out = fixed.decode(reader)
      if (mask > 0) {
        const at = reader.offset
        for (let i = 0; i < mask; i++) reader.u8()
        for (let i = 0; i < optional.length; i++) {
          if ((reader.bytes[at + (i >> 3)]! & (1 << (i & 7))) !== 0) {
            dynamic.setKey(out, optional[i]![0], optional[i]![1].decode(reader))
          }
        }
      }
      if (index === undefined) return out
      for (let n = reader.count(); n > 0; n--) {
        const key = index.key.decode(reader) as PropertyKey // guaranteed by the tree
        if (names.has(key)) reader.fail("a field among the entries of a record")
        dynamic.setKey(out, key, index.value.decode(reader))
      }
      return out
    },
    isEmpty: false,
    shape
  }
}

/** Whether a struct has several kinds of entries, or symbols as names. Plain data have neither. */
export const isOdd = (ast: Tree.TypeLiteral): boolean =>
  ast.indexSignatures.length > 1 || ast.propertySignatures.some((p) => typeof p.name === "symbol")

const compileOddStruct = (ast: Tree.TypeLiteral, go: Compile): Node => {
  const symbols = ast.propertySignatures.filter(({ isOptional, name }) => typeof name === "symbol" && !isOptional)
  return symbols.length === 0
    ? throughSchema(ast, go)
    : refused(ast, `the field ${String(symbols[0]!.name)} has no encoding; give it a name that is a string`)
}

const encodeOptional = (
  record: Record<PropertyKey, unknown>,
  optional: ReadonlyArray<readonly [PropertyKey, Node]>,
  mask: number,
  writer: Writer
): void => {
  const at = writer.length
  for (let i = 0; i < mask; i++) writer.u8(0)
  for (let i = 0; i < optional.length; i++) {
    const [name, node] = optional[i]!
    const value = fieldIn(record, name)
    if (value === undefined && (!hasField(record, name) || writer instanceof OmittingWriter)) continue
    writer.bytes[at + (i >> 3)]! |= 1 << (i & 7)
    node.encode(value, writer)
  }
}

const compileTransformation = (ast: Tree.Transformation, go: Compile): Node => {
  const { to } = ast
  transformations.set(go, (transformations.get(go) ?? new Set<Tree.Node>()).add(ast))
  if (to._tag === "TypeLiteral") {
    const properties = propertiesOf(ast)
    return go(
      properties === to.propertySignatures ? to : new Tree.TypeLiteral(properties, to.indexSignatures, to.annotations)
    )
  }
  if (to._tag !== "Declaration") return isDefect(ast) ? defect : go(to)
  const container = containerOf(ast)
  return compileClass(ast, to, go) ??
    (container._tag === "Declaration" ? declared.compile(container, go) : undefined) ??
    throughSchema(ast, go)
}

export const isDefect = (ast: Tree.Transformation): boolean =>
  ast.to._tag === "UnknownKeyword" && Option.getOrUndefined(Tree.getIdentifierAnnotation(ast)) === "Defect"

/**
 * The fields of `Schema.Class` and similar classes, and how an instance is made of them. Both the class and its
 * transformation have a surrogate, and the transformation's decode constructs without validation.
 */
export const classOf = (
  ast: Tree.Transformation,
  to: Tree.Declaration
): { readonly fields: Tree.Node; readonly make: Tree.Parse } | undefined => {
  const surrogate = Tree.getSurrogateAnnotation(to)
  const { transformation } = ast
  if (
    Option.isNone(surrogate) || Option.isNone(Tree.getSurrogateAnnotation(ast)) ||
    !Tree.isFinalTransformation(transformation)
  ) return undefined
  const [written = surrogate.value] = to.typeParameters
  return {
    fields: isLacking(surrogate.value) ? written : surrogate.value,
    make: transformation.decode
  }
}

const compileClass = (ast: Tree.Transformation, to: Tree.Declaration, go: Compile): Node | undefined => {
  const found = classOf(ast, to)
  if (found === undefined) return undefined
  const fields = go(found.fields)
  return {
    encode: fields.encode,
    decode: (reader) => {
      const made = found.make(fields.decode(reader))
      return Result.isSuccess(made) ? made.success : reader.fail(notA(to))
    },
    isEmpty: fields.isEmpty,
    shape: fields.shape.kind === "struct" ? { ...fields.shape, class: nameOf(to) } : fields.shape
  }
}

/** A class within a class appears only by its Type side, whose encoding creates an instance from plain fields. */
const compileTypeSide = (ast: Tree.Declaration, go: Compile): Node | undefined => {
  const surrogate = Tree.getSurrogateAnnotation(ast)
  if (Option.isNone(surrogate)) return undefined
  const fields = go(surrogate.value) // incomplete if the class contains itself
  const make = instanceMakerOf(ast, surrogate.value)
  let unchecked: typeof make | undefined
  /** A stored value may break a filter, which `make` would refuse. */
  const makeUnchecked = (properties: unknown) => {
    const whole = unchecked === undefined ? wholeClassOf(ast, transformations.get(go) ?? []) : undefined
    return (unchecked ??= (whole && classOf(whole, ast)?.make) ?? make)(properties)
  }
  return {
    encode: (value, writer) => fields.encode(value, writer),
    decode: (reader) => {
      const { breaches } = reader
      const properties = fields.decode(reader)
      const made = reader.breaches === breaches ? make(properties) : makeUnchecked(properties)
      return Result.isSuccess(made) ? made.success : reader.fail(notA(ast))
    },
    isEmpty: fields.isEmpty,
    shape: fields.shape.kind === "struct" ? { ...fields.shape, class: nameOf(ast) } : { kind: "suspended", of: fields }
  }
}
