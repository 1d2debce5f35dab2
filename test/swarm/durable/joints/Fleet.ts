/** The nodes of a run of the joints, the release that each one runs, and their store. */
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import type * as Option from "effect/Option"
import * as ActorStore from "../../../../src/durable/actors/ActorStore.js"
import type { Behavior } from "../../../../src/durable/actors/DurableActor.js"
import * as DurableActors from "../../../../src/durable/actors/DurableActors.js"
import type { Process } from "../../../../src/lab/testing/internal/Process.js"
import * as Raft from "../../../../src/services/consensus/Raft.js"
import type { Cluster } from "../Cluster.js"
import type { Stage } from "../Setting.js"
import type { SharedStore } from "../SharedStore.js"
import type { History } from "./History.js"
import type { Host } from "./Plan.js"
import { caller } from "./setting.js"
import type { Release } from "./Specimen.js"

/** Further types of actors at each node, and a layer that the hosts build on their node. */
export interface Addition {
  readonly behaviorsAt: (host: Host) => ReadonlyArray<Behavior<never>>
  readonly layerAt: (host: Host) => Layer.Layer<never, never, DurableActors.DurableActors>
}

export class Fleet {
  /** Set while all nodes must stay down. */
  isHalted = false
  /** The release with which each node has started last. */
  readonly running = new Map<string, Release>()

  /** Without a `store`, the hosts replicate one. */
  constructor(
    private readonly stage: Stage,
    private readonly history: History,
    readonly cluster: Cluster,
    readonly store: SharedStore | undefined,
    private readonly releaseOf: (number: number) => Release,
    /** The number of the release with which a node starts from now on. */
    public release: number
  ) {}

  get hosts(): ReadonlyArray<string> {
    return this.stage.setting.hosts
  }

  start(behaviorAt: (host: Host) => Behavior<never>, additions: ReadonlyArray<Addition>) {
    const { hosts, options, partitions, tempo } = this.stage.setting
    const replicaAt = ({ name: node }: Process) =>
      Layer.provide(
        ActorStore.layerConsensusWith({ partitions }),
        Raft.layer({ node, nodes: hosts, electionTimeout: tempo, heartbeatInterval: tempo >> 2 })
      )
    return this.cluster.start(this.store ?? { layer: replicaAt }, (process) => {
      const host = this.hostAt(process)
      const added = additions.flatMap(({ behaviorsAt }) => behaviorsAt(host))
      if (process.name === caller) return DurableActors.layerCaller([host.release.type, ...added], options)
      const node = DurableActors.layer([behaviorAt(host), ...added], options)
      return additions.reduce((below, { layerAt }) => Layer.provideMerge(layerAt(host), below), node)
    })
  }

  /** Call it as a process starts. */
  hostAt(process: Process): Host {
    const release = this.releaseOf(this.release)
    this.running.set(process.name, release)
    return { process, release }
  }

  /** Runs an effect at a node, with the release of that node. Returns `None` if the node is down, or ends first. */
  at<A>(
    node: string,
    use: (release: Release) => Effect.Effect<A, never, DurableActors.DurableActors>
  ): Effect.Effect<Option.Option<A>> {
    return this.cluster.at(node, Effect.suspend(() => use(this.running.get(node)!)))
  }

  /** Kills a process unless it has ended, and starts its node again after a time. */
  kill(process: Process, downMillis: number): void {
    if (process.state === "ended") return
    this.history.open("crash", { process })()
    this.cluster.machine(process.name).kill()
    this.stage.after(downMillis, () => this.revive(process.name))
  }

  revive(node: string): void {
    if (!this.isHalted) this.cluster.revive(node)
  }

  /** Stops a host in order, so that it hands its partitions over, and starts it again. */
  restart(host: string, downMillis: number): Effect.Effect<void> {
    return Effect.gen({ self: this }, function*() {
      yield* this.cluster.machine(host).stop()
      yield* Effect.sleep(downMillis)
      this.revive(host)
    })
  }
}
