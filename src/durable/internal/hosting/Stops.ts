/** The actors of a node whose finalizers have not ended. Such an actor does not wake at this node. */
import * as Effect from "effect/Effect"
import type { Environment } from "../runtime/Environment.js"
import type { Epoch } from "../runtime/Epoch.js"
import type { Activation } from "./Activation.js"

export class Stops {
  private readonly all = new Map<string, Activation>()

  constructor(private readonly env: Environment, private readonly onEnd: (epoch: Epoch) => void) {}

  hasAny(epoch: Epoch): boolean {
    for (const actor of this.all.values()) if (actor.epoch === epoch) return true
    return false
  }

  /** Loads an actor, as soon as its last activation has stopped. */
  start(actor: Activation): void {
    actor.predecessor = this.all.get(actor.key)
    if (actor.predecessor === undefined) actor.load()
    else actor.predecessor.successor = actor
  }

  stop(actor: Activation): void {
    const rest = actor.stop()
    if (rest === undefined) return
    const { epoch, key, name } = actor
    const { tasks, ticker, waits } = this.env

    const wait = waits.begin("stop", () => `the stop of ${name}`)
    this.all.set(key, actor)
    ticker.rouse()
    tasks.run(Effect.ensuring(rest, Effect.sync(() => waits.end(wait))), () => {
      this.all.delete(key)
      actor.successor?.load()
      actor.successor = actor.stopId = undefined
      this.onEnd(epoch)
    })
  }
}
