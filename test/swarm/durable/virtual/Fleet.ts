/** The nodes of a run of virtual actors, and the changes that lose no message: joins, clean stops and rolling restarts. */
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import type { ActorSystem } from "../../../../src/actor/ActorSystem.js"
import * as ClusterNode from "../../../../src/cluster/ClusterNode.js"
import { SimulatedNode } from "../../../../src/cluster/internal/simulated.js"
import * as ActorNode from "../../../../src/durable/actors/ActorNode.js"
import * as ActorStore from "../../../../src/durable/actors/ActorStore.js"
import * as DurableActors from "../../../../src/durable/actors/DurableActors.js"
import type { Process } from "../../../../src/lab/testing/internal/Process.js"
import { nodeOf } from "../../../../src/protocols/placement/Placement.js"
import * as KeyValue from "../../../../src/services/key-value/KeyValue.js"
import type { VirtualActors } from "../../../../src/virtual/VirtualActor.js"
import { together } from "../../workloads/callers.js"
import type { Cluster } from "../Cluster.js"
import type { Stage } from "../Setting.js"
import type { SharedStore } from "../SharedStore.js"
import type { Application } from "./Application.js"
import type { Design } from "./design.js"

export const rareEvents = ["several hosts join at once", "two hosts stop at once", "the only host restarts"]

type Services = VirtualActors | DurableActors.DurableActors | ActorStore.ActorStore

export class Fleet {
  readonly hosts: Array<string>

  constructor(
    private readonly stage: Stage,
    private readonly design: Design,
    private readonly cluster: Cluster,
    private readonly store: SharedStore,
    private readonly application: Application
  ) {
    this.hosts = [...stage.setting.hosts]
  }

  /** Runs an effect at a node. Returns undefined if the node is down, or ends first. */
  at<A>(node: string, effect: Effect.Effect<A, never, Services>): Effect.Effect<A | undefined> {
    // each node has these services
    return Effect.map(this.cluster.at(node, effect as Effect.Effect<A>), Option.getOrUndefined)
  }

  get running(): ReadonlyArray<string> {
    return this.cluster.names.filter((name) => this.cluster.machine(name).status === "running")
  }

  /** A single node on Raft has no network. */
  get canGrow(): boolean {
    return this.design.voters.length !== 1 && this.hosts.length < this.design.hostNames.length
  }

  readonly start: Effect.Effect<void> = Effect.gen({ self: this }, function*() {
    const { callers, hosts } = this.stage.setting
    for (const name of [...hosts, ...callers]) yield* this.add(name)
  })

  /** Adds a host, and returns its name. */
  readonly join: Effect.Effect<string> = Effect.suspend(() => {
    const name = this.design.hostNames[this.hosts.length]!
    this.hosts.push(name)
    return Effect.as(this.add(name), name)
  })

  private add(name: string): Effect.Effect<void> {
    const { cluster, design: { maxLinkMillis }, stage: { draws } } = this
    return Effect.gen({ self: this }, function*() {
      const others = [...cluster.nodes.values()]
      // the layer of a node provides all that its actors need
      yield* cluster.add(name, (process) => this.layerOf(process) as Layer.Layer<DurableActors.DurableActors, unknown>)
      for (const other of maxLinkMillis === 0 ? [] : others) {
        yield* cluster.network.slow(cluster.nodes.get(name)!, other, draws.size(1, maxLinkMillis))
      }
    })
  }

  private layerOf(process: Process) {
    return Layer.provideMerge(Layer.effectDiscard(this.application.overhear(process)), this.actorsOf(process))
  }

  private actorsOf(process: Process): Layer.Layer<ActorSystem | Services, unknown, unknown> {
    const { application, design: { ground, joinersVote, voters }, hosts, stage: { setting } } = this
    const { options: { handoverTimeout, lostAfter, tracing }, partitions } = setting
    const options = { handoverTimeout, lostAfter, tracing }
    const node = process.name
    const isHost = hosts.includes(node)
    const isMember = voters.includes(node) || (isHost && joinersVote)
    const types = application.typesAt(process, isMember && ground === "ClusterNode")

    if (!isMember) {
      const store = ground === "shared store"
        ? this.store.layer(process)
        : ActorStore.layerRemote({ node, replicas: voters })
      return Layer.provideMerge((isHost ? DurableActors.layer : DurableActors.layerCaller)(types, options), store)
    }
    const placed = Effect.map(SimulatedNode, (simulated) => ({
      ...simulated,
      peers: [...new Set([...voters, node])],
      joins: !voters.includes(node)
    }))
    const actors = ActorNode.layer(types, { ...options, partitions })
    const services = Layer.provideMerge(KeyValue.layer, ClusterNode.layer({ lostAfter }))
    const whole = ground === "Raft" ? actors : Layer.provideMerge(actors, services)
    return Layer.provide(whole, Layer.effect(SimulatedNode, placed))
  }

  /** Names a node that is not ready. */
  readonly unreadiness: Effect.Effect<string | undefined> = Effect.gen({ self: this }, function*() {
    for (const name of this.cluster.names) {
      const health = yield* this.at(name, DurableActors.health)
      if (health?.isReady !== true) return `${name}: ${health?.problems.join("; ") ?? "it has no process"}`
    }
    return undefined
  })

  /** Returns the owners of the partitions, and the keys of the leases, as the first host reads them from the store. */
  placement() {
    const view = Effect.flatMap(ActorStore.ActorStore, (store) => store.coordinate([], []))
    const found = Effect.map(view, ({ members, partitions }) => ({
      routes: JSON.stringify(partitions),
      owners: partitions.map(({ owner }): string => nodeOf(owner)),
      leases: members.map(([key]) => key).filter((key) => key.startsWith("#lease/"))
    }))
    return this.at(this.hosts[0]!, Effect.orElseSucceed(found, () => undefined))
  }

  /** Returns the number of the activation that has last written the key of its actor. */
  writerOf(actor: string): Effect.Effect<string | undefined> {
    // only a run on `ClusterNode` calls this
    const read = Effect.orDie(KeyValue.get(actor)) as Effect.Effect<Option.Option<string>>
    return this.at(this.hosts[0]!, Effect.map(read, Option.getOrUndefined))
  }

  /** Makes one change. It leaves Raft its majority. */
  readonly change: Effect.Effect<void> = Effect.gen({ self: this }, function*() {
    const { design: { ground }, hosts, stage: { count, draws, setting: { tempo } } } = this
    const kind = draws.pick(["join", "joins", "restart", "restart", "two restarts", "rolling restart"])
    if (kind === "rolling restart") {
      for (const host of draws.shuffled(hosts).slice(0, 3)) yield* this.restart(host)
    } else if (kind === "two restarts" && ground === "shared store" && hosts.length > 1) {
      count("two hosts stop at once")
      const some = draws.shuffled(hosts).slice(0, 2)
      yield* together(some.map((host) => Effect.delay(this.restart(host), draws.size(1, 2 * tempo))))
    } else if (kind.startsWith("join") && this.hosts.length < this.design.hostNames.length - 1 && this.canGrow) {
      yield* this.join
      if (kind === "join" || this.hosts.length === this.design.hostNames.length - 1) return
      count("several hosts join at once")
      yield* Effect.delay(this.join, draws.size(1, 2 * tempo))
    } else yield* this.restart(draws.pick(this.cluster.names))
  })

  private restart(node: string): Effect.Effect<void> {
    const { cluster, design: { ground }, stage: { count, draws, eventually, isHealed, setting: { tempo } } } = this
    return Effect.gen({ self: this }, function*() {
      if (ground !== "shared store" && isHealed()) yield* eventually("nodes become ready", this.unreadiness)
      if (cluster.machine(node).status !== "running") return
      if (this.hosts.length === 1 && node === this.hosts[0]) count("the only host restarts")
      yield* cluster.machine(node).stop()
      yield* Effect.sleep(draws.size(1, 3 * tempo))
      cluster.revive(node)
      yield* this.at(node, Effect.ignore(Effect.timeout(DurableActors.ready, draws.size(1, 8 * tempo))))
    })
  }
}
