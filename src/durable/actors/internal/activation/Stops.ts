/** The actors of a node whose finalizers have not ended. Such an actor does not wake at this node. */
import * as Effect from "effect/Effect"
import type { Environment } from "../partition/Environment.js"
import type { Epoch } from "../partition/Epoch.js"
import type { Activation } from "./Activation.js"
import type { Stopping } from "./types.js"

interface Stop {
  readonly actor: Activation
  /** The next activation of the same actor, which loads when this stop has ended. */
  successor?: Activation
  readonly leave: () => void
}

const none: ReadonlySet<Stopping> = new Set()

export class Stops {
  private readonly all = new Map<string, Stop>()
  /** Unlike `all`, this keeps an abandoned stop until its finalizers have really ended. */
  private readonly byType = new Map<string, Set<Stopping>>()

  constructor(private readonly env: Environment, private readonly onEnd: (epoch: Epoch) => void) {}

  of(epoch: Epoch): ReadonlyArray<Activation> {
    return Array.from(this.all.values(), ({ actor }) => actor).filter((actor) => actor.epoch === epoch)
  }

  has(actor: Activation): boolean {
    return this.all.get(actor.key)?.actor === actor
  }

  ofType(name: string): ReadonlySet<Stopping> {
    return this.byType.get(name) ?? none
  }

  /** Loads an actor, as soon as its last activation has stopped. */
  start(actor: Activation): void {
    const stop = this.all.get(actor.key)
    if (stop === undefined) return actor.load()
    stop.successor = actor
    stop.actor.waiters.successor = actor.waiters
    actor.waiters.predecessor = stop.actor.waiters
  }

  stop(actor: Activation): void {
    const rest = actor.stop()
    if (rest === undefined) return
    const { epoch, key, name } = actor
    const { tasks, ticker, waits } = this.env

    const wait = waits.begin("stop", () => `the stop of ${name}`)
    const stopped = { actor, since: wait.since, isAbandoned: false }
    const ofType = this.byType.getOrInsertComputed(actor.type.name, () => new Set()).add(stopped)
    const onFinalized = (): void => {
      waits.end(wait)
      ofType.delete(stopped)
    }
    const end = (): void => {
      const { actor: stopping, successor } = this.all.get(key) ?? {}
      if (stopping !== actor) return
      this.all.delete(key)
      if (successor?.isOpen === true) {
        successor.waiters.predecessor = undefined
        successor.load()
      }
      actor.waiters.successor = actor.waiters.stopId = undefined
      this.onEnd(epoch)
    }
    const leave = (): void => {
      stopped.isAbandoned = true
      tasks.abandon(fiber)
      end()
    }
    this.all.set(key, { actor, leave })
    ticker.rouse()
    const fiber = tasks.run(Effect.ensuring(rest, Effect.sync(onFinalized)), end)
  }

  /** Lets an actor wake although its stop has not ended. Returns false if there is no such stop. */
  leave(key: string): boolean {
    const stop = this.all.get(key)
    stop?.leave()
    return stop !== undefined
  }
}
