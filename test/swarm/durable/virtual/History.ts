/** What the virtual actors and their senders have recorded, and the laws that this record must obey. */
import type { DeadLetterReason } from "../../../../src/actor/DeadLetters.js"
import type { Process } from "../../../../src/lab/testing/internal/Process.js"
import type { Stage } from "../Setting.js"

export const rareEvents = [
  "an id moves",
  "an id sleeps and wakes",
  "an activation loses its lease",
  "a frozen activation overlaps",
  "a stashed message moves",
  "a virtual actor writes",
  "a message is lost in a fault",
  "a virtual mailbox overflows",
  "a failed ask has not run"
]

export interface Activation {
  readonly number: number
  readonly actor: string
  readonly process: Process
  readonly beganAt: number
  /** It is `failed` if its `initial` was, and `saved` when its `stopping` has completed. */
  phase: "starting" | "failed" | "running" | "saved"
  endedAt: number | undefined
  /** The first later activation of its id, if that has begun before this one had ended. */
  rival: Activation | undefined
  /** The number of its handlers that run. */
  handlers: number
}

export interface Message {
  readonly serial: number
  /** One loop of a client, or one activation. */
  readonly sender: string
  readonly actor: string
  readonly sentAt: number
  /** True if its `tell` has returned, or if its ask has failed without a cause in the program. */
  isOwed: boolean
  /** True if its ask has failed with `mayHaveRun: false`. */
  isDenied: boolean
  /** The activation whose handler has last got it. */
  seenBy: Activation | undefined
  isStashed: boolean
  deadLetter: { readonly reason: DeadLetterReason; readonly process: Process; readonly at: number } | undefined
}

export class History {
  readonly messages: Array<Message> = []
  readonly activations: Array<Activation> = []
  private readonly faults: Array<{ readonly from: number; until: number }> = []
  private readonly latest = new Map<string, Activation>()
  /** The highest serial that each actor has got from each sender. */
  private readonly heard = new Map<string, number>()
  private readonly pauses = new Map<Process, number>()
  private readonly writes: Array<{ readonly by: Activation; readonly revision: number }> = []

  constructor(private readonly stage: Stage) {}

  /** Begins a time of faults. Returns the function that ends it, for the time when the cluster has recovered. */
  openFaults(): () => void {
    const fault = { from: this.stage.now(), until: Infinity }
    this.faults.push(fault)
    return () => fault.until = this.stage.now()
  }

  private hasFaults(from: number, until: number): boolean {
    return this.faults.some((fault) => fault.from <= until && from <= fault.until)
  }

  /** Notes that a process has been frozen until now. */
  onResume(process: Process): void {
    this.pauses.set(process, this.stage.now())
  }

  // ---- activations

  /** Returns the activations of an id that have not ended. */
  living(actor: string): ReadonlyArray<Activation> {
    return this.activations.filter((one) =>
      one.actor === actor && one.endedAt === undefined && one.process.state !== "ended"
    )
  }

  begin(actor: string, process: Process): Activation {
    const { count, now, tell } = this.stage
    const activation: Activation = {
      number: this.activations.length,
      actor,
      process,
      beganAt: now(),
      phase: "starting",
      endedAt: undefined,
      rival: undefined,
      handlers: 0
    }
    tell(`${nameOf(activation)} begins`)
    for (const other of this.living(actor)) {
      other.rival ??= activation
      if (other.process.state === "paused") count("a frozen activation overlaps")
      this.onRun(other, "has not ended")
    }

    const earlier = this.latest.get(actor)
    if (earlier?.phase === "saved") count(earlier.process === process ? "an id sleeps and wakes" : "an id moves")
    this.latest.set(actor, activation)
    this.activations.push(activation)
    return activation
  }

  /** Called when code of an activation runs. A process that thaws may finish what was due, but not go on. */
  onRun(activation: Activation, what: string): void {
    const { now, violation } = this.stage
    const { endedAt, process, rival } = activation
    if (endedAt !== undefined) {
      violation("an id has one activation at a time", `${nameOf(activation)} ${what} after its end`)
    }
    if (rival === undefined || process.state === "paused" || now() - (this.pauses.get(process) ?? -Infinity) <= 1) {
      return
    }
    violation("an id has one activation at a time", `${nameOf(activation)} ${what}, and ${nameOf(rival)} has begun`)
  }

  end(activation: Activation): void {
    const { now, tell, violation } = this.stage
    tell(`${nameOf(activation)} ends`)
    this.onRun(activation, "runs its finalizers")
    activation.endedAt = now()
    if (activation.phase === "saved" || activation.phase === "failed" || this.hasFaults(now(), now())) return
    violation("`stopping` ends each activation", `${nameOf(activation)} has ended while it was ${activation.phase}`)
  }

  onLeaseLost(activation: Activation): void {
    const { count, now, violation } = this.stage
    count("an activation loses its lease")
    if (!this.hasFaults(now(), now())) violation("only a fault ends a lease", `${nameOf(activation)} has got NodeLost`)
  }

  /** Notes a write that has succeeded. */
  onWrite(by: Activation, revision: number): void {
    const write = { by, revision }
    this.stage.tell(`${nameOf(by)} has written the revision ${revision}`)
    this.stage.count("a virtual actor writes")
    for (const other of this.writes) {
      const [first, second] = other.revision < revision ? [other, write] : [write, other]
      if (other.by.actor !== by.actor || first.by.number <= second.by.number) continue
      this.stage.violation("late writes are fenced", `${nameOf(second.by)} has written after ${nameOf(first.by)}`)
    }
    this.writes.push(write)
  }

  /** Notes the last write of a key. Its activation may have ended before it learned the result. */
  onLastWrite(by: Activation): void {
    this.onWrite(by, Infinity)
  }

  // ---- messages

  send(sender: string, actor: string): Message {
    const message: Message = {
      serial: this.messages.length,
      sender,
      actor,
      sentAt: this.stage.now(),
      isOwed: false,
      isDenied: false,
      seenBy: undefined,
      isStashed: false,
      deadLetter: undefined
    }
    this.stage.tell(`${textOf(message)} is sent`)
    this.messages.push(message)
    return message
  }

  /** Called when a handler gets a message. */
  receive(message: Message, activation: Activation): void {
    const { count, tell, violation } = this.stage
    const { actor, deadLetter, isDenied, isStashed, seenBy, sender, serial } = message
    const text = `${nameOf(activation)} gets ${textOf(message)}`
    tell(text)
    this.onRun(activation, "handles a message")
    if (actor !== activation.actor) violation("a message reaches its id", text)
    if (activation.handlers > 0) violation("an actor handles one message at a time", text)
    if (isDenied) violation("`mayHaveRun: false` is true", text)
    if (deadLetter !== undefined) violation("a dead letter is not handled", `${text}, which was ${deadLetter.reason}`)
    if (seenBy !== undefined && !isStashed) violation("a message is handled at most once", text)
    if (seenBy !== undefined && seenBy.process !== activation.process) count("a stashed message moves")
    message.seenBy = activation
    message.isStashed = false

    // a frozen activation may already have had it in its mailbox
    if (seenBy !== undefined || activation.rival !== undefined) return
    const highest = this.heard.get(`${sender} ${actor}`) ?? -1
    if (serial < highest) violation("the messages of a sender keep their order", `${text} after ${highest}`)
    else this.heard.set(`${sender} ${actor}`, serial)

    // without a fault, all activations of an id are one sender
    const route = `${sender.split(" #")[0]} to ${actor}`
    const latest = this.messages[this.heard.get(route) ?? serial]!
    if (serial >= latest.serial) this.heard.set(route, serial)
    else if (!this.hasFaults(message.sentAt, this.stage.now())) {
      violation("the messages of a sender keep their order", `${text} after ${textOf(latest)}`)
    }
  }

  deny(message: Message): void {
    this.stage.count("a failed ask has not run")
    message.isDenied = true
    if (message.seenBy !== undefined) this.stage.violation("`mayHaveRun: false` is true", `${textOf(message)} has run`)
  }

  /** Describes the first message that is neither handled nor explained. `drops` names the lossy mailboxes. */
  missing(drops: (actor: string) => boolean): string | undefined {
    for (const message of this.messages) {
      const { actor, deadLetter, isOwed, isStashed, seenBy, sentAt } = message
      if (!isOwed || (seenBy !== undefined && !isStashed)) continue
      const hasInitialFailed = deadLetter !== undefined &&
        this.activations.some((one) =>
          one.actor === actor && one.phase === "failed" && one.process === deadLetter.process &&
          one.beganAt <= deadLetter.at && deadLetter.at <= (one.endedAt ?? Infinity) + 1
        )

      if (deadLetter?.reason === "overflow" && drops(actor)) this.stage.count("a virtual mailbox overflows")
      else if (this.hasFaults(sentAt, deadLetter?.at ?? Infinity)) this.stage.count("a message is lost in a fault")
      else if (!hasInitialFailed) {
        const fate = deadLetter === undefined
          ? isStashed ? "was stashed" : "has vanished"
          : `was a dead letter (${deadLetter.reason}) at ${deadLetter.process.name} at ${deadLetter.at} ms`
        return `${textOf(message)} of ${sentAt} ms ${fate}`
      }
      message.isOwed = false
    }
    return undefined
  }
}

export const nameOf = ({ actor, number, process }: Activation): string => `${actor} #${number} at ${process.name}`

const textOf = ({ actor, sender, serial }: Message): string => `message ${serial} from ${sender} to ${actor}`
