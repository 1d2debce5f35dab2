/**
 * A busy queue meets handovers, crashes, faulty links and a faulty store. Its workers loop, so they take items ahead, and some of
 * their loops end. Producers repeat their ids.
 *
 * - A worker gets only what was offered, with the element of its id.
 * - No attempt at an item succeeds twice.
 * - Each accepted item succeeds, and the queue then counts no unfinished one.
 */
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import * as PersistedQueue from "effect/persistence/PersistedQueue"
import * as Schema from "effect/Schema"
import type * as Scope from "effect/Scope"
import * as DurableActors from "../../../src/durable/actors/DurableActors.js"
import { targetOf } from "../../../src/durable/actors/internal/calls/calls.js"
import { stateJson } from "../../../src/durable/actors/internal/calls/inspection.js"
import type { Node } from "../../../src/durable/actors/internal/node.js"
import * as ActorQueues from "../../../src/durable/workflows/ActorQueues.js"
import { Queue } from "../../../src/durable/workflows/internal/queues/declaration.js"
import type { Process } from "../../../src/lab/testing/internal/Process.js"
import type { Draws } from "../Draws.js"
import type { Observations } from "../Observations.js"
import { together } from "../workloads/callers.js"
import type { Cluster } from "./Cluster.js"
import type { Faults } from "./Faults.js"
import { caller } from "./joints/setting.js"
import type { Stage } from "./Setting.js"
import { type Load, underFaults } from "./underFaults.js"

const name = "items"
const items = PersistedQueue.make({ name, schema: Schema.Number })

export const queues = (draws: Draws, observations: Observations): Effect.Effect<void, never, Scope.Scope> =>
  underFaults("queues", draws, observations, (stage, cluster, faults) => new Trial(stage, cluster, faults))

class Trial implements Load {
  private offers = 0
  private readonly accepted = new Set<number>()
  /** The attempts that have succeeded, by their items. */
  private readonly successes = new Map<number, ReadonlyArray<number>>()

  constructor(private readonly stage: Stage, private readonly cluster: Cluster, private readonly faults: Faults) {}

  layerOf(process: Process) {
    const { draws, setting: { options } } = this.stage
    const types = [ActorQueues.store({ lease: 3 * options.lostAfter })]
    const node = process.name === caller
      ? DurableActors.layerCaller(types, options)
      : DurableActors.layer(types, options)
    const workers = Array.from({ length: draws.between(1, 3) }, () => Effect.forkScoped(this.worker(process)))
    return Layer.provideMerge(Layer.effectDiscard(Effect.all(workers)), node)
  }

  private worker(process: Process) {
    const { draws, setting: { tempo } } = this.stage
    const rest = Effect.suspend(() => draws.chance(0.03) ? Effect.sleep(draws.size(1, tempo)) : Effect.void)
    return Effect.flatMap(items, (queue) => {
      const take = queue.take((item, { attempts, id }) => Effect.suspend(() => this.work(process, item, id, attempts)))
      return Effect.forever(Effect.andThen(Effect.ignore(take), rest))
    })
  }

  private work(process: Process, item: number, id: string, attempt: number): Effect.Effect<void, string> {
    const { draws, isHealed, violation } = this.stage
    if (id !== String(item) || item >= this.offers) violation("a worker gets what was offered", `${id} has ${item}`)
    this.faults.onStep(process.name)
    if (!isHealed() && attempt <= 1 && draws.chance(0.05)) return Effect.fail("planted")
    const earlier = this.successes.get(item) ?? []
    if (earlier.includes(attempt)) violation("no attempt succeeds twice", `attempt ${attempt} of the item ${item}`)
    this.successes.set(item, [...earlier, attempt])
    return Effect.void
  }

  clients() {
    return [() => this.burst()]
  }

  /** It leaves a backlog. */
  private burst(): Effect.Effect<void> {
    const { draws, setting: { tempo } } = this.stage
    const next = () => this.offers > 0 && draws.chance(0.2) ? draws.between(0, this.offers - 1) : this.offers++
    const offers = Array.from({ length: draws.between(4, 60) }, () => this.offer(next()))
    return Effect.andThen(together(offers), Effect.sleep(draws.between(2 * tempo, 12 * tempo)))
  }

  private offer(item: number): Effect.Effect<unknown> {
    const offer = Effect.flatMap(items, (queue) => queue.offer(item, { id: String(item) }))
    const noted = Effect.ignore(Effect.map(offer, () => this.accepted.add(item)))
    return this.cluster.at(caller, noted as Effect.Effect<void>) // each node has the factory
  }

  readonly finish: Effect.Effect<void> = Effect.suspend(() => {
    const read = Effect.flatMap(
      DurableActors.DurableActors,
      (node) => Effect.option(stateJson(targetOf(node as Node, Queue, name)))
    ) // the service is the node
    const obstacle = Effect.map(this.cluster.at(caller, read), (answer) => {
      const missing = [...this.accepted].find((item) => !this.successes.has(item))
      if (missing !== undefined) return `the item ${missing} has not succeeded`
      const state = Option.getOrUndefined(Option.flatten(answer))
      if (state === undefined) return "the queue cannot be read"
      const isEmpty = Option.isNone(state) || state.value.includes("\"unfinished\":0")
      return isEmpty ? undefined : `the queue has ${Option.getOrUndefined(state)}`
    })
    return this.stage.eventually("each accepted item succeeds", obstacle)
  })
}
