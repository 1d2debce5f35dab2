/**
 * Numbers the kinds of steps in a system, and assigns each to a fair class. Two events have the same label if they
 * differ only in the outcome of their choices.
 */
import { encode } from "../../../../core/Canonical.js"
import type { Vocabulary } from "../../../../core/Protocol.js"
import type { Event, Part } from "../../../model/Event.js"
import { describe, kindOf } from "../../../model/Event.js"
import { ofSystems, type Strength, type SystemFairness } from "../../../model/Fairness.js"
import type { Envelope, SystemModel } from "../../../model/SystemModel.js"

/** How the fairness of one step differs from that of its event. */
export interface Waiver {
  /** Equal for equal waivers. */
  readonly key: string
  /** Whether no fairness forces the step. It is then no way out of a deadlock either. */
  readonly isOptional: boolean
  /** The fair classes of the timers that the step sets again. Their waits begin anew, so they need not fire. */
  readonly timers: ReadonlyArray<string>
}

export const waiverOf = (isOptional: boolean, timers: ReadonlyArray<string> = []): Waiver | undefined =>
  isOptional || timers.length > 0 ? { key: `${isOptional} ${timers}`, isOptional, timers } : undefined

export const optional = waiverOf(true)

/** Returns the name of the fair class of a timer, which is given by its encoding. */
export const timerClass = (node: string, timer: string): string => `timer ${node} ${timer}`

/** An event, and the waiver of its step. */
export type Labelled<P extends Vocabulary> = Event<P> & { readonly waiver?: Waiver | undefined }

/**
 * Returns the fairness of a model. Under partial synchrony each run reaches GST, so partitions heal whatever the model
 * declares.
 */
export const fairnessOf = <P extends Vocabulary, H>(
  { fairness = ofSystems, time }: SystemModel<P, H>
): SystemFairness =>
  time.kind === "partiallySynchronous" && fairness.heals === "none" ? { ...fairness, heals: "weak" } : fairness

export class Labels<P extends Vocabulary> {
  /** For each label, the first event that has it. */
  readonly events: Array<Labelled<P>> = []
  private readonly names: Array<string> = []
  private readonly kinds: Array<string> = []
  private readonly classes: Array<ReadonlyArray<number>> = []
  private readonly waived: Array<ReadonlyArray<number>> = []
  /** By the label of an event: the labels of its steps with a waiver. */
  private readonly variants: Array<Map<string, number> | undefined> = []
  private readonly strong: Array<boolean> = []
  /** Labels of deliveries by envelope, and of other events by a key. Each distinct envelope is a single object. */
  private readonly delivered = new Map<Envelope<P["message"]>, number>()
  private readonly others = new Map<string, number>()
  private readonly classNumbers = new Map<string, number>()

  constructor(private readonly fairness: SystemFairness, private readonly isOrdered: boolean) {}

  of(event: Event<P>, waiver?: Waiver): number {
    const plain = this.plain(event)
    if (waiver === undefined) return plain
    const variants = this.variants[plain] ??= new Map()
    const label = variants.get(waiver.key) ?? this.add({ ...event, waiver })
    variants.set(waiver.key, label)
    return label
  }

  private plain(event: Event<P>): number {
    if (event._tag !== "Deliver") return this.other(event)
    const known = this.delivered.get(event.envelope)
    if (known !== undefined) return known
    const label = this.add(event)
    this.delivered.set(event.envelope, label)
    return label
  }

  nameOf(label: number): string {
    return this.names[label]!
  }

  kindOf(label: number): string {
    return this.kinds[label]!
  }

  classesOf(label: number): ReadonlyArray<number> {
    return this.classes[label]!
  }

  waivedBy(label: number): ReadonlyArray<number> {
    return this.waived[label]!
  }

  isStrong(fairClass: number): boolean {
    return this.strong[fairClass]!
  }

  private other(event: Event<P>): number {
    const key = keyOf(event)
    const known = this.others.get(key)
    if (known !== undefined) return known
    const label = this.add(event)
    this.others.set(key, label)
    return label
  }

  private add(event: Labelled<P>): number {
    const name = event._tag === "Round" ? "round" : describe("outcome" in event ? { ...event, outcome: 0 } : event)
    this.events.push(event)
    this.kinds.push(kindOf(event))
    const [strength, fairClass] = this.owed(event)
    const own = strength === "none" ? [] : [this.fairClass(strength, fairClass)]
    const { isOptional = false, timers = [] } = event.waiver ?? {}
    const restarted = this.fairness.timers === "weak" ? timers.map((name) => this.fairClass("weak", name)) : []
    this.classes.push(isOptional ? [] : own)
    this.waived.push(isOptional ? [...own, ...restarted] : restarted)
    return this.names.push(name) - 1
  }

  private fairClass(strength: Strength, name: string): number {
    let number = this.classNumbers.get(name)
    if (number === undefined) {
      number = this.strong.push(strength === "strong") - 1
      this.classNumbers.set(name, number)
    }
    return number
  }

  /** Returns how fair the scheduler must be to the event, and the name of its class. */
  private owed(event: Event<P>): readonly [strength: Strength | "none", fairClass: string] {
    const { deliveries, heals, requests, restarts, timers, writes } = this.fairness
    switch (event._tag) {
      case "Deliver":
      case "Ignore": {
        const { from, to } = event.envelope
        return [deliveries, this.isOrdered ? `channel ${from} ${to}` : `message ${encode(event.envelope)}`]
      }
      case "Request":
        return [requests, `request ${event.client}`]
      case "Fire":
        return [timers, timerClass(event.node, encode(event.timer))]
      case "Durable":
        return [writes, `write ${event.node}`]
      case "Restart":
        return [restarts, `restart ${event.node}`]
      case "Heal":
        return [heals, "heal"]
      case "Round": {
        const node = restartedIn(event)
        return node === undefined ? ["weak", "round"] : [restarts, `restart ${node}`]
      }
      // strong, so that steps that are due at once cannot stop the clock forever
      case "Stabilise":
      case "Tick":
        return ["strong", "time"]
      case "Drop":
      case "Duplicate":
      case "Crash":
      case "Partition":
        return ["none", ""]
    }
  }
}

/** Returns the first node that restarts in a round. */
const restartedIn = ({ parts }: { readonly parts: ReadonlyArray<Part> }): string | undefined =>
  parts.find(({ _tag }) => _tag === "Restart")?.node

/** Common kinds have short keys. */
const keyOf = <P extends Vocabulary>(event: Event<P>): string => {
  switch (event._tag) {
    case "Fire":
      return `t${event.node}/${typeof event.timer === "string" ? event.timer : encode(event.timer)}`
    case "Durable":
      return `d${event.node}/${event.frames}`
    case "Round":
      return `round ${restartedIn(event) ?? ""}`
    default:
      return describe("outcome" in event ? { ...event, outcome: 0 } : event)
  }
}
