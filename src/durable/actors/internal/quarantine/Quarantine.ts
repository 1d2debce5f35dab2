/**
 * Keeps a message that ends or blocks its process from taking down one host after the other. `Suspects` has the crash markers
 * in the store, and this file applies them to the items of mailboxes.
 */
import { Buffer } from "node:buffer"
import { isDurable } from "../../../../protocols/durable-actors/Types.js"
import { type Actor, type Admission, type MailboxItem, taken, waitFor } from "../activation/types.js"
import type { Feature, Partition } from "../Feature.js"
import type { Environment } from "../partition/Environment.js"
import { callIdOf, type Delivery } from "../partition/Epoch.js"
import type { Suspect } from "./marks.js"
import { quarantined, Suspects } from "./Suspects.js"

/** The markers of this many messages share one commit. */
const markedAtOnce = 32
/** A repeated reminder that was quarantined leaves out its times for this long. */
const pauseMillis = 86_400_000

const isPart = (item: MailboxItem): boolean => item.transactionTimeout !== undefined

/** A name that the item also has at the next owner. A part of a transaction keeps it when its transaction is repeated. */
const nameOf = (actor: Actor, item: MailboxItem): string =>
  item.source === "wake"
    ? `wake ${actor.key}`
    : isPart(item)
    ? `part ${actor.key} ${item.message!.tag} ${Buffer.from(item.message!.bytes).toString("base64")}`
    : item.call?.delivery === undefined
    ? item.identity().name
    : callIdOf(item.call.delivery.call)

/**
 * The first attempt of a node's call cannot have reached the last owner. The part of a transaction comes from an outbox, whose next
 * owner makes a first attempt again.
 */
const isNew = ({ call: { isRetry, session } }: Delivery): boolean => !isRetry && !isDurable(session)

export class Quarantine implements Feature {
  readonly suspects: Suspects
  /** The items that may have been there when the last owner was lost, and have no marker yet. */
  private readonly early = new WeakSet<MailboxItem>()
  private readonly marked = new WeakMap<MailboxItem, Suspect>()

  constructor(env: Environment) {
    this.suspects = new Suspects(env)
  }

  open({ epoch }: Partition): void {
    this.suspects.open(epoch)
  }

  drain({ epoch }: Partition): void {
    this.suspects.drain(epoch)
  }

  onOffer(actor: Actor, item: MailboxItem): void {
    const { epoch } = actor
    const { call, message, storedAs } = item
    if (item.isTransient === true) return
    // the steps of a workflow's execution run no code of the application. A suspect that runs alone may be waiting for one
    if (epoch.inheritance.isUnclean && epoch.env.types.get(actor.type.name)?.pool !== undefined) return
    if (this.suspects.hasAny(epoch)) this.screen(actor, item)
    if (
      !epoch.inheritance.isUnclean || message === undefined || (call?.delivery !== undefined && isNew(call.delivery))
    ) return
    if (this.suspects.isEarly(epoch, storedAs === undefined ? 0 : epoch.env.time.now() - storedAs.dueAt)) {
      this.early.add(item)
    }
  }

  /**
   * The previous host may have crashed on this message. Finds its marker, or stores one before it runs, so that the next host
   * can recognize a repeated crash. The next messages are marked in the same commit.
   */
  private screen(actor: Actor, first: MailboxItem): void {
    const { early, marked, suspects } = this
    for (const item of early.has(first) ? [first, ...actor.mailbox.peek(markedAtOnce - 1)] : [first]) {
      const isEarly = early.delete(item)
      if (item.message === undefined || marked.has(item)) continue
      const suspect = suspects.find(actor.epoch, () => nameOf(actor, item), isEarly)
      if (suspect !== undefined) marked.set(item, suspect)
    }
  }

  admit(actor: Actor, item: MailboxItem): Admission | undefined {
    const { epoch } = actor
    if (!epoch.inheritance.isUnclean && !this.suspects.hasAny(epoch)) return undefined
    this.screen(actor, item)
    const suspect = this.marked.get(item)
    if (suspect === undefined) return undefined
    let proceed: (() => void) | undefined
    const subject = `${item.message!.tag} for ${actor.name}`
    const verdict = this.suspects.admit(suspect, "step", subject, () => proceed?.())
    if (verdict === "run") return undefined
    if (verdict === "wait") return waitFor("its turn after a takeover", (resume) => void (proceed = resume))
    if (item.call !== undefined) {
      const detail = `${subject} cannot run: ${quarantined}`
      epoch.env.tasks.log(detail)
      return { _tag: "Refuse", reason: "Unsupported", detail, ground: "Quarantined" }
    }
    // the marker must stay unless the message has gone for good, or the message would run again
    this.marked.delete(item)
    if (item.source === "wake") {
      actor.finish(item)
      actor.fail(`onWake of ${actor.name} cannot run: ${quarantined}. It is tried again within ten minutes`)
    } else if (item.giveUp(actor, quarantined, pauseMillis)) this.suspects.clear(suspect)
    return taken
  }

  onEnd({ epoch }: Actor, item: MailboxItem): void {
    if (!this.suspects.hasAny(epoch)) return
    const suspect = this.marked.get(item)
    // a part that has not run proves nothing about its repetitions, which share its marker
    if (!isPart(item) || suspect?.status !== "inherited") this.suspects.clear(suspect)
  }
}
