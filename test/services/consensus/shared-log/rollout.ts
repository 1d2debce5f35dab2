/** Nodes of two releases on one shared log. Only the later release has the field `credits`. */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"
import * as Scope from "effect/Scope"
import { SharedLog, type SharedLogService } from "synod/services/consensus/SharedLog"
import * as LogConsensus from "synod/services/LogConsensus"
import { Consensus, machine } from "synod/services/ReplicatedStateMachine"

interface Cart {
  readonly items: number
  readonly credits?: ReadonlyArray<number>
}

const cart = (fields: Schema.Struct.Fields, apply: (state: Cart, credit: number) => Cart) =>
  machine<Cart, number, void, unknown, number, void>("cart", {
    command: Schema.Int,
    result: Schema.Void,
    state: Schema.make(Schema.Struct({ items: Schema.Int, ...fields }).ast),
    initial: { items: 0 },
    apply: (state, credit) => [{ ...apply(state, credit), items: state.items + 1 }, undefined]
  })

export const earlier = cart({}, (state) => state)

/** Stores each command except 0, whichever release has proposed it. */
export const later = cart(
  { credits: Schema.optional(Schema.Array(Schema.Int)) },
  (state, credit) => credit === 0 ? state : { ...state, credits: [...state.credits ?? [], credit] }
)

interface Options {
  readonly snapshotEvery?: number
  /** Wraps each save of the state. */
  readonly saving?: <E>(save: Effect.Effect<void, E>, position: number) => Effect.Effect<void, E>
}

export const start = (
  service: SharedLogService,
  node: string,
  release: typeof earlier,
  { saving = (save) => save, snapshotEvery = 1_000 }: Options = {}
) =>
  Effect.gen(function*() {
    const scope = yield* Scope.fork(yield* Effect.scope, "sequential")
    const open: SharedLogService["open"] = (name) =>
      Effect.map(service.open(name), (log) =>
        name.includes("commands")
          ? {
            ...log,
            snapshot: { ...log.snapshot, save: (snapshot) => saving(log.snapshot.save(snapshot), snapshot.position) }
          }
          : log)
    const layer = LogConsensus.layer({ node, cluster: "rollout", snapshotEvery, timeout: "20 seconds" })
    const replica = yield* Layer.build(Layer.provide(layer, Layer.succeed(SharedLog, { ...service, open }))).pipe(
      Effect.flatMap((built) => Context.get(built, Consensus).replicate(release)),
      Scope.provide(scope)
    )
    const credits = replica.read(({ credits = [] }) => credits)
    return { node, replica, credits, stop: Scope.close(scope, Exit.void) }
  })

/** The later release starts while a snapshot of the earlier one is on its way. Returns its credits before and after it arrives. */
export const startDuringSave = (service: SharedLogService) =>
  Effect.gen(function*() {
    let last = 0
    const pending: Array<Effect.Effect<void>> = []
    const a = yield* start(service, "a", earlier, {
      saving: (save, position) =>
        Effect.sync(() => {
          pending.push(Effect.orDie(save))
          last = position
        })
    })
    yield* a.replica.propose(7)
    yield* a.stop
    // further snapshots of this node never arrive, as if it were killed first
    const b = yield* start(service, "b", later, { saving: (save, position) => position > last ? Effect.void : save })
    const before = yield* b.credits
    yield* Effect.all(pending)
    return [before, yield* (yield* start(service, "c", later)).credits]
  })
