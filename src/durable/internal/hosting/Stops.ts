/** The actors of a node whose finalizers have not ended. Such an actor does not wake at this node. */
import * as Effect from "effect/Effect"
import type { Environment } from "../runtime/Environment.js"
import type { Epoch } from "../runtime/Epoch.js"
import type { Activation } from "./Activation.js"

export class Stops {
  private readonly all = new Map<string, { readonly actor: Activation; readonly leave: () => void }>()

  constructor(private readonly env: Environment, private readonly onEnd: (epoch: Epoch) => void) {}

  hasAny(epoch: Epoch): boolean {
    for (const { actor } of this.all.values()) if (actor.epoch === epoch) return true
    return false
  }

  /** Loads an actor, as soon as its last activation has stopped. */
  start(actor: Activation): void {
    actor.predecessor = this.all.get(actor.key)?.actor
    if (actor.predecessor === undefined) actor.load()
    else actor.predecessor.successor = actor
  }

  stop(actor: Activation): void {
    const rest = actor.stop()
    if (rest === undefined) return
    const { epoch, key, name } = actor
    const { tasks, ticker, waits } = this.env

    const wait = waits.begin("stop", () => `the stop of ${name}`)
    const end = (): void => {
      if (this.all.get(key)?.actor !== actor) return
      this.all.delete(key)
      if (actor.successor?.isOpen === true) actor.successor.load()
      actor.successor = actor.stopId = undefined
      this.onEnd(epoch)
    }
    const leave = (): void => {
      if (fiber !== undefined) tasks.abandon(fiber)
      end()
    }
    this.all.set(key, { actor, leave })
    ticker.rouse()
    const fiber = tasks.run(Effect.ensuring(rest, Effect.sync(() => waits.end(wait))), end)
  }

  /** Lets an actor wake although its stop has not ended. Returns false if there is no such stop. */
  leave(key: string): boolean {
    const stop = this.all.get(key)
    stop?.leave()
    return stop !== undefined
  }
}
