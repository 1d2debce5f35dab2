/** Opens the store that the settings of a host name, without taking that host's name or ports. It never creates a store. */
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Random from "effect/Random"
import type * as Scope from "effect/Scope"
import { built, networkOf } from "../../../../cluster/internal/foundation.js"
import { choosePlan } from "../../../../cluster/internal/settings/choosePlan.js"
import { type Plan, planOf } from "../../../../cluster/internal/settings/plan.js"
import { InvalidSettings, names, type Settings, variables } from "../../../../cluster/internal/settings/settings.js"
import { asVariables, read, writtenIn } from "../../../../cluster/internal/settings/written.js"
import { Network } from "../../../../network/Network.js"
import { layerRemote } from "../../ActorStore.js"
import { ActorStore, ActorStoreError, type ActorStoreService } from "../stores/types.js"
import { chooseSchema, ownNode, type StoreError, storeOn } from "./store.js"

const patienceSeconds = 30

export const visitStore = (options: Settings): Effect.Effect<ActorStoreService, StoreError, Scope.Scope> =>
  Effect.gen(function*() {
    const id = `check-${(yield* Random.nextIntBetween(0, 36 ** 5, { halfOpen: true })).toString(36)}`
    const { problems, texts } = read(writtenIn(yield* variables, names.filter((name) => options[name] === undefined)))
    if (problems.length > 0) return yield* new InvalidSettings({ problems })
    const meant = planOf(options, asVariables(texts), { freshName: id })
    if (meant instanceof InvalidSettings) return yield* meant
    // the folder of a member is not needed, and may be on another machine
    if (meant.store._tag === "Raft") {
      const tcp = meant.tcp && { ...meant.tcp, listen: { ...meant.tcp.listen, port: 0 } }
      return yield* atMembers({ ...meant, id, tcp }, meant.store.nodes)
    }
    const found = yield* choosePlan({ ...options, create: false }, chooseSchema)
    if (found.lacksActors === true) {
      return yield* new ActorStoreError({ detail: "these settings name no store of durable actors" })
    }
    // like a restore, it neither waits for the database nor names its cluster
    const plan = found.store._tag === "Postgres" ? { ...found, id, tcp: undefined, isRestoring: true } : found
    return yield* storeOn(yield* ownNode(plan), options.partitions)
  })

/** Opens the store through the replicas of a cluster of which this node is no member. */
export const atMembers = (plan: Plan, replicas: ReadonlyArray<string>) =>
  Effect.gen(function*() {
    // the network of a member would write to its folder
    const network = yield* networkOf({ ...plan, store: { _tag: "Single", data: "" } })
    const store = Layer.provide(layerRemote({ node: plan.id, replicas }), Layer.succeed(Network, network))
    const detail = `none of the members ${replicas.join(", ")} has answered in ${patienceSeconds} seconds. ` +
      "A majority of them must run, and be able to connect to this process"
    const late = Effect.delay(Effect.fail(new ActorStoreError({ detail })), 1_000 * patienceSeconds)
    return yield* Effect.raceFirst(Effect.interruptible(built(ActorStore, store)), Effect.interruptible(late))
  })
