/**
 * Runs a ready workload on simulated nodes, each a `ProtocolNode` with the production driver, codecs and journal. It gets the faults
 * that the workload declares.
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import type * as Scope from "effect/Scope"
import * as ActorSystem from "../../../actor/ActorSystem.js"
import type { NodeId } from "../../../core/NodeId.js"
import type { Vocabulary } from "../../../core/Protocol.js"
import * as ProtocolNode from "../../../node/ProtocolNode.js"
import { plainData } from "../../benchmark/internal/plainData.js"
import { attemptsOf } from "../../model/internal/ending.js"
import { hooksOf } from "../../model/internal/Hooks.js"
import { explanationOf } from "../../model/Property.js"
import { protocolOf, type System, type SystemModel, withLastClients } from "../../model/SystemModel.js"
import * as Nodes from "../../testing/Nodes.js"
import type { Ready, Seen } from "./ready.js"
import { observingTimers } from "./timers.js"

class Hosted extends Context.Service<Hosted, ProtocolNode.ProtocolNode<Vocabulary>>()("synod/internal/WorkloadNode") {}

const faultMillis = 4_000

export const onNodes = <P extends Vocabulary>(workload: Ready<P>): Effect.Effect<void, never, Scope.Scope> =>
  Effect.gen(function*() {
    const model = withLastClients(workload as unknown as Ready<Vocabulary>) // all its values come from the workload itself
    const { faults, network } = model
    if (faults.drops + faults.duplicates > 0) {
      throw new RangeError("it.sim cannot count `drops` and `duplicates`. Leave them out: the default network has both")
    }
    const claims = new Claims(model)
    const cluster = yield* Nodes.make({ onEvent: ({ kind, node }) => kind === "kill" && claims.note(node, undefined) })
    const choice = cluster.choice.fork("workload")
    const isSlow = choice.below(2, "order") === 0
    let longest = 1_000
    const codecs = workload.codecs ?? { message: plainData, record: plainData, durable: plainData }

    const layerOf = (node: NodeId) => {
      const protocol = observingTimers(protocolOf(model, node), (millis) => longest = Math.max(longest, millis))
      const start = ProtocolNode.make({
        protocol,
        node,
        nodes: model.nodes,
        cluster: "workload",
        codecs: ProtocolNode.completed(protocol, codecs as ProtocolNode.Codecs<Vocabulary>),
        onBatch: (state) => claims.note(node, state)
      })
      return Layer.provide(Layer.effect(Hosted, start), ActorSystem.layerLocal())
    }
    const nodes = yield* Effect.forEach(model.nodes, (node) => cluster.start(node, layerOf(node)), {
      concurrency: "unbounded"
    })

    const hooks = hooksOf(model.history)
    const runClient = (index: number, patience: number, longestPause: number) =>
      Effect.gen(function*() {
        const client = model.clients[index]!
        for (let state = client.initial, asks = client.asks(state); asks.length > 0; asks = client.asks(state)) {
          yield* Effect.sleep(choice.below(longestPause, "pause"))
          const ask = asks[choice.below(asks.length, "ask")]!
          claims.record(hooks.onRequest(claims.history, index, ask.request, ask.node))
          const call = nodes[model.nodes.indexOf(ask.node)]!.run(
            Effect.flatMap(Hosted, (node) => node.request(ask.request))
          )
          const reply = yield* Effect.option(Effect.timeout(call, patience))
          if (reply._tag === "Some") {
            claims.record(hooks.onReply(claims.history, index, reply.value, ask.request, undefined))
            state = client.onReply(state, reply.value, ask)
          } else if (index < workload.clients.length) {
            claims.record(hooks.onLost(claims.history, index, ask.request))
            state = client.onLost(state, ask)
          } else return
        }
      })

    const isLossy = network.lossy && faults.drops === 0
    const delay = { _tag: "Exponential", min: 0, mean: isSlow ? 30 : 1 } as const
    yield* cluster.setLinks(nodes, nodes, {
      delay,
      loss: isLossy ? choice.below(3, "loss") / 20 : 0,
      duplication: network.kind === "set" ? 0.05 : 0,
      reordering: network.kind === "ordered" ? undefined : { probability: 0.2, within: isSlow ? 500 : 10 }
    })
    let kills = Math.min(faults.crashes, faults.restarts)
    const nemesis = cluster.nemesis({
      duration: faultMillis,
      interval: 300,
      faults: ["kill", "pause", "slow-link", "slow-disk", ...isLossy ? ["partition"] as const : []],
      allows: (fault) => fault !== "kill" || kills-- > 0
    })
    const pause = Math.ceil(faultMillis / [4, 20][choice.below(2, "pace")]!)
    const regular = workload.clients.map((_, index) => runClient(index, 1_000, pause))
    const running = new Set(model.nodes)
    const killForGood = Effect.gen(function*() {
      yield* Effect.sleep(choice.below(faultMillis, "end"))
      const slot = choice.below(nodes.length, "victim")
      running.delete(model.nodes[slot]!)
      yield* nodes[slot]!.kill
    })
    const ends = Array.from({ length: faults.crashes - kills }, () => killForGood)
    yield* Effect.all([nemesis, ...regular, ...ends], { concurrency: "unbounded", discard: true })
    yield* cluster.heal

    const now = () => [claims.history, [...running]] as const
    for (const { clients, patience } of attemptsOf(model.ending!, workload.clients.length, now)) {
      const millis = patience(longest)
      yield* Effect.sleep(millis)
      // one after the other, because a protocol may refuse requests that compete
      for (const client of clients) yield* runClient(client, millis, 1)
      claims.judge()
    }
    for (const { name, obstacle } of model.ending!.claims) {
      const detail = obstacle(...now())
      if (detail !== undefined) throw new Error(`${name}: violated: ${detail}`)
    }
  })

/** The claims of a workload, and what they read. */
class Claims {
  history: Seen
  private readonly states = new Map<NodeId, unknown>()
  private violation: string | undefined

  constructor(private readonly model: SystemModel<Vocabulary, Seen>) {
    this.history = model.history.initial
    const other = model.properties.find(({ kind, reads }) => kind !== "always" || (reads ?? "system") === "system")
    if (other === undefined) return
    throw new RangeError(
      `it.sim cannot judge "${other.name}": a claim here has the kind \`always\`, and \`reads\` "nodes" or "history"`
    )
  }

  /** A node has handled a batch, or has crashed. */
  note(node: NodeId, state: unknown): void {
    this.states.set(node, state)
    if (this.states.size === this.model.nodes.length) this.violation ??= this.violationOf("nodes")
  }

  /** The history has grown. */
  record(history: Seen): void {
    this.history = history
    this.violation ??= this.violationOf("history", { skipsLasting: true })
  }

  /** Throws if a claim of safety is false, or has been. */
  judge(): void {
    const violation = this.violation ?? this.violationOf("history")
    if (violation !== undefined) throw new Error(violation)
  }

  private violationOf(part: "history" | "nodes", { skipsLasting = false } = {}): string | undefined {
    const nodes = this.model.nodes.map((node) => ({
      up: this.states.get(node) !== undefined,
      state: this.states.get(node),
      get durable(): never {
        throw new RangeError("under it.sim, a claim sees only `up` and `state` of a node")
      }
    }))
    const system = { history: this.history, nodes } as unknown as System<Vocabulary, Seen> // a claim uses only its `reads`
    const broken = this.model.properties.find((claim) =>
      claim.reads === part && claim.kind === "always" && !(skipsLasting && claim.isLasting === true) &&
      !claim.holds(system)
    )
    return broken && [`${broken.name}: violated`, explanationOf(broken, system) ?? []].flat().join("\n")
  }
}
