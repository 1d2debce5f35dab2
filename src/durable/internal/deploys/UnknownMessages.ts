/** Decides what becomes of the sends, jobs and reminders that their owner cannot read. */
import * as Schema from "effect/Schema"
import * as Sessions from "../../../protocols/durable-actors/Sessions.js"
import * as records from "../rows/records.js"
import type { Environment } from "../runtime/Environment.js"
import { type Delivery, type Epoch, removal } from "../runtime/Epoch.js"
import { ActorType } from "../schemas/ActorType.js"
import { cached, hasRemoved } from "../schemas/manifests.js"

/** The key of the row of `counters` that says that a send is discarded when its turn comes. */
const markOf = (session: string, sequence: number): string => `~discard/${session}/${sequence}`

export class UnknownMessages {
  /** Since when no host has known each class of messages. */
  private readonly since = new Map<string, number>()
  private changes = 0
  private readonly standIns = new Map<string, ActorType>()
  private readonly marks = new WeakMap<Epoch, Set<string>>()

  constructor(private readonly env: Pick<Environment, "formats" | "releases" | "settings" | "tasks" | "types">) {}

  /** Returns a type of this node, or one without messages in the place of a type that it lacks. */
  typeOf(name: string): ActorType {
    return this.env.types.get(name)?.type ??
      cached(this.standIns, name, () => new ActorType({ name, messages: [], state: Schema.Void, initial: () => {} }))
  }

  /** Whether a message that this node cannot read becomes a dead letter now. Otherwise it waits for another release. */
  isLost(type: ActorType, message: records.Value): boolean {
    const { formats, releases, settings, tasks, types } = this.env
    const format = formats.of(type, message)
    if (format === undefined || hasRemoved(type.manifest, message.tag)) return true
    if (releases.canRead(type, "message", message)) return false
    if (format.isEarlier && types.has(type.name)) return true
    if (this.changes !== releases.changes) this.since.clear()
    this.changes = releases.changes
    const since = cached(this.since, `${message.format} ${message.tag}`, tasks.now)
    if (tasks.now() - since >= settings.deadLetterUnknownAfter) return true
    tasks.warn(
      `unknown ${type.name} ${message.tag}`,
      `no host can read a stored ${message.tag} for ${type.name}, so it waits, and so do the later sends of its ` +
        "sender to that actor. Deploy a release that knows it, discard it (DurableActors.waitingMessages lists it), " +
        "or set deadLetterUnknownAfter"
    )
    return false
  }

  private marksOf(epoch: Epoch): Set<string> {
    const stored = () => [...epoch.inheritance.notes.keys()].filter((key) => key.startsWith("~discard/"))
    return cached(this.marks, epoch, () => new Set(stored()))
  }

  /** Marks a send to this partition. It cannot leave its place: later sends of its sender would pass earlier ones. */
  discardSend(epoch: Epoch, delivery: Delivery, session: string, sequence: number): void {
    const known = epoch.owned?.sessions.get(session)
    const entry = known?.entries.get(String(sequence))
    const key = markOf(session, sequence)
    if (!epoch.isUpgraded) {
      epoch.decline(
        delivery,
        "Unsupported",
        "a send can be discarded ten minutes after the last host of 0.3.0 has gone"
      )
    } else if (entry?.isHandled === true || (known !== undefined && Sessions.hasEnded(known, sequence))) {
      epoch.answer(delivery, { _tag: "Absent" })
    } else if (entry !== undefined) epoch.decline(delivery, "Overloaded", "the send is in the mailbox of its actor")
    else {
      this.marksOf(epoch).add(key)
      epoch.step({ delivery, writes: [{ table: "counters", key, value: records.markRow.encode({}) }] })
    }
  }

  /** Returns whether a send has a mark. It then needs no actor. */
  skipSend(epoch: Epoch, delivery: Delivery): boolean {
    const marks = this.marksOf(epoch)
    const key = marks.size === 0 ? "" : markOf(delivery.call.session, delivery.call.sequence)
    if (!marks.has(key)) return false
    if (epoch.isNext(delivery)) {
      marks.delete(key)
      epoch.step({ delivery, writes: [removal("counters", key)] })
    } else epoch.decline(delivery, "Overloaded", "it came too early")
    return true
  }
}
