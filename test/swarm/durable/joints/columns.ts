/**
 * The columns of the table of laws. Each disturbance says how a run brings it about, and how the committed steps show that
 * it has really hit an actor.
 */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Stream from "effect/Stream"
import * as ActorArchive from "../../../../src/durable/actors/ActorArchive.js"
import * as DurableActor from "../../../../src/durable/actors/DurableActor.js"
import * as DurableActors from "../../../../src/durable/actors/DurableActors.js"
import { together } from "../../workloads/callers.js"
import { download } from "../Backup.js"
import { type Failure, obstacleOf } from "../Operator.js"
import { retryDeadLetters } from "./deadLetters.js"
import type { Disturbance } from "./Disturbance.js"
import type { Run } from "./Feature.js"
import { noteRestoredEvents } from "./features/events.js"
import { outlastLocks } from "./features/locks.js"
import type { Episode, History } from "./History.js"
import { slowCommitMillis } from "./Lags.js"
import { describe, type Step, wait } from "./Plan.js"
import type { Gap } from "./Replay.js"
import { caller } from "./setting.js"
import { type Release, releaseWithMigration } from "./Specimen.js"
import type { Victim } from "./Victim.js"

interface Column {
  /** Runs one round of the load, and disturbs it. */
  readonly strike: (run: Run, load: Effect.Effect<void>, victim: Victim) => Effect.Effect<unknown>
  /** `episodes` are those that have met the gap. */
  readonly hasHit: (gap: Gap, episodes: ReadonlyArray<Episode>, history: History) => boolean
  /** Whether the run can have this disturbance now. */
  readonly isPossible?: (run: Run) => boolean
}

/** Waits for a step within the load, so that a disturbance meets steps that are not durable yet. */
const ambush = ({ history, stage: { draws, setting: { tempo } } }: Run): Effect.Effect<Step | undefined> =>
  Effect.gen(function*() {
    yield* Effect.sleep(draws.between(0, tempo))
    const next = Effect.callback<Step>((resume) => void (history.onStep = (step) => resume(Effect.succeed(step))))
    const step = Option.getOrUndefined(yield* Effect.timeoutOption(next, tempo))
    history.onStep = undefined
    yield* Effect.sleep(draws.pick([0, draws.size(1, 40)]))
    return step
  })

/** Gives an actor a step that waits, and some calls behind it. Returns that step once they are in the mailbox. */
const backlog = ({ clients, design: { actors, tempo }, history, script, stage: { draws } }: Run) => {
  const slow = script.plain(draws.pick(actors), "ask")
  slow.actions.push(wait(draws.between(tempo >> 1, tempo)))
  const others = [script.call(slow.actor), script.call(slow.actor)].map((plan) => Effect.delay(clients.call(plan), 20))
  const step = Effect.map(Effect.sleep(tempo >> 2), () => history.steps.findLast(({ plan }) => plan === slow))
  return { calls: [clients.call(slow), ...others], step }
}

/** Returns a `strike` that does its harm during the load, while a step runs, commits or is prepared. */
const beside = (harm: (run: Run, step: Step) => Effect.Effect<unknown>): Column["strike"] => (run, load, victim) => {
  const { calls, step } = run.stage.draws.chance(0.3)
    ? backlog(run)
    : { calls: [], step: victim.drawLock() ?? ambush(run) }
  const strike = Effect.flatMap(step, (found = run.history.steps.at(-1)) => found ? harm(run, found) : Effect.void)
  return together([load, ...calls, strike])
}

const crash = ({ fleet, history, stage: { draws, setting: { tempo } } }: Run, { process }: Step) =>
  Effect.gen(function*() {
    const machine = fleet.cluster.machine(process.name)
    if (fleet.hosts.length === 1 || machine.process !== process || draws.chance(0.8)) {
      const millis = draws.size(1, 6 * tempo)
      fleet.kill(process, millis)
      return yield* Effect.sleep(millis + 1)
    }
    // to the others, a frozen process has crashed. It then continues as a former owner
    const end = history.open("crash", { process })
    machine.pause()
    yield* Effect.sleep(draws.between(5 * tempo, 8 * tempo))
    machine.resume()
    end()
  })

export const handOver = ({ fleet, history, stage: { draws, setting: { tempo } } }: Run, { process }: Step) =>
  Effect.suspend(() => {
    const end = history.open("handover")
    return Effect.map(fleet.restart(process.name, draws.size(1, tempo)), end)
  })

/**
 * Moves the victim to another host, back, and to that host again, which may still have what it had cached the first time. Its
 * first host stops in order or is killed. The load runs during one of the three stays.
 */
const moveBackAndForth = (kind: "crash" | "handover"): Column["strike"] => (run, load, victim) =>
  Effect.gen(function*() {
    const { fleet, history, stage: { count, draws, setting: { tempo } } } = run
    yield* victim.visit
    const machine = fleet.cluster.machine(victim.lastStep!.process.name) // it has just answered
    const [{ name }, end, loaded] = [victim.lastStep!.process, history.open("handover"), draws.between(0, 2)]
    const leave = Effect.suspend(() => {
      const { process } = machine
      if (kind === "handover" || process === undefined) return machine.stop()
      history.open("crash", { process })()
      return Effect.sync(() => machine.kill())
    })
    const back = Effect.andThen(Effect.sync(() => fleet.revive(name)), Effect.sleep(2.5 * tempo))
    const owners: Array<unknown> = []
    for (const [i, move] of [leave, back, leave].entries()) {
      yield* move
      yield* together([victim.visit, i === loaded ? load : Effect.void])
      owners.push(victim.lastStep!.process)
    }
    if (owners[0] === owners[2] && owners[0] !== owners[1]) count("a partition returns to a host that kept running")
    fleet.revive(name)
    end()
  })

/** Returns a `strike` that takes the host of an actor away, mostly once. */
const loseHost = (kind: "crash" | "handover", chance: number): Column["strike"] => (run, ...rest) => {
  const returns = run.fleet.hosts.length > 1 && run.stage.draws.chance(chance)
  return (returns ? moveBackAndForth(kind) : beside(kind === "crash" ? crash : handOver))(run, ...rest)
}

/** Lets a lasting disturbance go on for a while. Sometimes the actor loses its host meanwhile. */
const linger = (run: Run, step: Step) => {
  const { draws, setting: { tempo } } = run.stage
  const rest = Effect.sleep(draws.between(tempo >> 1, 2 * tempo))
  const move = draws.pick([undefined, undefined, undefined, crash, handOver])
  return move === undefined ? rest : Effect.all([Effect.sleep(draws.size(1, tempo)), move(run, step), rest])
}

/** Makes the call of an operator until it is answered. */
const operate = (
  { fleet, stage }: Run,
  call: (release: Release) => Effect.Effect<unknown, Failure, DurableActors.DurableActors>
) =>
  stage.eventually(
    "an operator is answered",
    Effect.map(fleet.at(caller, (release) => obstacleOf(call(release))), Option.getOrElse(() => "its node is down"))
  )

const pause = (run: Run, step: Step) =>
  Effect.gen(function*() {
    const { history } = run
    const { actor } = step.plan
    const end = history.open("pause", { actor })
    yield* operate(run, ({ type }) => Effect.flatMap(DurableActor.ref(type, actor), DurableActors.pause))
    const from = history.clock
    history.paused.add(actor)
    yield* linger(run, step)
    history.paused.delete(actor)
    const to = history.clock
    history.checks.push(function*(replay) {
      const begun = replay.stepsAt(actor).find(({ id }) => id > from && id <= to)
      if (begun) yield ["a paused actor begins nothing", `step ${begun.id} of ${describe(begun.plan)}`]
    })
    yield* operate(run, ({ type }) => Effect.flatMap(DurableActor.ref(type, actor), DurableActors.resume))
    end()
  })

/** Restarts the hosts with the next release or the previous one, mostly one at a time. */
const roll = (kind: "deploy" | "rollback") => ({ fleet, history, stage }: Run) =>
  Effect.gen(function*() {
    const { draws, setting: { tempo }, tell } = stage
    const end = history.open(kind)
    fleet.release += kind === "deploy" ? 1 : -1
    tell(`a ${kind} to release ${fleet.release} begins`)
    const restarts = draws.shuffled(fleet.hosts).map((host) =>
      Effect.andThen(fleet.restart(host, 1), Effect.sleep(draws.size(tempo / 10, 2 * tempo)))
    )
    yield* draws.chance(0.3) ? together(restarts) : Effect.all(restarts)
    end()
  })

/**
 * Moves the victim while background work, such as a migration or the build of an index, waits for it. The next owner must
 * come back to the obstacle. The looks begin that work, and judge what it reports as complete.
 */
const interruptPass = (run: Run, victim: Victim) =>
  Effect.gen(function*() {
    const { count, draws, setting: { tempo } } = run.stage
    yield* together([victim.observe, Effect.sleep(busyMailboxMillis + 2 * tempo)])
    count("a pass may meet an obstacle and a move")
    yield* draws.pick([crash, handOver, handOver])(run, victim.lastStep!) // the round has begun with a step of it
    yield* Effect.delay(victim.observe, 2 * tempo)
  })

/** A pass takes a mailbox for an obstacle after this time. */
const busyMailboxMillis = 2_000

/** No load runs during an obstructed migration, because each step would convert its own actor. */
const deploy: Column["strike"] = (run, load, victim) => {
  const { clients, design: { tempo }, fleet, script, stage: { draws } } = run
  if (fleet.release + 1 < releaseWithMigration || draws.chance(0.4)) return beside(roll("deploy"))(run, load, victim)
  const pass = interruptPass(run, victim)
  const busy = Effect.suspend(() => {
    const slow = script.plain(victim.actor, "ask")
    slow.actions.push(wait(busyMailboxMillis + 6 * tempo))
    return together([clients.call(slow), pass])
  })
  const obstructed = canFill(run) && draws.chance(0.25) ? whileFull(run, pass) : busy
  // a pass waits a minute for an actor with rows, and so leaves only one without rows behind within a run
  const calls = draws.chance(0.7) ? [script.deleting(victim.actor), script.plain(victim.actor, "ask")] : []
  const strip = Effect.forEach(calls, (plan) => clients.call(plan))
  // the partitions first return to the host that has restarted last
  return Effect.all([load, strip, roll("deploy")(run), Effect.delay(obstructed, 2 * tempo)])
}

/** Goes back, and often forward and back again. Each release then meets values that the other has written after its own. */
const rollBack: Column["strike"] = (run, load, victim) =>
  Effect.gen(function*() {
    const { count, draws } = run.stage
    yield* victim.visit
    yield* beside(roll("rollback"))(run, load, victim)
    yield* victim.visit
    if (draws.chance(0.6)) return
    count("a release returns twice")
    for (const kind of ["deploy", "rollback"] as const) {
      const isObstructed = canFill(run) && draws.chance(0.15)
      yield* isObstructed ? whileFull(run, Effect.all([roll(kind)(run), interruptPass(run, victim)])) : roll(kind)(run)
      yield* victim.visit
    }
    yield* victim.observe
  })

/**
 * No client calls during the backup, because nothing could tell whether it holds such a call. Sends, jobs and reminders go
 * on. The calls after the backup are lost with their keys, and are made again.
 */
const restore = (run: Run, load: Effect.Effect<void>, victim: Victim) =>
  Effect.gen(function*() {
    const { clients, design, fleet, history, script, stage: { tell, violation } } = run
    yield* load
    yield* victim.drawLock() ?? Effect.void
    const [end, rewind] = [history.open("restore"), history.mark()]
    let pieces: Iterable<Uint8Array> = []
    yield* operate(run, () => Effect.map(download, (all) => pieces = all))
    const lost = design.actors.map((actor) => script.call(actor))
    yield* together(lost.map((plan) => clients.call(plan)))
    fleet.isHalted = true
    for (const node of fleet.cluster.names) fleet.cluster.machine(node).kill()
    rewind()
    end()
    tell("the backup is restored")
    const error = yield* obstacleOf(
      fleet.store!.replace(ActorArchive.importStream(Stream.fromIterable(pieces)))
    )
    if (error !== undefined) return violation("a backup can be restored", error)
    noteRestoredEvents(run)
    fleet.isHalted = false
    for (const node of fleet.cluster.names) fleet.revive(node)
    const from = history.clock
    for (const actor of design.actors) history.paused.add(actor)
    yield* together(lost.map((plan) => clients.call(plan)))
    history.paused.clear()
    const fired = history.steps.slice(from).find(({ plan }) => plan.way === "reminder" && !plan.mayDie)
    if (fired) violation("a paused store begins no job or reminder", describe(fired.plan))
    yield* operate(run, () => DurableActors.resume("store"))
  })

const whileFull = (run: Run, effect: Effect.Effect<unknown>) =>
  Effect.gen(function*() {
    const { fleet: { store }, history, stage: { draws, tell } } = run
    const [end, bytes] = [history.open("full store"), draws.size(1_000, 15_000)]
    tell(`the store is full at ${bytes} bytes`)
    store!.limit(bytes)
    yield* effect
    tell("the store has room")
    store!.limit(undefined)
    end()
  })

const slowDown: Column["strike"] = (run, load, victim) => {
  const { draws, setting: { tempo } } = run.stage
  return run.lags.slowly(tempo, draws.chance(0.3) ? beside(draws.pick([crash, handOver]))(run, load, victim) : load)
}

const hasSharedStore = ({ fleet }: Run): boolean => fleet.store !== undefined

/** The store of a restore has no limit. */
const canFill = (run: Run): boolean => hasSharedStore(run) && !run.history.has("restore")

export const rareEvents = [
  "a partition returns to a host that kept running",
  "a pass may meet an obstacle and a move",
  "a release returns twice"
]

const hasCrashed = ({ before }: Gap, episodes: ReadonlyArray<Episode>): boolean =>
  episodes.some(({ kind, process }) => kind === "crash" && process === before.process)

export const columns: Readonly<Record<Disturbance, Column>> = {
  "crash": {
    strike: loseHost("crash", 0.15),
    hasHit: (gap, episodes) => gap.after.process !== gap.before.process && hasCrashed(gap, episodes)
  },
  "handover": {
    strike: loseHost("handover", 0.4),
    hasHit: (gap, episodes) =>
      gap.after.process !== gap.before.process && !hasCrashed(gap, episodes) &&
      episodes.some(({ kind }) => kind === "handover")
  },
  "sleep": {
    strike: ({ stage }, load) => Effect.andThen(load, Effect.sleep(stage.setting.options.sleepAfter! + 100)),
    // a disturbance or a deletion may also end an activation
    hasHit: ({ after, before }, episodes) =>
      after.activation !== before.activation && after.process === before.process && episodes.length === 0 &&
      !before.plan.deletes,
    isPossible: ({ stage }) => stage.setting.options.sleepAfter !== undefined
  },
  "deletion": {
    strike: (_, load) => load,
    hasHit: ({ after }) => after.plan.deletes && after.outcome === "success"
  },
  "pause": {
    strike: beside(pause),
    hasHit: ({ actor, before }, episodes) =>
      episodes.some((one) => one.kind === "pause" && one.actor === actor && one.from >= before.id)
  },
  "retry": {
    strike: (run, load) => Effect.all([load, Effect.sleep(800), retryDeadLetters(run)]),
    hasHit: ({ after }, _, history) => history.isDead(after.plan)
  },
  "deploy": {
    strike: deploy,
    hasHit: ({ after, before }) => after.release > before.release,
    isPossible: ({ fleet }) => fleet.release < releaseWithMigration
  },
  "rollback": {
    strike: rollBack,
    hasHit: ({ after, before }) => after.release < before.release,
    // Admission takes a release that the store has never seen for a later one, which must declare the fields that it lacks.
    // A run that has release 1 deploys release 2 before this round.
    isPossible: ({ design, fleet }) => design.firstRelease === 1 && fleet.release < releaseWithMigration
  },
  "restore": {
    strike: restore,
    hasHit: ({ after, before }, episodes) =>
      episodes.some(({ kind, to }) => kind === "restore" && before.id <= to && to < after.id),
    isPossible: hasSharedStore
  },
  "full store": {
    strike: beside((run, step) => whileFull(run, Effect.andThen(linger(run, step), outlastLocks(run)))),
    // a client records such an episode when its call is refused
    hasHit: ({ actor }, episodes) => episodes.some((one) => one.kind === "full store" && one.actor === actor),
    isPossible: canFill
  },
  "slow commit": {
    strike: slowDown,
    // the second step has begun before the commit of the first can have ended
    hasHit: ({ after, before }, episodes) =>
      before.plan.actions.some(({ changes }) => changes !== undefined) &&
      after.beganAt - before.endedAt < slowCommitMillis &&
      episodes.some(({ from, kind, to }) => kind === "slow commit" && from < before.id && after.id <= to),
    isPossible: hasSharedStore
  }
}
