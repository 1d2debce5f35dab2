/**
 * The relation between a part as it was written and the part that reads it: a function from bytes to bytes, and the
 * differences that were found.
 */
import type { Reader, Writer } from "../bytes.js"
import type { Described, Field, Struct } from "../description/shape.js"
import type { Defaults } from "../schema/defaults.js"

/** Converts bytes of the written layout into bytes of the reader's layout. */
export type Run = (reader: Reader, writer: Writer) => void

/**
 * `filled`: new, and old values get its default. `absent`: new and optional. `skipped`: removed. `widened`: accepts
 * more. `narrowed`: accepts less. `removed`: old values that have it are refused. `refused`: every old value that has
 * this part is refused.
 */
export type Change = "filled" | "absent" | "skipped" | "widened" | "narrowed" | "removed" | "refused"

export interface Finding {
  readonly change: Change
  readonly path: string
  readonly before: string
  readonly after: string
  /** The names of the fields in the path. */
  readonly fields?: ReadonlyArray<string>
  /** Whether the reader has declared that it has removed this field. */
  readonly isDeclared?: boolean
  /** A field that is skipped, and the struct of the reader that lacks it. */
  readonly skipped?: { readonly field: Field<Described>; readonly reader: Struct<Described> }
  /** A field that the writer lacks, and the struct of the reader that has it. */
  readonly added?: { readonly field: Field<Described>; readonly reader: Struct<Described> }
}

export class Relation {
  /** The written part, and the part that reads it. */
  sides: readonly [written: Described, read: Described] | undefined = undefined
  run: Run = () => {
    throw new Error("a translation was used while it was being derived")
  }
  readonly findings: Array<Finding> = []
  readonly uses: Array<readonly [at: string, relation: Relation, isInEach: boolean]> = []
  /** Whether the bytes stay the same, apart from those of the parts. If so, the reader's codec alone is sufficient. */
  isDirect = true
  /** The names in the reader of the fields of a struct, by their written names. */
  names: ReadonlyMap<string, string> | undefined = undefined
  private own = false
  private through: Relation | undefined

  /** Whether the two have nothing in common. Another member of a union may fit instead. */
  get isForeign(): boolean {
    return this.own || (this.through?.isForeign ?? false)
  }

  note(change: Change, before: string, after: string, path = ""): void {
    this.findings.push({ change, path, before, after })
  }

  refuse(before: string, after: string, path = ""): void {
    this.own = true
    this.note("refused", before, after, path)
    this.run = refusing(before, after)
  }

  /**
   * Adds the relation of a part. `isInEach` says whether every value has the part. Its function may be added later if a
   * Schema contains itself.
   */
  use(at: string, relation: Relation, isInEach = false): Run {
    this.uses.push([at, relation, isInEach])
    return (reader, writer) => {
      try {
        relation.run(reader, writer)
      } catch (error) {
        if (error instanceof Refusal) error.path = join(at, error.path)
        throw error
      }
    }
  }

  /** Adds the relation of the same value without its wrapper. */
  wrap(relation: Relation, at = ""): Run {
    this.through = relation
    return this.use(at, relation, true)
  }
}

/** A value without a place in the reader's Schema, and its path. */
export class Refusal extends Error {
  constructor(readonly before: string, readonly after: string, public path = "") {
    super()
  }
}

export const refusing = (before: string, after: string): Run => () => {
  throw new Refusal(before, after)
}

/** A Schema that is used in many places repeats its findings in each, until there are this many. Then it has them once. */
const mostFindings = 200

/**
 * All findings with complete paths, or only those that concern every value. A part that contains itself is reported
 * once.
 */
export const findingsOf = (root: Relation, onlyInEach = false): ReadonlyArray<Finding> => {
  const found: Array<Finding> = []
  const open = new Set<Relation>()
  const recursive = new Set<Relation>()
  const quiet = new Set<Relation>()
  const seen = new Set<Relation>()
  const visit = (relation: Relation, path: string, fields: ReadonlyArray<string>): void => {
    if (open.has(relation)) recursive.add(relation)
    if (recursive.has(relation) || quiet.has(relation) || (found.length >= mostFindings && seen.has(relation))) return
    seen.add(relation)
    const before = found.length
    open.add(relation)
    const into = (at: string) => relation.names?.has(at) === true ? [...fields, relation.names.get(at)!] : fields
    for (const one of relation.findings) found.push({ ...one, path: join(path, one.path), fields: into(one.path) })
    for (const [at, used, isInEach] of relation.uses) if (isInEach || !onlyInEach) visit(used, join(path, at), into(at))
    open.delete(relation)
    if (found.length === before) quiet.add(relation)
  }
  visit(root, "", [])
  return found
}

export const join = (path: string, at: string): string => {
  if (at === "") return path
  if (path === "") return at.startsWith("(") ? at.slice(1, -1) : at
  return at.startsWith("(") || at.startsWith("[") ? path + at : `${path}.${at}`
}

/** The path of a refused value, starting at the root. */
export const pathOf = ({ path }: Refusal): string => path.replace(/^\(([^)]*)\)/, "$1")

/** Whether a relation or one of its parts satisfies a condition. */
export const some = (relation: Relation, is: (relation: Relation) => boolean): boolean => {
  const seen = new Set<Relation>()
  const visit = (one: Relation): boolean => {
    if (seen.has(one)) return false
    seen.add(one)
    return is(one) || one.uses.some(([, used]) => visit(used))
  }
  return visit(relation)
}

export const has = (relation: Relation, changes: ReadonlyArray<Change>): boolean =>
  some(relation, ({ findings }) => findings.some(({ change }) => changes.includes(change)))

export type Relate = (written: Described, read: Described) => Relation

/**
 * `defaults` are those of the reader. With `lossless`, a value is refused if the reader has no place for a part of it.
 * `lossless` contains the defaults of the written layout.
 */
export interface Terms {
  readonly defaults: Defaults
  readonly lossless?: Defaults | undefined
  /** Whether only the findings are needed, and no value will be read. */
  readonly isDry?: boolean | undefined
  /** Gets each field whose value is skipped, unless the reader has declared its removal. */
  readonly onLoss?: ((field: Field<Described>) => void) | undefined
}
