/** What a search learns beside its states. The report has it. */
import { relative } from "node:path"
import { fileURLToPath } from "node:url"

export class Findings {
  readonly unexplored = new Set<string>()
  /** The bounds of the model that a run has met. */
  readonly bounds = new Set<string>()
  /** The handlers and jobs that have run, such as `Order.Pay`. */
  readonly ran = new Set<string>()
  /** The clients that have succeeded in some run. */
  readonly finished = new Set<string>()
  /** For each handler: the shortest timeout of a call to it, and its longest sleep. */
  readonly timeouts = new Map<string, number>()
  readonly sleeps = new Map<string, number>()
  /** What each claim has read, by its name. */
  readonly viewed = new Map<string, Set<string>>()
  /** The actors that have begun a step. */
  readonly reached = new Set<string>()
  /** The places that use each source. */
  readonly uses = {
    clock: new Set<string>(),
    calendar: new Set<string>(),
    random: new Set<string>(),
    ids: new Set<string>()
  }
  /** The tasks that have given a call a timeout of their own. */
  readonly impatient = new Set<string>()

  /** Those of a probe are dropped, so they are not worth a stack trace. `uuids` has the name that each generated UUID stands for. */
  constructor(readonly isReported = true, readonly uuids = new Map<string, string>()) {}
}

interface Caller {
  readonly file: string
  readonly name: string
  /** Call it only in a search. Bun loads this module too, and has no offsets. */
  readonly offset: () => number
}

/** Returns the running functions, from the innermost. */
export const callers = (limit: number): ReadonlyArray<Caller> => {
  const { prepareStackTrace, stackTraceLimit } = Error
  const holder: { stack?: ReadonlyArray<Caller> } = {}
  Error.stackTraceLimit = limit
  Error.prepareStackTrace = (_, sites) =>
    sites.map((site) => ({
      file: site.getFileName() ?? "",
      name: site.getFunctionName() ?? "",
      offset: () => site.getPosition()
    }))
  Error.captureStackTrace(holder)
  const { stack = [] } = holder
  Object.assign(Error, { prepareStackTrace, stackTraceLimit })
  return Array.isArray(stack) ? stack : [] // it is a text while another stack is being formatted
}

const pathOf = (file: string): string => (file.startsWith("file:") ? fileURLToPath(file) : file).replaceAll("\\", "/")

export const shortPath = (file: string): string => relative(".", pathOf(file))

/** The folder of Synod's compiled code, and the one that a source map names instead. */
const ownFolder = /^.*\/(src|dist)\//.exec(pathOf(callers(1)[0]?.file ?? ""))?.[0] ?? "\0"
const ownFolders = [ownFolder, ownFolder.replace(/(dist|build\/src)\/$/, "src/")]

const ownFiles = new Map<string, boolean>()

export const isOwnFile = (file: string): boolean =>
  ownFiles.get(file) ?? ownFiles.set(file, ownFolders.some((folder) => pathOf(file).startsWith(folder))).get(file)!

/** Returns the innermost line of the user's code that runs in a task, such as ` (src/order.ts:12)`. */
export const lineHere = (): string => {
  const { stackTraceLimit } = Error
  Error.stackTraceLimit = 16
  const { stack = "" } = new Error("here")
  Error.stackTraceLimit = stackTraceLimit
  return lineIn(stack)
}

export const lineIn = (stack: string): string => {
  for (const [, file, line] of stack.matchAll(/^\s+at (?:.*? \()?(.+):(\d+):\d+\)?$/gm)) {
    if (/^node:|node_modules/.test(file!) || isOwnFile(file!)) continue
    return ` (${shortPath(file!)}:${line})`
  }
  return ""
}
