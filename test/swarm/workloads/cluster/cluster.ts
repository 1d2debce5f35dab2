/**
 * An application of Effect Cluster on `ClusterStorage`, with a runner at each member. `Shards`, `Orders` and `Trips`
 * have its laws.
 */
import { RunnerAddress } from "effect/cluster/RunnerAddress"
import { RunnerStorage } from "effect/cluster/RunnerStorage"
import type { Sharding } from "effect/cluster/Sharding"
import * as ShardingConfig from "effect/cluster/ShardingConfig"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import type { WorkflowEngine } from "effect/workflow/WorkflowEngine"
import * as ClusterStorage from "../../../../src/services/effect-cluster/ClusterStorage.js"
import type { Draws } from "../../Draws.js"
import type { At, Run, Workload } from "../../Workload.js"
import { callers } from "../callers.js"
import { atEachMember } from "../clients.js"
import { drawStore } from "../durable/stores.js"
import * as Calls from "./calls.js"
import { makeConnections } from "./connections.js"
import * as Orders from "./Orders.js"
import * as Shards from "./Shards.js"
import * as Trips from "./Trips.js"

type Runner = Sharding | WorkflowEngine
type Operation = (draws: Draws) => Effect.Effect<unknown, never, Runner>

const portOf = (node: string): number => Number.parseInt(node, 36)

const drawConfig = ({ configuration: { tempo }, draws }: Run) => ({
  shardsPerGroup: draws.between(1, 4),
  shardLockExpiration: 3 * tempo * draws.between(2, 4),
  entityTerminationTimeout: draws.size(tempo / 4, 2 * tempo),
  entityMessagePollInterval: 3 * tempo,
  entityReplyPollInterval: tempo,
  refreshAssignmentsInterval: 3 * tempo,
  sendRetryInterval: tempo
})

export const cluster: Workload = {
  name: "Effect Cluster",
  rareEvents: [Calls, Orders, Shards, Trips].flatMap(({ rareEvents }) => rareEvents.map((one) => `cluster: ${one}`)),
  service: "durable actors",
  quotaBytes: 40_000,
  // Effect Cluster has pauses of a second
  fits: ({ tempo }) => tempo >= 300,
  draw: (run, use) =>
    Effect.sync(() => {
      const { allows, draws } = run
      const config = drawConfig(run)
      const [orders, trips] = [new Orders.Orders(run), new Trips.Trips(run)]
      const shards = new Shards.Shards(run, config.shardLockExpiration)
      const maxBytes = allows("evicted messages") ? draws.size(2_000, 20_000) : undefined
      const isDurable = allows("durable entities") && !allows("small commands") && !allows("small messages")
      const storeOf = isDurable ? drawStore(run) : undefined
      const application = Layer.merge(orders.drawLayer(), trips.layer())
      const shardingAt = makeConnections((end) => run.onEvent(({ kind, node }) => kind === "kill" && end(portOf(node))))
      const operations = Object.entries<Operation>({
        "stored messages": orders.post,
        "messages that may be lost": orders.chat,
        "stored streams": orders.count,
        "workflows": trips.travel,
        ...isDurable && { "durable entities": orders.pay }
      }).filter(([feature]) => allows(feature))
      return use<Runner>({
        layer: ({ node }) => {
          const runnerAddress = Option.some(RunnerAddress.make({ host: node, port: portOf(node) }))
          return application.pipe(
            Layer.merge(storeOf === undefined ? Layer.empty : Layer.provide(orders.durableLayer(), storeOf(node))),
            (entities) => Layer.provideMerge(entities, shardingAt(portOf(node))),
            Layer.updateService(RunnerStorage, (storage) => shards.judged(node, storage)),
            Layer.provide(ClusterStorage.layer({ maxBytes })),
            Layer.provide(ShardingConfig.layer({ ...config, runnerAddress }))
          )
        },
        clients: (at) => clients(run, at, [["stored requests", orders.order], ...operations]),
        settle: (at) =>
          atEachMember(run, at, "accepted work ends", Effect.map(trips.obstacle, (trip) => trip ?? orders.obstacle())),
        judge: () => {}
      })
    })
}

/** A caller waits without a deadline, unless its member is removed. */
const clients = (run: Run, at: At<Runner>, operations: ReadonlyArray<readonly [feature: string, Operation]>) =>
  callers(run, 3, (draws) => {
    const [node, [feature, operation]] = [draws.pick(run.members()), draws.pick(operations)]
    const removal = Effect.repeat(Effect.sleep(4 * run.configuration.tempo), {
      while: () => run.members().includes(node)
    })
    run.used(feature)
    run.tell(`${node} calls: ${feature}`)
    return Effect.raceFirst(
      Effect.tap(
        at(node, Effect.suspend(() => operation(draws))),
        Effect.sync(() => run.tell(`${node} has called: ${feature}`))
      ),
      removal
    )
  })
