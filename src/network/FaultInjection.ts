/**
 * A decorator of `Network` that loses, delays, repeats, reorders and corrupts messages, and partitions the network. It
 * works in memory and over real sockets. It provides the same tag again, and `FaultInjection`, which changes the faults
 * at run time.
 *
 * Faults are applied at the sender. Delayed messages in flight are lost when a partition begins, even if it heals before
 * they are due. A message that the network below already carries is lost if it arrives during the partition. Without
 * reordering, a link keeps its order, however its delays vary. Delays use the Clock. Each link and each kind of fault
 * has its own stream of the `Choice`, in which 0 is benign. Messages of a node to itself are not affected.
 *
 * An unknown or invalid setting is a `RangeError`: `layer` throws it, and the effects die with it.
 *
 * Non-goals: crashes and pauses of nodes, which need access to the node.
 *
 * @since 0.1.0
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Random from "effect/Random"
import type * as Scope from "effect/Scope"
import * as Choice from "../core/Choice.js"
import { checked, choiceOf } from "../core/internal/faultSettings.js"
import type { NodeId } from "../core/NodeId.js"
import * as Codec from "./Codec.js"
import * as Grudge from "./Grudge.js"
import * as DelayQueue from "./internal/faults/delayQueue.js"
import type { FaultStats, LinkFaults } from "./internal/faults/links.js"
import * as Links from "./internal/faults/links.js"
import * as Rules from "./internal/faults/rules.js"
import { type JoinOptions, Network, type NetworkService } from "./Network.js"

/** @since 0.1.0 */
export type { Delay, LinkFaults } from "./internal/faults/links.js"

/**
 * @since 0.1.0
 * @category models
 */
export interface Plan {
  /**
   * Each build with the same seed draws the same faults. Without `seed` and `choice`, a seed is drawn, and logged when
   * random faults begin.
   *
   * @since 0.5.0
   */
  readonly seed?: number | undefined
  /**
   * The source of all choices, in place of `seed`. Each build starts a `Choice.random` from its seed. With
   * `Choice.benign` only partitions and delays have an effect.
   */
  readonly choice?: Choice.Choice | undefined
  /** The faults of every link without its own. */
  readonly faults?: LinkFaults | undefined
  readonly grudge?: Grudge.Grudge | undefined
  /** Maximum number of delayed messages. Further ones are lost and counted. Defaults to 65,536. */
  readonly maxInFlight?: number | undefined
}

/** @since 0.1.0 */
export type { FaultStats } from "./internal/faults/links.js"

/**
 * The faults of the running network. A change applies to the next message, and partitions also to messages in flight.
 *
 * @since 0.1.0
 * @category models
 */
export interface FaultControl {
  /** Replaces the partition. */
  readonly partition: (grudge: Grudge.Grudge) => Effect.Effect<void>
  /** Cuts all links of a node in both directions, in addition to the partition. */
  readonly isolate: (node: NodeId) => Effect.Effect<void>
  /** Ends the partition and all isolations. The faults of links remain. */
  readonly heal: Effect.Effect<void>
  readonly setFaults: (faults: LinkFaults) => Effect.Effect<void>
  /** Replaces the faults of a link in one direction. */
  readonly setLink: (from: NodeId, to: NodeId, faults: LinkFaults) => Effect.Effect<void>
  readonly stats: Effect.Effect<FaultStats>
}

/**
 * @since 0.1.0
 * @category tags
 */
export class FaultInjection extends Context.Service<FaultInjection, FaultControl>()("synod/FaultInjection") {}

/**
 * Adds faults to a network.
 *
 * @example
 * ```ts
 * import { Effect, Layer } from "effect"
 * import { FaultInjection, Grudge, Network, NodeId } from "synod"
 *
 * const program = Effect.gen(function*() {
 *   const faults = yield* FaultInjection.FaultInjection
 *   yield* faults.partition(Grudge.components([NodeId.make("a")], [NodeId.make("b"), NodeId.make("c")]))
 *   yield* Effect.sleep("5 seconds")
 *   yield* faults.heal
 *   return yield* faults.stats // how many messages were lost, cut, delayed ...
 * })
 * const lossy = FaultInjection.layer({
 *   seed: 1, // each build loses and delays the same messages
 *   faults: { loss: 0.1, delay: { _tag: "Uniform", min: 1, max: 20 } }
 * })
 * program.pipe(Effect.provide(Layer.provide(lossy, Network.layerMemory())))
 * ```
 *
 * @since 0.1.0
 * @category layers
 */
export const layer = (plan: Plan = {}): Layer.Layer<Network | FaultInjection, never, Network> => {
  checked("FaultInjection", "plan", Rules.plan, plan)
  return Layer.effectContext(Effect.gen(function*() {
    const network = yield* Network
    const { control, decorated } = yield* make(network, plan)
    return Context.make(Network, decorated).pipe(Context.add(FaultInjection, control))
  }))
}

/**
 * Creates the decorator of `layer`. Delayed messages are lost when the Scope closes.
 *
 * @example
 * ```ts
 * import { Effect } from "effect"
 * import { FaultInjection, Network, NodeId } from "synod"
 *
 * // a service with faults and one without, on the same network
 * const program = Effect.gen(function*() {
 *   const network = yield* Network.Network
 *   const { control, decorated } = yield* FaultInjection.make(network)
 *   yield* control.isolate(NodeId.make("a"))
 *   return { healthy: network, faulty: decorated }
 * })
 * ```
 *
 * @since 0.1.0
 * @category constructors
 */
export const make = (
  network: NetworkService,
  plan: Plan = {}
): Effect.Effect<{ readonly decorated: NetworkService; readonly control: FaultControl }, never, Scope.Scope> =>
  Effect.gen(function*() {
    const choice = choiceOf(checked("FaultInjection", "plan", Rules.plan, plan))
    const held = yield* DelayQueue.make(plan.maxInFlight ?? 65_536)
    const { faults = {}, grudge = Grudge.empty } = plan
    const state = new Links.State(choice ?? Choice.benign, faults, grudge)
    let isSeeded = choice !== undefined
    const seeded = (faults: LinkFaults) =>
      Effect.suspend(() => {
        if (isSeeded || !Links.isDrawn(faults)) return Effect.void
        isSeeded = true
        return Effect.flatMap(Random.nextIntBetween(0, 2 ** 32, { halfOpen: true }), (seed) => {
          state.draw(Choice.random(seed))
          return Effect.logInfo(Choice.seedLine("FaultInjection", seed))
        })
      })
    yield* seeded(faults)
    return { decorated: { ...network, join: decorate(network, state, held) }, control: controlOf(state, seeded) }
  })

const decorate =
  (network: NetworkService, state: Links.State, held: DelayQueue.DelayQueue): NetworkService["join"] =>
  <M>(options: JoinOptions<M>) => {
    const { codec, node, receive } = options
    const arriving = (from: NodeId, message: M): void => {
      if (state.isCut(from, node)) state.stats.cut++
      else receive(from, message)
    }
    return Effect.map(network.join({ ...options, receive: arriving }), (endpoint) => {
      const send = (to: NodeId, message: M): void => {
        if (to === node) return endpoint.send(to, message)
        if (state.isCut(node, to)) {
          state.stats.cut++
          return
        }
        const link = state.link(node, to)
        if (link.isLost(state)) return
        const copies = link.copies(state)
        for (let i = 0; i < copies; i++) {
          const sent = corrupted(link, state, codec, message)
          if (sent === undefined) continue
          const due = link.dueAt(state, held.now())
          if (due <= held.now()) {
            held.flush()
            state.stats.passed++
            endpoint.send(to, sent.message)
          } else if (delay(link, due, sent.message)) {
            state.stats.delayed++
          } else {
            state.stats.overflowed++
          }
        }
      }
      /** Returns false if too many messages are delayed. */
      const delay = (link: Links.Link, due: number, message: M): boolean => {
        const deliver = (): void => {
          if (!link.delayed.delete(deliver)) return
          state.stats.passed++
          endpoint.send(link.to, message)
        }
        if (!held.add(due, deliver)) return false
        link.delayed.add(deliver)
        return true
      }
      const reachable = (to: NodeId): boolean => !state.isCut(node, to) && endpoint.reachable(to)
      const isReachedBy = (from: NodeId): boolean => !state.isCut(from, node) && endpoint.isReachedBy?.(from) !== false
      // with faults, a node that runs can be as silent as one that has ended
      const { isRunning: _, ...others } = endpoint
      return { ...others, send, reachable, isReachedBy }
    })
  }

/** Returns undefined if the damage was noticed, and the message is lost. */
const corrupted = <M>(
  link: Links.Link,
  state: Links.State,
  codec: Codec.Codec<M>,
  message: M
): { readonly message: M } | undefined => {
  const mode = link.corruption(state)
  if (mode === undefined) return { message }
  state.stats.corrupted++
  if (mode === "checked") return undefined
  try {
    return { message: Codec.decodeSync(codec, link.flip(Codec.encodeSync(codec, message))) }
  } catch {
    return undefined
  }
}

const valid = (call: string, faults: LinkFaults): Effect.Effect<LinkFaults> =>
  Effect.sync(() => checked(`FaultInjection.${call}`, "faults", Rules.faults, faults))

const controlOf = (state: Links.State, seeded: (faults: LinkFaults) => Effect.Effect<void>): FaultControl => ({
  partition: (grudge) =>
    Effect.sync(() => {
      state.grudge = checked("FaultInjection.partition", "the partition", Rules.grudge, grudge)
      state.loseDelayed()
    }),
  isolate: (node) =>
    Effect.sync(() => {
      state.isolated.add(node)
      state.loseDelayed()
    }),
  heal: Effect.sync(() => {
    state.grudge = Grudge.empty
    state.isolated.clear()
  }),
  setFaults: (faults) =>
    Effect.map(Effect.flatMap(valid("setFaults", faults), seeded), () => {
      state.faults = faults
    }),
  setLink: (from, to, faults) =>
    Effect.map(Effect.flatMap(valid("setLink", faults), seeded), () => {
      state.link(from, to).faults = faults
    }),
  stats: Effect.sync(() => ({ ...state.stats }))
})
