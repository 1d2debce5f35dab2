/** What one step does to the notes of its sender's dead letters: it adds one, passes some, or ends the retry of one. */
import { done, type Row, sizeOf } from "../partition/Epoch.js"
import { ownTripwire } from "../rows/format4Tripwires.js"
import { kindOfName, maxPassedBy, namedSender, namedSuffix, tellSuffix } from "../rows/orderNotes.js"
import type { DeadLetterRow, OrderNote } from "../rows/records.js"
import { ordered, timeOf } from "../rows/rowKeys.js"
import type { Intents } from "../rows/transactions.js"
import type { Draft, StepPart } from "../step/Draft.js"
import { usedKeys } from "../step/UsedKeys.js"
import { withdrawnBy } from "./names.js"
import { isOlder, maxNotes, type Notes, removalOf, writeOf } from "./Notes.js"

/** The place of a message among those of its sender. */
export interface Place {
  readonly sender: string
  /** The note of the message itself, if it is a retried dead letter. Any other message is later than all dead letters. */
  readonly own: OrderNote | undefined
}

const fresh = { isComplete: true, isRetried: false, isForced: false }

const passerOf = ({ input }: Draft): string => input.message?.tag ?? "a request of an operator"

/** Returns the notes that change when a message of this class passes their dead letters. */
export const passedWith = (notes: ReadonlyArray<OrderNote>, tag: string): ReadonlyArray<OrderNote> =>
  notes.filter(({ passedBy }) => passedBy.length < maxPassedBy)
    .map((note) => ({ ...note, passedBy: [...note.passedBy, tag] }))

export class OrderPart implements StepPart {
  private added: OrderNote | undefined = undefined
  /** The note of the dead letter that the added one replaces. */
  private replaced: OrderNote | undefined = undefined
  private passed: ReadonlyArray<OrderNote> = []
  private readonly withdrawn: Array<OrderNote> = []

  constructor(
    private readonly draft: Draft,
    private readonly notes: Notes,
    private readonly place: Place | undefined
  ) {}

  /**
   * Gives the dead letter of this step a note if there is room, and returns its key. The key sorts behind the earlier letters of
   * its sender whatever the clocks do, so whoever retries a listing from its top keeps the order. A repeated reminder keeps its `earlier` key.
   */
  addLetter(
    { message: { tag }, origin }: DeadLetterRow,
    earlier: string | undefined
  ): { readonly key: string; readonly hasNote: boolean } {
    const { draft: { actor: { epoch, key: receiver }, input }, notes } = this
    const { own, sender } = this.place! // the caller has looked for it
    const isNamed = kindOfName(sender) !== undefined
    const time = own === undefined
      ? notes.ofPair(receiver, sender).reduce(
        (at, { letter }) => Math.max(at, timeOf(letter) + 1),
        epoch.env.time.now()
      )
      : timeOf(own.letter)
    const isTell = input.call !== undefined || own?.letter.endsWith(tellSuffix) === true
    const key = earlier ??
      `${ordered(time)}/${epoch.env.unique()}${isNamed ? namedSuffix : isTell ? tellSuffix : ""}`
    const letter = usedKeys.of(epoch).stamp(key, origin)
    this.replaced = notes.ofPair(receiver, sender).find((note) => note.letter === earlier && !note.isRetried)
    // an outage can end many reminders at once, and a strict type needs room for the notes of its sends
    const hasRoom = this.replaced !== undefined || notes.size < (isNamed ? maxNotes / 2 : maxNotes)
    if (own === undefined ? hasRoom : own.isComplete) {
      const { passedBy, tripwire } = own ?? { passedBy: [], tripwire: ownTripwire }
      this.added = { origin, receiver, sender, letter, tag, passedBy, tripwire, ...fresh }
    }
    return { key: letter, hasNote: this.added !== undefined }
  }

  /** Like `addLetter`, for a waiting result whose job this step cancels or replaces. The step has passed it already. */
  addWithdrawn({ message: { tag }, origin }: DeadLetterRow, jobMark: string): string {
    const { draft, draft: { actor: { epoch, key: receiver } }, notes, withdrawn } = this
    const letter = usedKeys.of(epoch).stamp(epoch.deadLetterKey() + namedSuffix, origin)
    const sender = namedSender(receiver, "job", jobMark)
    const tripwire = ownTripwire
    if (notes.size + withdrawn.length < maxNotes / 2) {
      withdrawn.push({ origin, receiver, sender, letter, tag, passedBy: [passerOf(draft)], tripwire, ...fresh })
    }
    return letter
  }

  write(): void {
    const { added, draft, replaced } = this
    const own = this.place?.own
    if (replaced !== undefined) draft.rows.push(removalOf(replaced))
    if (added !== undefined) draft.rows.push(writeOf(added))
    else if (own !== undefined) draft.rows.push(removalOf(own))
    for (const note of this.withdrawn) draft.rows.push(writeOf(note))
  }

  /**
   * A step passes the earlier dead letters even if it changes nothing: a `Release` finds nothing to release precisely because its
   * `Hold` is missing. The notes that do not fit go before the step. Without it, they only ask for a needless `force`.
   */
  fill(room: number): void {
    const { draft, draft: { actor }, notes, place } = this
    if (draft.isDeadLetter) return
    const own = place?.own
    const ofSender = place === undefined ? [] : notes.ofPair(actor.key, place.sender)
    const earlier = ofSender.filter(({ letter }) => !own || isOlder(letter, own.letter))
    const all = [...new Set([...earlier, ...withdrawnBy(draft, notes)])].filter(({ origin }) => origin !== own?.origin)
    this.passed = passedWith(all, passerOf(draft))
    // an operator may retry or discard these dead letters before a prepared step is applied, so their notes are written only then
    if (draft.deferral !== undefined) return
    const rows: ReadonlyArray<Row> = this.passed.map(writeOf)
    const fits = sizeOf(rows, [], done()) <= room
    for (const row of rows) {
      if (fits) draft.rows.push(row)
      else draft.precede([row])
    }
  }

  intents(): Pick<Intents, "passedLetters"> {
    return { passedLetters: this.passed.map(({ origin }) => origin) }
  }

  apply(): void {
    const { added, notes, passed, place, replaced } = this
    for (const note of [place?.own, replaced]) if (note !== undefined) notes.delete(note.origin)
    if (added !== undefined) notes.set(added)
    for (const note of [...passed, ...this.withdrawn]) notes.set(note)
  }
}
