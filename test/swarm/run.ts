/** One run of the swarm: draws a configuration from the seed, runs it under faults, heals it, and judges it. */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import type * as Scope from "effect/Scope"
import * as Choice from "../../src/core/Choice.js"
import * as Deterministic from "../../src/lab/testing/Deterministic.js"
import * as Globals from "../../src/lab/testing/internal/Globals.js"
import { defaultStrategy } from "../../src/lab/testing/internal/Order.js"
import type { Simulator } from "../../src/lab/testing/internal/Simulator.js"
import * as Nodes from "../../src/lab/testing/Nodes.js"
import * as OnNode from "./clusterNode.js"
import { drawHardware, drawOptions, drawShape, withRoomFor } from "./configuration.js"
import { equality, healthOfAll, leadership } from "./convergence.js"
import { Deployment } from "./Deployment.js"
import { Draws } from "./Draws.js"
import { type Choice as DurableChoice, durable } from "./durable/profile.js"
import { maxDrift } from "./foundations/algorithms.js"
import { leaks } from "./leaks.js"
import * as NodeChecks from "./nodeChecks.js"
import { Observations, type Violation } from "./Observations.js"
import { Operator, rareEvents as ofOperator } from "./operator/Operator.js"
import { retire } from "./operator/TaskContext.js"
import * as Parts from "./parts.js"
import { rareEvents as ofWatchdog, Watchdog } from "./Watchdog.js"
import type { Configuration, Foundation, Plan, Run, Workload } from "./Workload.js"
import { backups } from "./workloads/backups/backups.js"
import { newMachine } from "./workloads/newMachine.js"

/** The result of one seed, as plain data. */
export interface Outcome {
  readonly seed: number
  /** The number of turns of fibers and timers. */
  readonly events: number
  readonly virtualMillis: number
  readonly traceHash: string
  /** The foundation, the state, the workloads, and the features and faults that took effect. */
  readonly features: ReadonlyArray<string>
  readonly rareEvents: ReadonlyArray<readonly [event: string, count: number]>
  /** The cells of the table of laws that it has reached. */
  readonly cells: ReadonlyArray<string>
  readonly violations: ReadonlyArray<Violation>
  /** Empty without the option `trace`. */
  readonly story: ReadonlyArray<string>
}

/** Only the durable profile has scenarios and a table of features. */
export interface Options extends DurableChoice {
  /** Whether to keep the story of the run. It does not change the run. */
  readonly trace?: boolean
  /** Maximum number of turns of a run. */
  readonly maxTurns?: number
  /** With this option, no run is on `ClusterNode.layer`, which has algorithms of its own. */
  readonly foundations?: ReadonlyArray<Foundation>
  readonly workloads?: ReadonlyArray<Workload>
  /** Features and faults that are off in every run. */
  readonly without?: ReadonlyArray<string>
  /** How events are ordered and faults are timed. Defaults to `mixed`. */
  readonly strategy?: "mixed" | "random" | undefined
  /** Defaults to `system`. */
  readonly profile?: ProfileName
}

export type ProfileName = "system" | "durable"

export interface Cell {
  readonly feature: string
  readonly disturbance: string
  readonly law: string
}

/** What the seeds of a command draw from. */
interface Profile {
  /** Returns the events that it counts. The report also lists those that never happened. */
  readonly rareEvents: () => ReadonlyArray<string>
  /** Returns the features that stand for the faults of its nemesis. */
  readonly faults: () => ReadonlyArray<string>
  /** Its table of features against disturbances. */
  readonly cells?: ReadonlyArray<Cell>
  readonly perform: (
    draws: Draws,
    observations: Observations,
    options: Options
  ) => Effect.Effect<void, never, Scope.Scope>
}

export const profiles: Readonly<Record<ProfileName, Profile>> = {
  system: {
    rareEvents: () => [
      ...ofOperator,
      ...ofWatchdog,
      ...[...Parts.foundations, ...Parts.workloads, ...Parts.groups, newMachine, backups].flatMap(({ rareEvents }) =>
        rareEvents
      )
    ],
    faults: () => faults.map(([feature]) => feature),
    perform: (...given) => perform(...given)
  },
  durable
}

/** Ends a run that makes no progress. A host that is cut from its store for half a day retries for 2 million turns. */
const maxTurns = 10_000_000

export const runRange = (
  { from, to }: { readonly from: number; readonly to: number },
  options: Options = {}
): Effect.Effect<ReadonlyArray<Outcome>> =>
  Effect.forEach(Array.from({ length: to - from + 1 }), (_, i) => runSeed(from + i, options))

/** Whether a seed draws all these foundations, workloads, states and features, and none after "no ". It runs nothing. */
export const isDrawnBy = (seed: number, names: ReadonlyArray<string>): boolean => {
  const draws = drawsOf(seed)
  const observations = new Observations(draws.fork("features"), () => 0, false)
  draw(draws.fork("configuration"), observations, {})
  const parts = new Set(
    [...Parts.foundations, ...Parts.workloads, ...Parts.groups, newMachine, backups].map(({ name }) => name)
  )
  parts.add(OnNode.feature)
  const has = (name: string) =>
    parts.has(name) || name.startsWith("state: ") ? observations.features.has(name) : observations.allows(name)
  return names.every((name) => name.startsWith("no ") ? !has(name.slice(3)) : has(name))
}

export const drawsOf = (seed: number): Draws => new Draws(Choice.random(seed).fork("swarm"))

const runSeed = (seed: number, options: Options = {}): Effect.Effect<Outcome> =>
  Effect.suspend(() => {
    const draws = drawsOf(seed)
    let now = () => 0
    const observations = new Observations(draws.fork("features"), () => now(), options.trace === true)
    observations.exclude(options.without ?? [])
    const program = Effect.suspend(() => {
      // the Clock would give the code of a node the time of that node
      const { timers } = Globals.current() as Simulator<void, never> // the program runs in a simulation
      now = () => timers.now
      return profiles[options.profile ?? "system"].perform(draws, observations, options)
    })
    const schedule = {
      seed,
      strategy: options.strategy ?? defaultStrategy,
      maxTurns: options.maxTurns ?? maxTurns,
      preemption: observations.allows("preemption") ? 1 : 0,
      // each cluster judges the defects of its nodes
      allowsDefect: (_: unknown, node: string | undefined) => node === undefined
    }
    const simulation = Deterministic.run(program, schedule)
    return Effect.map(
      options.trace === true ? simulation : withoutStacks(simulation),
      ({ exit, hash, millis, turns }) => {
        const { counts, features, story, violation, violations } = observations
        if (Exit.isFailure(exit)) violation("the run ends", Cause.pretty(exit.cause))
        const rareEvents = [...counts]
        return {
          seed,
          events: turns,
          virtualMillis: millis,
          traceHash: hash,
          features: [...features],
          rareEvents,
          cells: [...observations.cells],
          violations,
          story
        }
      }
    )
  })

/** A run creates thousands of errors. The replay of a seed shows their stacks. */
const withoutStacks = <A>(effect: Effect.Effect<A>): Effect.Effect<A> =>
  Effect.acquireUseRelease(Effect.sync(dropStacks), () => effect, (restore) => Effect.sync(restore))

const dropStacks = Globals.shared(() => {
  const { stackTraceLimit } = Error
  Error.stackTraceLimit = 0
  return [() => void (Error.stackTraceLimit = stackTraceLimit)]
})

/** Draws one or two workloads that fit the configuration and each other. */
const drawWorkloads = (draws: Draws, all: ReadonlyArray<Workload>, shape: Configuration): ReadonlyArray<Workload> => {
  const fitting = all.filter((workload) => workload.fits(shape))
  if (fitting.length === 0) return []
  const [first, second] = [draws.pick(fitting), draws.pick(fitting)]
  return draws.chance(0.3) && !first.isAlone && !second.isAlone &&
      (first.service ?? first.name) !== (second.service ?? second.name)
    ? [first, second]
    : [first]
}

const draw = (draws: Draws, observations: Observations, options: Options) => {
  const foundation = draws.pick(options.foundations ?? Parts.foundations)
  const shape = drawShape(draws, foundation)
  const main = drawWorkloads(draws, options.workloads ?? Parts.workloads, shape)
  const group = options.workloads ? [] : Parts.drawGroup(draws.fork("group"), shape, main)
  const ofNode = draws.fork("use of ClusterNode")
  const isOnNode = options.foundations === undefined && options.without?.includes(OnNode.feature) !== true &&
    OnNode.drawsNode(ofNode, shape, main)
  const added = newMachine.fits({ ...shape, isOnNode }) && ofNode.chance(0.4) ? [newMachine] : []
  const variants = isOnNode ? Parts.drawVariants(ofNode, main) : main
  const hasBackups = options.workloads === undefined && group.length === 0 && draws.fork("whole backups").chance(0.1)
  const workloads = [...variants, ...hasBackups ? [backups] : group, ...added]
  if (isOnNode) {
    observations.used(OnNode.feature)
    observations.exclude(OnNode.excludes)
  }
  observations.exclude([foundation, ...workloads].flatMap(({ excludes = [] }) => excludes))
  if (!workloads.some(({ hasReleases }) => hasReleases)) observations.exclude(["upgrade"])
  if (!workloads.every(({ isPassive }) => isPassive)) observations.exclude(["foreign history"])
  const lastingBytes = workloads.reduce((sum, { quotaBytes = 0 }) => sum + quotaBytes, 0)
  const drawn = { ...shape, options: drawOptions(draws, shape, observations.allows) }
  const configuration = { ...shape, isOnNode, options: withRoomFor(lastingBytes, drawn) }
  const hardware = drawHardware(draws, configuration, observations.allows)
  for (const { name } of [foundation, ...workloads]) observations.used(name)
  observations.used(`state: ${shape.state}`)
  observations.tell(
    `${workloads.map(({ name }) => name).join(" and ")} on ${JSON.stringify({ ...configuration, hardware })}`
  )
  return { configuration, foundation, hardware, workloads }
}

const faults: ReadonlyArray<readonly [feature: string, fault: Nodes.Fault]> = [
  ["kill", "kill"],
  ["kill all", "kill-all"],
  ["stop", "stop"],
  ["pause", "pause"],
  ["partition", "partition"],
  ["slow links", "slow-link"],
  ["lossy links", "lossy-link"],
  ["clock skew", "skew"],
  ["slow disk", "slow-disk"],
  ["failing disk", "failing-disk"]
]

const perform = (draws: Draws, observations: Observations, options: Options): Effect.Effect<void, never, Scope.Scope> =>
  Effect.gen(function*() {
    const { configuration, foundation, hardware, workloads } = draw(draws.fork("configuration"), observations, options)
    const { allows, count, now, tell, used, violation } = observations
    const { nodes, tempo } = configuration
    const listeners: Array<(event: Nodes.Event) => void> = []
    const liveness = { boundMillis: 90_000 + 60 * tempo, pauseMillis: tempo / 2 }
    const mayHaveListings = workloads.some(({ service }) => service === "store") && tempo < 1_000
    let isHealed = false
    let deployment: Deployment | undefined = undefined
    const runOf = (part: string): Run => ({
      allows,
      configuration,
      count,
      now,
      tell,
      used,
      violation,
      draws: draws.fork(part),
      members: () => deployment?.members ?? nodes,
      isHealed: () => isHealed,
      restart: (node) => Effect.suspend(() => deployment!.restart(node)),
      strike: (node, fault, millis) => deployment?.listener?.strike(node, fault, millis),
      onEvent: (listener) => void listeners.push(listener),
      eventually: (property, obstacle) => observations.eventually(property, obstacle, liveness)
    })
    const run = runOf("frame")
    const { maxMessageBytes, ...machines } = hardware
    const cluster = yield* Nodes.make({
      ...machines,
      allowsDefect: () => true, // the workloads crash actors, and the watchdog judges each crash
      onEvent: (event) => listeners.forEach((listener) => listener(event))
    })
    const ground = yield* foundation.draw(runOf("foundation"))
    // each plan gets its own services from `at`
    const plans = yield* Effect.forEach(
      workloads,
      (one) => one.draw(runOf(one.name), (plan) => plan as unknown as Plan<never>)
    )
    const { at } = deployment = new Deployment(run, cluster, {
      ground,
      plans,
      maxMessageBytes
    })
    const addsMachine = workloads.includes(newMachine)
    const operator = new Operator(runOf("operator"), deployment, ground, plans, addsMachine)
    const watchdog = new Watchdog(runOf("watchdog"), deployment)
    yield* operator.begin
    const ends = (property: string, fiber: Fiber.Fiber<unknown>, obstacle: () => string) =>
      run.eventually(
        property,
        Effect.suspend(() => {
          const exit = fiber.pollUnsafe()
          return exit === undefined ? Effect.sync(obstacle) : Effect.as(exit, undefined)
        })
      )

    yield* Effect.scoped(Effect.gen(function*() {
      yield* watchdog.start
      const clients = yield* Effect.forkScoped(
        Effect.forEach(plans, (plan) => plan.clients(at), { concurrency: "unbounded" })
      )
      const operating = yield* Effect.forkScoped(operator.work)
      yield* Effect.scoped(
        Effect.andThen(Effect.forkScoped(ground.faults ?? Effect.void), disturb(run, deployment, addsMachine))
      )
      isHealed = true
      yield* watchdog.heal
      tell("the faults have ended")
      yield* ends("the operator succeeds", operating, () => `${operator.context.obstacle}`)
      yield* ends("operations end", clients, () => "a client still waits")
      yield* run.eventually("members catch up", healthOfAll(deployment))
      yield* run.eventually("loops outlive their errors", Effect.sync(() => ground.obstacle?.()))
      if (observations.violations.length > 0) return
      const idle = yield* Effect.forkScoped(operator.workWhileIdle)
      yield* ends("the operator succeeds", idle, () => `${operator.context.obstacle}`)
      yield* run.eventually("members catch up", healthOfAll(deployment))
      for (const plan of plans) if (observations.violations.length === 0) yield* plan.settle(at)
      yield* run.eventually("a member leads", leadership(deployment))
      if (configuration.isOnNode) {
        yield* run.eventually("members are ready", NodeChecks.readiness(deployment))
        yield* run.eventually("nodes agree on the members", NodeChecks.agreement(deployment))
      }
      yield* irregularly(run, "replicas are equal", equality(deployment))
      for (const node of deployment.members) {
        yield* irregularly(run, "no leak", leaks(deployment, node, mayHaveListings))
      }
    }))
    const stopping = yield* Effect.forkScoped(
      Effect.forEach(deployment.hosts.values(), retire, { concurrency: "unbounded" })
    )
    yield* ends("nodes stop", stopping, () => "a node has not stopped")
    for (const plan of plans) plan.judge()
  })

/** Looks at irregular times, because a periodic call, such as the renewal of a lease, could be pending at each look. */
const irregularly = (
  { configuration: { tempo }, draws, eventually }: Run,
  property: string,
  obstacle: Effect.Effect<string | undefined>
) =>
  eventually(
    property,
    Effect.tap(obstacle, (found) => found === undefined ? Effect.void : Effect.sleep(draws.between(1, tempo)))
  )

/** Injects the faults that the seed has left on, and then ends them. */
const disturb = (
  { allows, configuration: { tempo }, draws, used }: Run,
  deployment: Deployment,
  addsMachine: boolean
): Effect.Effect<void> => {
  // the deploy of a machine takes about as long as the other faults last
  const duration = tempo * draws.between(15, 30) * (addsMachine ? 2 : 1)
  if (!faults.some(([feature]) => allows(feature))) return Effect.sleep(duration)
  return Effect.map(
    deployment.cluster.nemesis({
      duration,
      interval: tempo * draws.size(1, 5),
      nodes: () => deployment.active.flatMap(({ node }) => node ?? []),
      faults: faults.filter(([feature]) => allows(feature)).map(([, fault]) => fault),
      maxDrift
    }),
    (drawn) => faults.forEach(([feature, fault]) => drawn.includes(fault) && used(feature))
  )
}
