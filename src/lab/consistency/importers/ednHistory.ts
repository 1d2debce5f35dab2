/** The parts in which the EDN formats differ. */
import type { Value } from "../Specification.js"
import { type EdnMap, forEachEntry, readEntry } from "./edn.js"
import { collect, excerpt, type Imported, ImportError, type Input, OpenInputs, type Poll } from "./Source.js"

export interface EdnFormat<I extends Input> {
  /** The initial value of objects. */
  readonly initial: Value
  /** Returns the input of an invocation. Throws `ImportError`. */
  readonly inputOf: (f: string, map: EdnMap) => I
  /** Returns undefined if this completion matches `input`, and otherwise describes the expected one. */
  readonly misfit: (input: I, f: string, map: EdnMap) => string | undefined
  /** Returns the output of an `:ok`. Throws `ImportError`. */
  readonly outputOf: (f: string, map: EdnMap, input: I) => Value
}

/**
 * Builds a history from the entries of an EDN file. Entries whose process is a keyword are skipped. Returns an
 * `ImportError` for an invalid entry.
 */
export const parseEdn = <I extends Input>(
  text: string,
  format: EdnFormat<I>,
  poll: Poll = () => {},
  entries: typeof forEachEntry = forEachEntry
): Imported<I> | ImportError => {
  let ignored = 0
  let earlier: number | undefined
  const times: Array<number> = []
  const latest = { time: -Infinity, index: -Infinity }
  const imported = collect<I>(format.initial, (emit) => {
    const open = new OpenInputs<I>()
    entries(text, poll, (map) => {
      const entry = readEntry(map)
      if (entry === null) {
        ignored++
        return
      }
      const { line } = map
      for (const field of ["time", "index"] as const) {
        const given = map.get(field)
        if (typeof given !== "number" && typeof given !== "bigint") continue
        if (Number(given) < latest[field]) earlier ??= line
        latest[field] = Number(given)
      }
      times.push(latest.time > -Infinity ? latest.time : latest.index)
      const { f, process, type } = entry
      if (type === "invoke") {
        const input = format.inputOf(f, map)
        open.invoke(process, input)
        return emit(line, { type, process, input })
      }
      const input = open.complete(process, line, () => excerpt(map.source))
      const expected = format.misfit(input, f, map)
      if (expected !== undefined) throw new ImportError(line, expected, excerpt(map.source))
      if (type === "ok") emit(line, { type, process, output: format.outputOf(f, map, input) })
      else emit(line, { type, process })
    })
  }, poll)
  if (imported instanceof ImportError) return imported
  return { ...imported, ...(ignored === 0 ? {} : { ignored }), ...(earlier === undefined ? {} : { earlier, times }) }
}
