/**
 * What a Schema says about its values besides their layout: the identifiers of transformations, brands and filters on
 * the side that is not stored, and the second name of a renamed field.
 *
 * The shape of a codec has only the stored side. `detailed` walks this shape together with the Schema, and returns a
 * copy with the details. The copy has the layout of the original. A marker whose place the shape does not have, such as
 * a field of a struct that is transformed to a number, is added to the nearest part above it.
 */
import * as Result from "effect/Result"
import { notA } from "../schema/hints.js"
import { isMember, markersIn, type Source, View } from "../schema/sources.js"
import * as Schemas from "../tree/Schemas.js"
import type * as Tree from "../tree/SchemaTree.js"
import { type Described, follow, type Rule, type Shape, withParts } from "./shape.js"
import { bare } from "./typeNames.js"

/** Returns the detailed shape of the codec with which a declaration is annotated, if that codec has a description. */
export type Inside = (ast: Tree.Declaration) => Described | undefined

export const detailed = (root: Described, ast: Tree.Node, inside: Inside): Described => {
  const numbers = new Map<object, number>()
  const numberOf = (one: object): number => numbers.get(one) ?? numbers.set(one, numbers.size).get(one)!
  const known = new Map<string, Described>()

  const go = (node: Described, sources: ReadonlyArray<Source>): Described => {
    const { shape } = node
    if (sources.length === 0) return node
    if (shape.kind === "padded") return { ...node, shape: { ...shape, of: go(shape.of, sources) } }
    const view = new View(sources, bare(node).base.shape)
    // Each cycle of a shape has a suspended node, but the Type side of a cycle has no end.
    const key = isSuspended(node)
      ? `${numberOf(node)} ${JSON.stringify(view.markers)} ${JSON.stringify(view.filters)}`
      : [numberOf(node), ...sources.map(({ ast, isEncoded }) => `${numberOf(ast)} ${isEncoded}`)].join()
    const before = known.get(key)
    if (before !== undefined) return before
    const box = { ...node }
    known.set(key, box)
    return Object.assign(box, describeNode(node, view, sources.find(({ isEncoded }) => isEncoded)?.ast))
  }

  const describeNode = (node: Described, view: View, encoded: Tree.Node | undefined): Described => {
    const { base, rules } = bare(node)
    const used = new Set<Source>()
    const whole = { ...base, shape: partsOf(base, view, used) }
    const by = view.collection
    const inner = withBase(node, by === undefined ? whole : { ...base, shape: { kind: "encoded", by, of: whole } })
    const unused = [...view.parts.values()].flat().filter((source) => !used.has(source))
    const left = markersIn([...unused.map(({ ast }) => ast), ...view.others])
    const placed = left.length === 0 ? [] : markersIn([...used].map(({ ast }) => ast))
    const marked = refined(inner, without([...view.markers, ...without(left, placed)], rules))
    const filters = without(view.filters, rules)
    return filters.length === 0 ? marked : {
      ...node,
      ...(node.decode && encoded && { decode: checking(node.decode, encoded) }),
      shape: { kind: "refined", rules: filters, of: marked, isDetail: true }
    }
  }

  const partsOf = (base: Described, view: View, used: Set<Source>): Shape<Described> => {
    const { shape } = base
    const part = (of: Described, sources: ReadonlyArray<Source> = []): Described => {
      for (const source of sources) used.add(source)
      return go(of, sources)
    }
    const at = (location: string, of: Described) => part(of, view.parts.get(location))
    switch (shape.kind) {
      case "struct": {
        const { entries, fields } = shape
        return {
          ...shape,
          ...(view.class !== undefined && { class: view.class }),
          fields: fields.map((field) => {
            const alias = view.aliases.get(field.name) ?? field.name
            return { ...field, ...(alias !== field.name && { alias }), of: at(`.${field.name}`, field.of) }
          }),
          ...(entries && { entries: { ...entries, key: at("key", entries.key), value: at("value", entries.value) } })
        }
      }
      case "tuple":
        return {
          ...shape,
          elements: shape.elements.map((element, i) => ({ ...element, of: at(`element ${i}`, element.of) })),
          rest: shape.rest.map((of, i) => at(`rest ${i}`, of))
        }
      case "union": {
        let count = 0
        return withParts(shape, (of) => isMember(of) ? at(`member ${count++}`, of) : of)
      }
      case "option":
      case "either":
      case "map":
      case "set":
        return { ...shape, of: shape.of.map((of, i) => at(`parameter ${i}`, of)) }
      case "encoded":
        return { ...shape, of: at("encoding", shape.of) }
      case "codec": {
        const of = view.declaration && inside(view.declaration)
        return of === undefined ? shape : { ...shape, of }
      }
      default:
        return shape
    }
  }

  return go(root, [{ ast, isEncoded: false }])
}

const isSuspended = ({ shape }: Described): boolean =>
  shape.kind === "suspended" || (shape.kind === "refined" && isSuspended(shape.of))

/** The refinements of a node around another base. */
const withBase = (node: Described, base: Described): Described => {
  const { shape } = follow(node)
  return shape.kind === "refined" ? { ...node, shape: { ...shape, of: withBase(shape.of, base) } } : base
}

const refined = (of: Described, rules: ReadonlyArray<Rule>): Described =>
  rules.length === 0 ? of : { ...of, shape: { kind: "refined", rules, of } }

/** The distinct rules that are not among the others. */
const without = (rules: ReadonlyArray<Rule>, others: ReadonlyArray<Rule>): ReadonlyArray<Rule> => {
  const seen = new Set(others.map((rule) => JSON.stringify(rule)))
  return rules.filter((rule) => !seen.has(JSON.stringify(rule)) && seen.add(JSON.stringify(rule)))
}

/** The codec of an encoded side has no filters. This decoder applies those of the Schema. */
const checking = (decode: NonNullable<Described["decode"]>, ast: Tree.Node): NonNullable<Described["decode"]> => {
  const parse = Schemas.decoderOf(ast)
  return (reader) => {
    const value = decode(reader)
    return Result.isSuccess(parse(value)) ? value : reader.fail(notA(ast))
  }
}

/** The same shape without the filters that `detailed` has added, for a comparison with a description that lacks them. */
export const withoutFilters = (root: Described): Described => {
  const known = new Map<Described, Described>()
  const go = (node: Described): Described => {
    const { shape } = node
    if (shape.kind === "refined" && shape.isDetail) return go(shape.of)
    const before = known.get(node)
    if (before !== undefined) return before
    const box = { ...node }
    known.set(node, box)
    return Object.assign(box, { shape: withParts(shape, go) })
  }
  return go(root)
}
