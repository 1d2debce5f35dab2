/**
 * Finds the job that ends its process, among the jobs that have a mark. The run of a workflow is such a job.
 *
 * Each mark says how long its job has run. A healthy job begins at once. The others go on trial in groups, the most suspicious
 * first, each for somewhat longer than it had run at the last loss. A job that outlasts that time continues, and frees its place.
 * A loss divides the group that was on trial. It counts towards the quarantine only if no other suspected job was running.
 *
 * A lost host writes nothing, so a job's mark gets the outcome of a loss before the job begins.
 */
import { type AnyFiber, interrupt } from "../../../../actor/internal/fiber.js"
import * as Durations from "../../../../time/Durations.js"
import type { Environment } from "../partition/Environment.js"
import type { Epoch } from "../partition/Epoch.js"
import { type Evidence, type Mark, maxLevel, storeMark, type Suspect } from "./marks.js"

/** A job reaches this level after about `lostAfter`. */
const healthyLevel = 5

/** Into how many groups a loss divides one. More groups cost fewer losses, but each delays the next by its trial. */
const partsAt = (level: number): number => level <= 2 ? 16 : 4

interface Running {
  readonly suspect: Suspect
  /** What its mark says while it runs. */
  mark: Mark & { readonly evidence: Evidence }
  /** The age at which it is cleared of the last loss. Undefined once it has been. */
  passesAt: number | undefined
  beganAt?: number
  timer?: AnyFiber | undefined
}

/** The jobs with one rank have equal evidence. The lowest rank is the most suspicious. */
const rankOf = ({ group, level }: Evidence): number => (group === 0 ? 2 ** 32 : group) * (maxLevel + 1) + level

/** In a mark without evidence, the `timeouts` each stand for two levels. */
const evidenceOf = ({ evidence, losses, timeouts }: Suspect): Evidence =>
  evidence ?? { group: losses > 0 ? 1 : 0, level: Math.min(maxLevel, 2 * timeouts), isHealthy: false }

export class Trials {
  private readonly running = new Map<Suspect, Running>()
  /** The jobs on trial, with the sizes of their groups. One that leaves keeps its place until its mark says so. */
  private readonly group = new Map<Suspect, number>()
  private alone: Running | undefined = undefined
  private readonly healthy = new Map<Suspect, () => void>()
  private readonly ranks = new Map<number, Map<Suspect, () => void>>()
  /** The number of jobs that have asked for a trial since there was last none. The first groups divide them. */
  private asked = 0

  /** `onChange` is called when other suspects may be able to begin. */
  constructor(private readonly env: Environment, private readonly onChange: () => void) {}

  get isIdle(): boolean {
    return this.group.size === 0
  }

  get runsAlone(): { readonly suspect: Suspect; readonly beganAt?: number } | undefined {
    return this.alone
  }

  /** Notes for how long a job with its first mark runs. */
  observe(suspect: Suspect): void {
    if (this.running.has(suspect) || suspect.epoch.status !== "serving") return
    const evidence = { group: 0, level: 0, isHealthy: false }
    const running: Running = { suspect, mark: { losses: 0, timeouts: 0, evidence }, passesAt: undefined }
    this.running.set(suspect, running)
    this.begin(running)
  }

  enqueue(suspect: Suspect, proceed: () => void): void {
    const evidence = evidenceOf(suspect)
    if (evidence.isHealthy) {
      this.healthy.set(suspect, proceed)
      return
    }
    this.ranks.getOrInsertComputed(rankOf(evidence), () => new Map()).set(suspect, proceed)
    this.asked++
  }

  /** Begins the jobs whose turn has come. With `mayTry` false, those are only the healthy ones. */
  next(mayTry: boolean): void {
    this.resumeHealthy()
    if (!mayTry) return
    while (this.alone === undefined) {
      const [suspect, proceed] = this.first() ?? []
      if (suspect === undefined || proceed === undefined) break
      const isWaiting = suspect.epoch.status === "serving" && suspect.status === "queued"
      const size = this.sizeFor(suspect)
      if (isWaiting && [size, ...this.group.values()].some((most) => this.group.size >= most)) break
      this.dequeue(suspect)
      if (isWaiting) this.try(suspect, size, proceed)
      else if (suspect.epoch.isOpen) proceed()
    }
    this.resumeHealthy()
    if (this.isIdle && this.ranks.size === 0) this.asked = 0
  }

  /** Interrupts the jobs on trial, which then ask again. */
  interruptGroup(): void {
    for (const suspect of this.group.keys()) {
      if (this.running.get(suspect)?.passesAt !== undefined) this.putBack(suspect)
    }
  }

  /** Ends a run that has proved nothing. The job gets its earlier mark, and asks again. */
  putBack(suspect: Suspect): void {
    if (!this.forget(suspect) || suspect.status === "new") return
    const hasBegun = suspect.status === "admitted"
    suspect.status = "inherited"
    storeMark(suspect.epoch, suspect.key, suspect, () => this.release(suspect))
    if (hasBegun) suspect.preempt?.()
  }

  /** Stops writing the mark of a job. Returns false if it was not running. */
  forget(suspect: Suspect): boolean {
    const timer = this.running.get(suspect)?.timer
    const wasRunning = this.running.delete(suspect)
    if (timer !== undefined) interrupt(timer)
    return wasRunning
  }

  has(suspect: Suspect): boolean {
    return this.group.has(suspect)
  }

  /** Frees the place of a job. Call it when its mark no longer counts a loss. */
  release(suspect: Suspect): void {
    // it may be on its next trial already
    if (this.running.get(suspect)?.passesAt !== undefined || !this.group.delete(suspect)) return
    this.alone = undefined
    this.onChange()
  }

  close(epoch: Epoch): void {
    for (const suspect of this.running.keys()) if (suspect.epoch === epoch) this.forget(suspect)
    for (const suspect of this.group.keys()) if (suspect.epoch === epoch) this.release(suspect)
  }

  private first(): readonly [Suspect, () => void] | undefined {
    return this.ranks.get(Math.min(...this.ranks.keys()))?.entries().next().value
  }

  private dequeue(suspect: Suspect): void {
    const rank = Math.min(...this.ranks.keys())
    const queue = this.ranks.get(rank)!
    queue.delete(suspect)
    if (queue.size === 0) this.ranks.delete(rank)
  }

  private sizeFor(suspect: Suspect): number {
    const { group, level } = evidenceOf(suspect)
    return Math.ceil((group === 0 ? this.asked : group) / partsAt(level))
  }

  private needsToBeAlone(suspect: Suspect | undefined): boolean {
    return suspect !== undefined && evidenceOf(suspect).group > 0 && this.sizeFor(suspect) === 1
  }

  /** The jobs that run with a mark of an earlier host. */
  private *inherited(): Iterable<Running> {
    for (const running of this.running.values()) if (running.suspect.status !== "new") yield running
  }

  private resumeHealthy(): void {
    if (this.alone !== undefined || this.needsToBeAlone(this.first()?.[0])) return
    for (const [suspect, proceed] of this.healthy) {
      this.healthy.delete(suspect)
      if (suspect.epoch.status === "serving" && suspect.status === "queued") this.resume(suspect, proceed)
      else if (suspect.epoch.isOpen) proceed()
    }
  }

  /** A healthy job may only be slow to kill. A loss therefore ends its health, unless a likelier culprit is on trial. */
  private resume(suspect: Suspect, proceed: () => void): void {
    const earlier = evidenceOf(suspect)
    const isExcused = [...this.group.keys()].some((other) => evidenceOf(other).group > 0)
    const evidence = isExcused ? earlier : { group: 0, level: 0, isHealthy: false }
    const passesAt = isExcused ? undefined : this.trialMillis(earlier.level)
    this.start({ suspect, mark: { losses: 0, timeouts: 0, evidence }, passesAt }, proceed)
  }

  private try(suspect: Suspect, size: number, proceed: () => void): void {
    const earlier = evidenceOf(suspect)
    const mustBeAlone = this.needsToBeAlone(suspect)
    const isFirst = this.isIdle
    const others = isFirst && (size === 1 || earlier.group > 0) ? [...this.inherited()] : []
    const isAlone = mustBeAlone || (size === 1 && others.length === 0)
    const evidence = { ...earlier, group: size }
    const mark = { losses: suspect.losses + Number(isAlone), timeouts: suspect.timeouts, evidence }
    const running: Running = { suspect, mark, passesAt: this.trialMillis(earlier.level) }
    this.group.set(suspect, size)
    if (isAlone) this.alone = running

    for (const other of others) {
      if (mustBeAlone) this.putBack(other.suspect)
      else if (earlier.group > 0 && other.passesAt !== undefined) this.excuse(other)
    }
    this.start(running, proceed)
  }

  private excuse(running: Running): void {
    const { suspect } = running
    running.passesAt = undefined
    running.mark = { ...running.mark, evidence: evidenceOf(suspect) }
    storeMark(suspect.epoch, suspect.key, running.mark)
  }

  private start(running: Running, proceed: () => void): void {
    const { mark, suspect } = running
    this.running.set(suspect, running)
    storeMark(suspect.epoch, suspect.key, mark, () => {
      if (this.running.get(suspect) === running) {
        suspect.status = "admitted"
        this.begin(running)
      }
      proceed()
    })
  }

  private trialMillis(level: number): number {
    return this.env.settings.lostAfter / 10 * 2 ** level
  }

  /** So the trial at a level lasts 1.5 to 3 times as long as the job had run. */
  private reachedAt(level: number): number {
    return level > maxLevel ? Infinity : this.trialMillis(level) / 3
  }

  private begin(running: Running): void {
    running.beganAt = this.env.tasks.now()
    this.awaitNextAge(running, 0)
  }

  private awaitNextAge(running: Running, age: number): void {
    const { mark: { evidence }, passesAt = Infinity, suspect } = running
    const next = Math.min(passesAt, this.reachedAt(evidence.level + 1))
    if (next === Infinity) return
    running.timer = suspect.epoch.run(Durations.sleep(Math.max(0, next - age)), (exit) => {
      if (exit._tag === "Failure" || this.running.get(suspect) !== running) return
      this.onAge(running, next)
      this.awaitNextAge(running, next)
    })
  }

  private onAge(running: Running, age: number): void {
    const { mark, mark: { evidence }, passesAt = 0, suspect, suspect: { epoch, key } } = running
    const level = evidence.level + Number(age >= this.reachedAt(evidence.level + 1))
    if (age < passesAt) {
      running.mark = { ...mark, evidence: { ...evidence, level } }
      storeMark(epoch, key, running.mark)
      return
    }
    running.passesAt = undefined
    running.mark = { losses: 0, timeouts: 0, evidence: { group: 0, level, isHealthy: level >= healthyLevel } }
    suspect.losses = 0
    suspect.evidence = running.mark.evidence
    storeMark(epoch, key, running.mark, () => this.release(suspect))
  }
}
