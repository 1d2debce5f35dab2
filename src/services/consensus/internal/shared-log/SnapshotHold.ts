/**
 * Keeps a node from replacing the shared snapshot by a state that lacks values. A release with more fields in its state may have
 * stored something with the commands that it has proposed or executed (`Receipts`), and this node has executed them without those
 * fields. Its snapshot would erase the values for all nodes.
 *
 * The hold ends when a snapshot contains those commands and this node can read it, or when an operator accepts the loss.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Result from "effect/Result"
import * as Microtask from "../../../../fibers/Microtask.js"
import * as ObservedLog from "../../../../fibers/ObservedLog.js"
import { schemasIn } from "../replica/divergence/messages.js"
import { heldSnapshots } from "../replica/upgrade/edits.js"
import type { SchemaReader } from "../replica/upgrade/schemaReader.js"
import type { Announcements } from "./Announcements.js"
import type { Entries } from "./entries.js"
import { forEachPage } from "./pages.js"
import type { Log } from "./types.js"

const reviewMillis = 5_000

export class SnapshotHold<S, C, R> {
  /** Why the node saves no snapshot. */
  problem: string | undefined
  /** The commands up to this position hold nothing back. */
  private settled = 0
  /** The position of the last snapshot that was read, so that none is read twice. */
  private tried = 0
  /** Whether an operator has accepted a loss, which the next snapshot tells the other nodes. */
  private isAccepted = false

  constructor(
    private readonly node: string,
    private readonly log: Log,
    private readonly entries: Entries<S, C, R>,
    private readonly written: SchemaReader<S, C, R>,
    private readonly announcements: Announcements
  ) {}

  accept(position: number): void {
    this.isAccepted = true
    this.settle(position)
  }

  /**
   * Returns whether the node may save a snapshot at a position. The permission never expires, because of the invariant in
   * `Receipts`. The declarations of the running nodes only spare them an announcement, which would make them load the snapshot.
   */
  allowsSave(position: number, declarations: ReadonlyArray<string>) {
    const { announcements, entries, isAccepted, log, written } = this
    const isLater = (text: string) => written.lostInReplay(text).length > 0 && written.predates(text)
    return Effect.gen({ self: this }, function*() {
      if (!written.mayDrop) return true
      if ((yield* this.isHeld) || (!isAccepted && declarations.map(schemasIn).some(isLater))) return false
      yield* announcements.add(position)
      yield* forEachPage(log, position, yield* log.head, (page) => entries.noteOthers(page))
      this.isAccepted = false
      return !(yield* this.isHeld)
    }).pipe(Effect.catchTag("LogCompacted", () => Effect.succeed(false))) // there is a later snapshot
  }

  private settle(position: number): void {
    this.settled = Math.max(this.settled, position)
  }

  /** Returns whether the node must save no snapshot. An engine that fails leaves the hold in place. */
  private readonly isHeld: Effect.Effect<boolean> = Effect.suspend(() =>
    Effect.map(Effect.exit(this.review()), () => this.cause() !== undefined)
  )

  /** Keeps `problem` up to date, also at a node that is not due to save a snapshot. */
  readonly watch: Effect.Effect<never> = Microtask.forever(Effect.delay(this.isHeld, reviewMillis))

  /** Returns the Schemas and the position of the last command whose values this node may lack. */
  private cause(): readonly [text: string, position: number] | undefined {
    return [...this.entries.lastCommands]
      .filter(([text, position]) => position > this.settled && this.written.lostInReplay(text).length > 0)
      .sort(([, a], [, b]) => b - a)[0]
  }

  private review() {
    const { entries, log, node, written } = this
    return Effect.gen({ self: this }, function*() {
      const last = this.cause()?.[1]
      if (last === undefined) return void (this.problem = undefined)
      const snapshot = Option.getOrUndefined(yield* log.snapshot.load)
      if (snapshot !== undefined && snapshot.position >= last && snapshot.position > this.tried) {
        const { data, index, layout } = yield* entries.load(snapshot)
        this.tried = index
        // it throws if the state has a value that this release would lose
        const read = () => layout && written.renewed(data, layout, index)
        if (Result.isSuccess(Result.try(read))) this.settle(index)
      }
      const [text] = this.cause() ?? []
      const token = written.replayToken((snapshot?.position ?? 0) + 1)
      const known = this.problem
      this.problem = text && heldSnapshots(written.lostInReplay(text), token)
      if (known === undefined && this.problem !== undefined) yield* ObservedLog.warning(`${node}: ${this.problem}`)
    })
  }
}
