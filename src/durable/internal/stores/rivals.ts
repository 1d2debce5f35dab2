/**
 * Folders that were restored one by one, or began alone, are clusters of one. They are no members of each other, so Raft
 * never compares them. Such a node therefore serves nothing while it reaches a peer with another history.
 */
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import { isAlone, rivalsAdvice } from "../../../cluster/internal/folder.js"
import * as NodeId from "../../../core/NodeId.js"
import { foreignData } from "../../../node/internal/identity/policy.js"
import * as Declarations from "../../../services/internal/replica/history/declarations.js"
import type { Status } from "../../../services/ReplicatedStateMachine.js"
import { machineName } from "./machine.js"
import type { Replicas, ReplicatedStore } from "./replicas.js"
import { ActorStoreError } from "./types.js"

export const unlessRivalled = (
  store: ReplicatedStore,
  replicas: Replicas,
  peers: ReadonlyArray<string>
): Effect.Effect<ReplicatedStore, never, Scope.Scope> =>
  Effect.map(Declarations.make(store.network, store.node, machineName), ({ isApart }): ReplicatedStore => {
    const others = peers.filter((node) => node !== store.node).map((node) => NodeId.make(node))
    const problem = Effect.suspend((): Effect.Effect<string | undefined> => {
      const rivals = others.filter((node) => isApart(node) && replicas.removal?.isConnected(node) === true)
      return rivals.length === 0
        ? Effect.succeed(undefined)
        : Effect.map(
          replicas.status,
          (status) => isAlone(status) ? `${foreignData(rivals)}. ${rivalsAdvice}` : undefined
        )
    })
    const guarded = <A>(call: Effect.Effect<A, ActorStoreError>) =>
      Effect.flatMap(problem, (detail) => detail === undefined ? call : Effect.fail(new ActorStoreError({ detail })))
    const status = Effect.flatMap(
      replicas.status,
      (own) => Effect.map(problem, (detail): Status => ({ ...own, problem: own.problem ?? detail }))
    )
    return {
      ...store,
      coordinate: (writes, claims) => guarded(store.coordinate(writes, claims)),
      commit: (batches, identity) => guarded(store.commit(batches, identity)),
      replicas: { ...replicas, status }
    }
  })
