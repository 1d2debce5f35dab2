/**
 * Finds messages that end or block their process. After an unclean takeover, each stored message and each repeated call gets a mark before
 * it begins, and loses it when it has ended. A message that already has a mark runs alone: no other such message runs at
 * its node. If the node is lost then too, the mark counts that. An innocent message ends before the next one begins.
 */
import { type AnyFiber, interrupt } from "../../../actor/internal/fiber.js"
import { Ring } from "../../../actor/internal/Ring.js"
import * as Durations from "../../../time/Durations.js"
import type { Environment } from "../partition/Environment.js"
import { type Epoch, removal } from "../partition/Epoch.js"
import { PerEpoch } from "../partition/PerEpoch.js"
import { suspectRow } from "../rows/records.js"
import { hashed } from "../rows/rowKeys.js"
import { readable } from "../stores/listings.js"

const prefix = "~suspect/"
/** The losses after which a message is quarantined. Fewer also happen beside an innocent one. */
const maxLosses = 3
const maxAloneMillis = 60_000
/** After this time a mark is deleted: its message has run for long without harm. */
const markLifetimeMillis = 600_000
const blankMark = { losses: 0, timeouts: 0, trustedUntil: 0 }

export const quarantined = `it is quarantined, because its host was lost ${maxLosses} times while it ran alone. ` +
  "Its handler may end the process, or block it for longer than lostAfter"

export interface Suspect {
  readonly epoch: Epoch
  readonly key: string
  /** `new` has its first mark. `inherited` had one at the takeover, and has not asked to run. */
  status: "new" | "inherited" | "queued" | "admitted" | "cleared"
  readonly losses: number
  readonly timeouts: number
  /** The ticket of the first mark. */
  readonly ticket: number
  /** Whether its message has come in this epoch. Otherwise it has probably ended, and its mark goes soon. */
  hasCome?: boolean
  /** Interrupts a job, which then asks again. */
  preempt?: () => void
}

type Queued = readonly [Suspect, proceed: () => void]

interface Alone {
  readonly suspect: Suspect
  readonly isJob: boolean
  beganAt?: number
  timer?: AnyFiber | undefined
  /** Ends its time alone, once it has begun. */
  end?: ((outlasted: 0 | 1) => void) | undefined
}

interface Outlived {
  readonly epoch: number
  readonly losses: Map<string, number>
  /** The suspect that ran alone, if that was too brief to have blocked the process. */
  readonly innocent: string | undefined
}

export class Suspects {
  private readonly suspects = new PerEpoch(() => new Map<string, Suspect>())
  /** By partition, the losses of the suspects of an epoch that this process has outlived. */
  private readonly outlived = new Map<number, Outlived>()
  private readonly queues = { steps: new Ring<Queued>(), jobs: new Ring<Queued>() }
  private alone: Alone | undefined = undefined

  constructor(private readonly env: Environment) {}

  open(epoch: Epoch): void {
    const suspects = this.suspects.of(epoch)
    const last = this.outlived.get(epoch.partition)
    this.outlived.delete(epoch.partition)
    for (const [key, value] of epoch.inheritance.notes) {
      if (!key.startsWith(prefix)) continue
      // a damaged marker must not keep the partition closed. Its message stays a suspect, and its losses are counted anew
      const [{ trustedUntil, ...counts } = blankMark] = readable(() => suspectRow.decode(value))
      // a full store also ends an epoch. That is no loss, unless another host has taken over
      const losses = last?.epoch === epoch.epoch - 1
        ? last.losses.get(key)
        // the hosts in between may have been lost to it
        : last?.innocent === key
        ? Math.max(last.losses.get(key) ?? 0, counts.losses - 1)
        : undefined
      if (losses !== undefined && losses < counts.losses) {
        counts.losses = losses
        this.mark(epoch, key, counts)
      }
      // the host that took over from a lost one may have handed the partition on, so a clean handover proves nothing
      const isMarkedOnly = !epoch.inheritance.isTakeover && epoch.epoch <= trustedUntil
      suspects.set(key, { epoch, key, status: isMarkedOnly ? "new" : "inherited", ...counts, ticket: 0 })
    }
    if (suspects.size === 0) return
    const inherited = [...suspects.values()]
    const timer = epoch.run(Durations.sleep(markLifetimeMillis), () => {
      for (const suspect of inherited) {
        const { key, losses, status, timeouts } = suspect
        if (status === "inherited" && losses >= maxLosses) {
          // a quarantined `onWake` gets one more attempt
          suspects.set(key, { ...suspect, losses: losses - 1 })
          this.mark(epoch, key, { losses: losses - 1, timeouts })
        } else if (status !== "queued") this.clear(suspect)
      }
    })
    const early = epoch.run(Durations.sleep(8 * this.env.settings.lostAfter), () => {
      for (const suspect of inherited) {
        if (suspect.hasCome !== true && suspect.losses < maxLosses) this.clear(suspect)
      }
    })
    epoch.onClose.add(() => {
      if (early !== undefined) interrupt(early)
      if (timer !== undefined) interrupt(timer)
      const losses = new Map(inherited.map((one) => [one.key, one.losses]))
      const { settings, tasks } = this.env
      const { beganAt = Infinity, suspect } = this.alone?.suspect.epoch === epoch ? this.alone : {}
      const innocent = tasks.now() - beganAt < settings.lostAfter / 2 ? suspect?.key : undefined
      this.outlived.set(epoch.partition, { epoch: epoch.epoch, losses, innocent })
      if (suspect !== undefined) this.release(suspect)
    })
  }

  /** Whether a message that has been waiting for `millis` may have been there when the last owner was lost. */
  isEarly({ inheritance, openedAt }: Epoch, millis = 0): boolean {
    return inheritance.isUnclean && this.env.tasks.now() - millis - openedAt < 4 * this.env.settings.lostAfter
  }

  hasAny(epoch: Epoch): boolean {
    return this.suspects.of(epoch).size > 0
  }

  /** Returns the suspect of this name. It marks a new one if `isEarly`. Marks of many messages share a commit. */
  find(epoch: Epoch, name: () => string, isEarly: boolean): Suspect | undefined {
    const suspects = this.suspects.of(epoch)
    if (suspects.size === 0 && !isEarly) return undefined
    const key = prefix + hashed(name())
    if (!suspects.has(key) && isEarly && epoch.isUpgraded) {
      const counts = { losses: 0, timeouts: 0 }
      suspects.set(key, { epoch, key, status: "new", ...counts, ticket: this.mark(epoch, key, counts) })
    }
    const suspect = suspects.get(key)
    if (suspect !== undefined) suspect.hasCome = true
    return suspect
  }

  private mark(
    epoch: Epoch,
    key: string,
    counts: Pick<Suspect, "losses" | "timeouts"> & { readonly trustedUntil?: number },
    onCommitted?: () => void
  ): number {
    const value = suspectRow.encode({ trustedUntil: 0, ...counts })
    return epoch.step({ writes: [{ table: "counters", key, value }], onCommitted })
  }

  /** Says whether a message may begin. After `wait` it calls `proceed`, and the message asks again. */
  admit(
    suspect: Suspect,
    kind: "step" | "job",
    subject: string,
    proceed: () => void
  ): "run" | "wait" | "quarantine" {
    const { epoch, status } = suspect
    if (status === "admitted" || status === "cleared" || (status === "new" && suspect.ticket <= epoch.committed)) {
      return "run"
    }
    if (status === "new") epoch.step({ onCommitted: proceed })
    else if (suspect.losses >= maxLosses) return "quarantine"
    else {
      const text = `${subject} was running when its host was lost, and now runs alone`
      if (suspect.losses > 0) this.env.tasks.log(`${text}. It may end or block its process`)
      else this.env.tasks.warn("suspect", `${text}, like the others of that moment`)
      suspect.status = "queued"
      this.queues[kind === "job" ? "jobs" : "steps"].push([suspect, proceed])
      this.next()
    }
    return "wait"
  }

  /** Removes the mark of a message that has ended, or that will not run. */
  clear(suspect: Suspect | undefined): void {
    if (suspect === undefined || suspect.status === "cleared") return
    const { epoch, key } = suspect
    suspect.status = "cleared"
    this.suspects.of(epoch).delete(key)
    epoch.step({ writes: [removal("counters", key)], onCommitted: () => this.release(suspect) })
  }

  /**
   * Ends the time alone of a job that has left without doing its work. That proves nothing, so it keeps its mark and its losses,
   * and asks again.
   */
  putBack(suspect: Suspect | undefined): void {
    if (this.alone?.suspect === suspect) this.alone?.end?.(0)
  }

  private release(suspect: Suspect): void {
    if (this.alone?.suspect !== suspect) return
    const { timer } = this.alone
    this.alone = undefined
    if (timer !== undefined) interrupt(timer)
    this.next()
  }

  /** Actors wait for their messages, so those go first, and interrupt a job. */
  private next(): void {
    const { jobs, steps } = this.queues
    if (this.alone?.isJob === true && steps.length > 0) this.alone.end?.(0)
    while (this.alone === undefined && steps.length + jobs.length > 0) {
      const isJob = steps.length === 0
      const [suspect, proceed] = (isJob ? jobs : steps).shift()!
      if (suspect.epoch.status === "serving" && suspect.status === "queued") this.runAlone(suspect, isJob, proceed)
      else if (suspect.epoch.isOpen) proceed()
    }
  }

  /** A message that outlasts its time lets the next one begin, and no longer counts a loss. It gets more time next. */
  private runAlone(suspect: Suspect, isJob: boolean, proceed: () => void): void {
    const { epoch, key, losses, timeouts } = suspect
    const alone: Alone = this.alone = { suspect, isJob }
    this.mark(epoch, key, { losses: losses + 1, timeouts }, () => {
      if (suspect.status === "queued") {
        suspect.status = "admitted"
        alone.beganAt = this.env.tasks.now()
        alone.end = (outlasted) => {
          alone.end = undefined
          if (this.alone !== alone || suspect.status !== "admitted") return
          const counts = { losses: outlasted === 0 ? losses : 0, timeouts: timeouts + outlasted }
          if (outlasted === 0) {
            suspect.status = "inherited"
            suspect.preempt?.()
          }
          this.mark(epoch, key, counts, () => this.release(suspect))
        }
        const millis = Math.min(maxAloneMillis, this.env.settings.lostAfter / 10 * 4 ** timeouts)
        alone.timer = epoch.run(Durations.sleep(millis), () => alone.end?.(1))
      }
      proceed()
      this.next()
    })
  }

  /** A handover is no loss. It takes two epochs if no host is there. A handover, a loss and another handover take three. */
  drain(epoch: Epoch): void {
    for (const suspect of this.suspects.of(epoch).values()) {
      const { key, losses, status, timeouts } = suspect
      if (suspect === this.alone?.suspect) this.mark(epoch, key, { losses, timeouts })
      else if (status === "new" || status === "admitted") {
        this.mark(epoch, key, {
          losses: 0,
          timeouts: timeouts + (status === "new" ? 0 : 1),
          trustedUntil: epoch.epoch + 2
        })
      }
    }
  }
}
