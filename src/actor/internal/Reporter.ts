/** Writes the figures of an actor system into Effect's metrics. A system has one reporter, so nothing counts twice. */
import * as Effect from "effect/Effect"
import * as Metric from "effect/Metric"
import * as Scope from "effect/Scope"
import * as Metrics from "../../fibers/Metrics.js"
import { forEachCell, type Meter, Meters, unwrap } from "./Meters.js"
import { IDLE } from "./Status.js"
import { systemBehind, type SystemImpl } from "./SystemImpl.js"
import type { ActorSystemService } from "./types.js"

const gauge = (name: string, description: string) => Metric.gauge(name, { description })
const counter = (name: string, description: string) => Metric.counter(name, { description, incremental: true })

const alive = gauge("synod_actors", "Actors that are running.")
const ready = gauge("synod_actors_ready", "Actors that have messages and wait for their turn.")
const counters = {
  spawned: counter("synod_actors_started_total", "Actors started."),
  crashes: counter("synod_actor_crashes_total", "Crashes of actors."),
  deadLetters: counter("synod_actor_dead_letters_total", "Messages that were not handled.")
}

const waiting = gauge("synod_actor_mailbox_messages", "Messages in all mailboxes of a type.")
const longest = gauge("synod_actor_longest_mailbox", "Messages in the longest mailbox of a type.")
const handled = counter("synod_actor_messages_total", "Messages whose handlers have begun.")
const handling = Metric.histogram("synod_actor_handling_seconds", {
  boundaries: Metric.exponentialBoundaries({ start: 0.00001, factor: 4, count: 13 }),
  description: "From the start of a handler to its end, with its waits, for a sample of the messages."
})

const reporters = new WeakMap<SystemImpl, Reporter>()

/** Measures the handlers of a system until the Scope closes. Returns the Effect that updates the metrics. */
export const measure = (service: ActorSystemService): Effect.Effect<Effect.Effect<void>, never, Scope.Scope> =>
  Effect.suspend(() => {
    const reporter = reporters.getOrInsertComputed(systemBehind(service), (system) => new Reporter(system))
    const held = Effect.acquireRelease(Effect.sync(() => reporter.hold()), () => Effect.sync(() => reporter.release()))
    return Effect.as(held, Effect.sync(() => reporter.report()))
  })

/** Like `measure`, but it measures nothing before the first update. */
export const measureOnDemand = (service: ActorSystemService): Effect.Effect<Effect.Effect<void>, never, Scope.Scope> =>
  Effect.map(Scope.Scope, (scope) => {
    let report: Effect.Effect<void> | undefined
    const begin = Effect.flatMap(Scope.provide(measure(service), scope), (made) => report = made)
    return Effect.suspend(() => report ?? begin)
  })

class Reporter {
  private readonly meters: Meters
  private holders = 0
  private before = { spawned: 0, crashes: 0, deadLetters: 0 }

  constructor(private readonly system: SystemImpl) {
    this.meters = new Meters(system.now)
  }

  hold(): void {
    const { meters, system } = this
    if (this.holders++ > 0) return
    system.meters = meters
    forEachCell(system.forests, (cell) => cell.table = meters.wrap(cell, cell.table))
  }

  release(): void {
    const { system } = this
    if (--this.holders > 0) return
    reporters.delete(system)
    system.meters = undefined
    forEachCell(system.forests, (cell) => cell.table = unwrap(cell.table))
  }

  report(): void {
    const { counters: now, dispatch, node } = this.system
    const { update } = Metrics.recorder({ node })
    update(alive, now.spawned - now.ended)
    update(ready, dispatch.length)
    for (const name of ["spawned", "crashes", "deadLetters"] as const) {
      update(counters[name], now[name] - this.before[name])
    }
    this.before = { ...now }

    const mailboxes = this.mailboxes()
    for (const [type, meter] of this.meters.byType) {
      const { update } = Metrics.recorder({ node, type })
      const { messages, seconds } = meter.read()
      update(waiting, mailboxes.get(meter)?.sum ?? 0)
      update(longest, mailboxes.get(meter)?.max ?? 0)
      update(handled, messages)
      for (const duration of seconds) update(handling, duration)
    }
  }

  private mailboxes(): ReadonlyMap<Meter, { sum: number; max: number }> {
    const lengths = new Map<Meter, { sum: number; max: number }>()
    forEachCell(this.system.forests, (cell) => {
      const meter = cell.status === IDLE ? undefined : this.meters.of(cell)
      if (meter === undefined) return
      const ofType = lengths.getOrInsertComputed(meter, () => ({ sum: 0, max: 0 }))
      ofType.sum += cell.mailbox.length
      ofType.max = Math.max(ofType.max, cell.mailbox.length)
    })
    return lengths
  }
}
