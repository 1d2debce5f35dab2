/**
 * The elements of an attempt that runs a Stream, from their emission to their commit. They go to an `Intake` at this node. After a
 * handover the unhandled ones go to the new owner instead, one batch at a time.
 */
import * as Data from "effect/Data"
import * as Effect from "effect/Effect"
import * as Microtask from "../../../../fibers/Microtask.js"
import * as Durations from "../../../../time/Durations.js"
import type { Host } from "../Feature.js"
import type * as records from "../rows/records.js"
import type { Outlet } from "./attempts.js"
import { Intake, type Producer } from "./Intake.js"
import type { Job } from "./Job.js"

/** The Stream is not pulled while this much is uncommitted. */
const maxElements = 256
const maxBytes = 256 * 1_024

/**
 * Elements that follow each other more closely wait for the next multiple of this time. Those of all Streams of a node then share a
 * commit, and a watcher gets several at once.
 */
const beatMillis = 50

export type Batch = Extract<records.BodyOf<"Attempt">["report"], { readonly _tag: "Elements" }>

/** Sends a batch to the new owner. `onEnd` follows its commit, or gets the reason for which the actor has stopped at an element. */
export type Forward = (batch: Batch, onEnd: (failure?: string) => void) => void

class ElementFailed extends Data.TaggedError("ElementFailed")<{ readonly message: string }> {}

export class Elements implements Outlet, Producer {
  readonly name: string
  /** The monotonic time of the last element. */
  emittedAt = -Infinity
  private readonly intake: Intake
  private readonly uncommitted = { count: 0, bytes: 0 }
  private forward: Forward | undefined = undefined
  /** The monotonic time at which the batch left that has no answer yet. */
  private forwardedAt: number | undefined = undefined
  /** The monotonic time before which no element is handed on by itself. */
  private quietUntil = -Infinity
  private hasTimer = false
  private onProgress: (() => void) | undefined = undefined
  private onFailed: ((detail: string) => void) | undefined = undefined

  constructor(host: Host, private readonly job: Job, readonly isCurrent: () => boolean) {
    this.name = job.epoch.unique()
    this.intake = new Intake(host, job, this)
  }

  /** A new owner does not tell of a pause, so a batch that it has long left unanswered counts as one. */
  get wasPaused(): boolean {
    const { settings, tasks } = this.job.epoch.env
    return this.intake.wasPaused || tasks.now() - (this.forwardedAt ?? Infinity) > settings.lostAfter
  }

  // ---- For the Stream

  emit(element: records.Value): Effect.Effect<void> {
    const { uncommitted } = this
    const fits = () => uncommitted.count === 0 || uncommitted.bytes + element.bytes.length <= maxBytes
    if (!fits()) return Effect.flatMap(this.until(fits), () => this.emit(element))

    this.emittedAt = this.job.epoch.env.tasks.now()
    uncommitted.count++
    uncommitted.bytes += element.bytes.length
    if (this.intake.waiting.length === 0) this.pace()
    this.intake.add(element)
    this.forwardNext()
    return this.until(() => uncommitted.count < maxElements && uncommitted.bytes < maxBytes)
  }

  /** The steps of a partition commit in order, so the end of the job need not wait for the commit of the last element. */
  readonly flush: Effect.Effect<void> = Effect.suspend(() => this.until(() => this.intake.waiting.length === 0))

  readonly failure: Effect.Effect<never, ElementFailed> = Microtask.callback((resume) => {
    this.onFailed = (message) => resume(Effect.fail(new ElementFailed({ message })))
    if (this.intake.failure !== undefined) this.onFailed(this.intake.failure)
  })

  private pace(): void {
    const { epoch, epoch: { env: { tasks } } } = this.job
    const now = this.emittedAt
    if (tasks.mode.pace(beatMillis) === 0) return
    if (now >= this.quietUntil && !this.hasTimer) {
      this.quietUntil = now + beatMillis
      return
    }

    this.intake.hold()
    if (this.hasTimer) return
    this.hasTimer = true
    epoch.run(Durations.sleep(beatMillis - now % beatMillis), () => {
      this.hasTimer = false
      this.quietUntil = tasks.now() + beatMillis
      this.intake.release()
    })
  }

  /** A Stream that waits for its elements does not also wait for the beat. */
  private until(holds: () => boolean): Effect.Effect<void> {
    if (holds()) return Effect.void
    this.intake.release()
    return Microtask.callback((resume) => {
      this.onProgress = () => {
        if (!holds()) return
        this.onProgress = undefined
        resume(Effect.void)
      }
      this.onProgress()
    })
  }

  // ---- For the intake

  onIdle(): void {
    this.onProgress?.()
  }

  onCommitted(element: records.Value): void {
    this.uncommitted.count--
    this.uncommitted.bytes -= element.bytes.length
    this.onProgress?.()
  }

  onFailure(detail: string): void {
    this.onFailed?.(detail)
  }

  // ---- After a handover

  /** The lease of the attempt is stored after the steps of this node, so a new owner that has it also has all handled elements. */
  move(forward: Forward): void {
    this.forward = forward
    this.forwardNext()
  }

  private forwardNext(): void {
    const { forward, intake, name } = this
    if (forward === undefined || this.forwardedAt !== undefined || intake.failure !== undefined) return
    let room = this.job.epoch.env.settings.maxStepBytes / 2
    const elements = intake.waiting.toArray().filter(({ bytes }, i) => (room -= bytes.length + 64) >= 0 || i === 0)
    if (elements.length === 0) return

    this.forwardedAt = this.job.epoch.env.tasks.now()
    forward({ _tag: "Elements", attempt: name, after: intake.handled, elements }, (failure) => {
      if (failure !== undefined) return intake.fail(failure)
      for (const element of elements) {
        intake.onHandled()
        this.onCommitted(element)
      }
      this.forwardedAt = undefined
      this.forwardNext()
    })
  }
}
