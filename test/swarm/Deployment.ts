/** The nodes of a run: their options, their layers, and the replicas in their present processes. */
import * as Cause from "effect/Cause"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Logger from "effect/Logger"
import * as Option from "effect/Option"
import * as References from "effect/References"
import { algorithmOf } from "../../src/cluster/internal/algorithms.js"
import { NodeParts } from "../../src/cluster/internal/foundation.js"
import { SimulatedNode } from "../../src/cluster/internal/simulated.js"
import type { Cluster, Node } from "../../src/lab/testing/Nodes.js"
import { Network } from "../../src/network/Network.js"
import { Restore } from "../../src/services/consensus/internal/replica/revisionSkip.js"
import type { ConsensusService, Machine, Replica } from "../../src/services/consensus/ReplicatedStateMachine.js"
import { Consensus } from "../../src/services/consensus/ReplicatedStateMachine.js"
import type { Pages } from "../../src/storage/Pages.js"
import { Storage } from "../../src/storage/Storage.js"
import { nodeLayer } from "./clusterNode.js"
import { names } from "./configuration.js"
import { PageUse } from "./judges/PageUse.js"
import { Traffic } from "./judges/Traffic.js"
import { type Moment, probedNetwork, probedStorage } from "./probes.js"
import { StoredIdentities } from "./StoredIdentities.js"
import type { At, Ground, Plan, Run, Start } from "./Workload.js"

export interface Replicated {
  readonly machine: Machine<unknown, unknown, unknown>
  readonly replica: Replica<unknown, unknown, unknown>
}

export class Host {
  /** Set when it has started. */
  node!: Node<never>
  /** The replicas of the present process. */
  replicas: Array<Replicated> = []
  /** The machines whose replicas the present process has closed, as the actor store does while its disk is full. */
  closed = new Set<string>()
  /** An idle node runs no layer. It is being restored, or has left for good. */
  isIdle = false
  isJoining = false
  /** Whether a slip of the operator has given it data or options that do not fit the cluster. It may then end. */
  isMisfit = false
  /** Whether it has begun a cluster of its own, and has not yet been seen healthy with a blank disk. */
  wasForeign = false
  /** The time until which its disk does not answer. A stop does not wait that long, and leaves its finalizers behind. */
  stalledUntil = 0
  /** The pages of the present process, by journal. */
  pageUses = new Map<string | undefined, { readonly leak: () => string | undefined }>()
  readonly identities = new StoredIdentities()
  /** The revision of the backup with which its cluster began. */
  restoredAt: number | undefined

  constructor(public start: Start) {}
}

export interface Listener {
  readonly onMoment: (host: Host, moment: Moment, peer: string | undefined) => void
  /** A replica has crashed or logged an error, or a fiber has died. */
  readonly onAlarm: (host: Host, text: string) => void
  readonly strike: Run["strike"]
}

/** The path of the actor of a `ProtocolNode`: protocol, channel and node. */
const protocolNode = /^\/[^/:]+:[^/:]+:[^/:]+$/

export class Deployment {
  readonly hosts = new Map<string, Host>()
  /** The nodes that are members according to the operator. */
  members: ReadonlyArray<string>
  /** The release with which new nodes start. */
  release = 1
  hasNewMachine = false
  listener: Listener | undefined
  private named: number
  private readonly traffic: Traffic

  constructor(
    private readonly run: Run,
    readonly cluster: Cluster,
    readonly parts: {
      readonly ground: Ground
      readonly plans: ReadonlyArray<Plan<never>>
      readonly maxMessageBytes: number | undefined
    }
  ) {
    this.members = run.configuration.nodes
    this.traffic = new Traffic(run)
    this.named = this.members.length
  }

  hostOf(node: string): Host {
    return this.hosts.get(node)! // names come from `members` and from `add`
  }

  get guests(): ReadonlyArray<string> {
    return this.parts.plans.flatMap(({ guests }) => guests?.names ?? [])
  }

  /** The members, the nodes that are about to join them, and the guests. */
  get active(): ReadonlyArray<Host> {
    return [...this.hosts.values()].filter(({ isIdle, isJoining, start }) =>
      !isIdle && (isJoining || this.members.includes(start.node) || this.guests.includes(start.node))
    )
  }

  get nextName(): string {
    return names[this.named] ?? `n${this.named + 1}`
  }

  newName(): string {
    const name = this.nextName
    this.named++
    return name
  }

  add(
    start: Omit<Start, "release">,
    fields: Partial<Pick<Host, "isIdle" | "isMisfit" | "restoredAt" | "wasForeign">> = {}
  ): Effect.Effect<Host> {
    return Effect.suspend(() => {
      const host = Object.assign(
        new Host({ ...start, release: this.release, hasNewMachine: this.hasNewMachine }),
        { isJoining: start.joins !== false },
        fields
      )
      this.hosts.set(start.node, host)
      return Effect.map(this.cluster.start(start.node, Layer.suspend(() => this.layerOf(host))), (node) => {
        host.node = node
        return host
      })
    })
  }

  restart(name: string): Effect.Effect<void> {
    const { node } = this.hostOf(name)
    return Effect.asVoid(Effect.andThen(node.stop, node.restart()))
  }

  readonly at: At<never> = (name, effect) =>
    Effect.suspend(() => {
      const host = this.hosts.get(name)
      if (host?.node === undefined || host.isIdle) return Effect.succeedNone
      return Effect.catchCause(Effect.asSome(host.node.run(effect)), (cause) => {
        if (Cause.hasDies(cause)) this.run.violation("no defect", `at ${name}: ${Cause.pretty(cause)}`)
        return Effect.succeedNone
      })
    })

  /** Runs a function at a node, with the replicas of its process. */
  withReplicas<A>(name: string, f: (replicas: ReadonlyArray<Replicated>) => Effect.Effect<A>) {
    return this.at(name, Effect.suspend(() => f(this.hostOf(name).replicas)))
  }

  private layerOf(host: Host): Layer.Layer<never, unknown, Network | Storage> {
    const { start } = host
    host.replicas = []
    host.closed = new Set()
    host.pageUses = new Map()
    if (host.isIdle) return Layer.empty
    const guest = this.parts.plans.find(({ guests }) => guests?.names.includes(start.node))?.guests?.layer(start)
    return (guest ?? (this.run.configuration.isOnNode === true ? this.onNode(host) : this.memberOf(host))).pipe(
      Layer.provide(this.surroundingsOf(host)),
      Layer.provide(Logger.layer([this.loggerOf(host)], { mergeWithExisting: true }))
    )
  }

  private memberOf({ closed, replicas, start }: Host): Layer.Layer<never, unknown, Network | Storage> {
    const { ground, plans } = this.parts
    const consensus = Layer.provide(
      Layer.effect(Consensus, Effect.map(Consensus, registering(replicas, closed))),
      ground.layer(start)
    )
    return Layer.provide(Layer.mergeAll(Layer.empty, ...plans.map((plan) => plan.layer(start, consensus))), consensus)
  }

  private onNode({ closed, replicas, start }: Host): Layer.Layer<never, unknown> {
    const { plans } = this.parts
    const register = registering(replicas, closed)
    const node = Layer.flatMap(
      nodeLayer(this.run.configuration, start, plans.find(({ nodeOptions }) => nodeOptions)?.nodeOptions),
      (services) => {
        // durable actors take their consensus from the parts, which the type of the layer hides
        const parts = Option.getOrThrow(Context.getOption(services, NodeParts))
        return Layer.succeedContext(services.pipe(
          Context.add(Consensus, register(Context.get(services, Consensus))),
          Context.add(NodeParts, { ...parts, consensus: parts.consensus && register(parts.consensus) })
        ))
      }
    )
    const layers = plans.map((plan) => plan.layerOnNode?.(start) ?? plan.layer(start, node))
    return Layer.provideMerge(Layer.mergeAll(Layer.empty, ...layers), node)
  }

  private surroundingsOf(host: Host): Layer.Layer<Network | Storage, never, Network | Storage> {
    const { restoredAt, start: { node } } = host
    let isReceiving = false
    const notice = (moment: Moment, peer?: string) => {
      if (moment === "write after a transfer" && !isReceiving) return
      if (moment.includes("transfer")) isReceiving = moment !== "write after a transfer"
      this.listener?.onMoment(host, moment, peer)
    }
    const onOversized = (bytes: number) => this.run.tell(`${node} drops a message of ${bytes} bytes`)
    const admits = () => this.traffic.admits(node)
    const follow = (journal: string | undefined, pages: Pages) => {
      const use = new PageUse(pages)
      host.pageUses.set(journal, use)
      return use.pages
    }
    return Layer.effectContext(Effect.map(Effect.all([Network, Storage]), ([network, storage]) => {
      const probed = {
        storage: probedStorage(host.identities.follow(storage), notice, follow),
        network: probedNetwork(network, this.parts.maxMessageBytes, notice, onOversized, admits)
      }
      const services = Context.make(Storage, probed.storage).pipe(
        Context.add(Network, probed.network),
        Context.add(SimulatedNode, { name: node, algorithmOf, ...probed })
      )
      return restoredAt === undefined
        ? services
        : Context.add(services, Restore, { revision: () => restoredAt, onSkip: () => {} })
    }))
  }

  private loggerOf(host: Host): Logger.Logger<unknown, void> {
    return Logger.make(({ cause, fiber, logLevel, message }) => {
      const annotations = fiber.getRef(References.CurrentLogAnnotations)
      const text = [message, ...Cause.prettyErrors(cause).map((error) => `${error.name}: ${error.message}`)].join(": ")
      const actor = annotations["actor"] ?? ""
      const hasCrashed = actor === ""
        ? Cause.hasDies(cause)
        : host.replicas.length > 0 && protocolNode.test(`${actor}`)
      this.run.tell(`${host.start.node} logs ${logLevel}: ${text} ${actor}`)
      if (hasCrashed || (logLevel === "Error" && "machine" in annotations)) {
        this.listener?.onAlarm(host, text)
      }
    })
  }
}

/** Makes a consensus add each replica to a list, for as long as it runs. */
const registering =
  (replicas: Array<Replicated>, closed: Set<string>) => (consensus: ConsensusService): ConsensusService => ({
    ...consensus,
    replicate: (machine) =>
      Effect.tap(consensus.replicate(machine), (replica) => {
        const one = { machine, replica } as Replicated // the frame only passes on their values
        return Effect.acquireRelease(
          Effect.sync(() => {
            replicas.push(one)
            closed.delete(machine.name)
          }),
          () =>
            Effect.sync(() => {
              replicas.splice(replicas.indexOf(one), 1)
              closed.add(machine.name)
            })
        )
      })
  })
