/**
 * Finds messages that end or block their process. After an unclean takeover, each stored message and each repeated call gets a mark before
 * it begins, and loses it when it has ended. A step that already has a mark runs alone: no other such step, and no job on trial, runs
 * at its node. If the node is lost then too, the mark counts that. An innocent step ends before the next one begins. Jobs take
 * longer, so `Trials` runs them in groups.
 */
import { type AnyFiber, interrupt } from "../../../../actor/internal/fiber.js"
import { Ring } from "../../../../actor/internal/Ring.js"
import * as Durations from "../../../../time/Durations.js"
import type { Environment } from "../partition/Environment.js"
import { type Epoch, removal } from "../partition/Epoch.js"
import { PerEpoch } from "../partition/PerEpoch.js"
import { hashed } from "../rows/rowKeys.js"
import { readMark, storeMark, type Suspect } from "./marks.js"
import { Trials } from "./Trials.js"

const prefix = "~suspect/"
/** The losses after which a message is quarantined. Fewer also happen beside an innocent one. */
export const maxLosses = 3
const maxAloneMillis = 60_000
/** After this time a mark is deleted: its message has run for long without harm. */
const markLifetimeMillis = 600_000

export const quarantined = `it is quarantined, because its host was lost ${maxLosses} times while it ran alone. ` +
  "Its handler may end the process, or block it for longer than lostAfter"

type Queued = readonly [Suspect, proceed: () => void]

interface Alone {
  readonly suspect: Suspect
  beganAt?: number
  timer?: AnyFiber | undefined
}

interface Outlived {
  readonly epoch: number
  readonly losses: Map<string, number>
  /** The keys of the suspects that a lost host had left to that epoch. */
  readonly suspected: ReadonlySet<string>
  /** The suspect that ran alone, if that was too brief to have blocked the process. */
  readonly innocent: string | undefined
}

export class Suspects {
  private readonly suspects = new PerEpoch(() => new Map<string, Suspect>())
  /** By partition, the losses of the suspects of an epoch that this process has outlived. */
  private readonly outlived = new Map<number, Outlived>()
  private readonly steps = new Ring<Queued>()
  /** The step that runs alone. */
  private alone: Alone | undefined = undefined
  private readonly trials: Trials

  constructor(private readonly env: Environment) {
    this.trials = new Trials(env, () => this.next())
  }

  open(epoch: Epoch): void {
    const suspects = this.suspects.of(epoch)
    const last = this.outlived.get(epoch.partition)
    this.outlived.delete(epoch.partition)
    const isContinued = last?.epoch === epoch.epoch - 1
    for (const [key, value] of epoch.inheritance.notes) {
      if (!key.startsWith(prefix)) continue
      const { trustedUntil = 0, ...counts } = readMark(value)
      // a full store also ends an epoch. That is no loss, unless another host has taken over
      const losses = isContinued
        ? last.losses.get(key)
        // the hosts in between may have been lost to it
        : last?.innocent === key
        ? Math.max(last.losses.get(key) ?? 0, counts.losses - 1)
        : undefined
      if (losses !== undefined && losses < counts.losses) {
        counts.losses = losses
        storeMark(epoch, key, counts)
      }
      // the host that took over from a lost one may have handed the partition on, so a clean handover proves nothing
      const isHandedOver = !epoch.inheritance.isTakeover && epoch.epoch <= trustedUntil
      const isMarkedOnly = isHandedOver || (isContinued && !last.suspected.has(key))
      suspects.set(key, { epoch, key, status: isMarkedOnly ? "new" : "inherited", ...counts, ticket: 0 })
    }
    const inherited = [...suspects.values()]
    const suspected = new Set(inherited.filter(({ status }) => status === "inherited").map(({ key }) => key))
    const after = (millis: number, f: () => void) =>
      inherited.length === 0 ? undefined : epoch.fork(Durations.sleep(millis), f)
    after(markLifetimeMillis, () => {
      for (const suspect of inherited) {
        const { key, losses, status, timeouts } = suspect
        if (status === "inherited" && losses >= maxLosses) {
          // a quarantined `onWake` gets one more attempt
          suspects.set(key, { ...suspect, losses: losses - 1 })
          storeMark(epoch, key, { losses: losses - 1, timeouts })
        } else if (status !== "queued") this.clear(suspect)
      }
    })
    after(8 * this.env.settings.lostAfter, () => {
      for (const suspect of inherited) {
        if (suspect.hasCome !== true && suspect.losses < maxLosses) this.clear(suspect)
      }
    })
    epoch.onClose.add(() => {
      const losses = new Map(inherited.map((one) => [one.key, one.losses]))
      const { settings, tasks } = this.env
      const alone = this.alone ?? this.trials.runsAlone
      const { beganAt = Infinity, suspect } = alone?.suspect.epoch === epoch ? alone : {}
      const innocent = tasks.now() - beganAt < settings.lostAfter / 2 ? suspect?.key : undefined
      this.outlived.set(epoch.partition, { epoch: epoch.epoch, losses, suspected, innocent })
      this.trials.close(epoch)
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
    if (!suspects.has(key) && isEarly) {
      const counts = { losses: 0, timeouts: 0 }
      suspects.set(key, { epoch, key, status: "new", ...counts, ticket: storeMark(epoch, key, counts) })
    }
    const suspect = suspects.get(key)
    if (suspect !== undefined) suspect.hasCome = true
    return suspect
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
      if (kind === "job" && status === "new") this.trials.observe(suspect)
      return "run"
    }
    if (status === "new") epoch.step({ onCommitted: proceed })
    else if (suspect.losses >= maxLosses) return "quarantine"
    else {
      const text = `${subject} was running when its host was lost`
      if (suspect.losses > 0) this.env.tasks.log(`${text}, and now runs alone. It may end or block its process`)
      else if (kind === "step") {
        this.env.tasks.warn("suspect", `${text}, and now runs alone, like the others of that moment`)
      } else if (suspect.evidence?.isHealthy !== true) {
        this.env.tasks.warn(
          "suspect",
          `${text}. The jobs of that moment now begin in groups, in case one of them ends its process`
        )
      }
      suspect.status = "queued"
      if (kind === "job") this.trials.enqueue(suspect, proceed)
      else this.steps.push([suspect, proceed])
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
    this.trials.forget(suspect)
    epoch.step({ writes: [removal("counters", key)], onCommitted: () => this.release(suspect) })
  }

  /**
   * Ends the trial of a job that has left without doing its work. That proves nothing, so it keeps its mark and its losses,
   * and asks again.
   */
  putBack(suspect: Suspect | undefined): void {
    if (suspect !== undefined) this.trials.putBack(suspect)
  }

  /**
   * Call it for each job when its host begins to stop. The platform may kill a host whose stop takes long, and that loss must not
   * count. A job that is on trial, or waits for one, keeps what earlier losses have shown. Any other loses its mark.
   */
  excuse(suspect: Suspect | undefined): void {
    if (suspect?.epoch.status !== "serving") return
    const { epoch, key, status } = suspect
    if (!this.trials.has(suspect)) {
      if (status === "new" || status === "admitted") this.clear(suspect)
    } else if (this.trials.forget(suspect)) storeMark(epoch, key, suspect)
  }

  private release(suspect: Suspect): void {
    if (this.alone?.suspect !== suspect) return this.trials.release(suspect)
    const { timer } = this.alone
    this.alone = undefined
    if (timer !== undefined) interrupt(timer)
    this.next()
  }

  /** Actors wait for their steps, so those go first, and interrupt the jobs on trial. */
  private next(): void {
    const { steps, trials } = this
    if (steps.length > 0) trials.interruptGroup()
    while (this.alone === undefined && trials.isIdle && steps.length > 0) {
      const [suspect, proceed] = steps.shift()!
      if (suspect.epoch.status === "serving" && suspect.status === "queued") this.runAlone(suspect, proceed)
      else if (suspect.epoch.isOpen) proceed()
    }
    trials.next(this.alone === undefined && steps.length === 0)
  }

  /** A step that outlasts its time lets the next one begin, and no longer counts a loss. It gets more time next. */
  private runAlone(suspect: Suspect, proceed: () => void): void {
    const { epoch, key, losses, timeouts } = suspect
    const alone: Alone = this.alone = { suspect }
    storeMark(epoch, key, { losses: losses + 1, timeouts }, () => {
      if (suspect.status === "queued") {
        suspect.status = "admitted"
        alone.beganAt = this.env.tasks.now()
        const millis = Math.min(maxAloneMillis, this.env.settings.lostAfter / 10 * 4 ** timeouts)
        alone.timer = epoch.run(Durations.sleep(millis), () => {
          if (this.alone !== alone || suspect.status !== "admitted") return
          storeMark(epoch, key, { losses: 0, timeouts: timeouts + 1 }, () => this.release(suspect))
        })
      }
      proceed()
      this.next()
    })
  }

  /** A handover is no loss. It takes two epochs if no host is there. A handover, a loss and another handover take three. */
  drain(epoch: Epoch): void {
    for (const suspect of this.suspects.of(epoch).values()) {
      const { key, status, timeouts } = suspect
      const isJob = this.trials.forget(suspect)
      if (suspect === this.alone?.suspect) storeMark(epoch, key, suspect)
      // a job that has not begun keeps what earlier losses have shown
      else if (this.trials.has(suspect) || (isJob && status === "queued")) storeMark(epoch, key, suspect)
      else if (status === "new" || status === "admitted") {
        storeMark(epoch, key, {
          losses: 0,
          timeouts: timeouts + (status === "new" || isJob ? 0 : 1),
          trustedUntil: epoch.epoch + 2
        })
      }
    }
  }
}
