/** Starts the virtual actors of a node. The node that places them gets the result. */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import type * as Scope from "effect/Scope"
import * as ActorSystem from "../../actor/ActorSystem.js"
import { configure } from "../../actor/internal/remote/Remote.js"
import { systemBehind } from "../../actor/internal/SystemImpl.js"
import type { NodeId } from "../../core/NodeId.js"
import { buildFresh } from "../../fibers/Instances.js"
import * as Microtask from "../../fibers/Microtask.js"
import { Network, type NetworkJoinError, type NetworkService } from "../../network/Network.js"
import { hash } from "../../protocols/placement/Placement.js"
import { Host, type Settings } from "./Host.js"
import { pathOf } from "./paths.js"
import { withRecentRefs } from "./recentRefs.js"
import type { Placement } from "./Site.js"
import { announceLastVote, end, handOver, rest } from "./stop.js"
import { type Census, type Declared, type Node, VirtualActors } from "./types.js"

/** Maximum length of an id, in UTF-16 code units. */
const maxIdLength = 4_096

export interface Ground extends Settings {
  readonly node: NodeId
  readonly network: NetworkService
  readonly tracing: boolean
}

/** The virtual actors, as the node that places them sees them. */
export interface Tenant {
  readonly types: ReadonlyArray<string>
  /** The partitions of the singletons, by their names. */
  readonly singletons: ReadonlyMap<string, number>
  /** What the layer of the node provides, and its handlers get. */
  readonly services: Context.Context<VirtualActors | ActorSystem.ActorSystem>
  /** Call it once the node has joined the network, and before its first round. */
  readonly attach: (placement: Placement) => void
  readonly beginRound: Host["beginRound"]
  /** Takes the names of the other hosts. */
  readonly onHosts: (nodes: ReadonlyArray<NodeId>) => void
  readonly census: () => ReadonlyArray<Census>
  /** Whether it has had a lease, which has run out. */
  readonly hasLostLease: () => boolean
  /** Whether activations or forwarded asks are left. */
  readonly isBusy: () => boolean
  /** The steps of a stop: see `stop.ts`. */
  readonly rest: (hasSuccessor: boolean, millis: number) => Effect.Effect<void>
  readonly handOver: Effect.Effect<void>
  readonly announceLastVote: Effect.Effect<void>
  readonly end: (isOrderly: boolean) => Effect.Effect<void>
}

export const start = (
  types: ReadonlyArray<Declared>,
  ground: Ground
): Effect.Effect<Tenant, NetworkJoinError, Scope.Scope> =>
  Effect.gen(function*() {
    // a `ClusterNode` has a system, and follows the members for it
    const provided = Option.getOrUndefined(yield* Effect.serviceOption(ActorSystem.ActorSystem))
    const isShared = provided?.node === ground.node && systemBehind(provided).remote !== undefined
    const attached = new Microtask.Latch()
    const service = isShared ? provided : yield* ownSystem(ground, attached.await)
    const host = new Host(systemBehind(service), types, ground)
    const singletons = types.filter(({ isSingleton }) => isSingleton)

    let hosts = ""
    return {
      types: types.map(({ name }) => name).sort(),
      singletons: new Map(singletons.map(({ name }) => [name, hash(pathOf(name, "")) % ground.partitions])),
      services: Context.add(
        Context.make(VirtualActors, { refOf: withRecentRefs(refsOf(host)) }),
        ActorSystem.ActorSystem,
        service
      ),
      attach: (placement) => {
        host.attach(placement)
        attached.openUnsafe()
      },
      beginRound: () => host.beginRound(),
      onHosts: (nodes) => {
        if (!isShared && hosts !== (hosts = nodes.join("\n"))) configure(service, nodes)
      },
      census: () => host.census,
      hasLostLease: () => host.cutoff > -Infinity && host.site.system.now() >= host.cutoff,
      isBusy: () => host.site.relayed.size > 0 || host.tenures.values().some(({ size }) => size > 0),
      rest: (hasSuccessor, millis) => rest(host, hasSuccessor, millis),
      handOver: handOver(host),
      announceLastVote: announceLastVote(host),
      end: (isOrderly) => end(host, isOrderly)
    }
  })

/** The network does not connect before `admitted`, because the store may first have to show that the node's name is free. */
const ownSystem = ({ lostAfter, network, node, tracing }: Ground, admitted: Effect.Effect<void>) => {
  const patient: NetworkService = { ...network, join: (options) => network.join({ ...options, admitted }) }
  const layer = ActorSystem.layer({ node, lostAfter: Math.max(5_000, 2 * lostAfter), tracing })
  return Effect.map(
    buildFresh(Layer.provide(layer, Layer.succeed(Network, patient))),
    Context.get(ActorSystem.ActorSystem)
  )
}

const refsOf = (host: Host): Node["refOf"] => (type, id) => {
  if (!host.has(type)) {
    return Effect.die(new TypeError(`the virtual actor ${type} is not in the list of ActorNode.layer at this node`))
  }
  if (typeof id !== "string" || id.length > maxIdLength || !id.isWellFormed()) {
    return Effect.die(
      new RangeError(`the id of a ${type} must be well-formed text of at most ${maxIdLength} characters`)
    )
  }
  return Effect.succeed(host.refOf(pathOf(type, id)))
}
