/**
 * The running steps of other actors that wait for one activation. Each call of its own step passes their names on. If a call
 * arrives that names the actor's own step, the calls form a cycle, and that call is refused. See `step/Origin.ts`.
 */
import { callIdOf, type Delivery, type Epoch } from "../partition/Epoch.js"
import { type Blocker, perhaps } from "../step/Origin.js"
import type { WaitingCall } from "./types.js"

/** A step may not wait for a fiber that it has forked, so a cycle through such a fiber is believed only after this time. */
const doubtMillis = 1_000

export class Waiters implements Blocker {
  stopId: string | undefined = undefined
  readonly probes = new Set<() => void>()
  /** While an activation stops, the next one waits for its finalizers. Whoever waits for the next thus waits for both. */
  predecessor: Waiters | undefined = undefined
  successor: Waiters | undefined = undefined
  /** The calls for which steps wait, including the one that is being handled. */
  private readonly calls = new Map<string, WaitingCall>()
  private isProbeDue = false

  /** `runId` names the running step of the actor, once that has made a call. */
  constructor(
    private readonly actor: { readonly epoch: Epoch; readonly isOpen: boolean; readonly runId: string | undefined }
  ) {}

  *blocked(): Iterable<string> {
    if (!this.actor.isOpen) return yield* this.successor?.blocked() ?? []
    for (const { blocked, delivery } of this.calls.values()) if (this.actor.epoch.isNext(delivery!)) yield* blocked!
  }

  add(call: WaitingCall): void {
    this.calls.set(callIdOf(call.delivery!.call), call)
    this.probe()
  }

  remove(call: WaitingCall): void {
    this.calls.delete(callIdOf(call.delivery!.call))
  }

  /** Takes the names from a repetition of a call. Returns the call if it is known here. */
  update(repeated: Delivery["call"]): WaitingCall | undefined {
    const call = this.calls.get(callIdOf(repeated))
    if (call === undefined) return undefined
    if (String(call.blocked) !== String(repeated.blocked)) this.probe()
    call.blocked = repeated.blocked
    return call
  }

  closesCycle({ arrivedAt, blocked }: WaitingCall): boolean {
    const runId = this.predecessor?.stopId ?? this.actor.runId
    if (runId === undefined || blocked === undefined) return false
    return blocked.includes(runId) ||
      (blocked.includes(runId + perhaps) && this.actor.epoch.env.tasks.now() - arrivedAt >= doubtMillis)
  }

  /** Lets the open calls of the actor repeat themselves with the new names. */
  private probe(): void {
    const { probes } = this.predecessor ?? this
    if (probes.size === 0 || this.isProbeDue) return
    this.isProbeDue = true
    this.actor.epoch.env.tasks.soon(() => {
      this.isProbeDue = false
      for (const probe of probes) probe()
    })
  }
}
