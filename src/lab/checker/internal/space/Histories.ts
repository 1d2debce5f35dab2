/**
 * Updates the histories of a model, and caches the results. A history hook runs once for each pair of history and
 * sequence of notes.
 */
import type { NodeId } from "../../../../core/NodeId.js"
import type { Vocabulary } from "../../../../core/Protocol.js"
import { type Hooks, hooksOf } from "../../../model/internal/Hooks.js"
import type { Envelope, SystemModel } from "../../../model/SystemModel.js"
import { PairTable } from "../tables/PairTable.js"
import type { Audit, Part, Site } from "./Audit.js"
import { envelopeFields, knownOnly, rehearse } from "./DeclaredReads.js"
import { Interner } from "./Interner.js"
import { refuseResult } from "./ModelError.js"
import type { Purity } from "./Purity.js"

/** An event that the history hooks of a model receive. */
export type Note<P extends Vocabulary> =
  | { readonly _tag: "Deliver"; readonly envelope: number }
  | { readonly _tag: "Send"; readonly envelope: number; readonly durable: P["durable"] | undefined }
  | { readonly _tag: "Emit"; readonly node: NodeId; readonly event: P["event"] }
  | { readonly _tag: "Request"; readonly client: number; readonly request: P["request"]; readonly node: NodeId }
  | {
    readonly _tag: "Reply"
    readonly client: number
    readonly reply: P["reply"]
    readonly request: P["request"]
    readonly state: P["state"]
  }
  | { readonly _tag: "Lost"; readonly client: number; readonly request: P["request"] }

/** Number of calls of `onDeliver` for ignored messages in one audit. */
const mostTrials = 5_000

export class Stories<P extends Vocabulary, H> {
  readonly histories: Interner<H>
  /** Whether the note of a send includes the durable state of the sender. */
  readonly seesDisks: boolean
  readonly sequences: Interner<ReadonlyArray<Note<P>>>
  /** The numbers of the sequences that only name envelopes. */
  private readonly hooks = new Map<string, number>()
  /** Whether the model has a history, but no hook that could change it. */
  private readonly isDeaf: boolean
  private readonly optional: Hooks<P["message"], H, P["event"], P["request"], P["reply"]>
  private readonly site: Site<number>
  private readonly moves = new PairTable()
  /** The messages that a node has ignored, and with how many histories each was tried. */
  private readonly skipped = new Map<number, number>()

  constructor(
    private readonly model: SystemModel<P, H>,
    private readonly envelopes: Interner<Envelope<P["message"]>>,
    private readonly purity: Purity,
    private readonly audit: Audit
  ) {
    this.histories = new Interner(purity.isOn, audit)
    this.sequences = new Interner(false, audit)
    this.site = audit.site({
      place: () => this.place(),
      parts: ([history, hook]) => [
        [this.histories, history!],
        [this.sequences, hook!],
        ...this.sequences.values[hook!]!.flatMap((note): Array<Part> =>
          "envelope" in note ? [[envelopes, note.envelope]] : []
        )
      ],
      run: ([history, hook]) => this.told(history!, hook!)
    })
    this.optional = hooksOf(model.history)
    this.seesDisks = model.history.onSendFrom !== undefined
    const { initial, onDeliver, onEmit, onLost, onReply, onRequest, onSend, onSendFrom } = model.history
    this.isDeaf = initial !== undefined && onEmit === undefined &&
      [onDeliver, onSend, onSendFrom, onRequest, onReply, onLost].every((hook) =>
        hook === undefined || isIdentity(hook)
      )
    this.hook([])
  }

  /** Returns the number of a sequence of notes. 0 is the empty sequence. */
  hook(notes: ReadonlyArray<Note<P>>): number {
    const keys = notes.map(keyOf)
    if (keys.includes(undefined)) return this.sequences.intern(notes)
    const key = keys.join()
    const known = this.hooks.get(key)
    if (known !== undefined) return known
    const hook = this.sequences.intern(notes)
    this.hooks.set(key, hook)
    return hook
  }

  /** Returns a sequence of notes without its sends, if the history ignores them. */
  essenceOf(hook: number): unknown {
    const notes = this.sequences.values[hook]!
    if (!notes.some(({ _tag }) => _tag === "Send")) return hook
    const { onSend, onSendFrom } = this.model.history
    if (onSendFrom !== undefined || !isIdentity(onSend)) return hook
    return this.hook(notes.filter(({ _tag }) => _tag !== "Send"))
  }

  after(history: number, hook: number): number {
    if (hook === 0) return history
    const known = this.moves.get(history, hook)
    if (known >= 0) {
      if (this.purity.isOn && this.purity.isDue()) this.purity.compare(this.place, known, this.told(history, hook))
      return known
    }
    const next = this.site.call([history, hook])
    this.moves.set(history, hook, next)
    return next
  }

  /** Notes a message that a node ignores. `onDeliver` is not called for it. */
  skip(envelope: number): void {
    if (!this.skipped.has(envelope)) this.skipped.set(envelope, 0)
  }

  /** Adds an assumption if `onDeliver` would have recorded an ignored message. It tries a sample of the histories. */
  auditSkipped(): void {
    const { audit, histories: { values }, model: { history }, skipped } = this
    const text = "the history need not record the delivery of a message that its receiver ignores"
    if (audit.assumed.has(text) || isIdentity(history.onDeliver)) return
    const stride = Math.ceil(values.length * skipped.size / mostTrials)
    const isRecorded = (before: H, envelope: number): boolean => {
      try {
        const after = history.onDeliver(before, this.envelopes.values[envelope]!)
        return after !== before && audit.encoder.text(after) !== audit.encoder.text(before)
      } catch {
        return true // the hook has looked at it
      }
    }
    for (const [envelope, tried] of skipped) {
      skipped.set(envelope, values.length)
      for (let at = tried; at < values.length; at += stride) {
        if (isRecorded(values[at] as H, envelope)) return void audit.assumed.add(text)
      }
    }
  }

  private readonly place = (): string => `history of ${this.model.name}`

  private readonly envelope = (at: number): Envelope<P["message"]> => this.envelopes.values[at]!

  private readonly guardedEnvelope = (at: number): Envelope<P["message"]> =>
    knownOnly<Envelope<P["message"]>>("a message in flight", envelopeFields, this.place(), this.audit)(
      this.envelope(at)
    )

  private told(history: number, hook: number): number {
    const first = this.histories.values[history] as H
    let value = first
    for (const note of this.sequences.values[hook]!) {
      const before = value
      if (this.audit.isRunning && "envelope" in note) rehearse(() => this.tell(before, note, this.guardedEnvelope))
      value = this.purity.call(this.place, before, () => this.tell(before, note))
    }
    return Object.is(value, first) ? history : this.histories.intern(value)
  }

  private tell(history: H, note: Note<P>, envelopeOf = this.envelope): H {
    const told = this.model.history
    const next = (hook: keyof typeof told, after: H | undefined): H =>
      after === undefined && told[hook] !== undefined && told.initial !== undefined
        ? refuseResult(`${hook} of the ${this.place()}`, "the next history", after)
        : after as H
    switch (note._tag) {
      case "Deliver":
        return next("onDeliver", told.onDeliver(history, envelopeOf(note.envelope)))
      case "Send":
        return next(
          this.seesDisks ? "onSendFrom" : "onSend",
          this.optional.onSendFrom(history, envelopeOf(note.envelope), note.durable)
        )
      case "Emit":
        if (this.isDeaf) this.audit.assumed.add("the history needs no onEmit, although no other hook changes it")
        return next("onEmit", this.optional.onEmit(history, note.node, note.event))
      case "Request":
        return next("onRequest", this.optional.onRequest(history, note.client, note.request, note.node))
      case "Reply":
        return next("onReply", this.optional.onReply(history, note.client, note.reply, note.request, note.state))
      case "Lost":
        return next("onLost", this.optional.onLost(history, note.client, note.request))
    }
  }
}

/** Whether a hook is written as `(history) => history` or `() => undefined`. */
const isIdentity = (hook: unknown): boolean => /^\(?(\w*)\)?\s*=>\s*(\1|undefined|void 0)$/.test(String(hook))

/** Most notes are about messages, and most of these are identified by the envelope alone. */
const keyOf = <P extends Vocabulary>(note: Note<P>): string | undefined =>
  note._tag === "Deliver"
    ? `<${note.envelope}`
    : note._tag === "Send" && note.durable === undefined
    ? `>${note.envelope}`
    : undefined
