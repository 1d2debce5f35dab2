/**
 * Takes a snapshot as soon as the state depends on something that only the running code has: its initial state, the
 * defaults of its Schemas, the fields that they lack, or a migration. The next release then finds the state that this
 * one had, whether or not a command ran in between.
 *
 * @internal
 */
import type { Answered, TakeSnapshot } from "../../../../../protocols/replication/Types.js"

/** The time before a snapshot that was not kept is requested again. */
const retryMillis = 1_000

/** The time without a command of an earlier Schema after which a snapshot keeps the defaults that such commands got. */
const quietMillis = 1_000

/** Why the data of a node would not give its state under other code. */
export interface Unsaved {
  /**
   * `Entries`: the replay of entries up to `index` needs the initial state, or defaults. `Converted`: values of the state
   * were filled, removed or migrated, which calls must not see before the snapshot.
   */
  readonly reason: "Entries" | "Converted"
  /** The snapshot must contain the log up to this index. */
  readonly index: number
}

/** The functions of its replica that it uses. */
export interface Port {
  readonly request: (
    request: TakeSnapshot,
    onReply: (reply: Answered<unknown> | undefined) => void
  ) => "accepted" | "overloaded" | "stopped"
  /** The index up to which the log is known to be decided. `undefined` without a leader. */
  readonly commitIndex: () => number | undefined
  /** Adds an entry without commands to the log, because a snapshot needs a later index than the one before it. */
  readonly extendLog: () => void
  readonly now: () => number
}

interface Due {
  readonly reason: Unsaved["reason"]
  index: number
  /** Whether this node has known a leader. From then on, `index` includes what the cluster had decided. */
  hasBegun: boolean
  isRequested: boolean
  hasFailed: boolean
}

export class PromptSnapshot {
  private due: Due | undefined
  private retryAt = 0
  /** The last command that got defaults, unless a snapshot contains it. */
  private filled: { readonly index: number; readonly at: number } | undefined

  constructor(private readonly port: Port) {}

  /** Whether calls wait, because the state has converted values that no snapshot contains yet. */
  get isSaving(): boolean {
    return this.due?.reason === "Converted" && !this.due.hasFailed
  }

  need({ index, reason }: Unsaved): void {
    const { due } = this
    if (reason === "Entries" && due !== undefined) return
    this.due = {
      reason,
      index: Math.max(index, due?.index ?? 1),
      hasBegun: false,
      isRequested: false,
      hasFailed: false
    }
  }

  /** A command of an earlier Schema got defaults. More may follow, for as long as a member has that Schema. */
  noteFilled(index: number): void {
    this.filled = { index, at: this.port.now() }
  }

  /** Called after each batch of steps with the index that the node has applied. */
  see(applied: number): void {
    if (this.filled !== undefined && this.port.now() - this.filled.at >= quietMillis) {
      this.need({ reason: "Entries", index: this.filled.index })
      if (this.due?.reason === "Entries") this.filled = undefined
    }
    const { due, port } = this
    if (due === undefined || due.isRequested || port.now() < this.retryAt) return
    const commitIndex = port.commitIndex()
    if (commitIndex === undefined) return
    if (!due.hasBegun && due.reason === "Converted") due.index = Math.max(due.index, commitIndex)
    due.hasBegun = true
    if (applied < due.index) {
      if (applied >= commitIndex && due.reason === "Converted") port.extendLog()
      return
    }
    due.index = applied
    due.isRequested = true
    const verdict = port.request({ _tag: "TakeSnapshot" }, (reply) => {
      if (reply?._tag === "SnapshotAwaited") return
      if (reply?._tag !== "SnapshotKept") return this.abandoned()
      due.isRequested = false
      // the latest snapshot has this index already
      if (due.reason === "Entries") this.kept(applied)
      else due.index = applied + 1
    })
    if (verdict !== "accepted") due.isRequested = false
  }

  /** A snapshot that this node has made up to `index` is durable. */
  kept(index: number): void {
    if (this.filled !== undefined && index >= this.filled.index) this.filled = undefined
    if (this.due?.hasBegun === true && index >= this.due.index) this.due = undefined
  }

  /** The requested snapshot will not be made: that of another node has replaced the state, or the storage refused. */
  abandoned(): void {
    if (this.due?.isRequested !== true) return
    this.due.isRequested = false
    this.retryAt = this.port.now() + retryMillis
  }

  /** The state has no encoding. Calls no longer wait, because only a command can repair it. */
  failed(): void {
    if (this.due !== undefined) this.due.hasFailed = true
  }

  /** Called when a lifetime of the node has ended. The next one reads the data again. */
  forget(): void {
    this.due = this.filled = undefined
  }
}
