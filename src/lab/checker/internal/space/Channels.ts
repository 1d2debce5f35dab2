/** The queues of an ordered network. Each distinct queue has a number, so appending and removing are table lookups. */
import type { Vocabulary } from "../../../../core/Protocol.js"
import type { Envelope } from "../../../model/SystemModel.js"
import { PairTable } from "../tables/PairTable.js"
import { Interner } from "./Interner.js"
import type { Moves } from "./Moves.js"
import { none } from "./Moves.js"

export class Channels<P extends Vocabulary, H> {
  readonly queues: Interner<ReadonlyArray<Envelope<P["message"]>>>
  private readonly numbers: Array<ReadonlyArray<number> | undefined> = []
  private readonly appended = new PairTable()
  private readonly shifted: Array<{ readonly envelope: number; readonly rest: number } | undefined> = []
  private readonly popped: Array<{ readonly envelope: number; readonly rest: number } | undefined> = []

  constructor(private readonly moves: Moves<P, H>) {
    this.queues = new Interner(false, moves.audit)
  }

  envelopesOf(queue: number): ReadonlyArray<number> {
    return this.numbers[queue] ??= this.queues.values[queue]!.map((envelope) => this.moves.envelope(envelope))
  }

  /** Returns the channel of an envelope, or `none` if its receiver is not a node of the model. */
  channelOf(envelope: number): number {
    const slot = this.moves.receivers[envelope]!
    return slot === none
      ? none
      : this.moves.index.get(this.moves.envelopes.values[envelope]!.from)! * this.moves.nodes.length + slot
  }

  append(queue: number, envelope: number): number {
    const known = this.appended.get(queue, envelope)
    if (known >= 0) return known
    const next = this.queues.intern([...this.queues.values[queue]!, this.moves.envelopes.values[envelope]!])
    this.appended.set(queue, envelope, next)
    return next
  }

  shift(queue: number): { readonly envelope: number; readonly rest: number } {
    const known = this.shifted[queue]
    if (known !== undefined) return known
    const [first, ...rest] = this.queues.values[queue]!
    return this.shifted[queue] = first === undefined
      ? { envelope: none, rest: queue }
      : { envelope: this.moves.envelope(first), rest: this.queues.intern(rest) }
  }

  /** Returns the last message of a queue that is not empty, and the queue without it. */
  pop(queue: number): { readonly envelope: number; readonly rest: number } {
    return this.popped[queue] ??= {
      envelope: this.envelopesOf(queue).at(-1)!,
      rest: this.queues.intern(this.queues.values[queue]!.slice(0, -1))
    }
  }

  /** Returns the queue with its first message repeated. */
  repeat(queue: number): number {
    const envelopes = this.queues.values[queue]!
    return this.queues.intern([envelopes[0]!, ...envelopes])
  }

  /** Returns the queue without the messages that `isKept` rejects. */
  filter(queue: number, isKept: (envelope: number) => boolean): number {
    const envelopes = this.queues.values[queue]!
    const kept = envelopes.filter((envelope) => isKept(this.moves.envelope(envelope)))
    return kept.length === envelopes.length ? queue : this.queues.intern(kept)
  }

  /** Returns the queue with each message replaced. */
  map(queue: number, to: (envelope: Envelope<P["message"]>) => Envelope<P["message"]>): number {
    const envelopes = this.queues.values[queue]!
    return envelopes.length === 0 ? queue : this.queues.intern(envelopes.map(to))
  }
}
