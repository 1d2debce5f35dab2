/**
 * The timeouts of asks. There is one list for each distinct timeout. Its asks expire in the order in which they began,
 * and an answered ask is removed in O(1). An `Effect.timeout` around each ask cost 30 times as much. Each list has one
 * sleeping fiber, on the Effect Clock.
 */
import * as Effect from "effect/Effect"
import * as Durations from "../../time/Durations.js"
import { type AnyFiber, interrupt } from "./fiber.js"

/** What the list needs of an ask. */
interface Expiring<A> {
  readonly deadline: number
  before: A | undefined
  after: A | undefined
}

export class Deadlines<A extends Expiring<A>> {
  private first: A | undefined = undefined
  private last: A | undefined = undefined
  private asleep = false
  private sleeper: AnyFiber | undefined = undefined

  constructor(
    readonly millis: number,
    private readonly now: () => number,
    private readonly fork: (effect: Effect.Effect<void>) => AnyFiber,
    private readonly expire: (ask: A) => void
  ) {}

  get isEmpty(): boolean {
    return this.first === undefined
  }

  /** Interrupts the fiber of an empty list. */
  close(): void {
    if (this.sleeper !== undefined) interrupt(this.sleeper)
  }

  /** An ask that has waited on its way keeps its place. */
  add(ask: A): void {
    if (ask.before !== undefined || this.first === ask) return
    ask.before = this.last
    if (this.last === undefined) this.first = ask
    else this.last.after = ask
    this.last = ask
    if (this.asleep) return
    this.asleep = true
    this.sleeper = this.fork(this.watch)
  }

  remove(ask: A): void {
    const { after, before } = ask
    if (before !== undefined) before.after = after
    else if (this.first === ask) this.first = after
    else return // it is in no list, because it has no deadline or has expired
    if (after !== undefined) after.before = before
    else this.last = before
    ask.before = undefined
    ask.after = undefined
  }

  /** Repeatedly sleeps until the oldest ask expires. Ends when the list is empty. */
  private readonly watch: Effect.Effect<void> = Effect.suspend(() => {
    const now = this.now()
    while (this.first !== undefined && this.first.deadline <= now) {
      const due = this.first
      this.remove(due)
      this.expire(due)
    }
    if (this.first === undefined) {
      this.asleep = false
      return Effect.void
    }
    return Effect.andThen(Durations.sleep(this.first.deadline - now), this.watch)
  })
}
