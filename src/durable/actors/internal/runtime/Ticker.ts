/** The one timer of a node. It ticks at a fixed interval while there is work, and otherwise when something is due. */
import { type AnyFiber, interrupt } from "../../../../actor/internal/fiber.js"
import * as Durations from "../../../../time/Durations.js"
import type { Tasks } from "./Tasks.js"

export class Ticker {
  private isResting = false
  private timer: AnyFiber | undefined = undefined
  /** Counts the calls of `rouse`, and the timers. */
  private inputs = 0
  private timers = 0

  /** `tick` returns the time for which nothing is due, or undefined while there is work. */
  constructor(
    private readonly tasks: Tasks,
    readonly interval: number,
    private readonly tick: () => number | undefined
  ) {}

  start(): void {
    this.set(undefined)
  }

  /** Ends a rest, because there may be work. */
  rouse(): void {
    this.inputs++
    if (!this.isResting) return
    const { timer } = this
    this.set(undefined)
    if (timer !== undefined) interrupt(timer)
  }

  private set(rest: number | undefined): void {
    const number = ++this.timers
    this.isResting = rest !== undefined && rest > this.interval
    this.timer = this.tasks.run(Durations.sleep(this.isResting ? rest! : this.interval), () => {
      if (number !== this.timers) return
      const { inputs } = this
      let next: number | undefined
      this.isResting = false
      this.tasks.guard(() => next = this.tick())
      this.set(inputs === this.inputs ? next : undefined)
    })
  }
}
