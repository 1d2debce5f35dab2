/**
 * The latest executed commands of a node, for watchers. They are numbered by revision, so a replay after a crash
 * repeats nothing, and a snapshot that skipped commands is visible as a gap. The number of commands is limited. A
 * watcher that needs a removed command fails with `Compacted`.
 *
 * @internal
 */
import * as Chunk from "effect/Chunk"
import * as Effect from "effect/Effect"
import { identity } from "effect/Function"
import * as Option from "effect/Option"
import * as Stream from "effect/Stream"
import * as Callers from "../../../../../edition/Callers.js"
import type { Codec } from "../../../../../network/Codec.js"
import type { Applied } from "../../../ReplicatedStateMachine.js"
import { Compacted, Unavailable } from "../../../ReplicatedStateMachine.js"
import type { Batch, Results } from "../batch.js"
import { Thrown, Unreadable } from "../batch.js"
import { copier } from "../values/copies.js"

interface Executed<C, R> {
  readonly index: number
  readonly command: Batch<C>
  readonly result: Results<R>
}

interface Kept<C, R> extends Executed<C, R> {
  readonly first: number
  readonly last: number
}

/** @internal */
export class Feed<C, R> {
  private batches: Array<Kept<C, R>> = []
  /** Revisions up to this one are not kept. */
  private floor = 0
  private last = 0
  private isClosed = false
  private waiting = new Set<() => void>()

  private bytes = 0

  private copyOfCommand: (command: C) => C = identity
  private copyOfResult: (result: R) => R = identity

  /** Keeps at least `capacity` commands and at most about twice as many, unless they exceed `maxBytes`. */
  constructor(private readonly capacity: number, private readonly maxBytes = 16_777_216) {}

  /** Gives each watcher its own copies, because commands and results may share objects with the state. */
  copying({ command, result }: { readonly command: Codec<C>; readonly result: Codec<R> }): this {
    this.copyOfCommand = copier(command)
    this.copyOfResult = copier(result)
    return this
  }

  /** The state of a node that has not reported any command yet. */
  begin(revision: number): void {
    if (this.batches.length === 0 && revision > this.last) this.floor = this.last = revision
  }

  /** No command has the revisions up to this one. A watcher that waits for one of them fails. */
  skip(revision: number): void {
    if (revision <= this.last) return
    this.batches = []
    this.bytes = 0
    this.floor = this.last = revision
    this.wake()
  }

  push({ command, index, result }: Executed<C, R>): void {
    const first = result.revision
    const last = first + result.executed - 1
    if (last <= this.last || last < first) return // a restarted node executes again what it executed before
    if (first !== this.last + 1) {
      this.batches = []
      this.bytes = 0
      this.floor = first - 1
    }
    this.batches.push({ index, command, result, first, last })
    this.last = last
    this.bytes += command.bytes.length
    if (this.last - this.floor > 2 * this.capacity || this.bytes > 2 * this.maxBytes) this.trim()
    if (this.waiting.size > 0) this.wake()
  }

  /**
   * Removes about half of the commands at once, so that each batch is moved only a few times. The latest batch stays.
   */
  private trim(): void {
    let keep = this.batches.length - 1
    let bytes = this.batches[keep]!.command.bytes.length
    while (keep > 0 && this.batches[keep]!.first > this.last - this.capacity + 1) {
      bytes += this.batches[keep - 1]!.command.bytes.length
      if (bytes > this.maxBytes) break
      keep--
    }
    this.floor = this.batches[keep]!.first - 1
    this.batches = this.batches.slice(keep)
    this.bytes = this.batches.reduce((sum, { command }) => sum + command.bytes.length, 0)
  }

  private wake(): void {
    const { waiting } = this
    this.waiting = new Set()
    for (const resume of waiting) resume()
  }

  close(): void {
    this.isClosed = true
    this.wake()
  }

  /**
   * All commands from revision `from` on, without gaps or repetitions. The stream fails when the node stops. `shown`
   * returns the revision that readers get. It is ahead after an installed snapshot, which reaches the feed only with
   * the next command.
   */
  watch(from: number | undefined, shown = () => 0): Stream.Stream<Applied<C, R>, Compacted | Unavailable> {
    return Stream.suspend(() => {
      let next = from ?? Math.max(this.last, shown()) + 1
      const pull: Effect.Effect<Chunk.Chunk<Applied<C, R>>, Option.Option<Compacted | Unavailable>> = Effect.suspend(
        () => {
          if (next <= this.floor) return Effect.fail(Option.some(new Compacted({ wanted: next, floor: this.floor })))
          if (next <= this.last) {
            const some = this.slice(next)
            next += some.length
            return Effect.succeed(Chunk.unsafeFromArray(some))
          }
          if (this.isClosed) return Effect.fail(Option.some(new Unavailable({ reason: "Stopped" })))
          return Effect.zipRight(this.until(next), pull)
        }
      )
      return Stream.repeatEffectChunkOption(pull)
    })
  }

  /** `watch` without a fiber and a Stream. The callback runs in a microtask after each batch. */
  listen(
    from: number,
    onApplied: (applied: ReadonlyArray<Applied<C, R>>) => void,
    onEnd: (compacted: Compacted | undefined) => void
  ): () => void {
    let next = from
    let isStopped = false
    const go = (): void => {
      while (next <= this.last) {
        if (isStopped) return
        if (next <= this.floor) return onEnd(new Compacted({ wanted: next, floor: this.floor }))
        const some = this.slice(next)
        next += some.length
        onApplied(some)
      }
      if (isStopped) return
      if (this.isClosed) return onEnd(undefined)
      this.waiting.add(wake)
    }
    const wake = () => queueMicrotask(go)
    go()
    return () => {
      isStopped = true
      this.waiting.delete(wake)
    }
  }

  private until(revision: number): Effect.Effect<void> {
    return Callers.callback<void>((resume) => {
      const wake = () => resume(Effect.void)
      if (revision <= this.last || this.isClosed) return wake() // Effect may have run other fibers in between
      this.waiting.add(wake)
      return Effect.sync(() => this.waiting.delete(wake))
    })
  }

  /** The rest of the batch that contains a revision, which is kept. */
  private slice(revision: number): Array<Applied<C, R>> {
    let low = 0
    let high = this.batches.length - 1
    while (low < high) {
      const middle = (low + high) >> 1
      if (this.batches[middle]!.last < revision) low = middle + 1
      else high = middle
    }
    const { command: { commands }, first, index, result } = this.batches[low]!
    const found: Array<Applied<C, R>> = []
    let next = first
    for (let i = 0; i < commands.length; i++) {
      const given = result.results[i]
      const one = given instanceof Unreadable ? given.value : given
      if (one instanceof Thrown) continue // it has no revision
      if (next >= revision) {
        const command = this.copyOfCommand(commands[i]!)
        found.push({ revision: next, index, command, result: this.copyOfResult(one as R) }) // one result per command
      }
      next++
    }
    return found
  }
}
