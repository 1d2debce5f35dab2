/**
 * The decisions of two-phase commit in a replicated state machine, so that they survive the coordinator.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import type * as Scope from "effect/Scope"
import { isNodeId, make as nodeId } from "../../../core/NodeId.js"
import { newId } from "../../../node/internal/identity/open.js"
import * as Decisions from "../../../protocols/two-phase-commit/Decisions.js"
import { isTxId, make as txId, partsOf } from "../../../protocols/two-phase-commit/TxId.js"
import type { Replica, StartError } from "../../consensus/ReplicatedStateMachine.js"
import { Consensus, machine } from "../../consensus/ReplicatedStateMachine.js"
import type { Decider, Settled } from "./decider.js"
import { hostsIn } from "./labels.js"
import { pause } from "./node.js"

const NodeId = Schema.String.pipe(Schema.refine(isNodeId))
const TxId = Schema.String.pipe(Schema.refine(isTxId))
const Decision = Schema.Literals(["commit", "abort"])
const Nodes = Schema.Array(NodeId)
const Position = Schema.Struct({ epoch: Schema.Natural, sequence: Schema.Natural })

const Command = Schema.Union([
  Schema.Struct({
    _tag: Schema.Literal("Decide"),
    transaction: TxId,
    decision: Decision,
    participants: Nodes,
    lowest: Schema.optional(Position)
  }),
  Schema.Struct({ _tag: Schema.Literal("Forget"), transaction: TxId })
])

const decisions = machine("two-phase-commit-decisions", {
  command: Command,
  result: Schema.Struct({ decision: Decision, participants: Nodes }),
  state: Schema.Struct({
    commits: Schema.ReadonlyMap(TxId, Nodes),
    aborts: Schema.ReadonlySet(TxId),
    floors: Schema.ReadonlyMap(NodeId, Position)
  }),
  initial: Decisions.initial,
  isInitialFixed: true,
  backup: { _tag: "Decisions", commits: ({ commits }) => commits.keys() },
  apply: Decisions.apply
})

/** The first commit of this transaction has the id of the log. It is above every floor, and is never forgotten. */
const identity = txId(Decisions.nobody, 1e15 - 1, 1)

/** Starts the replica of this node. */
export const make: Effect.Effect<Decider, StartError, Consensus | Scope.Scope> = Effect.gen(function*() {
  const consensus = yield* Consensus
  const replica = yield* consensus.replicate(decisions)
  return {
    propose: ({ decision, participants, transaction }, lowest) =>
      Effect.map(
        insist(replica, { _tag: "Decide", transaction, decision, participants, lowest }),
        (result): Settled => ({ _tag: "Settled", transaction, ...result, participants: hostsIn(result.participants) })
      ),
    open: (coordinator, epoch, unended) =>
      Effect.gen(function*() {
        yield* Effect.forEach(
          unended,
          ([transaction, participants]) =>
            insist(replica, { _tag: "Decide", transaction, decision: "commit", participants }),
          { concurrency: 64, discard: true }
        )
        // no transaction has the sequence 0, so this only raises the floor
        const [transaction, lowest] = [txId(coordinator, epoch, 0), { epoch, sequence: 1 }]
        yield* insist(replica, { _tag: "Decide", transaction, decision: "abort", participants: [], lowest })
        const state = yield* untilRead(replica)
        const all: Array<Settled> = []
        for (const [transaction, participants] of state.commits) {
          const parts = partsOf(transaction)
          if (parts.coordinator === coordinator && parts.epoch < epoch) {
            all.push({ _tag: "Settled", transaction, decision: "commit", participants })
          }
        }
        return { commits: all, floor: Decisions.floorOf(state, coordinator)?.epoch ?? 0 }
      }),
    decides: (transaction) =>
      Effect.map(untilRead(replica), (state) => {
        const { coordinator, epoch } = partsOf(transaction)
        return state.commits.has(transaction) || epoch <= (Decisions.floorOf(state, coordinator)?.epoch ?? 0)
      }),
    forget: (transaction) => Effect.asVoid(insist(replica, { _tag: "Forget", transaction })),
    read: untilRead(replica),
    peek: Effect.orElseSucceed(replica.read((state) => state, { level: "stale" }), () => Decisions.initial),
    members: Effect.map(replica.status, ({ members }) => members.map(({ node }) => node)),
    id: Effect.gen(function*() {
      // it never changes, so a node that has it starts without a majority
      const stored = replica.read(({ commits }) => commits.get(identity), { level: "stale" })
      const known = yield* Effect.orElseSucceed(stored, () => undefined)
      if (known !== undefined) return known.join()
      const participants = [nodeId((yield* newId).toString(36))]
      const first = yield* insist(replica, { _tag: "Decide", transaction: identity, decision: "commit", participants })
      return first.participants.join()
    })
  }
})

type Log = Replica<Decisions.Decisions, Decisions.Command, Decisions.Result>

/** Repeats a command until it is answered. It may be executed twice, and the first execution counts. */
const insist = (replica: Log, command: Decisions.Command): Effect.Effect<Decisions.Result> =>
  Effect.catch(
    replica.propose(command),
    ({ reason }) => reason === "Stopped" ? Effect.never : Effect.andThen(pause, insist(replica, command))
  )

const untilRead = (replica: Log): Effect.Effect<Decisions.Decisions> =>
  Effect.catch(
    replica.read((state) => state),
    ({ reason }) => reason === "Stopped" ? Effect.never : Effect.andThen(pause, untilRead(replica))
  )
