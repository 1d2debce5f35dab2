/**
 * The stored form of a shape. Equal layouts have equal descriptions. Parts that cannot be distinguished are merged
 * (partition refinement). A part that occurs twice or contains itself becomes a definition. Definitions are numbered in
 * the order of their first use.
 */
import * as Predicate from "effect/Predicate"
import * as Result from "effect/Result"
import * as Canonical from "../../../core/Canonical.js"
import { type Defaults, noDefaults, storedDefaults } from "../schema/defaults.js"
import * as firstNotation from "./firstNotation.js"
import * as notation from "./notation.js"
import type { Content, Part } from "./parts.js"
import { type Described, follow, mapShape, type Shape } from "./shape.js"

/** What the bytes of a codec or of a stored description mean. */
export interface Side {
  /** The layout, as every release describes it. */
  readonly plain: Described
  /** The layout with the details of `detail.ts`. */
  readonly node: Described
  readonly defaults: Defaults
}

export interface Description {
  readonly synod: "schema/2"
  /**
   * The fingerprint of the layout, which is everything here except the defaults. With equal fingerprints, equal bytes
   * are read as equal values.
   */
  readonly fingerprint: string
  readonly type: notation.Json
  /** Parts that occur twice or contain themselves. */
  readonly definitions?: ReadonlyArray<notation.Json>
  /**
   * What the Schema says besides the layout: the identifiers of transformations, the brands and filters of both sides,
   * and the encoded names of fields. `edits` turn `[type, definitions]` into those with the details. Absent if there is
   * nothing to add. A description of format 2 has none.
   */
  readonly detail?: { readonly fingerprint: string; readonly edits: ReadonlyArray<notation.Edit> }
}

/** Descriptions are cached, because state machines start often, at least in tests, and a codec never changes. */
const known = new WeakMap<Described, Description>()

/** `most` limits the work, see `classesOf`. */
export const describe = (root: Described, defaults: Defaults = noDefaults, most = Infinity): Description => {
  const before = known.get(root)
  if (before !== undefined) return before
  const nodes = reachable(root)
  const filled = storedDefaults(nodes.flatMap(({ shape }) => shape.kind === "struct" ? [shape] : []), defaults)
  const layout = derive(root, nodes, new Map(), most)
  const { definitions, type } = filled.size === 0 ? layout : derive(root, nodes, filled, most)
  const description: Description = {
    synod: "schema/2",
    fingerprint: Canonical.fingerprint([layout.type, layout.definitions]),
    type: notation.write(type),
    ...(definitions.length > 0 && { definitions: definitions.map(notation.write) })
  }
  known.set(root, description)
  return description
}

const whole = new WeakMap<Side, Description>()

/** The description of a side, with its details if it has any. */
export const describeSide = (side: Side): Description => {
  const before = whole.get(side)
  if (before !== undefined) return before
  const plain = describe(side.plain, side.defaults)
  const full = describe(side.node, side.defaults)
  const { fingerprint } = full
  const description = fingerprint === plain.fingerprint
    ? plain
    : { ...plain, detail: { fingerprint, edits: notation.editsBetween(partsOf(plain), partsOf(full)) } }
  whole.set(side, description)
  return description
}

const partsOf = ({ definitions = [], type }: Description): notation.Json => [type, definitions]

type Fingerprints = Pick<Description, "fingerprint" | "detail">

/** Whether equal bytes mean the same under both. Details count only if both have them. */
export const isSame = (a: Fingerprints, b: Fingerprints): boolean =>
  a.fingerprint === b.fingerprint &&
  (a.detail === undefined || b.detail === undefined || a.detail.fingerprint === b.detail.fingerprint)

/** A JSON text without the details of the descriptions in it. Any other text stays as it is. */
export const withoutDetail = (text: string): string =>
  !text.includes(`"detail":{"fingerprint"`) ? text : Result.getOrElse(
    Result.try(() => JSON.stringify(JSON.parse(text), skipDetail)),
    () => text
  )

const skipDetail = (_: string, value: unknown): unknown =>
  Predicate.hasProperty(value, "synod") && value.synod === "schema/2" ? { ...value, detail: undefined } : value

type Filled = ReturnType<typeof storedDefaults>

const derive = (
  root: Described,
  nodes: ReadonlyArray<Described>,
  filled: Filled,
  most: number
): Omit<Content, "fingerprint"> => {
  const classOf = classesOf(nodes, filled, most)
  const of = (node: Described): number => classOf.get(follow(node))!
  const shapes = new Map<number, Shape<number>>()
  for (const [node, known] of classOf) if (!shapes.has(known)) shapes.set(known, shapeOf(node, filled, of))

  const uses = new Map<number, number>()
  const count = (part: number): number => {
    const before = uses.get(part) ?? 0
    uses.set(part, before + 1)
    if (before === 0) mapShape(shapes.get(part)!, count)
    return part
  }
  count(of(root))

  const numbers = new Map<number, number>()
  const definitions: Array<Part> = []
  const write = (part: number): Part => {
    const shape = shapes.get(part)!
    if (uses.get(part) === 1 || isSmall(shape, shapes)) return mapShape(shape, write)
    const known = numbers.get(part)
    if (known !== undefined) return { kind: "defined", as: known }
    const as = numbers.size
    numbers.set(part, as)
    definitions[as] = { kind: "never" } // reserves the number before the parts get theirs
    definitions[as] = mapShape(shape, write)
    return { kind: "defined", as }
  }
  return { type: write(of(root)), definitions }
}

/** The shape with only the defaults that are stored. */
const shapeOf = <A>({ shape }: Described, filled: Filled, f: (part: Described) => A): Shape<A> => {
  if (shape.kind !== "struct") return mapShape(shape, f)
  const fields = shape.fields.map((field) => {
    const { default: _, ...others } = field
    const stored = filled.get(field)
    return stored === undefined ? others : { ...others, default: stored }
  })
  return mapShape({ ...shape, fields }, f)
}

const reachable = (root: Described): ReadonlyArray<Described> => {
  const found = new Set<Described>()
  const waiting = [follow(root)]
  for (let node = waiting.pop(); node !== undefined; node = waiting.pop()) {
    if (found.has(node)) continue
    found.add(node)
    mapShape(node.shape, (part) => waiting.push(follow(part)))
  }
  return [...found]
}

/**
 * Splits the nodes by their own content and the classes of their parts, until nothing splits. Throws if it visits more
 * than `most` nodes.
 */
const classesOf = (nodes: ReadonlyArray<Described>, filled: Filled, most: number): Map<Described, number> => {
  let classes = new Map(nodes.map((node) => [node, 0]))
  let looks = 0
  for (let size = 0;;) {
    looks += nodes.length
    if (looks > most) throw new RangeError("it is nested too deeply")
    const numbers = new Map<string, number>()
    const next = new Map<Described, number>()
    for (const node of nodes) {
      const key = Canonical.encode(shapeOf(node, filled, (part) => classes.get(follow(part))!))
      if (!numbers.has(key)) numbers.set(key, numbers.size)
      next.set(node, numbers.get(key)!)
    }
    classes = next
    if (numbers.size === size) return classes
    size = numbers.size
  }
}

/** Whether a shape is clearer in its place than as a definition. */
const isSmall = (shape: Shape<number>, shapes: ReadonlyMap<number, Shape<number>>): boolean => {
  const parts: Array<number> = []
  mapShape(shape, (part) => parts.push(part))
  if (parts.length === 0) return true
  return (shape.kind === "refined" || shape.kind === "padded") && isSmall(shapes.get(parts[0]!)!, shapes)
}

/**
 * Returns the graphs of a stored description, or what is wrong with it. `most` limits the work as in `describe`, for a
 * description from the network.
 */
export const readSide = (stored: unknown, most = Infinity): Result.Result<Side, string> =>
  Result.gen(function*() {
    const json = yield* Result.try({
      try: () => typeof stored === "string" ? JSON.parse(stored.replace(/^\uFEFF/, "")) as unknown : stored,
      catch: (error) => `it is not JSON: ${String(error)}`
    })
    const plain = yield* graphOf(json, most)
    const { detail } = json as Description // `graphOf` has checked the rest
    if (detail === undefined) return { plain, node: plain, defaults: noDefaults }
    const full = yield* Result.try({
      try: () => {
        const [type, definitions] = notation.edited(partsOf(json as Description), detail.edits) as Array<unknown>
        return { synod: "schema/2", fingerprint: detail.fingerprint, type, definitions }
      },
      catch: (error) => `its details cannot be read: ${String(error)}`
    })
    return { plain, node: yield* graphOf(full, most), defaults: noDefaults }
  })

/** Returns the layout of a stored description, without its details. */
export const read = (stored: unknown, most = Infinity): Result.Result<Described, string> =>
  Result.map(readSide(stored, most), ({ plain }) => plain)

const graphOf = (json: unknown, most: number): Result.Result<Described, string> => {
  return Result.flatMap(contentOf(json), ({ definitions, fingerprint, type }) => {
    const boxes = definitions.map((): { shape: Shape<Described> } => ({ shape: { kind: "never" } }))
    const link = (part: Part): Described =>
      part.kind === "defined" ? boxes[part.as] ?? { shape: { kind: "never" } } : { shape: mapShape(part, link) }
    definitions.forEach((part, i) => {
      boxes[i]!.shape = part.kind === "defined" ? { kind: "suspended", of: link(part) } : mapShape(part, link)
    })
    const root = link(type)
    const described = Result.try({ try: () => describe(root, noDefaults, most), catch: String })
    return Result.flatMap(described, (own) =>
      own.fingerprint === fingerprint
        ? Result.succeed(root)
        : Result.fail("its fingerprint does not match its content: the text was edited or is incomplete"))
  })
}

const contentOf = (json: unknown): Result.Result<Content, string> => {
  if (!Predicate.hasProperty(json, "synod") || json.synod !== "schema/2") return firstNotation.read(json)
  // checked by `notation`, and by the fingerprint
  const { definitions = [], fingerprint, type } = json as Partial<Description>
  return Result.try({
    try: () => ({
      fingerprint: String(fingerprint),
      type: notation.read(type),
      definitions: definitions.map(notation.read)
    }),
    catch: (error) => error instanceof Error ? error.message : String(error)
  })
}
