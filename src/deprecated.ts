/**
 * The names that `synod` also exports from "synod/lab" and "synod/catalogue". Import them from there.
 *
 * @since 0.2.0
 */

/**
 * @deprecated Import it from "synod/lab".
 * @since 0.1.0
 */
export * as Checker from "./lab/checker/Checker.js"
/**
 * @deprecated Import it from "synod/lab".
 * @since 0.1.0
 */
export * as Verifier from "./lab/checker/Verifier.js"
/**
 * @deprecated Import it from "synod/lab".
 * @since 0.1.0
 */
export * as Walks from "./lab/checker/Walks.js"
/**
 * @deprecated Import it from "synod/lab".
 * @since 0.1.0
 */
export * as CheckWorkers from "./lab/checker/Workers.js"
/**
 * @deprecated Import it from "synod/lab".
 * @since 0.1.0
 */
export * as Causal from "./lab/consistency/Causal.js"
/**
 * @deprecated Import it from "synod/lab".
 * @since 0.1.0
 */
export * as CheckFile from "./lab/consistency/CheckFile.js"
/**
 * @deprecated Import it from "synod/lab".
 * @since 0.1.0
 */
export * as Collections from "./lab/consistency/Collections.js"
/**
 * @deprecated Import it from "synod/lab".
 * @since 0.1.0
 */
export * as Consistency from "./lab/consistency/Consistency.js"
/**
 * @deprecated Import it from "synod/lab".
 * @since 0.1.0
 */
export * as Eventual from "./lab/consistency/Eventual.js"
/**
 * @deprecated Import it from "synod/lab".
 * @since 0.1.0
 */
export * as History from "./lab/consistency/History.js"
/**
 * @deprecated Import it from "synod/lab".
 * @since 0.1.0
 */
export * as Linearizability from "./lab/consistency/Linearizability.js"
/**
 * @deprecated Import it from "synod/lab".
 * @since 0.1.0
 */
export * as ListAppend from "./lab/consistency/ListAppend.js"
/**
 * @deprecated Import it from "synod/lab".
 * @since 0.1.0
 */
export * as Locks from "./lab/consistency/Locks.js"
/**
 * @deprecated Import it from "synod/lab".
 * @since 0.1.0
 */
export * as Sequential from "./lab/consistency/Sequential.js"
/**
 * @deprecated Import it from "synod/lab".
 * @since 0.1.0
 */
export * as SessionGuarantees from "./lab/consistency/SessionGuarantees.js"
/**
 * @deprecated Import it from "synod/lab".
 * @since 0.1.0
 */
export * as Specification from "./lab/consistency/Specification.js"
/**
 * @deprecated Import it from "synod/lab".
 * @since 0.1.0
 */
export * as Transactions from "./lab/consistency/Transactions.js"
/**
 * @deprecated Import it from "synod/lab".
 * @since 0.1.0
 */
export * as Verdict from "./lab/consistency/Verdict.js"
/**
 * @deprecated Import it from "synod/lab".
 * @since 0.1.0
 */
export * as ActionTrace from "./lab/explorer/ActionTrace.js"
/**
 * @deprecated Import it from "synod/lab".
 * @since 0.1.0
 */
export * as TraceDifference from "./lab/explorer/Difference.js"
/**
 * @deprecated Import it from "synod/lab".
 * @since 0.1.0
 */
export * as Explorer from "./lab/explorer/Explorer.js"
/**
 * @deprecated Import it from "synod/lab".
 * @since 0.1.0
 */
export * as TraceFormat from "./lab/explorer/Format.js"
/**
 * @deprecated Import it from "synod/lab".
 * @since 0.1.0
 */
export * as TraceHtml from "./lab/explorer/Html.js"
/**
 * @deprecated Import it from "synod/lab".
 * @since 0.1.0
 */
export * as TraceItf from "./lab/explorer/Itf.js"
/**
 * @deprecated Import it from "synod/lab".
 * @since 0.1.0
 */
export * as TraceMermaid from "./lab/explorer/Mermaid.js"
/**
 * @deprecated Import it from "synod/lab".
 * @since 0.1.0
 */
export * as TraceOperations from "./lab/explorer/Operations.js"
/**
 * @deprecated Import it from "synod/lab".
 * @since 0.1.0
 */
export * as TraceShiViz from "./lab/explorer/ShiViz.js"
/**
 * @deprecated Import it from "synod/lab".
 * @since 0.1.0
 */
export * as SimulationTrace from "./lab/explorer/SimulationTrace.js"
/**
 * @deprecated Import it from "synod/lab".
 * @since 0.1.0
 */
export * as SystemTrace from "./lab/explorer/SystemTrace.js"
/**
 * @deprecated Import it from "synod/lab".
 * @since 0.1.0
 */
export * as TraceText from "./lab/explorer/Text.js"
/**
 * @deprecated Import it from "synod/lab".
 * @since 0.1.0
 */
export * as Trace from "./lab/explorer/Trace.js"
/**
 * @deprecated Import it from "synod/lab".
 * @since 0.1.0
 */
export * as TraceValue from "./lab/explorer/Value.js"
/**
 * @deprecated Import it from "synod/lab".
 * @since 0.1.0
 */
export * as ActionModel from "./lab/model/ActionModel.js"
/**
 * @deprecated Import it from "synod/lab".
 * @since 0.1.0
 */
export * as Adversary from "./lab/model/Adversary.js"
/**
 * @deprecated Import it from "synod/lab".
 * @since 0.1.0
 */
export * as ClientHistory from "./lab/model/ClientHistory.js"
/**
 * @deprecated Import it from "synod/lab".
 * @since 0.1.0
 */
export * as SystemEvent from "./lab/model/Event.js"
/**
 * @deprecated Import it from "synod/lab".
 * @since 0.1.0
 */
export * as Fairness from "./lab/model/Fairness.js"
/**
 * @deprecated Import it from "synod/lab".
 * @since 0.1.0
 */
export * as Formula from "./lab/model/Formula.js"
/**
 * @deprecated Import it from "synod/lab".
 * @since 0.1.0
 */
export * as NetworkModel from "./lab/model/NetworkModel.js"
/**
 * @deprecated Import it from "synod/lab".
 * @since 0.1.0
 */
export * as Partition from "./lab/model/Partition.js"
/**
 * @deprecated Import it from "synod/lab".
 * @since 0.1.0
 */
export * as Property from "./lab/model/Property.js"
/**
 * @deprecated Import it from "synod/lab".
 * @since 0.1.0
 */
export * as Symmetry from "./lab/model/Symmetry.js"
/**
 * @deprecated Import it from "synod/lab".
 * @since 0.1.0
 */
export * as SystemModel from "./lab/model/SystemModel.js"
/**
 * @deprecated Import it from "synod/lab".
 * @since 0.1.0
 */
export * as TimeModel from "./lab/model/TimeModel.js"
/**
 * @deprecated Import it from "synod/lab".
 * @since 0.1.0
 */
export * as Transitions from "./lab/model/Transitions.js"
/**
 * @deprecated Import it from "synod/lab".
 * @since 0.1.0
 */
export * as Workload from "./lab/model/Workload.js"
/**
 * @deprecated Import it from "synod/lab".
 * @since 0.1.0
 */
export * as Byzantine from "./lab/simulation/Byzantine.js"
/**
 * @deprecated Import it from "synod/lab".
 * @since 0.1.0
 */
export * as Faults from "./lab/simulation/Faults.js"
/**
 * @deprecated Import it from "synod/lab".
 * @since 0.1.0
 */
export * as Recording from "./lab/simulation/Recording.js"
/**
 * @deprecated Import it from "synod/lab".
 * @since 0.1.0
 */
export * as Scenario from "./lab/simulation/Scenario.js"
/**
 * @deprecated Import it from "synod/lab".
 * @since 0.1.0
 */
export * as Shrink from "./lab/simulation/Shrink.js"
/**
 * @deprecated Import it from "synod/lab".
 * @since 0.1.0
 */
export * as Simulation from "./lab/simulation/Simulation.js"
/**
 * @deprecated Import it from "synod/lab".
 * @since 0.1.0
 */
export * as Watcher from "./lab/simulation/Watcher.js"
/**
 * @deprecated Import it from "synod/catalogue".
 * @since 0.1.0
 */
export * as Catalog from "./catalogue/Catalog.js"
/**
 * @deprecated Import it from "synod/catalogue".
 * @since 0.1.0
 */
export * as Packs from "./catalogue/packs/index.js"
/**
 * @deprecated Import it from "synod/catalogue".
 * @since 0.1.0
 */
export * as Theory from "./catalogue/theory/index.js"
/**
 * @deprecated Import it from "synod/catalogue".
 * @since 0.1.0
 */
export * as TheoryWitness from "./catalogue/theory/Witness.js"
