/**
 * Calls that wait until the replica may serve them, because its state is being converted.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import * as Runtime from "effect/Runtime"
import { Unavailable } from "../../../ReplicatedStateMachine.js"

/** The time between two checks of the deadlines. */
const checkMillis = 20

export interface Call {
  /** Returns the error with which the call ends if it still waits at its deadline, or `undefined` if it may run. */
  readonly obstacle: () => Unavailable | undefined
  readonly run: (timeoutMillis: number) => void
  readonly fail: (error: Unavailable) => void
}

export class HeldCalls {
  private calls: Array<Call & { readonly deadline: number }> = []
  private isChecking = false
  private isStopped = false

  constructor(
    private readonly runtime: Runtime.Runtime<never>,
    private readonly now: () => number,
    private readonly capacity: number
  ) {}

  /** Runs a call now, or when its obstacle is gone. */
  submit(call: Call, timeoutMillis: number): void {
    if (this.isStopped || call.obstacle() === undefined) return call.run(timeoutMillis)
    if (this.calls.length >= this.capacity) return call.fail(new Unavailable({ reason: "Overloaded" }))
    this.calls.push({ ...call, deadline: this.now() + timeoutMillis })
    if (this.isChecking) return
    this.isChecking = true
    Runtime.runFork(this.runtime)(this.checking)
  }

  private readonly checking: Effect.Effect<void> = Effect.flatMap(Effect.sleep(checkMillis), () => {
    this.check()
    this.isChecking = this.calls.length > 0
    return this.isChecking ? this.checking : Effect.void
  })

  private check(): void {
    const now = this.now()
    for (const call of this.calls.splice(0)) {
      const obstacle = call.obstacle()
      if (obstacle === undefined) call.run(call.deadline - now)
      else if (now >= call.deadline) call.fail(obstacle)
      else this.calls.push(call)
    }
  }

  stop(): void {
    this.isStopped = true
    for (const call of this.calls.splice(0)) call.fail(new Unavailable({ reason: "Stopped" }))
  }
}
