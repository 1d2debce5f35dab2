/**
 * The fields that a release says it has removed or renamed. A path has the names of fields, with dots between them. Lists,
 * records, options and unions add nothing to it. All names but the last are those that the fields have now.
 */
import { type Described, mapShape, type Shape, type Struct, withParts } from "../description/shape.js"
import { bare } from "../description/typeNames.js"
import { differenceOf } from "./differences.js"
import type { Finding } from "./relation.js"

export interface Edits {
  readonly removed?: ReadonlyArray<string> | undefined
  /** The present name of each field, by its former path. */
  readonly renamed?: Readonly<Record<string, string>> | undefined
}

/** Returns the names of the fields in a path. It also accepts the path of a finding, such as `lines[](Gift).note`. */
export const namesIn = (path: string): ReadonlyArray<string> =>
  path.replaceAll(/\[[^\]]*\]|\([^)]*\)/g, "").split(".").filter((name) => name !== "")

/** The edits of one struct, and those of the structs in its fields. */
class Level {
  readonly removed = new Set<string>()
  readonly renamed = new Map<string, string>()
  readonly below = new Map<string, Level>()

  /** Returns the level of a path's struct, and its last name. */
  at(path: string): readonly [Level, string] {
    const names = namesIn(path)
    const descend = (level: Level, name: string) =>
      level.below.get(name) ?? level.below.set(name, new Level()).get(name)!
    return [names.slice(0, -1).reduce(descend, this), names.at(-1) ?? ""]
  }

  /** Follows a field that was renamed several times. */
  presentName(former: string): string {
    let name = former
    for (let left = this.renamed.size; left > 0 && this.renamed.has(name); left--) name = this.renamed.get(name)!
    return name
  }
}

const levelsOf = ({ removed = [], renamed = {} }: Edits): Level => {
  const root = new Level()
  for (const [level, name] of removed.map((path) => root.at(path))) level.removed.add(name)
  for (const [path, present] of Object.entries(renamed)) {
    const [level, name] = root.at(path)
    level.renamed.set(name, namesIn(present).at(-1) ?? "")
  }
  return root
}

const isEmpty = ({ removed = [], renamed = {} }: Edits): boolean => removed.length + Object.keys(renamed).length === 0

const signatureOf = ({ fields }: Struct<Described>): string => fields.map(({ name }) => name).join()

const containsItself = ({ shape }: Described): boolean => {
  const found = new Set<Described>()
  mapShape(shape, (part) => found.add(part))
  for (const node of found) mapShape(node.shape, (part) => found.add(part))
  return [...found].some((node) =>
    node.shape === shape ||
    (node.shape.kind === "struct" && shape.kind === "struct" && shape.source !== undefined &&
      node.shape.source === shape.source)
  )
}

/** Returns the same graph, whose structs have their `edits`. A struct that contains itself has them at each depth. */
export const withEdits = (root: Described, edits: Edits = {}): Described => {
  const none = new Level()
  const known = new Map<Level, Map<Described, Described>>()
  const go = (node: Described, given: Level, above: ReadonlyMap<string, Level>): Described => {
    const { shape } = node
    const level = given === none && shape.kind === "struct" && above.has(signatureOf(shape)) && containsItself(node)
      ? above.get(signatureOf(shape))!
      : given
    if (level === none && above.size === 0) return node
    const copies = known.get(level) ?? known.set(level, new Map()).get(level)!
    if (copies.has(node)) return copies.get(node)!
    const copy = { ...node }
    copies.set(node, copy)
    const next = shape.kind === "struct"
      ? structOf(shape, level, above)
      : withParts(shape, (part) => go(part, level, above))
    return Object.assign(copy, { shape: next })
  }
  const structOf = (shape: Struct<Described>, level: Level, above: ReadonlyMap<string, Level>): Shape<Described> => {
    const { entries, fields } = shape
    const { below, removed } = level
    const renamed = new Map(Array.from(level.renamed.keys(), (name) => [name, level.presentName(name)]))
    const inner = level === none || fields.length === 0 ? above : new Map([...above, [signatureOf(shape), level]])
    return {
      ...shape,
      fields: fields.map((field) => ({ ...field, of: go(field.of, below.get(field.name) ?? none, inner) })),
      ...(entries && { entries: { ...entries, value: go(entries.value, level, above) } }),
      edits: { removed, renamed }
    }
  }
  return isEmpty(edits) ? root : go(root, levelsOf(edits), new Map())
}

/** Returns the structs that a node has without passing a field. */
const structsIn = (nodes: ReadonlyArray<Described>): ReadonlyArray<Struct<Described>> => {
  const found = new Set(nodes.map((node) => bare(node).base))
  for (const { shape } of found) {
    if (shape.kind !== "struct") withParts(shape, (part) => (found.add(bare(part).base), part))
    else if (shape.entries !== undefined) found.add(bare(shape.entries.value).base)
  }
  return [...found].flatMap(({ shape }) => shape.kind === "struct" && shape.fields.length > 0 ? [shape] : [])
}

/** Returns why a Schema cannot have these edits, or undefined. */
export const checkEdits = (root: Described, edits: Edits): string | undefined => {
  const { removed = [], renamed = {} } = edits
  const isPath = (path: unknown) => typeof path === "string" && namesIn(path).length > 0
  if (!Array.isArray(removed) || !removed.every(isPath)) return "`removed` must be an array of the names of fields"
  if (typeof renamed !== "object" || Array.isArray(renamed) || !Object.entries(renamed ?? [0]).flat().every(isPath)) {
    return "`renamed` must give the present name for each former one, as in { credit: \"balance\" }"
  }
  const check = (nodes: ReadonlyArray<Described>, level: Level, at: string): string | undefined => {
    const structs = structsIn(nodes)
    const fieldsOf = (name: string) => structs.flatMap(({ fields }) => fields.filter((field) => field.name === name))
    for (const former of level.renamed.keys()) {
      const present = level.presentName(former)
      if (fieldsOf(present).length === 0 && !level.removed.has(present)) {
        return `\`renamed\` says that ${at}${former} is now ${present}, and the Schema has no such field`
      }
    }
    for (const name of [...level.removed, ...level.renamed.keys()]) {
      if (structs.length > 0 && fieldsOf(name).length === structs.length) {
        return `${at}${name} is declared as ${level.removed.has(name) ? "removed" : "renamed"}, and the Schema has it`
      }
    }
    for (const [name, inner] of level.below) {
      const parts = fieldsOf(name).map(({ of }) => of)
      const problem = parts.length === 0
        ? `a path in \`removed\` or \`renamed\` begins with ${at}${name}, and the Schema has no such field`
        : check(parts, inner, `${at}${name}.`)
      if (problem !== undefined) return problem
    }
    return undefined
  }
  return check([root], levelsOf(edits), "")
}

/** A path is in `removed` once for each field that has had its name. */
export const timesRemoved = (removed: ReadonlyArray<string>, path: string): number =>
  removed.filter((one) => one === path).length

/** Says why a line of `removed` deletes nothing, and what to write. `times` is how often it would have to be there. */
export const spentAdvice = (path: string, times: number): string =>
  `${path} is declared as removed, but a release has brought that name back since, and the line does not mean its values. ` +
  `Only to remove them too, list the name once more: \`removed: [${
    Array.from({ length: times }, () => JSON.stringify(path)).join(", ")
  }]\`.`

/** Whether a field has vanished, and the reader has not said why. */
export const isUndeclared = ({ change, isDeclared }: Finding): boolean => change === "skipped" && isDeclared !== true

/** Whether the type of a vanished field has the same name as that of a new one. Either field may be optional. */
export const isAlike = (former: Finding, present: Finding): boolean =>
  former.before.replace(" | undefined", "") === present.after.replace(" | undefined", "")

/**
 * Describes a finding, and says what to write. No advice destroys a value: a new field beside a vanished one may be its
 * new name. `prefix` precedes the paths in a declaration. `isCarried` says that a release keeps the fields that it lacks.
 */
export const adviceOn = (finding: Finding, all: ReadonlyArray<Finding>, prefix = "", isCarried = true): string => {
  const isNew = ({ before }: Finding) => before === "nothing"
  const namesOf = ({ fields }: Finding) => fields ?? []
  const isSibling = (other: Finding) => namesOf(other).slice(0, -1).join() === namesOf(finding).slice(0, -1).join()
  const pathOf = (one: Finding) => JSON.stringify(prefix + namesOf(one).join("."))
  const renaming = (former: Finding, present: Finding) =>
    `\`renamed: { ${pathOf(former)}: ${JSON.stringify(namesOf(present).at(-1))} }\``
  if (isUndeclared(finding)) {
    const present = all.find((other) =>
      isNew(other) && isSibling(other) && (isAlike(finding, other) || other.change === "refused")
    )
    const rename = present === undefined ? "" : `If it is now ${present.path}, write ${renaming(finding, present)}. `
    const keep = isCarried ? "write nothing" : "keep it in the Schema"
    return `${finding.path} is not in the Schema, and is not declared as removed or renamed. ${rename}` +
      `If a later release needs it again, ${keep}. Only to delete its values for good, write \`removed: [${
        pathOf(finding)
      }]\`.`
  }
  const likest = (others: ReadonlyArray<Finding>) => others.find((other) => isAlike(other, finding)) ?? others[0]
  const former = likest(all.filter((other) => isUndeclared(other) && isSibling(other)))
  return finding.change === "refused" && isNew(finding) && former !== undefined
    ? `${finding.path} is new and required, and ${former.path} has vanished. If that is its former name, write ` +
      `${renaming(former, finding)}. Otherwise make it optional, or give it a default.`
    : differenceOf(finding).message
}
