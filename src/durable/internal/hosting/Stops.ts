/** The actors of a node whose finalizers have not ended. Such an actor does not wake at this node. */
import * as Effect from "effect/Effect"
import type { Environment } from "../runtime/Environment.js"
import type { Epoch } from "../runtime/Epoch.js"
import type { Activation } from "./Activation.js"

interface Stop {
  readonly epoch: Epoch
  /** The activation that waits to load. */
  next: Activation | undefined
}

export class Stops {
  private readonly all = new Map<string, Stop>()

  constructor(private readonly env: Environment, private readonly onEnd: (epoch: Epoch) => void) {}

  hasAny(epoch: Epoch): boolean {
    for (const stop of this.all.values()) if (stop.epoch === epoch) return true
    return false
  }

  /** Loads an actor, as soon as its last activation has stopped. */
  start(actor: Activation): void {
    const stop = this.all.get(actor.key)
    if (stop === undefined) actor.load()
    else stop.next = actor
  }

  stop(actor: Activation): void {
    const rest = actor.stop()
    if (rest === undefined) return
    const { epoch, key, name } = actor
    const { tasks, ticker, waits } = this.env
    const stop: Stop = { epoch, next: undefined }
    const wait = waits.begin("stop", () => `the stop of ${name}`)
    this.all.set(key, stop)
    ticker.rouse()
    tasks.run(Effect.ensuring(rest, Effect.sync(() => waits.end(wait))), () => {
      this.all.delete(key)
      stop.next?.load()
      this.onEnd(epoch)
    })
  }
}
