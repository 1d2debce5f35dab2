/**
 * Tools to develop and test protocols: models, the model checker, the simulator, the checkers of histories, and pages
 * that show a run. A running application does not need them.
 *
 * @since 0.2.0
 */

/** @since 0.4.0 */
export * as ActorCheck from "./lab/applications/ActorCheck.js"
/** @since 0.8.0 */
export * as Benchmark from "./lab/benchmark/Benchmark.js"
/** @since 0.2.0 */
export * as Checker from "./lab/checker/Checker.js"
/** @since 0.9.0 */
export * as Checkpoint from "./lab/checker/Checkpoint.js"
/** @since 0.2.0 */
export * as Verifier from "./lab/checker/Verifier.js"
/** @since 0.2.0 */
export * as Walks from "./lab/checker/Walks.js"
/** @since 0.2.0 */
export * as CheckWorkers from "./lab/checker/Workers.js"
/** @since 0.2.0 */
export * as Causal from "./lab/consistency/Causal.js"
/** @since 0.2.0 */
export * as CheckFile from "./lab/consistency/CheckFile.js"
/** @since 0.2.0 */
export * as Collections from "./lab/consistency/Collections.js"
/** @since 0.2.0 */
export * as Consistency from "./lab/consistency/Consistency.js"
/** @since 0.2.0 */
export * as Eventual from "./lab/consistency/Eventual.js"
/** @since 0.2.0 */
export * as History from "./lab/consistency/History.js"
/** @since 0.9.0 */
export * as HistoryImport from "./lab/consistency/Import.js"
/** @since 0.2.0 */
export * as Linearizability from "./lab/consistency/Linearizability.js"
/** @since 0.2.0 */
export * as ListAppend from "./lab/consistency/ListAppend.js"
/** @since 0.2.0 */
export * as Locks from "./lab/consistency/Locks.js"
/** @since 0.2.0 */
export * as Sequential from "./lab/consistency/Sequential.js"
/** @since 0.2.0 */
export * as SessionGuarantees from "./lab/consistency/SessionGuarantees.js"
/** @since 0.2.0 */
export * as Specification from "./lab/consistency/Specification.js"
/** @since 0.2.0 */
export * as Transactions from "./lab/consistency/Transactions.js"
/** @since 0.2.0 */
export * as Verdict from "./lab/consistency/Verdict.js"
/** @since 0.2.0 */
export * as ActionTrace from "./lab/explorer/ActionTrace.js"
/** @since 0.2.0 */
export * as TraceDifference from "./lab/explorer/Difference.js"
/** @since 0.2.0 */
export * as Explorer from "./lab/explorer/Explorer.js"
/** @since 0.2.0 */
export * as TraceFormat from "./lab/explorer/Format.js"
/** @since 0.2.0 */
export * as TraceHtml from "./lab/explorer/Html.js"
/** @since 0.2.0 */
export * as TraceItf from "./lab/explorer/Itf.js"
/** @since 0.2.0 */
export * as TraceMermaid from "./lab/explorer/Mermaid.js"
/** @since 0.2.0 */
export * as TraceOperations from "./lab/explorer/Operations.js"
/** @since 0.2.0 */
export * as TraceShiViz from "./lab/explorer/ShiViz.js"
/** @since 0.2.0 */
export * as SimulationTrace from "./lab/explorer/SimulationTrace.js"
/** @since 0.2.0 */
export * as SystemTrace from "./lab/explorer/SystemTrace.js"
/** @since 0.2.0 */
export * as TraceText from "./lab/explorer/Text.js"
/** @since 0.2.0 */
export * as Trace from "./lab/explorer/Trace.js"
/** @since 0.2.0 */
export * as TraceValue from "./lab/explorer/Value.js"
/** @since 0.2.0 */
export * as ActionModel from "./lab/model/ActionModel.js"
/** @since 0.2.0 */
export * as Adversary from "./lab/model/Adversary.js"
/** @since 0.2.0 */
export * as ClientHistory from "./lab/model/ClientHistory.js"
/** @since 0.2.0 */
export * as ModelEntry from "./lab/model/Entry.js"
/** @since 0.2.0 */
export * as SystemEvent from "./lab/model/Event.js"
/** @since 0.2.0 */
export * as Fairness from "./lab/model/Fairness.js"
/** @since 0.2.0 */
export * as Formula from "./lab/model/Formula.js"
/** @since 0.2.0 */
export * as NetworkModel from "./lab/model/NetworkModel.js"
/** @since 0.2.0 */
export * as Partition from "./lab/model/Partition.js"
/** @since 0.2.0 */
export * as Property from "./lab/model/Property.js"
/** @since 0.2.0 */
export * as Refinement from "./lab/model/Refinement.js"
/** @since 0.2.0 */
export * as Symmetry from "./lab/model/Symmetry.js"
/** @since 0.2.0 */
export * as SystemModel from "./lab/model/SystemModel.js"
/** @since 0.2.0 */
export * as TimeModel from "./lab/model/TimeModel.js"
/** @since 0.2.0 */
export * as Transitions from "./lab/model/Transitions.js"
/** @since 0.2.0 */
export * as Workload from "./lab/workloads/Workload.js"
/** @since 0.2.0 */
export * as Byzantine from "./lab/simulation/Byzantine.js"
/** @since 0.2.0 */
export * as Faults from "./lab/simulation/Faults.js"
/** @since 0.2.0 */
export * as ModelScenario from "./lab/simulation/ModelScenario.js"
/** @since 0.2.0 */
export * as Recording from "./lab/simulation/Recording.js"
/** @since 0.2.0 */
export * as Scenario from "./lab/simulation/Scenario.js"
/** @since 0.2.0 */
export * as Shrink from "./lab/simulation/Shrink.js"
/** @since 0.2.0 */
export * as Simulation from "./lab/simulation/Simulation.js"
/** @since 0.2.0 */
export * as Watcher from "./lab/simulation/Watcher.js"
/** @since 0.6.0 */
export * as Deterministic from "./lab/testing/Deterministic.js"
