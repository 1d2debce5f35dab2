/** A machine in two versions, and three replicas that start with either version on the same data. */
import { assert } from "@effect/vitest"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"
import * as Scope from "effect/Scope"
import * as NodeId from "synod/core/NodeId"
import * as Network from "synod/network/Network"
import type { ReplicaOptions } from "synod/services/consensus/ReplicaOptions"
import * as MultiPaxos from "synod/services/MultiPaxos"
import * as Raft from "synod/services/Raft"
import * as ReplicatedStateMachine from "synod/services/ReplicatedStateMachine"
import * as Storage from "synod/storage/Storage"

const { Int, String, TaggedStruct, optional } = Schema

export interface Command {
  readonly _tag: string
  readonly amount: number
  readonly cents?: number
  readonly note?: string
}
export interface Account {
  readonly total: number
  readonly cents: number
  readonly notes?: number
}

const account = (
  command: Schema.Codec<unknown, unknown>,
  state: Schema.Codec<unknown, unknown>,
  removed?: ReadonlyArray<string>
) =>
  ReplicatedStateMachine.machine<Account, Command, Account, unknown, unknown, unknown>("account", {
    command,
    result: state,
    state,
    removed,
    initial: { total: 0, cents: 0 },
    apply: (before, { _tag, amount, cents = 0, note }) => {
      const total = before.total + (_tag === "Withdraw" ? -amount : _tag === "Bonus" ? 2 * amount : amount)
      const next = { ...before, total, cents: before.cents + cents }
      const noted = note === undefined ? next : { ...next, notes: (before.notes ?? 0) + 1 }
      return [noted, noted]
    }
  })

const Withdraw = TaggedStruct("Withdraw", { amount: Int })
const Bonus = TaggedStruct("Bonus", { amount: Int })
export const earlier = account(
  Schema.Union([TaggedStruct("Deposit", { amount: Int, cents: Int }), Withdraw]),
  Schema.Struct({ total: Int, cents: Int })
)
/** The fields have another order, the union is sorted and has a new member, and both have a new optional field. */
export const later = account(
  Schema.Union([Bonus, TaggedStruct("Deposit", { cents: Int, note: optional(String), amount: Int }), Withdraw]),
  Schema.Struct({ cents: Int, notes: optional(Int), total: Int })
)
/** The same changes again, with another order. */
export const sorted = account(
  Schema.Union([TaggedStruct("Deposit", { amount: Int, cents: Int, note: optional(String) }), Bonus, Withdraw]),
  Schema.Struct({ cents: Int, notes: optional(Int), total: Int })
)
/** The field `cents` was removed. */
export const withoutCents = account(
  Schema.Union([TaggedStruct("Deposit", { amount: Int, note: optional(String) }), Bonus, Withdraw]),
  Schema.Struct({ notes: optional(Int), total: Int }),
  ["cents"]
)

export const algorithms = { Raft: Raft.layer, "Multi-Paxos": MultiPaxos.layer }
export const names = ["a", "b", "c"]

type Ground = Layer.Layer<Network.Network | Storage.Storage, Network.NetworkListenError>

/** `groundOf` is built at each start of a node. */
export const cluster = <S = Account, C = Command, R = Account>(
  algorithm: keyof typeof algorithms | typeof Raft.layer,
  groundOf: (node: string) => Ground,
  options: Partial<ReplicaOptions> = {}
) =>
  Effect.map(Effect.scope, (scope) => {
    const scopes = new Map<string, Scope.Closeable>()
    const replicas = new Map<string, ReplicatedStateMachine.Replica<S, C, R>>()
    const adders = new Map()
    const stop = (node: string) => Effect.suspend(() => Scope.close(scopes.get(node)!, Exit.void))
    const start = (node: string, machine: ReplicatedStateMachine.Machine<S, C, R>) =>
      Effect.gen(function*() {
        const own = yield* Scope.fork(scope, "sequential")
        scopes.set(node, own)
        const built = yield* Layer.buildWithScope(
          (typeof algorithm === "string" ? algorithms[algorithm] : algorithm)({
            node,
            nodes: names,
            seed: node.charCodeAt(0),
            ...options
          }).pipe(
            Layer.provide(groundOf(node))
          ),
          own
        )
        const { replicate } = Context.get(built, ReplicatedStateMachine.Consensus)
        const replica = yield* Scope.provide(replicate(machine), own)
        adders.set(node, (other) => Scope.provide(replicate(other), own))
        replicas.set(node, replica)
        return replica
      })
    const restart = (node: string, machine: ReplicatedStateMachine.Machine<S, C, R>) =>
      Effect.andThen(stop(node), start(node, machine))
    /** Starts a further machine at a running node. */
    const add = (node: string, machine) => adders.get(node)(machine)
    return { add, at: (node: string) => replicas.get(node)!, restart, start, stop }
  })

/** A network and disks that survive the nodes. On a `newNetwork`, no node knows another one. */
export const memory = Effect.gen(function*() {
  const storage = yield* Layer.build(Storage.layerMemory)
  const newNetwork = Effect.map(
    Layer.build(Network.layerMemory({ serialise: true })),
    (network) => Context.merge(storage, network)
  )
  let ground = yield* newNetwork
  return {
    ground: () => Layer.succeedContext(ground),
    newNetwork: Effect.map(newNetwork, (next) => {
      ground = next
    })
  }
})

export type Cluster = Effect.Success<ReturnType<typeof cluster<Account, Command, Account>>>

export const deposit: Command = { _tag: "Deposit", amount: 70, cents: 5 }
export const withdraw: Command = { _tag: "Withdraw", amount: 30 }

/** A deposit and a withdrawal at each node; every node then has the same account. */
export const round = ({ at }: Cluster, before: number, nodes = names) =>
  Effect.gen(function*() {
    for (const node of nodes) {
      yield* at(node).propose(deposit)
      yield* at(node).propose(withdraw)
    }
    const rounds = before + nodes.length
    for (const node of nodes) {
      assert.deepStrictEqual(yield* at(node).read((state) => state), { total: 40 * rounds, cents: 5 * rounds }, node)
    }
    return rounds
  })

/** Each node in turn changes its version and then leads the others; so all are upgraded, and rolled back. */
export const changeOneByOne = (nodes: Cluster) =>
  Effect.gen(function*() {
    for (const node of names) yield* nodes.start(node, earlier)
    let rounds = yield* round(nodes, 0)
    for (const machine of [later, earlier]) {
      for (const node of names) {
        yield* nodes.restart(node, machine)
        yield* nodes.at(node).transferLeadership({ to: NodeId.make(node) })
        rounds = yield* round(nodes, rounds)
      }
    }
  })
