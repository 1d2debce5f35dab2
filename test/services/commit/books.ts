/** Two replicated stores under replicated commit on a `ClusterNode`, whose calls can be made to hang. */
import { Context, Effect, Layer, Option } from "effect"
import * as Synod from "synod/cluster"
import * as NodeId from "synod/core/NodeId"
import type { Decisions } from "synod/protocols/two-phase-commit/Decisions"
import { TestCluster } from "synod/testing"

type Store = Synod.TransactionalStore.TransactionalStore

/** `prepared`: both stores hold their locks, and no vote is cast. `committing`: only east has committed. */
export type Moment = "prepared" | "committing"

interface Control {
  hangsAt?: Moment | undefined
  hanging: number
  /** Runs after the log has taken a commit of this node, whose answer is then lost. */
  onCommit?: Effect.Effect<void> | undefined
  decisions?: Effect.Effect<Decisions, unknown>
}

export class Books extends Context.Service<Books, {
  readonly stores: ReadonlyArray<Store>
  readonly control: Control
  readonly synod: typeof Synod
}>()("Books") {}

export const books = (synod = Synod, names = ["east", "west"]) =>
  Layer.unwrap(Effect.gen(function*() {
    const { ReplicatedStateMachine: { Consensus, OutcomeUnknown }, TransactionalStore, TwoPhaseCommit } = synod
    const control: Control = { hanging: 0 }
    const reach = (moment: Moment) =>
      Effect.suspend(() => control.hangsAt === moment ? (control.hanging++, Effect.never) : Effect.void)
    const stores = (yield* Effect.forEach(names, (name) => TransactionalStore.makeReplicated({ name }))).map((
      store
    ): Store =>
      store.id !== "west" ? store : {
        ...store,
        prepare: (tx, work) => Effect.tap(store.prepare(tx, work), () => reach("prepared")),
        commit: (tx) => Effect.flatMap(reach("committing"), () => store.commit(tx))
      }
    )
    const consensus = yield* Consensus
    // the layer replicates only its decisions
    const replicate: typeof consensus.replicate = (machine) =>
      Effect.map(consensus.replicate(machine), (replica) => {
        control.decisions = replica.read((state) => state as Decisions)
        const loseAnswer = (command: unknown) => {
          const { onCommit } = control
          if (onCommit === undefined || (command as { decision?: string }).decision !== "commit") return Effect.void
          control.onCommit = undefined
          return Effect.flatMap(onCommit, () => Effect.fail(new OutcomeUnknown({ reason: "Deadline" })))
        }
        return { ...replica, propose: (command) => Effect.tap(replica.propose(command), () => loseAnswer(command)) }
      })
    const participants = stores.map((store) => TwoPhaseCommit.shared(store, TransactionalStore.payload))
    return Layer.merge(
      Layer.succeed(Books, { stores, control, synod }),
      Layer.provide(
        TwoPhaseCommit.layerReplicated({ participants }),
        Layer.succeed(Consensus, { ...consensus, replicate })
      )
    )
  }))

/** Adds 1 in each store, at this node or at `host`. */
export const book = (host?: string) =>
  Effect.flatMap(
    Books,
    ({ stores, synod: { TransactionalStore: { payload }, TwoPhaseCommit } }) =>
      Effect.map(
        TwoPhaseCommit.run(
          stores.map((store) =>
            TwoPhaseCommit.enlist(host === undefined ? store : { node: NodeId.make(host), id: store.id, payload }, [
              { _tag: "Add", key: "count", amount: 1 }
            ])
          ),
          { await: "allAcked" }
        ),
        ({ _tag }) => _tag
      )
  )

export const counts = Effect.flatMap(
  Books,
  ({ stores }) =>
    Effect.forEach(
      stores,
      (store) => Effect.map(store.get("count"), (count) => Number(Option.getOrElse(count, () => 0)))
    )
)

export const decisions = Effect.flatMap(Books, ({ control }) => control.decisions!)

export const isCleared = Effect.map(decisions, ({ commits }) => commits.size === 0)

export const soon = <A, E, R>(effect: Effect.Effect<A, E, R>) => TestCluster.eventually(effect, { within: "2 minutes" })

type Node = Pick<TestCluster.Node<Books | Synod.TwoPhaseCommit.TwoPhaseCommit>, "name" | "run">

/** Starts a transaction, and returns its fiber when it hangs at its host. */
export const strand = (moment: Moment, coordinator: Node, host = coordinator) =>
  Effect.gen(function*() {
    const { control } = yield* host.run(Books)
    control.hangsAt = moment
    const caller = yield* Effect.forkChild(Effect.orElseSucceed(coordinator.run(book(host.name)), () => "lost"))
    yield* soon(Effect.sync(() => control.hanging > 0))
    return caller
  })
