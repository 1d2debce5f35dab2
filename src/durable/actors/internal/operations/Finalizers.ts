/** Finalizers that do not end. Each keeps its activation in memory, and nothing can force it to end but the end of its process. */
import type { Actor } from "../activation/types.js"
import type { Feature, Host, Partition, Trouble } from "../Feature.js"

/** Beyond this number of hanging stops of one type, its actors no longer wake, because each might add one. */
const maxHanging = 1_000

export class Finalizers implements Feature {
  constructor(private readonly host: Host) {}

  start(actor: Actor): void {
    const { name } = actor.type
    const { size } = this.host.stops.ofType(name)
    if (size < maxHanging || this.hanging(name).take(maxHanging).toArray().length < maxHanging) return
    actor.fail(
      `${actor.name} cannot start at ${this.host.env.store.node}: the finalizers of ${maxHanging} actors of ${name} ` +
        "have not ended, and keep their memory. Its actors wake again when some have ended. " +
        "Restart this host, and give the finalizers a timeout"
    )
  }

  /** Returns the stops of a type that have outlasted `warnAfter`, the oldest first. */
  private *hanging(type: string) {
    const { env: { settings, tasks }, stops } = this.host
    const latest = tasks.now() - settings.warnAfter
    for (const stop of stops.ofType(type)) {
      if (stop.since > latest) return
      yield stop
    }
  }

  /** A stop that an operator has abandoned no longer keeps its actor from waking. */
  *troubles({ epoch }: Partition): Iterable<Trouble> {
    for (const type of epoch.env.types.keys()) {
      for (const { actor, isAbandoned, since } of this.hanging(type)) {
        if (isAbandoned || actor.epoch.partition !== epoch.partition) continue
        yield { type, id: actor.id, reason: "its finalizers have not ended", since, isRunning: true }
      }
    }
  }
}
