/**
 * Finds the code of a model that a check never reached, such as a branch of a claim or of a handler.
 *
 * V8 counts the blocks that it runs, from `begin` on. This makes a check slower.
 */
import { readFileSync } from "node:fs"
import type { Profiler } from "node:inspector"
import { Session } from "node:inspector"
import type { SourceMapPayload } from "node:module"
import { SourceMap } from "node:module"
import { basename } from "node:path"
import { fileURLToPath } from "node:url"

const session = new Session()

/** Starts to count. Call it before the code is loaded. */
export const begin = (): void => {
  session.connect()
  session.post("Profiler.enable")
  session.post("Profiler.startPreciseCoverage", { callCount: true, detailed: true })
}

/** Code that did not run, with its place if the source is known. */
export interface Unreached {
  readonly place: string
  readonly code: string
}

interface Range {
  readonly start: number
  readonly end: number
}

/** Returns the counted blocks of all scripts. */
const counted = (): ReadonlyArray<Profiler.ScriptCoverage> => {
  let scripts: ReadonlyArray<Profiler.ScriptCoverage> = []
  // a session of the same thread answers at once
  session.post("Profiler.takePreciseCoverage", (_, { result }) => scripts = result)
  return scripts
}

/** Returns the outermost ranges that did not run. */
const idleRanges = (functions: ReadonlyArray<Profiler.FunctionCoverage>): ReadonlyArray<Range> => {
  const idle = functions.flatMap(({ ranges }) => ranges)
    .filter(({ count }) => count === 0)
    .map(({ endOffset, startOffset }) => ({ start: startOffset, end: endOffset }))
    .toSorted((a, b) => a.start - b.start || b.end - a.end)
  const outermost: Array<Range> = []
  for (const range of idle) if (range.end > (outermost.at(-1)?.end ?? -1)) outermost.push(range)
  return outermost
}

const longest = 60

/** Returns the code of a range in one line, without the punctuation before it. */
const codeOf = (text: string): string => {
  const line = text.replace(/\s+/g, " ").trim().replace(/^\{ (.*?);? \}$/, "$1")
  return line.length > longest ? `${line.slice(0, longest)}...` : line
}

const punctuation = /^(\s|[:?;,]|\belse\b|&&|\|\|)*/

/** A predicate of a claim. */
export interface Predicate {
  readonly claim: string
  readonly code: string
}

/** Returns the code of claims that never ran, for models without a source of their own. */
export const inClaims = (predicates: ReadonlyArray<Predicate>): ReadonlyArray<Unreached> => {
  const found = new Map<Predicate, ReadonlyArray<Unreached>>()
  for (const { functions, url } of counted()) {
    if (!url.startsWith("file:")) continue
    const source = readFileSync(fileURLToPath(url), "utf8")
    const missing = predicates.filter((predicate) => !found.has(predicate) && source.includes(predicate.code))
    if (missing.length === 0) continue
    const idle = idleRanges(functions)
    for (const { ranges: [range] } of functions) {
      if (range === undefined || range.count === 0) continue
      const { endOffset: end } = range
      const predicate = missing.find(({ code }) => source.endsWith(code, end))
      if (predicate === undefined) continue
      const inside = idle.filter((idle) => idle.end <= end && idle.start >= end - predicate.code.length)
      found.set(
        predicate,
        inside.map(({ end, start }) => ({
          place: predicate.claim,
          code: codeOf(source.slice(start, end).replace(punctuation, ""))
        }))
      )
    }
  }
  return [...found.values()].flat()
}

/** The folder dist of this package, of which a module of the user contains a part. This code runs in dist/cli. */
const ours = new URL("../", import.meta.url).href

/** Sources are named from the root of the file system. */
const isForeign = (source: string): boolean =>
  source.includes("/node_modules/") || new URL(source, "file:///").href.startsWith(ours)

/** Returns the code of the user's module that never ran. `code` is the module as it was run, with its source map. */
export const inModule = (code: string): ReadonlyArray<Unreached> => {
  const script = counted().find(({ url }) => url.endsWith("/model.mjs"))
  const [, encoded] = /\n\/\/# sourceMappingURL=data:application\/json;base64,(\S+)/.exec(code) ?? []
  if (script === undefined || encoded === undefined) return []
  const map = new SourceMap(JSON.parse(Buffer.from(encoded, "base64").toString()) as SourceMapPayload)
  return idleRanges(script.functions).flatMap(({ end, start }) => {
    const from = start + punctuation.exec(code.slice(start, end))![0].length
    const before = code.slice(0, from).split("\n")
    const entry = map.findEntry(before.length - 1, before.at(-1)!.length)
    if (from === end || !("originalSource" in entry) || isForeign(entry.originalSource)) return []
    return [{
      place: `${basename(entry.originalSource)}:${entry.originalLine + 1}`,
      code: codeOf(code.slice(from, end))
    }]
  })
}
