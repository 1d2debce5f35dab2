/** What every node has, whichever services it runs: its plan, its network, its storage and its table of services. */
import type { PgClient } from "@effect/sql-pg/PgClient"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import type * as Layer from "effect/Layer"
import * as Queue from "effect/Queue"
import type * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import { join } from "node:path"
import { buildFresh } from "../../fibers/Instances.js"
import * as Microtask from "../../fibers/Microtask.js"
import { lacksSharedKeys } from "../../network/internal/tcp/encryption.js"
import * as Network from "../../network/Network.js"
import type { ConsensusService } from "../../services/consensus/ReplicatedStateMachine.js"
import { usualLostAfter } from "../../services/internal/lostAfter.js"
import type * as Storage from "../../storage/Storage.js"
import { StorageFailed } from "../../storage/StorageError.js"
import * as Durations from "../../time/Durations.js"
import { isLoopback } from "../input/address.js"
import { loopbackSecret } from "../input/userFiles.js"
import type { Operated } from "./admin/handlers.js"
import { tolerateFullLog } from "./fullLog.js"
import { harnessedNode } from "./harnessed.js"
import { inOneFolder } from "./oneFolder.js"
import { explainConflict, explainRefusal } from "./refusals.js"
import { register } from "./secondNode.js"
import { Services } from "./Services.js"
import type { Plan } from "./settings/plan.js"
import { InvalidSettings } from "./settings/settings.js"
import { simulatedNode } from "./simulated.js"
import { ownJournals, refusalOfFolder } from "./storeFolder.js"

/** The connections of a node to PostgreSQL, which all its services share. */
export interface Connections {
  readonly client: Layer.Layer<PgClient>
  /** Present if the nodes talk through the database. */
  readonly network:
    | ((limits: Network.TcpOptions["limits"]) => Effect.Effect<Network.NetworkService, InvalidSettings, Scope.Scope>)
    | undefined
}

export interface Foundation {
  readonly plan: Plan
  /** Present on PostgreSQL. */
  readonly connections?: Connections | undefined
  /** The time after which a silent node counts as lost, in milliseconds. All timeouts of the node follow from it. */
  readonly lostAfter: number
  readonly network: Network.NetworkService
  readonly storage: Storage.StorageService
  readonly services: Services
}

/** What durable actors need of a node. They report on their own replica, so they use the bare algorithm. */
export class NodeParts extends Context.Service<
  NodeParts,
  Foundation & {
    /** Absent on PostgreSQL, where the actor store has tables of its own. */
    readonly consensus: ConsensusService | undefined
  }
>()("synod/internal/NodeParts") {}

export const refusal = (problem: string): InvalidSettings => new InvalidSettings({ problems: [problem] })

export const built = <I, S, E, R>(tag: Context.Key<I, S>, layer: Layer.Layer<I, E, R>) =>
  Effect.map(buildFresh(layer), (context) => Context.get(context, tag))

const generatedSecret = Effect.try({
  try: loopbackSecret,
  catch: (error) =>
    refusal(
      `nodes on loopback share a generated secret, but its file cannot be used (${String(error)}). Instead, you can ` +
        "give all nodes SYNOD_SECRET: `openssl rand -hex 32` makes one"
    )
})

/** The network that a plan describes: that of the test, TCP, PostgreSQL, or one in memory for a node without peers. */
export const networkOf = (
  plan: Plan,
  connections?: Connections
): Effect.Effect<Network.NetworkService, InvalidSettings | Network.NetworkListenError, Scope.Scope> =>
  Effect.gen(function*() {
    const { cluster, id, lostAfter = usualLostAfter, store, tcp } = plan
    const simulated = yield* simulatedNode
    if (simulated !== undefined) return simulated.network
    const limits = lostAfter > usualLostAfter
      ? { silenceTimeoutMillis: Math.ceil(0.6 * lostAfter), handshakeTimeoutMillis: Math.ceil(2 * lostAfter) }
      : undefined
    if (connections?.network !== undefined) return yield* connections.network(limits)
    if (tcp === undefined) return yield* built(Network.Network, Network.layerMemory())
    const { listen, memberTls, peers } = tcp
    const secret = tcp.secret ?? (yield* generatedSecret)
    const Secrets = yield* Effect.promise(() => import("../http/secrets.js"))
    const secrets = yield* Effect.mapError(Secrets.read({ memberTls }), ({ message }) => refusal(message))
    const renewed = yield* Microtask.queue<Network.TlsOptions>({ capacity: 1, strategy: "sliding" })
    yield* Secrets.follow({ memberTls }, secrets, {
      onCertificates: () => {},
      onMemberCertificates: (next) => Queue.offerUnsafe(renewed, next)
    })
    const network = yield* built(
      Network.Network,
      Network.layerTcp({
        cluster,
        secret,
        // on loopback, only the administrator of the machine can read the traffic
        insecurePlainMessages: plan.insecurePlainMessages === true ||
          (lacksSharedKeys() && [listen, ...Object.values(peers)].every(isLoopback)),
        node: id,
        listen,
        peers,
        tls: secrets.ofMembers,
        newTls: Stream.fromQueue(renewed),
        meetsStrangers: plan.meetsStrangers ?? true,
        addressFile: store._tag === "Raft" ? join(store.data, "addresses.json") : undefined,
        limits
      })
    ).pipe(Effect.mapError(explainConflict(plan)))
    const harness = yield* harnessedNode
    return harness === undefined ? network : yield* harness.wrap(network)
  })

/** A node on PostgreSQL may be replaced at any time, so a journal in its file system would lose its promises. */
const noStorage: Storage.StorageService = {
  open: ({ journal = "main" }) =>
    new StorageFailed({
      operation: "open",
      file: `the journal ${JSON.stringify(journal)}`,
      code: "ENODEV",
      cause: new Error("a node on PostgreSQL has no lasting disk. Run this service on a cluster with SYNOD_PEERS")
    })
}

/** The first journal of a service creates the store. So a node whose services keep nothing needs no permission. */
const folderStorage = (plan: Plan, folder: string) =>
  Effect.map(inOneFolder(folder), (files): Storage.StorageService => {
    const problem = refusalOfFolder(plan)
    if (problem === undefined) return files
    const open: Storage.StorageService["open"] = (options) =>
      Object.values<string | undefined>(ownJournals).includes(options.journal)
        ? files.open(options)
        : new StorageFailed({ operation: "the creation", file: "a store", code: "ENOENT", cause: new Error(problem) })
    return { ...files, open }
  })

export const foundationOf = (
  plan: Plan,
  network: Network.NetworkService,
  connections?: Connections
): Effect.Effect<Foundation, never, Scope.Scope> =>
  Effect.gen(function*() {
    const { lostAfter = usualLostAfter, store } = plan
    yield* register(plan)
    const storage = (yield* simulatedNode)?.storage ??
      (store._tag === "Postgres" ? noStorage : yield* Effect.andThen(tolerateFullLog, folderStorage(plan, store.data)))
    const now = yield* Durations.makeStopwatch
    const services = new Services(now, 1.5 * lostAfter, (service) => explainRefusal(plan, service))
    if (network.problem !== undefined) services.networkProblem = network.problem
    return { plan, connections, lostAfter, network, storage, services }
  })

/** Serves the API for operators, if the plan has an address for it. Only such a node loads the server. */
export const serveOperators = (
  node: Foundation,
  members?: Operated["members"]
): Effect.Effect<void, InvalidSettings, Scope.Scope> =>
  Effect.gen(function*() {
    const { http, id } = node.plan
    const test = yield* simulatedNode
    test?.onStart?.({ ...node, members })
    const harness = yield* harnessedNode
    harness?.onStart(node.services)
    if (http === undefined) return
    const { serve } = yield* Effect.promise(() => import("./admin/serve.js"))
    const operated = { node: id, network: node.network, services: node.services, members }
    yield* Effect.mapError(serve(operated, http), ({ message }) => explainConflict(node.plan)(refusal(message)))
  })
