import { Effect, Layer, Schema } from "effect"
import { Actor, ActorStore, DurableActor, DurableActors, Network, NodeId, Raft } from "synod"
import { makeMemory } from "synod/durable/actors/internal/stores/memory"
import { serve } from "synod/durable/actors/internal/stores/server"

export class NotEnough extends Schema.TaggedError<NotEnough>()("NotEnough", {}) {}
export class Deposit extends Actor.Message("Deposit", { amount: Schema.Int }) {}
export class Balance extends Actor.Request("Balance", { success: Schema.Int }) {}
export class Transfer extends Actor.Request("Transfer", {
  payload: { to: Schema.String, amount: Schema.Int },
  success: Schema.Int,
  failure: NotEnough
}) {}

export const Account = DurableActor.make("Account", {
  messages: [Deposit, Transfer, Balance],
  state: Schema.Int,
  initial: () => 0
}).on((self) => ({
  Deposit: (balance, { amount }) => balance + amount,
  Balance: (balance) => Actor.reply(balance, balance),
  Transfer: (balance, { amount, to }) => {
    if (amount > balance) return Effect.fail(new NotEnough())
    self.send(Account, to, new Deposit({ amount }))
    return Actor.reply(balance - amount, balance - amount)
  }
}))

export const ask = (type, id, request, options?) =>
  Effect.flatMap(DurableActor.ref(type, id), (ref) => DurableActor.ask(ref, request, options))
export const tell = (type, id, message, options?) =>
  Effect.flatMap(DurableActor.ref(type, id), (ref) => DurableActor.tell(ref, message, options))

/** One node with a store in memory. */
export const alone = (types, options = {}) =>
  Layer.provideMerge(DurableActors.layer(types, options), ActorStore.layerMemoryWith({ partitions: 4 }))

export const onRaft = (node, types, options = {}) =>
  DurableActors.layer(types, options).pipe(
    Layer.provideMerge(ActorStore.layerConsensusWith({ partitions: 4 })),
    Layer.provide(Raft.layer({ node, nodes: ["a", "b", "c"] }))
  )

/** The node "store", which serves a store in memory like a database. */
export const database = (options = {}) =>
  Layer.effect(
    ActorStore.ActorStore,
    Effect.flatMap(
      Network.Network,
      (network) => Effect.tap(makeMemory({ node: NodeId.make("store"), network, partitions: 4, ...options }), serve)
    )
  )

export const remote = (node) => ActorStore.layerRemote({ node, replicas: ["store"] })
export const host = (node, types, options = {}) => Layer.provideMerge(DurableActors.layer(types, options), remote(node))
