/**
 * All scenarios by name, for tapes and the command line. Add new scenarios here.
 *
 * @since 0.1.0
 */
import type { Vocabulary } from "../../../core/Protocol.js"
import type { SystemModel } from "../../model/SystemModel.js"
import type { Parameters, Scenario } from "../../simulation/Scenario.js"
import { bugs as searchBugs } from "../checked/BreadthFirstSearchBugs.js"
import * as DetectorBugs from "../checked/DetectorBugs.js"
import * as Exclusion from "../checked/ExclusionBugs.js"
import * as MultiPaxosBugs from "../checked/MultiPaxosBugs.js"
import * as PaxosCommitBugs from "../checked/PaxosCommitBugs.js"
import * as PbftBugs from "../checked/PbftBugs.js"
import * as RaftBugs from "../checked/RaftBugs.js"
import { membershipBugs } from "../checked/RaftMembershipBugs.js"
import * as SharedLogBugs from "../checked/SharedLog.js"
import * as SortBugs from "../checked/SortBugs.js"
import { bugs as commitBugs } from "../checked/TwoPhaseCommitBugs.js"
import * as ConsistentBroadcast from "./ConsistentBroadcast.js"
import * as FailureDetector from "./FailureDetector.js"
import * as GraphJobs from "./GraphJobs.js"
import * as Lock from "./Lock.js"
import * as MultiPaxosKeyValue from "./MultiPaxosKeyValue.js"
import * as MutualExclusion from "./MutualExclusion.js"
import * as PaxosCommit from "./PaxosCommit.js"
import * as PbftKeyValue from "./PbftKeyValue.js"
import * as RaftKeyValue from "./RaftKeyValue.js"
import * as SharedLogKeyValue from "./SharedLogKeyValue.js"
import * as Sort from "./Sort.js"
import * as TwoPhaseCommit from "./TwoPhaseCommit.js"

/**
 * A scenario with any protocol. Pass a function that works for all of them.
 *
 * @since 0.1.0
 * @category models
 */
export interface Opened {
  readonly name: string
  /** The maximum number of Byzantine nodes. 0 if the protocol only tolerates crashes. */
  readonly liars: number
  /** Names of claims that the simulator cannot judge. */
  readonly unjudged?: ReadonlyArray<string>
  /** Names of the claims without which a simulation does not pass. */
  readonly required?: ReadonlyArray<string>
  /**
   * The model, if it is a ready workload.
   *
   * @internal
   */
  readonly workload?: SystemModel<Vocabulary, unknown> | undefined
  readonly use: <A>(run: <P extends Vocabulary>(scenario: Scenario<P>) => A) => A
}

/**
 * An entry of the catalog.
 *
 * @since 0.1.0
 * @category models
 */
export interface Entry {
  readonly summary: string
  /** The default number of nodes. */
  readonly nodes: number
  /** The valid values of the parameter `bug`. */
  readonly bugs: ReadonlyArray<string>
  readonly open: (parameters: Parameters) => Opened | string
}

const opened = <P extends Vocabulary>(scenario: Scenario<P> | string): Opened | string =>
  typeof scenario === "string"
    ? `parameters: ${scenario}`
    : { name: scenario.name, liars: scenario.liars?.most ?? 0, use: (run) => run(scenario) }

const entry = <P extends Vocabulary>(
  summary: string,
  fromParameters: (parameters: Parameters) => Scenario<P> | string,
  { bugs = [], nodes = 3 }: { readonly bugs?: ReadonlyArray<string>; readonly nodes?: number } = {}
): Entry => ({ summary, nodes, bugs, open: (parameters) => opened(fromParameters(parameters)) })

const exclusion = (name: Exclusion.Name): Entry => ({
  summary: "mutual exclusion on reliable links and a disk, with a client at each node",
  nodes: 3,
  bugs: Exclusion.use(name, ({ bugs }) => Object.keys(bugs)),
  open: (parameters) => MutualExclusion.fromParameters(name, parameters, opened)
})

/**
 * The scenarios by name.
 *
 * @since 0.1.0
 * @category constants
 */
export const entries: { readonly [name: string]: Entry } = {
  raft: entry(
    "a key-value store on Raft; checks the invariants of Raft, and linearizability",
    RaftKeyValue.fromParameters,
    { bugs: RaftBugs.bugs.map(({ name }) => name) }
  ),
  "raft-members": entry(
    "a key-value store on Raft, during changes of the members and transfers of the leadership",
    (parameters) => RaftKeyValue.fromParameters({ joiners: 2, operators: 2, ...parameters }),
    { bugs: [...RaftBugs.bugs, ...membershipBugs].map(({ name }) => name) }
  ),
  pbft: entry(
    "a key-value store on PBFT; checks the invariants of PBFT, and linearizability; with --faults byzantine, f nodes lie",
    PbftKeyValue.fromParameters,
    { nodes: 4, bugs: PbftBugs.bugs.map(({ name }) => name) }
  ),
  "multi-paxos": entry(
    "a key-value store on Multi-Paxos; checks the invariants of Multi-Paxos, and linearizability",
    MultiPaxosKeyValue.fromParameters,
    { bugs: MultiPaxosBugs.bugs.map(({ name }) => name) }
  ),
  "multi-paxos-members": entry(
    "a key-value store on Multi-Paxos, during changes of the members and transfers of the leadership",
    (parameters) => MultiPaxosKeyValue.fromParameters({ joiners: 2, operators: 2, ...parameters }),
    { bugs: MultiPaxosBugs.bugs.map(({ name }) => name) }
  ),
  "shared-log": entry(
    "a key-value store on a shared log; checks that all nodes have equal states, and linearizability",
    SharedLogKeyValue.fromParameters,
    { bugs: Object.keys(SharedLogBugs.bugs) }
  ),
  "consistent-broadcast": entry(
    "a broadcast of one value, for --faults byzantine; with 3 nodes, one Byzantine node violates agreement",
    ConsistentBroadcast.fromParameters,
    { nodes: 4 }
  ),
  lock: entry(
    "the lock service on Raft: users acquire locks repeatedly and several at once, give up and crash",
    Lock.fromParameters,
    { bugs: Lock.bugs }
  ),
  "two-phase-commit": entry(
    "a bank with accounts at several nodes; checks atomic commit, and the sum of money at the end",
    TwoPhaseCommit.fromParameters,
    { bugs: commitBugs.map(({ name }) => name) }
  ),
  "paxos-commit": entry(
    "transactions over several nodes that no single crash blocks; checks atomic commit",
    PaxosCommit.fromParameters,
    { bugs: Object.keys({ ...PaxosCommitBugs.mutants, ...PaxosCommitBugs.rare }) }
  ),
  sort: entry(
    "distributed sorting for several clients; checks the output",
    Sort.fromParameters,
    { bugs: Object.keys(SortBugs.mutants) }
  ),
  "failure-detector": entry(
    "a failure detector with heartbeats; checks that all nodes finally suspect exactly the stopped ones",
    FailureDetector.fromParameters,
    { bugs: Object.keys(DetectorBugs.bugs) }
  ),
  graph: entry(
    "breadth-first search and other algorithms on a partitioned graph; checks that the results are those of a single machine",
    GraphJobs.fromParameters,
    { bugs: Object.keys(searchBugs) }
  ),
  swim: entry(
    "the failure detector SWIM, which sends probes instead of heartbeats; makes the same checks",
    FailureDetector.swimFromParameters
  ),
  ...Object.fromEntries(MutualExclusion.names.map((name) => [name, exclusion(name)]))
}

/**
 * The names of all scenarios.
 *
 * @since 0.1.0
 * @category constants
 */
export const names: ReadonlyArray<string> = Object.keys(entries)

/**
 * Returns the scenario with this name and these parameters, which can come from anyone. Returns a line that names the
 * invalid parameter if there is one.
 *
 * @since 0.1.0
 * @category constructors
 */
export const open = (name: string, parameters: Parameters): Opened | string =>
  Object.hasOwn(entries, name)
    ? entries[name]!.open(parameters)
    : `scenario: unknown name ${JSON.stringify(name)}`
