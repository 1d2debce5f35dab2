/**
 * Keeps the order of one actor's messages to another across dead letters, or refuses to lose it.
 *
 * By default the order is strict: a send that keeps crashing stays in the outbox of its sender, where the protocol holds the
 * later ones behind it. If it must not run again, it becomes a dead letter whose note holds them instead.
 * In a type with `order: "relaxed"`, a dead letter lets the later messages pass. Its note records them, and its retry needs `force`.
 *
 * The dead letter of a reminder, or of the result of a named job, is passed by a step that cancels or replaces that name.
 */
import type * as Cause from "effect/Cause"
import { printedCommand } from "../../../../cluster/input/printedCommand.js"
import { SendItem } from "../activation/SendItem.js"
import { type Actor, type Admission, type Arrival, type MailboxItem, refuse, taken } from "../activation/types.js"
import { briefOf, textOf } from "../errors.js"
import type { Feature, Host, Partition } from "../Feature.js"
import type { Epoch, Row } from "../partition/Epoch.js"
import { PerEpoch } from "../partition/PerEpoch.js"
import { isCronTask } from "../reminders/cronTasks.js"
import { tripper } from "../rows/format4Tripwires.js"
import { hasSender, kindOfName, maxPassedBy, namedSuffix, orderPrefix, standingOf } from "../rows/orderNotes.js"
import { isResult, senderIn } from "../rows/origins.js"
import { type DeadLetterRow, type OrderNote, orderRow } from "../rows/records.js"
import { actorKey, addressOf } from "../rows/rowKeys.js"
import { isOfTask } from "../schemas/manifests.js"
import type { Draft } from "../step/Draft.js"
import type { Input } from "../step/Input.js"
import { describeActor } from "../step/Outbox.js"
import type { Restored, RestoredPart } from "../step/prepared.js"
import type { Subject } from "../step/Subject.js"
import { namedSenderOf, withdrawnBy } from "./names.js"
import { isOlder, maxNotes, Notes, removalOf, retryLaneOf, writeOf } from "./Notes.js"
import { OrderPart, passedWith, type Place } from "./OrderPart.js"

/** The tasks of a shard, and the runs of a cron task, share one actor as their sender. They are unrelated, so none waits for another. */
const isSharedSender = ({ env }: Epoch, sender: string): boolean => {
  const { id, type: name } = addressOf(sender)
  const type = env.types.get(name)?.type
  return type !== undefined && (isOfTask(type.manifest) || isCronTask({ id, type }))
}

/** A dead letter that was passed before its type became strict has no order left to keep. */
const keepsOrder = (epoch: Epoch, { isRetried, passedBy, sender }: OrderNote): boolean =>
  !isRetried && passedBy.length === 0 && kindOfName(sender) === undefined && !isSharedSender(epoch, sender)

/** Returns which steps have cancelled or replaced the name of a dead letter, if any have. */
const withdrawalOf = ({ passedBy, receiver, sender, tag }: OrderNote): string | undefined => {
  const kind = kindOfName(sender)
  if (kind === undefined || passedBy.length === 0) return undefined
  return `${describeActor(receiver)} has cancelled or replaced the ${kind} behind ${tag} when it handled ${
    passedBy.join(", ")
  }`
}

/** What the removal of a dead letter does to its note. */
export interface Removal {
  /** The name under which its message must be sent again, if it has a sender. */
  readonly from: string | undefined
  /** True if it holds later sends back. These may have filled the outbox, so its retry must not need room there. */
  readonly holdsOthers?: boolean
  readonly writes: ReadonlyArray<Row>
  /** Call it right before the step is submitted. */
  readonly apply: () => void
}

export class Order implements Feature {
  private readonly notes = new PerEpoch((epoch) => new Notes(epoch))
  /** The last item with a sender that each actor with dead letters has admitted. */
  private readonly admitted = new WeakMap<Actor, { readonly item: MailboxItem; readonly sender: string }>()

  constructor(private readonly host: Host) {}

  /** Returns undefined for a message that no actor has sent, and for a view, which cannot depend on an order. */
  private placeOf({ epoch }: Pick<Subject, "epoch">, input: Input): Place | undefined {
    const body = input instanceof SendItem ? input.body : input.call?.body
    if (body === undefined || body.isView === true) return undefined
    const own = input.call === undefined ? this.notes.of(epoch).get(body.origin) : undefined
    const sender = own?.sender ?? senderIn(body.origin)
    return sender === undefined ? undefined : { sender, own }
  }

  /** Deletes the stored notes whose dead letters have gone. They would hold messages back for good. */
  open({ epoch }: Partition): void {
    const notes = this.notes.of(epoch)
    for (const { isRetried, letter, origin } of notes.all) {
      if (isRetried) continue
      const onValue = (value: Uint8Array | undefined): void => {
        const note = notes.get(origin)
        if (value === undefined && note?.letter === letter && !note.isRetried) notes.drop(note)
      }
      epoch.env.reads.get({
        key: { table: "dead_letters", partition: epoch.partition, key: letter },
        reader: epoch,
        onValue
      })
    }
  }

  /** Removes the notes of the retried dead letters that have left the outbox without a step of this release. */
  heartbeat({ epoch }: Partition): void {
    const notes = this.notes.of(epoch)
    for (const note of notes.retried) if (!notes.isOnItsWay(note)) notes.drop(note)
  }

  /** Call it when a purge has removed the dead letters of an actor. A retried one is a send again, and stays. */
  forget(epoch: Epoch, receiver: string): void {
    const notes = this.notes.of(epoch)
    for (const note of notes.all) if (note.receiver === receiver && !note.isRetried) notes.drop(note)
  }

  // ---- Steps

  /** Returns why a message must wait for an earlier one of its sender, which is or was a dead letter. */
  private holdOn({ epoch, key, type }: Pick<Subject, "epoch" | "key" | "type">, { own, sender }: Place) {
    const notes = this.notes.of(epoch)
    const holds = (note: OrderNote) => notes.isOnItsWay(note) || (type.isStrict && keepsOrder(epoch, note))
    const first = own === undefined ? notes.ofPair(key, sender).find(holds) : undefined
    if (first === undefined) return undefined
    const earlier = `an earlier ${first.tag} of ${describeActor(sender)}`
    return first.isRetried
      ? `it must not overtake ${earlier}, which an operator has retried`
      : `${describeActor(key)} has strict order, and ${earlier} is a dead letter; retry or discard ` +
        `${epoch.partition}/${first.letter}`
  }

  /**
   * A partition repeats its waiting sends all at once, oldest first. Those that are held back must not enter the mailbox, or they
   * would fill it each time, and leave no room for the sends of other actors, or for the retried dead letter that they wait for.
   */
  receive({ epoch }: Partition, arrival: Arrival): boolean {
    const item = epoch.env.tasks.mode.shortcut(arrival)
    if (!(item instanceof SendItem)) return false
    const detail = (this.notes.of(epoch).size > 0 ? this.holdAtArrival(epoch, item) : undefined) ?? item.delayedBy()
    if (detail === undefined) return false
    // the actor has crashed on this send, and must stay listed as stuck between its attempts, so it declines the send itself
    const actor = item.postponements > 0 ? this.host.wake(epoch, item.body.type, item.body.id) : undefined
    if (actor === undefined) item.onDeclined("Overloaded", detail)
    else actor.decline(item, "Overloaded", detail)
    return true
  }

  private holdAtArrival(epoch: Epoch, item: SendItem): string | undefined {
    const { body: { id, origin, type }, delivery } = item
    const key = actorKey(type, id)
    // a result has no sender, but shares one queue with the sends of its actor to itself, and waits if one before it does
    const isQueuedAtSelf = senderIn(origin) === undefined && !epoch.isNext(delivery)
    const place = isQueuedAtSelf ? { sender: key, own: undefined } : this.placeOf({ epoch }, item)
    return place && this.holdOn({ epoch, key, type: epoch.env.unknown.typeOf(type) }, place)
  }

  /** A message that must wait is declined. In the mailbox it would hold back all others, and also the dead letter that it waits for. */
  admit(actor: Actor, item: MailboxItem): Admission | undefined {
    const place = this.notes.of(actor.epoch).hasAny(actor.key) ? this.placeOf(actor, item) : undefined
    if (place === undefined) return undefined
    const { own, sender } = place
    if (own !== undefined && this.turnsBack(actor, item, own)) return taken
    // the name may have been cancelled while the retry was on its way
    const withdrawal = own?.isForced === false ? withdrawalOf(own) : undefined
    if (withdrawal !== undefined) {
      item.giveUp(actor, `its retry has not run, because ${withdrawal}`)
      return taken
    }
    const hold = this.holdOn(actor, place)
    if (hold !== undefined) return refuse("Overloaded", hold)
    return void this.admitted.set(actor, { item, sender })
  }

  /**
   * Makes a retried message of a strict type a dead letter again, if an earlier one has died again before it. It cannot wait like a
   * later send, because the next retry of the earlier one would be behind it in the same lane.
   */
  private turnsBack(actor: Actor, item: MailboxItem, own: OrderNote): boolean {
    const older = own.isForced ? undefined : this.holderOf(actor.epoch, actor.type, own)
    if (older === undefined) return false
    const earlier = `an earlier ${older.tag} of ${describeActor(own.sender)}`
    item.giveUp(actor, `its retry has not run, because ${actor.name} has strict order, and ${earlier} is a dead letter`)
    return true
  }

  /** Returns an earlier dead letter that the one with this note must not pass. */
  private holderOf(
    epoch: Epoch,
    type: Subject["type"],
    { letter, receiver, sender }: OrderNote
  ): OrderNote | undefined {
    return type.isStrict
      ? this.notes.of(epoch).ofPair(receiver, sender).find((note) =>
        keepsOrder(epoch, note) && isOlder(note.letter, letter)
      )
      : undefined
  }

  afterHandler(draft: Draft): void {
    const { actor, input } = draft
    const notes = this.notes.of(actor.epoch)
    if (!notes.hasAny(actor.key)) return
    const place = this.placeOf(actor, input)
    const passes = place !== undefined && notes.ofPair(actor.key, place.sender).length > 0
    if (passes || withdrawnBy(draft, notes).length > 0) draft.part(this)
  }

  newPart(draft: Draft): OrderPart {
    return new OrderPart(draft, this.notes.of(draft.actor.epoch), this.placeOfStep(draft))
  }

  restore({ actor: { epoch }, rows, step: { intents, tag } }: Restored): RestoredPart | undefined {
    const notes = this.notes.of(epoch)
    const added = rows.flatMap(({ key, table, value }) =>
      table === "counters" && key.startsWith(orderPrefix) && value !== undefined ? [orderRow.decode(value)] : []
    )
    const passed = passedWith(intents.passedLetters.flatMap((origin) => notes.get(origin) ?? []), tag)
    // they might not fit into the step. Without it, they only ask for a needless `force`
    for (const note of passed) epoch.step({ writes: [writeOf(note)] })
    const apply = () => [...added, ...passed].forEach((note) => notes.set(note))
    return added.length + passed.length === 0 ? undefined : { apply }
  }

  /** A reminder or a result gets a place only when it dies. */
  private placeOfStep(draft: Draft): Place | undefined {
    const { actor, input, isDeadLetter } = draft
    const place = this.placeOf(actor, input)
    const sender = place === undefined && isDeadLetter ? namedSenderOf(draft) : undefined
    return sender === undefined ? place : { sender, own: undefined }
  }

  // ---- Failures

  /** A stored send without an origin names no sender, but has its place in an outbox like any other. Results and retried reminders have none. */
  private isStrictSend(actor: Subject, input: Input): boolean {
    if (!actor.type.isStrict || !(input instanceof SendItem)) return false
    const sender = this.placeOf(actor, input)?.sender
    return input.body.origin === undefined || (sender !== undefined && kindOfName(sender) === undefined)
  }

  /**
   * The result of a job names no sender, but the later results and the sends of its actor to itself are behind it. A send needs no
   * longer keys, because they are retained while it is in its outbox.
   */
  retriesForLong(actor: Subject, input: Input): boolean {
    return actor.type.isStrict && input instanceof SendItem && isResult(input.body.origin)
  }

  /**
   * The attempts of a supervision hold the mailbox, and those of many failing senders would add up. So a strict send has only an
   * explicit supervision, and only once. Each further attempt waits in the outbox of its sender.
   */
  onCrash(actor: Actor, item: MailboxItem, cause: Cause.Cause<unknown>): boolean {
    if (!(item instanceof SendItem) || item.isInterrupted) return false
    const isSupervised = actor.type.declared.supervision !== undefined && item.postponements === 0
    return !isSupervised && this.onExhausted(actor, item, textOf(cause))
  }

  onExhausted(actor: Actor, item: MailboxItem, cause: string): boolean {
    if (!(item instanceof SendItem)) return false
    if (!this.retriesForLong(actor, item) && !this.isStrictSend(actor, item)) return false
    const detail = `${actor.name} has strict order, so it tries ${item.message.tag} again until that succeeds or is ` +
      `discarded. Its handler has crashed: ${briefOf(cause)}`
    item.postpone(actor, detail)
    return true
  }

  /** A strict type makes no dead letter that could not hold its place. The message then stays with its sender. */
  onDeadLetter(draft: Draft, letter: DeadLetterRow, earlier?: string): string | undefined {
    const { actor, input } = draft
    const place = this.placeOfStep(draft)
    const added = place && draft.part(this).addLetter(letter, earlier)
    if (place !== undefined && kindOfName(place.sender) !== undefined) return added?.key
    if (added?.hasNote === true || !actor.type.isStrict) return added?.key
    if (added === undefined && !this.isStrictSend(actor, input)) return undefined
    const reason = this.notes.of(actor.epoch).size >= maxNotes
      ? `its partition already follows ${maxNotes} dead letters`
      : "an earlier version of Synod has sent it"
    throw new Error(
      `${letter.message.tag} cannot keep its strict order as a dead letter, because ${reason}: ${letter.cause}`
    )
  }

  // ---- Operators

  /** Returns why the retry of a dead letter would lose the order of its sender's messages, if it would. */
  obstacleToRetry({ actors, epoch }: Partition, key: string, letter: DeadLetterRow): string | undefined {
    const notes = this.notes.of(epoch)
    const own = notes.get(letter.origin)
    const { isStale, needsForce, passedBy, sender } = standingOf(key, letter, own, epoch.env.membership.notes)
    const receiver = actorKey(letter.type, letter.id)
    if (key.endsWith(namedSuffix)) {
      const reason = (own?.letter === key ? withdrawalOf(own) : undefined) ??
        `${
          describeActor(receiver)
        } may have cancelled or replaced ${letter.message.tag}, which has no complete record of that`
      return needsForce ? `${reason}. Discard it, or retry it with force to run it all the same` : undefined
    }
    const pair = sender === undefined ? [] : notes.ofPair(receiver, sender)
    const actor = actors.get(receiver)
    const admitted = actor && this.admitted.get(actor)
    const isRunning = admitted !== undefined && admitted.sender === sender && !admitted.item.hasEnded &&
      this.placeOf(actor!, admitted.item)?.own === undefined
    const prepared = epoch.prepared.get(receiver)?.step
    const later = [
      ...passedBy,
      ...pair.filter((note) => notes.isOnItsWay(note) && isOlder(key, note.letter)).map(({ tag }) => tag),
      ...isRunning ? [admitted.item.message!.tag] : [],
      ...sender !== undefined && prepared?.sender === sender ? [prepared.tag] : []
    ]
    const subject = `${letter.message.tag} for ${describeActor(receiver)}`
    const from = sender === undefined ? "its sender" : describeActor(sender)
    const command = printedCommand("synod actors retry", [`${epoch.partition}/${key}`], { force: true })
    const advice = `Discard the dead letter ${epoch.partition}/${key}, or run it out of order with ` +
      `\`${command}\` or the option \`force\` of \`resend\``
    if (later.length > 0) {
      const more = passedBy.length >= maxPassedBy ? ", and perhaps more" : ""
      return `later messages of ${from} have overtaken ${subject}: ${later.join(", ")}${more}. ${advice}`
    }
    if (needsForce) {
      const cause = isStale === true
        ? `because ${tripper}, which recorded none, may have run since it has failed`
        : "which has no record of them"
      return `later messages of ${from} may have overtaken ${subject}, ${cause}. ${advice}`
    }
    const older = own?.letter === key ? this.holderOf(epoch, epoch.env.unknown.typeOf(letter.type), own) : undefined
    if (older === undefined) return undefined
    return `${subject} has strict order, and would overtake an earlier ${older.tag} of ${from}. ` +
      `First retry or discard ${epoch.partition}/${older.letter}`
  }

  /** A retried dead letter keeps its note until it is handled, so that it holds its place meanwhile, and can die again in it. */
  removalOf(
    epoch: Epoch,
    key: string,
    letter: DeadLetterRow,
    { isForced, isRetried }: Pick<OrderNote, "isForced" | "isRetried">
  ): Removal | undefined {
    if (!hasSender(key, letter)) return undefined
    const { id, message: { tag }, origin, type } = letter
    const notes = this.notes.of(epoch)
    const own = notes.get(origin)?.letter === key ? notes.get(origin) : undefined
    if (!isRetried) return own && { from: undefined, writes: [removalOf(own)], apply: () => notes.delete(origin) }
    const sender = own?.sender ?? senderIn(origin)
    if (sender === undefined) return undefined
    const unknown = { origin, receiver: actorKey(type, id), sender, letter: key, tag, passedBy: [], isComplete: false }
    const note = { tripwire: undefined, ...own ?? unknown, isRetried, isForced }
    const holdsOthers = own !== undefined && keepsOrder(epoch, own) && epoch.env.unknown.typeOf(type).isStrict
    return { from: retryLaneOf(sender), holdsOthers, writes: [writeOf(note)], apply: () => notes.set(note) }
  }
}
