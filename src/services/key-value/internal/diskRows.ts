/**
 * The rows of a key-value store on disk. A row has the value of a key and its details, so that a put changes one page.
 *
 * ```
 * value                                                          a key without details
 * mark [createRevision, modRevision, version, rest?] \n value    otherwise; without the list if only the value begins with the mark
 * ```
 *
 * @internal
 */
import type { Details, Table } from "../../../protocols/key-value/Entries.js"

export interface Row {
  readonly value: string
  readonly details: Details | undefined
}

type Saved = readonly [number, number, number, Pick<Details, "contentType" | "encoding" | "lease">?]

const mark = "\u0001\u007f\u0002"

const headOf = (details: Details): string => {
  const { contentType, createRevision, encoding, lease, modRevision, version } = details
  const isPlain = lease === undefined && contentType === undefined && encoding === undefined
  const rest = isPlain ? "" : `,${JSON.stringify({ lease, contentType, encoding })}`
  return `[${createRevision},${modRevision},${version}${rest}]`
}

export const encodeRow = (value: string, details?: Details): string =>
  details === undefined && !value.startsWith(mark)
    ? value
    : `${mark}${details === undefined ? "" : headOf(details)}\n${value}`

export const valueIn = (text: string): string => text.startsWith(mark) ? text.slice(text.indexOf("\n") + 1) : text

export const detailsIn = (text: string): Details | undefined => {
  if (!text.startsWith(mark) || text[mark.length] === "\n") return undefined
  const head = text.slice(mark.length, text.indexOf("\n"))
  const [createRevision, modRevision, version, rest] = JSON.parse(head) as Saved // written by `headOf`
  return { createRevision, modRevision, version, ...rest }
}

/** Returns the values of rows. A value that is written keeps the details of its key. */
export const valuesOf = (rows: Table<Row>): Table<string> => ({
  get: (key) => rows.get(key)?.value,
  set: (key, value) => rows.set(key, { value, details: rows.get(key)?.details }),
  delete: (key) => rows.delete(key)
})

/** Returns the details of rows. Only a key with a value can have them. */
export const detailsOf = (rows: Table<Row>): Table<Details> => {
  const replace = (key: string, details: Details | undefined): boolean => {
    const row = rows.get(key)
    if (row !== undefined) rows.set(key, { value: row.value, details })
    return row?.details !== undefined
  }
  return { get: (key) => rows.get(key)?.details, set: replace, delete: (key) => replace(key, undefined) }
}

interface Cell<A> {
  row: A | undefined
  isChanged: boolean
}

/** A table that reads each row of another one once, and writes it once, at `flush`. */
export class Buffered<A> implements Table<A> {
  private rows: Map<string, Cell<A>> | undefined

  constructor(private readonly table: Table<A>) {}

  private cell(key: string): Cell<A> {
    this.rows ??= new Map()
    let cell = this.rows.get(key)
    if (cell === undefined) this.rows.set(key, cell = { row: this.table.get(key), isChanged: false })
    return cell
  }

  get(key: string): A | undefined {
    return this.cell(key).row
  }

  set(key: string, row: A | undefined): void {
    const cell = this.cell(key)
    cell.row = row
    cell.isChanged = true
  }

  delete(key: string): boolean {
    const wasThere = this.get(key) !== undefined
    if (wasThere) this.set(key, undefined)
    return wasThere
  }

  flush(): void {
    for (const [key, { isChanged, row }] of this.rows ?? []) {
      if (!isChanged) continue
      if (row === undefined) this.table.delete(key)
      else this.table.set(key, row)
    }
  }
}
