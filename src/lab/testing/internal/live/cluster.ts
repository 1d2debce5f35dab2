/** The nodes of a `TestCluster` outside the simulator: on the memory network, behind `FaultInjection`. */
import * as Context from "effect/Context"
import type * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import type * as Scope from "effect/Scope"
import * as NodeId from "../../../../core/NodeId.js"
import { clampedMillis } from "../../../../fibers/clamping.js"
import { buildFresh } from "../../../../fibers/Instances.js"
import * as FaultInjection from "../../../../network/FaultInjection.js"
import * as Grudge from "../../../../network/Grudge.js"
import * as Network from "../../../../network/Network.js"
import type { Direction, LinkFaults } from "../nodes/types.js"
import { valid } from "../nodes/validation.js"
import { LiveNode, onRealClock, type Program } from "./LiveNode.js"

type Group = LiveNode | ReadonlyArray<LiveNode>

export const make = (links: LinkFaults) =>
  onRealClock(Effect.gen(function*() {
    const hub = Context.get(yield* buildFresh(Network.layerMemory({ serialise: true })), Network.Network)
    const { control, decorated } = yield* FaultInjection.make(hub, { faults: links })
    const nodes = new Set<LiveNode>()
    const fork = yield* tracked(Effect.suspend(() => Effect.forEach(nodes, ({ kill }) => kill, { discard: true })))
    let cuts: ReadonlyArray<readonly [NodeId.NodeId, NodeId.NodeId]> = []
    const pairsOf = (from: Group, to: Group, direction: Direction = {}) => {
      const [senders, receivers] = [from, to].map((group) =>
        [group].flat().map((node) => {
          if (!nodes.has(node)) {
            throw new RangeError(`expected a node of this cluster, got ${JSON.stringify(node?.name ?? node)}`)
          }
          return node.name
        })
      ) as [Array<NodeId.NodeId>, Array<NodeId.NodeId>]
      const forward = senders.flatMap((a) => receivers.flatMap((b) => a === b ? [] : [[a, b] as const]))
      if (forward.length === 0) {
        throw new RangeError(`there is no link between [${senders.join(", ")}] and [${receivers.join(", ")}]`)
      }
      return valid("direction", direction).oneWay === true
        ? forward
        : [...forward, ...forward.map(([a, b]) => [b, a] as const)]
    }
    const setLinks = (from: Group, to: Group, faults: LinkFaults, direction?: Direction) =>
      Effect.suspend(() => {
        const all = { ...links, ...valid("setLinks", faults) }
        return Effect.forEach(pairsOf(from, to, direction), ([a, b]) => control.setLink(a, b, all), { discard: true })
      })
    return {
      start: (name: string, program: Program) =>
        Effect.suspend(() => {
          const node = new LiveNode(NodeId.make(name), program, decorated, fork)
          nodes.add(node)
          return Effect.as(node.restart(), node)
        }),
      cut: (from: Group, to: Group, direction?: Direction) =>
        Effect.suspend(() => {
          cuts = [...cuts, ...pairsOf(from, to, direction)]
          return control.partition(grudgeOf(cuts))
        }),
      slow: (from: Group, to: Group, delay: Duration.Input, direction?: Direction) =>
        Effect.suspend(() =>
          setLinks(
            from,
            to,
            { delay: { _tag: "Constant", millis: clampedMillis(valid("slow", delay)) } },
            direction
          )
        ),
      setLinks,
      heal: Effect.suspend(() => {
        cuts = []
        return Effect.andThen(control.heal, nodes.size > 1 ? setLinks([...nodes], [...nodes], {}) : Effect.void)
      })
    }
  }))

const grudgeOf = (cuts: ReadonlyArray<readonly [from: NodeId.NodeId, to: NodeId.NodeId]>): Grudge.Grudge =>
  Grudge.union(...cuts.map(([from, to]) => Grudge.oneWay([to], [from])))

/**
 * Returns a function that starts fibers with the present services, apart from the fiber that calls it. When the Scope
 * closes, it runs `endAll` and waits for these fibers.
 */
const tracked = (endAll: Effect.Effect<void>) =>
  Effect.gen(function*() {
    const runFork = Effect.runForkWith(yield* Effect.interruptible(Effect.context<never>()))
    const fibers = new Set<Fiber.Fiber<unknown, unknown>>()
    yield* Effect.addFinalizer(() =>
      Effect.andThen(endAll, Effect.suspend(() => Effect.forEach([...fibers], (fiber) => Fiber.await(fiber))))
    )
    return <A, E>(effect: Effect.Effect<A, E>): Effect.Effect<Fiber.Fiber<A, E>> =>
      Effect.sync(() => {
        const fiber = runFork(effect)
        fibers.add(fiber)
        fiber.addObserver(() => fibers.delete(fiber))
        return fiber
      })
  }) satisfies Effect.Effect<unknown, never, Scope.Scope>
