/**
 * Reads the recorded outcomes of batches before a node executes them (`../replica/outcomes/Outcomes.ts`). It does so from each
 * snapshot that the node loads until the node has reached the end of the log, because the votes on a batch come after it.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import { NodeHalted } from "../../../node/NodeError.js"
import { mayRecordOutcomes, type Outcomes } from "../replica/outcomes/Outcomes.js"
import type { SchemaReader } from "../replica/upgrade/schemaReader.js"
import type { Entries } from "./entries.js"
import { forEachPage } from "./pages.js"
import type { Log } from "./types.js"

interface Pass {
  readonly note: ReturnType<Outcomes["readAhead"]>
  /** The control entries that were read. A client may append one twice, and a replica executes only the first. */
  readonly seen: Set<string>
  /** The entries up to this position were read. */
  position: number
  /** The end of the log when the pass last reached it. */
  head: number
}

export class Lookahead<S, C, R> {
  private pass: Pass | undefined
  /** The protocol repeats a read that takes long, and no vote may be counted twice. */
  private readonly lock = Effect.unsafeMakeSemaphore(1)

  constructor(
    private readonly log: Log,
    private readonly entries: Entries<S, C, R>,
    private readonly written: SchemaReader<S, C, R>,
    private readonly outcomes = written.outcomes
  ) {}

  /** The node continues from the snapshot at this position, or from the beginning. */
  onLoad(position: number): void {
    const { outcomes, written } = this
    const hasOutcomes = written.mayDrop && written.texts.some(mayRecordOutcomes)
    this.pass = hasOutcomes
      ? { note: outcomes.readAhead(position), seen: new Set(), position, head: Infinity }
      : undefined
  }

  /** Ends when the node may execute the entries up to this position. */
  cover(through: number) {
    const { entries, log, pass } = this
    if (pass === undefined) return Effect.void
    const read = Effect.gen(this, function*() {
      const [isLast, head] = [through >= pass.head, yield* log.head]
      yield* forEachPage(log, pass.position, head, (page) =>
        Effect.map(entries.decodeAll(page), (decoded) => {
          for (const { operation, position } of decoded) {
            pass.position = position
            if (operation._tag !== "Command" || operation.command.size > 0) continue
            const name = `${operation.session} ${operation.sequence}`
            if (!pass.seen.has(name)) pass.note(operation.command, position)
            pass.seen.add(name)
          }
        }))
      pass.position = pass.head = head
      if ((isLast || through >= head) && this.pass === pass) this.pass = undefined
    })
    // the replay halts at an entry that this node cannot read, and says why
    return Effect.catchAllDefect(
      this.lock.withPermits(1)(read),
      (defect) => defect instanceof NodeHalted ? Effect.void : Effect.die(defect)
    )
  }
}
