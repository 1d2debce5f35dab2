/** Transfers money between the stores of two nodes by two-phase commit. One transfer in ten is not covered. */
import { Effect, Layer } from "effect"
import { ClusterNode, NodeId, TransactionalStore, TwoPhaseCommit } from "synod"
import { Benchmark } from "synod/lab"

const { payload } = TransactionalStore
const accountsAt = (node: string) => ({ node: NodeId.make(node), id: "accounts", payload })
const commit = Layer.unwrap(Effect.map(
  TransactionalStore.make({ name: "accounts" }),
  (store) => TwoPhaseCommit.layer({ participants: [TwoPhaseCommit.shared(store, payload)] })
))
const creditOf = (n: number) => n % 10 === 9 ? 0 : 100

export default Benchmark.make({
  name: "two-phase commit",
  layer: Layer.provide(commit, ClusterNode.layer()),
  operation: (n) =>
    TwoPhaseCommit.run([
      TwoPhaseCommit.enlist(accountsAt("a"), [{ _tag: "Add", key: `payer ${n}`, amount: -30, least: -creditOf(n) }]),
      TwoPhaseCommit.enlist(accountsAt("b"), [{ _tag: "Add", key: `payee ${n}`, amount: 30 }])
    ]).pipe(
      // an abort for another reason, such as a lost node, is a failure and no result
      Effect.filterOrFail(
        (outcome) => outcome._tag === "Committed" || outcome.reason === "VotedNo",
        (outcome) => `aborted: ${outcome._tag === "Aborted" ? outcome.reason : ""}`
      )
    ),
  check: (outcome, n) => outcome._tag === (creditOf(n) >= 30 ? "Committed" : "Aborted")
})
