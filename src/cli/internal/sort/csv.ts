/**
 * Sorts the rows of a CSV file by a column. A record has the key of a row and its place in the file. The output is
 * copied from there, so each row keeps its bytes.
 */
import { CsvError, type Info, parse } from "csv-parse"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import { isUtf8 } from "node:buffer"
import { createReadStream, createWriteStream, readSync } from "node:fs"
import { join } from "node:path"
import { pipeline } from "node:stream/promises"
import { readBytes } from "../../../cluster/input/files.js"
import { reasonOf } from "../../../cluster/input/systemErrors.js"
import { Utf8 } from "../../../cluster/input/Utf8.js"
import { BadInput, CheckFailed } from "../../Errors.js"
import { quoted } from "../../Output.js"
import { withFile } from "../output/withFile.js"
import { type CellType, ColumnSurvey } from "./cells.js"

export interface Column {
  /** Its name, or its number from 1. */
  readonly name: string
  readonly hasHeader: boolean
}

interface Asked {
  readonly file: string
  /** The name of the file in messages. */
  readonly name: string
  readonly begin: Uint8Array
  readonly column: Column
  readonly type: CellType | undefined
  readonly folder: string
}

/** The bytes of the start and of the length of a row, in a record. */
const placeBytes = 12

const splitWarning =
  "each line is read as two columns; if it is one number with a decimal comma, begin the file with " +
  "the line sep=;"

export const fromCsv = ({ begin, column, file, folder, name, type }: Asked) =>
  Effect.gen(function*() {
    const attempt = <A>(step: (signal: AbortSignal) => Promise<A>) =>
      Effect.tryPromise({
        try: step,
        catch: (error) =>
          new (error instanceof Error && "errno" in error ? CheckFailed : BadInput)({
            message: `${name}: ${
              error instanceof CsvError
                ? `line ${error["lines"]}: a quote does not end, or is misplaced`
                : reasonOf(error)
            }`
          })
      })
    const [records, sorted] = [join(folder, "records"), join(folder, "sorted")]
    const text = new Utf8()
    const made = yield* attempt(async (signal) => {
      const table = await tableOf(file, text, begin, column, join(folder, "utf8"))
      const survey = new ColumnSurvey(table.delimiter)
      let headerEnd = table.start
      let maySplit = table.delimiter === "," && !column.hasHeader
      let hasTitle = false
      const onHeader = (end: number, isEmpty: boolean) => {
        headerEnd = end
        hasTitle ||= !isEmpty
      }
      for await (const { cell, line, record } of rowsOf(table, column, signal, onHeader)) {
        if (isEmptyLine(record)) continue
        survey.add(cell, line)
        maySplit &&= /^[-+]?[\d.]+,\d+$/.test(record.join().trim()) && record.length === 2
      }
      const keys = survey.keys(type)
      const warnings = [keys.doubt ?? [], maySplit && !hasTitle ? splitWarning : []].flat()
      const width = keys.width + placeBytes
      const written = async function*() {
        let [bytes, filled] = [Buffer.alloc(width * 1_024), 0]
        for await (const { cell, end, line, start } of rowsOf(table, column, signal, () => {})) {
          keys.write(cell, line, bytes, filled)
          bytes.writeDoubleLE(start, filled + keys.width)
          bytes.writeUInt32LE(end - start, filled + keys.width + 8)
          if ((filled += width) < bytes.length) continue
          yield bytes
          ;[bytes, filled] = [Buffer.alloc(bytes.length), 0]
        }
        yield bytes.subarray(0, filled)
      }
      await pipeline(written, createWriteStream(records), { signal })
      return { table, keys, width, headerEnd, warnings }
    })
    const { headerEnd, keys, table, warnings, width } = made
    const finish = (output: string) =>
      withFile(table.file, "r", (read) =>
        withFile(output, "w", (write) => {
          const copy = (places: ReadonlyArray<readonly [start: number, length: number]>) =>
            Effect.flatMap(
              read(async ({ fd }) => Buffer.concat(places.map((place) => rowAt(fd, place, text.lineEnd)))),
              (rows) => write((target) => target.writeFile(table.file === file ? rows : text.encode(rows.toString())))
            )
          const rows = Stream.runForEach(readBytes(sorted, width * 4_096), (piece) => {
            const bytes = Buffer.from(piece.buffer, piece.byteOffset, piece.length)
            return copy(Array.from({ length: bytes.length / width }, (_, row) => {
              const at = row * width + keys.width
              return [bytes.readDoubleLE(at), bytes.readUInt32LE(at + 8)]
            }))
          })
          const header = copy(headerEnd > table.start ? [[table.start, headerEnd - table.start]] : [])
          return Effect.all([write((target) => target.writeFile(text.mark)), header, rows], { discard: true })
        }))
    const kind = `record${width}:${keys.width}` as const
    return { type: keys.type, kind, file: records, sorted, finish, warnings }
  })

/** The last row of a file may lack its line end. */
const rowAt = (fd: number, [start, length]: readonly [number, number], lineEnd: string): Buffer => {
  const row = Buffer.allocUnsafe(length)
  if (readSync(fd, row, 0, length, start) < length) throw new Error("has changed during the sort")
  return row.at(-1) === 0x0a || row.at(-1) === 0x0d ? row : Buffer.concat([row, Buffer.from(lineEnd)])
}

/** A file in which the delimiters and the line ends are single bytes. `start` is after the byte order mark. */
interface Table {
  readonly file: string
  readonly start: number
  readonly delimiter: string
}

const tableOf = async (file: string, text: Utf8, begin: Uint8Array, column: Column, copy: string): Promise<Table> => {
  const head = Buffer.concat([text.push(begin), begin.length < 4 ? text.finish() : Buffer.alloc(0)]).toString()
  const delimiter = delimiterOf(head, column)
  const [first, second] = text.encode("a")
  if (second === undefined) return { file, start: text.mark.length, delimiter }
  const decoder = new TextDecoder(first === 0 ? "utf-16be" : "utf-16le", { fatal: true })
  await pipeline(createReadStream(file), async function*(pieces: AsyncIterable<Uint8Array>) {
    for await (const piece of pieces) yield decoder.decode(piece, { stream: true })
    yield decoder.decode()
  }, createWriteStream(copy))
  return { file: copy, start: 0, delimiter }
}

/** Prefers a delimiter that gives the name of the column, and then one that is in most lines. */
const delimiterOf = (head: string, { name }: Column): string => {
  const given = /^"?sep=(.)"?\n/i.exec(head)?.[1]
  const lines = head.split("\n").slice(0, 50)
  const bare = head.replace(/"[^"]*"/g, "").split("\n").slice(0, 50)
  const scoreOf = (delimiter: string): number => {
    const isNamed = !/^\d+$/.test(name) &&
      lines.slice(0, maxTitles).some((line) =>
        line.includes(delimiter) && line.split(delimiter).some((cell) => cell.replaceAll("\"", "").trim() === name)
      )
    return (isNamed ? 100 : 0) + bare.filter((line) => line.includes(delimiter)).length
  }
  const best = ["\t", ";", "|", ","].reduce((best, each) => scoreOf(each) > scoreOf(best) ? each : best)
  return given ?? best
}

/** Maximum number of lines before a header. */
const maxTitles = 20

const isEmptyLine = (record: ReadonlyArray<string>): boolean => record.length === 1 && record[0]!.trim() === ""

/** Returns the cell of each row as Latin-1, which keeps its bytes. An empty line is a row with an empty cell. */
const rowsOf = async function*(
  table: Table,
  column: Column,
  signal: AbortSignal,
  onHeader: (end: number, isEmpty: boolean) => void
) {
  const parser = parse({
    delimiter: table.delimiter,
    record_delimiter: ["\r\n", "\n", "\r"],
    encoding: "latin1",
    relax_column_count: true,
    relax_quotes: true,
    info: true
  })
  // an error also ends the loop below
  pipeline(createReadStream(table.file, { start: table.start }), parser, { signal }).catch(() => {})
  let header: { readonly at: number; readonly width: number } | undefined
  let names: ReadonlyArray<string> = []
  let [end, next] = [table.start, 1]
  for await (const { info, record } of parser as AsyncIterable<{ info: Info; record: ReadonlyArray<string> }>) {
    const [start, line] = [end, next]
    end = table.start + info.bytes
    next += record.join().split(/\r\n|\n|\r/).length
    if (isEmptyLine(record)) {
      if (header === undefined) onHeader(end, true)
      else yield { cell: "", line, start, end, record }
      continue
    }
    if (header === undefined) {
      const cells = record.map((cell) => Buffer.from(cell, "latin1"))
        .map((bytes) => bytes.toString(isUtf8(bytes) ? "utf8" : "latin1").trim())
      if (cells.filter(Boolean).length > names.length) names = cells
      const at = placeOf(column, cells, line)
      if (at < 0 && line > maxTitles) break
      if (at >= 0) header = { at, width: record.length }
      if (at < 0 || column.hasHeader) {
        onHeader(end, false)
        continue
      }
    }
    const { at, width } = header!
    if (record.length < width || record.slice(width).some((cell) => cell.trim() !== "")) {
      throw new Error(`line ${line} has ${record.length} columns, and the first row has ${width}`)
    }
    yield { cell: record[at]!.trim(), line, start, end, record }
  }
  if (header === undefined) {
    throw new Error(
      `has no column ${quoted(column.name)}; its columns are ${names.slice(0, 20).map(quoted).join(", ") || "missing"}`
    )
  }
}

/** Returns the position of the column if this row is the first one of the table, and -1 for a line before it. */
const placeOf = ({ hasHeader, name }: Column, cells: ReadonlyArray<string>, line: number): number => {
  const number = /^[1-9]\d*$/.test(name) ? Number(name) - 1 : -1
  const isNumber = (cell: string) => /^[-+]?[\d.,]+(?:e[-+]?\d+)?$/i.test(cell)
  if (/^sep=/i.test(cells[0]!)) return -1
  if (hasHeader && cells.includes(name) && (number < 0 || number >= cells.length)) {
    if (cells.indexOf(name) !== cells.lastIndexOf(name)) {
      throw new Error(`has two columns ${quoted(name)}; give a number`)
    }
    return cells.indexOf(name)
  }
  if (number < 0 || number >= cells.length) return -1
  if (hasHeader && isNumber(cells[number]!)) {
    throw new Error(
      `line ${line} has a number where the header names the column; for a file without a header, add --header no${
        cells.every(isNumber) ? "" : "; if it is a header, give the column a name that is not a number"
      }`
    )
  }
  return hasHeader && cells.length > 1 && cells.slice(1).every((cell) => cell === "") ? -1 : number
}
