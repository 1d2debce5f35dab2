/**
 * The services that run on one node. Each service attaches itself while it runs, and the operator's side (health,
 * metrics, members, the overview and backups) reads only this table.
 */
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import type { NodeId } from "../../core/NodeId.js"
import { CurrentProblems, ProblemTable } from "../../node/internal/Problems.js"
import type { Timeline } from "../../postgres/timeline.js"
import { announcingStop } from "../../services/consensus/internal/replica/status/stopNotice.js"
import type { Status } from "../../services/consensus/ReplicatedStateMachine.js"
import type { BackupRegistry } from "../../services/internal/backup.js"
import type { Health, Needs } from "../../services/internal/types.js"
import type { ServiceReport } from "../contract/actors/data.js"
import type { Family, Histogram } from "../http/prometheus.js"
import type { Handlers } from "./admin/app.js"
import type { ActorSource } from "./backup/moment.js"
import type { Replicas } from "./members.js"
import { including } from "./replicaHealth.js"

/** What is known of a service before it has started. */
export interface Declaration {
  readonly name: string
  /** Where its data are. */
  readonly data: ServiceReport["data"]
  /** The name of its machine, if it is replicated. */
  readonly machine?: string | undefined
  /** Set if it has read the list of members at its start. */
  readonly members?: { readonly kind: Needs["members"]; readonly list: ReadonlyArray<NodeId> } | undefined
}

/** What a running service reports. */
export interface Reporting {
  readonly health: () => Health
  /** The status of its replica, if it is a replicated state machine. */
  readonly status?: Effect.Effect<Status> | undefined
  /** Set by a service that administers the members of all machines itself. */
  readonly replicas?: Replicas | undefined
  readonly backupNote?: BackupNote | undefined
  readonly backUpActors?: ActorSource | undefined
  /** Its share of the API for operators. The server builds it once, and only if the node serves HTTP. */
  readonly admin?: Effect.Effect<Admin, never, Scope.Scope> | undefined
}

/** A place for the time of the last complete backup, in milliseconds since 1970. */
export interface BackupNote {
  /** 0 before the first backup. */
  readonly read: Effect.Effect<number, unknown>
  readonly write: (time: number) => Effect.Effect<void, { readonly message: string }>
}

export interface Admin {
  readonly handlers: Partial<Handlers>
  readonly metrics: Effect.Effect<ReadonlyArray<Family | Histogram>>
}

export interface Service extends Declaration, Reporting {}

/** What the table must know of the other members and of the folder. `takeInventory` finds it out. */
export interface Findings {
  /** Whether another member has data of a machine. */
  readonly isKnownElsewhere: (machine: string) => boolean
  /** Whether a machine has had data in this cluster. All its copies may be lost since. */
  readonly hadData: (machine: string) => boolean
  /** Whether some member is connected, and runs a release without this service. */
  readonly isMissingElsewhere: (service: Declaration) => boolean
  /** Why the node must not become ready yet. It is no longer asked once the node has been ready. */
  readonly delay: () => string | undefined
  /** The problems of the node that belong to no running service. */
  readonly problems: () => ReadonlyArray<string>
}

const noFindings: Findings = {
  isKnownElsewhere: () => false,
  hadData: () => false,
  isMissingElsewhere: () => false,
  delay: () => undefined,
  problems: () => []
}

/** The parts of a node that the table consults. */
export interface Sources {
  /** Absent if the node takes no inventory, as on PostgreSQL. */
  readonly findings: Findings | undefined
  /** Whether the node runs plain actors, which attach to no table. */
  readonly hasActors: () => boolean
}

const starting: Health = { isReady: false, isLive: true, problems: ["it is starting"] }

/**
 * A node cannot know which services its application will still start. So it is not ready until none has started for
 * this long, which bridges the gaps between the layers of an application.
 */
const settleMillis = 250

/**
 * A service that starts after this time is no part of the node's start. It may be the machine of a new tenant, and must
 * not take the node out of service while it elects its first leader.
 */
const startMillis = 60_000

const ofNewMachine =
  "This service is new. It begins when every voting member runs it, and has all of them in SYNOD_PEERS. " +
  "Remove a member that is gone for good"

const ofReturningMachine = "Some members run a release without this service. It serves when enough of them have it"

const ofLostMachine = "The other services of this node do not wait for it"

interface Entry {
  service: Service
  /** When its start ended. */
  startedAt: number | undefined
  /** Whether the node is ready only if this service is. */
  isNeeded: boolean
}

/**
 * A learner can serve calls, but does not count for the majority. If it were ready, a rollout that replaces disks would
 * go on to the next member, and could leave too few voters.
 */
const whileVoting = (service: Service): Health => {
  const health = service.health()
  if (!health.isReady || service.status === undefined) return health
  const { members, node } = Effect.runSync(service.status)
  return members.some((member) => member.node === node && member.role === "learner")
    ? { ...health, isReady: false, problems: [...health.problems, "this node does not vote until it has caught up"] }
    : health
}

/** Whether the replica of a service has stopped or diverged, so that no election and no deploy will make it ready. */
const needsOperator = ({ status }: Service): boolean => {
  const found = status && Effect.runSync(status)
  return found?.role === "stopped" || found?.divergence !== undefined
}

export class Services {
  private readonly entries = new Set<Entry>()
  private readonly createdAt: number
  private isSettled = false
  private wasReady = false
  private sources: Sources = { findings: undefined, hasActors: () => false }
  /** The lasting conditions that belong to no service. */
  readonly problems = new ProblemTable()
  /** Why no replicated service serves, if a peer has other data. `guardAgainstRivals` sets it. */
  rivalry: () => string | undefined = () => undefined
  /** Why some peers cannot connect, such as another version of Synod. It explains the problems of the services. */
  networkProblem: () => string | undefined = () => undefined
  /** Why the state machines refuse a server of PostgreSQL. Durable actors then refuse it too. */
  serverProblem: ((server: Timeline) => string | undefined) | undefined = undefined

  /** Updates the metrics of the actors in memory. Only a `ClusterNode` sets it. */
  reportActors: Effect.Effect<void> | undefined = undefined
  /** Backs up all services. Only a `ClusterNode` sets it. */
  backUp: BackupRegistry["stream"] | undefined = undefined
  /** Has the time of the last backup if the node runs no durable actors. Only a `ClusterNode` sets it. */
  backupNote: BackupNote | undefined = undefined
  /** See `ClusterNodeService.copiedAt`. */
  copiedAt = 0

  /** `patienceMillis` is more than the start of a replicated service takes in a cluster where all members run it. */
  constructor(
    private readonly now: () => number,
    private readonly patienceMillis = Infinity,
    private readonly explain: (service: string) => <E>(error: E) => E = () => (error) => error
  ) {
    this.createdAt = now()
  }

  /** The sources read this table themselves, so they exist only after it. The node calls this once, when it has them. */
  consult(sources: Sources): void {
    this.sources = sources
  }

  get findings(): Findings {
    return this.sources.findings ?? noFindings
  }

  /** Lets the table notice that the node has become ready, also if no probe asks. */
  watchReadiness(): void {
    if (!this.wasReady) this.health()
  }

  /** The services, sorted by name. */
  get all(): ReadonlyArray<Service> {
    return [...this.entries].map(({ service }) => service).sort((a, b) => a.name < b.name ? -1 : 1)
  }

  /** Lists a service from the beginning of `start` until the Scope closes, or until `start` fails. */
  attach<A, E, R, R2>(
    declaration: Declaration,
    start: Effect.Effect<A, E, R>,
    reportingOf: (started: A) => Effect.Effect<Reporting, never, R2>
  ): Effect.Effect<A, E, R | R2 | Scope.Scope> {
    return Effect.gen({ self: this }, function*() {
      const problems = new ProblemTable()
      const entry: Entry = {
        service: { ...declaration, health: () => including(starting, problems.all) },
        startedAt: undefined,
        isNeeded: this.now() - this.createdAt < startMillis || !this.hasOldReplica
      }
      const detach = Effect.sync(() => void this.entries.delete(entry))
      yield* Effect.acquireRelease(Effect.sync(() => this.entries.add(entry)), () => detach)
      const started = yield* Effect.onError(
        announcingStop(
          Effect.provideService(Effect.mapError(start, this.explain(declaration.name)), CurrentProblems, problems)
        ),
        () => detach
      )
      const reporting = yield* reportingOf(started)
      entry.service = { ...declaration, ...reporting, health: () => including(reporting.health(), problems.all) }
      entry.startedAt = this.now()
      return started
    })
  }

  /** Tells the table that the node has no further service to start. */
  settle(): void {
    this.isSettled = true
  }

  /** The node is ready if all its services are, and live unless one of them needs a restart. */
  health(): Health {
    const entries = [...this.entries]
    const times = [this.createdAt, ...entries.map(({ startedAt = Infinity }) => startedAt)]
    const hasWork = entries.length > 0 || this.sources.hasActors()
    this.isSettled ||= hasWork && times.every((time) => this.now() - time >= settleMillis)
    const all = entries.map((entry) => this.shareOf(entry))
    const delay = this.wasReady ? undefined : this.findings.delay()
    const rivalry = this.rivalry()
    // each replicated service reports a rival, and the node names it once
    const ofServices = all.flatMap(({ problems }, i) =>
      problems.filter((text) => text !== rivalry).map((text) =>
        all.length === 1 ? text : `${entries[i]!.service.name}: ${text}`
      )
    )
    const problems = [
      this.networkProblem(),
      ...ofServices,
      rivalry,
      ...this.findings.problems(),
      ...this.problems.all,
      delay
    ]
      .filter((problem) => problem !== undefined)
    const isReady = this.isSettled && rivalry === undefined && delay === undefined &&
      all.every(({ isReady }) => isReady)
    this.wasReady ||= isReady
    return {
      isReady,
      isLive: all.every(({ isLive }) => isLive),
      problems: this.isSettled || problems.length > 0
        ? problems
        : [hasWork ? "the node is starting" : "the node runs no service and no actor yet"]
    }
  }

  /** What the health of one service means for that of the node. */
  private shareOf(entry: Entry): Health {
    const health = whileVoting(entry.service)
    entry.isNeeded ||= health.isReady
    if (health.isReady || !health.isLive || needsOperator(entry.service)) return health
    const excuse = this.awaitedDeploy(entry)
    return excuse === undefined
      ? { ...health, isReady: !entry.isNeeded }
      : { ...health, isReady: true, problems: [...health.problems, excuse] }
  }

  /**
   * A release that adds a replicated service reaches the members one by one, and the service begins only when all have
   * it. If the first of them did not become ready, a rolling deploy would never go on to the next. Returns a sentence
   * for the operator if the service waits for such a deploy.
   */
  private awaitedDeploy({ service, startedAt = Infinity }: Entry): string | undefined {
    const { machine, status } = service
    if (status === undefined || machine === undefined || this.now() - startedAt <= this.patienceMillis) return undefined
    const { applied, role, term } = Effect.runSync(status)
    if (role === "restarting") return undefined
    // a service that has data somewhere returns after a rollback, or has lost its majority
    const hasData = applied > 0 || this.findings.isKnownElsewhere(machine)
    const hadData = hasData || this.findings.hadData(machine)
    if (this.findings.isMissingElsewhere(service)) return hadData ? ofReturningMachine : ofNewMachine
    const hasSibling = this.all.some((other) => other.status && Effect.runSync(other.status).term > 0)
    if (hasData || term > 0 || !hasSibling) return undefined
    return hadData ? ofLostMachine : ofNewMachine
  }

  /** True if a replicated service has run for a while, so that the node's readiness already depends on its cluster. */
  private get hasOldReplica(): boolean {
    return [...this.entries].some(({ service, startedAt = Infinity }) =>
      service.status !== undefined && this.now() - startedAt >= settleMillis
    )
  }

  /** Whether the application may be about to start a further service. */
  get isStarting(): boolean {
    return [...this.entries].some(({ startedAt = Infinity }) => this.now() - startedAt < settleMillis)
  }

  /** The names of the services that have data, apart from the durable actors. */
  get withOtherData(): ReadonlyArray<string> {
    return this.all.flatMap(({ data, name }) => data === "none" || data === "actor store" ? [] : [name])
  }

  /** The running services that can work only with the members that they have started with. */
  get fixed(): ReadonlyArray<Service> {
    return this.all.filter(({ members }) => members?.kind === "fixed")
  }

  /** Returns why the members of the cluster must not change now. */
  readonly obstacle = (): string | undefined => {
    const names = this.fixed.map(({ name }) => name)
    return names.length === 0 ? undefined : `the members of ${names.join(" and ")} can never change. Deploy the ` +
      "application without that service first"
  }
}
