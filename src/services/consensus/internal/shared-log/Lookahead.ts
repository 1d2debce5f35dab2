/**
 * Reads the log ahead of a node that catches up, so that the node knows the recorded outcome and the digests of a batch before it executes it
 * (`../replica/outcomes/Outcomes.ts`). The pages wait here until the node asks for them, so none is read twice.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import { NodeHalted } from "../../../../node/NodeError.js"
import type { LogCompacted, LogError } from "../../SharedLogError.js"
import type { Outcomes } from "../replica/outcomes/Outcomes.js"
import type { SchemaReader } from "../replica/upgrade/schemaReader.js"
import type { Entries } from "./entries.js"
import { isImport } from "./import.js"
import { entriesAfter } from "./pages.js"
import type { Log, Page } from "./types.js"

/** The votes on a batch follow it closely, because a node stops proposing while too many batches are undecided. */
const maxEntries = 4_096
const maxBytes = 16_777_216

/** The reading from one position until the node has caught up. */
interface Pass {
  readonly note: ReturnType<Outcomes["readAhead"]>
  /** The control entries that were read. A client may append one twice, and a replica executes only the first. */
  readonly seen: Set<string>
  pages: Array<Page>
  /** The pages have the entries after `from`, and up to `through`. */
  from: number
  through: number
  limit: number | undefined
  /** The last index with a recorded outcome. Batches are decided in their order. */
  decided: number
  /** The end of the log when the pass began. */
  head: number | undefined
  /** True if the last page was not full. */
  isAtEnd: boolean
}

const isFull = ({ pages }: Pass): boolean => {
  const entries = pages.flatMap((page) => page.entries)
  return entries.length >= maxEntries || entries.reduce((sum, { data }) => sum + data.length, 0) >= maxBytes
}

export class Lookahead<S, C, R> {
  private pass: Pass | undefined

  constructor(
    private readonly log: Log,
    private readonly entries: Entries<S, C, R>,
    private readonly written: SchemaReader<S, C, R>,
    private readonly outcomes = written.outcomes
  ) {}

  /** The node continues from the snapshot at this position, or from the beginning. */
  onLoad(from: number): void {
    const { outcomes, written } = this
    if (!written.mayDrop) return
    const empty = {
      seen: new Set<string>(),
      pages: [],
      limit: undefined,
      decided: 0,
      head: undefined,
      isAtEnd: false
    }
    this.pass = { ...empty, note: outcomes.readAhead(from), from, through: from }
  }

  /** Like `Log.read`, but the pages of a pass may grow beyond `limit`. */
  readonly read = (after: number, limit: number): Effect.Effect<Page, LogCompacted | LogError | NodeHalted> =>
    this.pass === undefined ? this.log.read(after, limit) : Effect.gen({ self: this }, function*() {
      // the node may have executed entries that it has appended itself
      if (this.pass !== undefined && after > this.pass.through) this.onLoad(after)
      const { pass } = this
      if (pass === undefined || after < pass.from) return yield* this.log.read(after, limit)
      pass.pages = pass.pages.filter(({ through }) => through > after)
      pass.from = after
      pass.head ??= yield* this.log.head
      const hasCaughtUp = () => pass.isAtEnd && pass.through >= pass.head!
      while (!hasCaughtUp() && pass.decided < (pass.pages[0]?.through ?? Infinity) && !isFull(pass)) {
        yield* this.extend(pass, pass.limit ?? limit)
      }
      const [page] = pass.pages
      if (page !== undefined && pass.from === after) {
        return {
          ...page,
          entries: page.entries.filter(({ position }) => position > after)
        }
      }
      if (page === undefined && this.pass === pass) this.pass = undefined
      return yield* this.log.read(after, limit)
    })

  private extend(pass: Pass, limit: number) {
    return Effect.gen({ self: this }, function*() {
      const { through } = pass
      const page = yield* this.log.read(through, limit)
      // the replay halts at an entry that this node cannot read, and says why
      const decoded = yield* Effect.catchDefect(
        this.entries.decodeAll(page.entries.filter((entry) => !isImport(entry))),
        (defect) => defect instanceof NodeHalted ? Effect.succeed([]) : Effect.die(defect)
      )
      if (pass.through !== through) return // the protocol repeats a read that takes long, and the other one was faster
      for (const { operation, position } of decoded) {
        if (operation._tag !== "Command" || operation.command.size > 0) continue
        const name = `${operation.session} ${operation.sequence}`
        if (!pass.seen.has(name)) pass.decided = Math.max(pass.decided, pass.note(operation.command, position))
        pass.seen.add(name)
      }
      pass.isAtEnd = page.entries.length < limit
      pass.limit = entriesAfter(page.entries, limit)
      if (page.through <= pass.through) pass.head = pass.through // the log has nothing more, whatever its head says
      else pass.pages.push(page)
      pass.through = Math.max(pass.through, page.through)
    })
  }
}
