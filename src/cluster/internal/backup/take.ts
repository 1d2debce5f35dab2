/** Takes the backups of a `ClusterNode`: it pauses the writes, finds a moment, and streams the data of that moment. */
import * as Cause from "effect/Cause"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import * as Semaphore from "effect/Semaphore"
import * as Stream from "effect/Stream"
import * as NodeId from "../../../core/NodeId.js"
import * as ObservedLog from "../../../fibers/ObservedLog.js"
import type { NetworkJoinError } from "../../../network/Network.js"
import type { Listing } from "../../../services/consensus/internal/replica/members/machines.js"
import type { Machine, Replica } from "../../../services/consensus/ReplicatedStateMachine.js"
import {
  BackupFailed,
  type BackupRegistry,
  type BackupSource,
  captureState,
  type HasCapture,
  type Level
} from "../../../services/internal/backup.js"
import * as Durations from "../../../time/Durations.js"
import { turn } from "../../../time/EventLoop.js"
import type { Foundation } from "../foundation.js"
import type { Membership } from "../membership.js"
import { type Frame, makeEncoder } from "./format.js"
import { orWarn, recordBackup } from "./last.js"
import { type Manifest, warningsOf } from "./manifest.js"
import { collect, type Frames, type Moment, type Sources, tryMoment } from "./moment.js"
import * as Pauses from "./pause.js"

/** Each backup keeps old states in memory or on disk. */
const maxBackups = 4

/** The number of pauses for one backup. Writes run for as long as a pause between two of them. */
const maxPauses = 4

/** The share of `lostAfter` that a pause may last. */
const pauseShare = 0.8

const lookMillis = 10

/** Names the data in the folder or the schema, at least those whose services do not run at this node. */
export type StoredNames = Effect.Effect<ReadonlyArray<string>, { readonly message: string }>

export class Backups implements BackupRegistry {
  private readonly sources = new Set<BackupSource>()
  private readonly omitted = new Set<{ readonly name: string }>()
  private readonly inTurn = Semaphore.makeUnsafe(1).withPermit
  private running = 0

  private constructor(
    private readonly node: Foundation,
    private readonly membership: Membership,
    private readonly stored: StoredNames,
    private readonly pauses: Pauses.Pauses
  ) {}

  static make(
    node: Foundation,
    membership: Membership,
    stored: StoredNames
  ): Effect.Effect<Backups, NetworkJoinError, Scope.Scope> {
    let backups: Backups | undefined
    const pauses = Pauses.make({
      node: NodeId.make(node.plan.id),
      network: node.network,
      members: () => membership.present,
      services: () => backups?.data ?? [],
      millis: pauseShare * node.lostAfter
    })
    return Effect.map(pauses, (made) => backups = new Backups(node, membership, stored, made))
  }

  readonly recordComplete: BackupRegistry["recordComplete"] = (level) =>
    level === "stale" ? Effect.void : orWarn(recordBackup(this.node.services))

  readonly include: BackupRegistry["include"] = (source) => listedIn(this.sources, source)

  readonly omit: BackupRegistry["omit"] = (name) => listedIn(this.omitted, { name })

  readonly unlessPaused: BackupRegistry["unlessPaused"] = (write) => this.pauses.gate.unlessPaused(write)

  /** Returns the algorithm whose machines are in the backups, and pause for them. */
  including(consensus: Listing): Listing {
    return {
      ...consensus,
      replicate: (machine) => Effect.flatMap(consensus.replicate(machine), (one) => this.includeMachine(machine, one))
    }
  }

  private includeMachine<S, C, R>(
    machine: Machine<S, C, R>,
    replica: Replica<S, C, R> & HasCapture
  ): Effect.Effect<Replica<S, C, R>, never, Scope.Scope> {
    const [{ backup: rule, name }, capture] = [machine, replica[captureState]]
    return capture === undefined ? Effect.succeed(replica) : Effect.as(
      this.include({ name, capture, decidesTransactions: rule?._tag === "Decisions" }),
      rule === undefined || rule._tag === "KeyValue" ? this.pauses.gate.guard(replica, machine) : replica
    )
  }

  /** All data at this node. */
  private get data(): ReadonlyArray<Pauses.Data> {
    const services = this.node.services.all.filter(({ data }) => data !== "none")
    const needed = [
      ...services.filter(({ backUpActors }) => backUpActors !== undefined),
      ...[...this.sources].filter(({ decidesTransactions }) => !decidesTransactions)
    ].map(({ name }) => name)
    return [...services, ...this.omitted].map(({ name }) => ({ name, isNeeded: needed.includes(name) }))
  }

  readonly stream = (level: Level, omit: ReadonlyArray<string> = []): Stream.Stream<Uint8Array, BackupFailed> =>
    Stream.unwrap(Effect.gen({ self: this }, function*() {
      const { plan, services } = this.node
      yield* this.admitted(level)
      const ofActors = services.all.find(({ backUpActors }) => backUpActors !== undefined)
      const sources = { services: [...this.sources], actors: ofActors?.backUpActors }
      const [moment, elsewhere] = level === "stale"
        ? [yield* collect(sources, level), []]
        : yield* this.inTurn(this.findMoment(sources))
      const held = [...moment.captures.map(({ name }) => name), ...ofActors ? [ofActors.name] : []]
      if (held.length === 0) return yield* new BackupFailed({ detail: nothingToHold(namesOf(this.data)) })
      const lacking = [...this.data, ...elsewhere].filter(({ name }) => !held.includes(name))
      const lost = namesOf(lacking.filter(({ isNeeded, name }) => isNeeded && !omit.includes(name)))
      // a survivor must give whatever it has
      if (lost.length > 0 && level !== "stale") return yield* new BackupFailed({ detail: wouldLack(lost) })
      const stored = yield* Effect.mapError(this.stored, ({ message }) => new BackupFailed({ detail: message }))
      const manifest: Manifest = {
        cluster: plan.store._tag === "Raft" ? plan.cluster : null,
        takenAt: yield* Clock.currentTimeMillis,
        isOneMoment: level !== "stale" || held.length === 1,
        omitted: [...new Set([...namesOf(lacking), ...stored.filter((name) => !held.includes(name))])],
        services: moment.captures.flatMap(({ header }) => header ?? [])
      }
      for (const warning of warningsOf(manifest)) yield* ObservedLog.warning(`synod: ${warning}`)
      return Stream.map(framesOf(manifest, moment), makeEncoder())
    }))

  /** A node that is starting would leave out the services that it has not reached yet. */
  private admitted(level: Level): Effect.Effect<void, BackupFailed, Scope.Scope> {
    return Effect.gen({ self: this }, function*() {
      const { lostAfter, services } = this.node
      const count = yield* Effect.acquireRelease(
        Effect.sync(() => ++this.running),
        () => Effect.sync(() => this.running--)
      )
      if (count > maxBackups) {
        return yield* new BackupFailed({ detail: `${maxBackups} backups run at this node; wait until one has ended` })
      }
      for (let waited = 0; services.isStarting; waited += 5 * lookMillis) {
        if (waited > 1_000 + lostAfter) {
          if (level === "stale") return // a start may need the majority, and the manifest names the idle journals
          return yield* new BackupFailed({ detail: "the node is still starting its services; take the backup later" })
        }
        yield* Durations.sleep(5 * lookMillis)
      }
    })
  }

  /** Also returns the data at the other members. */
  private findMoment(
    sources: Sources
  ): Effect.Effect<readonly [Moment, Array<Pauses.Data>], BackupFailed, Scope.Scope> {
    return Effect.gen({ self: this }, function*() {
      const [now, millis] = [yield* Durations.makeStopwatch, pauseShare * this.node.lostAfter]
      const search = Effect.gen(function*() {
        const end = now() + millis
        for (let delay = lookMillis;; delay *= 1.5) {
          const found = yield* tryMoment(sources)
          if (typeof found !== "string" || now() + delay >= end) return found
          yield* Durations.sleep(delay)
        }
      })
      // a service without a leader fails the backup here, before it has delayed any write
      yield* Effect.scoped(collect(sources, "latest"))
      for (let count = 1;; count++) {
        const [found, answers] = yield* this.pauses.during(search)
        const silent = this.membership.present.filter((member) => !answers.has(member))
        if (typeof found !== "string") {
          // the archive of a node that has only durable actors has no manifest
          const unknown = found.captures.length === 0 ? [] : silent.map(dataOfSilent)
          return [found, [...answers.values(), unknown].flat()] as const
        }
        if (count === maxPauses) return yield* new BackupFailed({ detail: noMoment(found, silent) })
        yield* Durations.sleep(millis)
      }
    })
  }
}

const listedIn = <A>(set: Set<A>, item: A): Effect.Effect<void, never, Scope.Scope> =>
  Effect.acquireRelease(Effect.sync(() => void set.add(item)), () => Effect.sync(() => set.delete(item)))

const namesOf = (data: ReadonlyArray<Pauses.Data>): ReadonlyArray<string> => [...new Set(data.map(({ name }) => name))]

const dataOfSilent = (member: string): Pauses.Data => (
  { name: `any that only the member ${member} runs, which gave no answer`, isNeeded: false }
)

const wouldLack = (names: ReadonlyArray<string>): string =>
  `the backup would lack the data of these services: ${
    names.join(", ")
  }. Take it at a node that runs all services, and ` +
  "in a cluster replace TransactionalStore.make by makeReplicated. To go without these data, name them in the option " +
  `omit, or add ${names.map((name) => `--omit '${name}'`).join(" ")}`

const nothingToHold = (names: ReadonlyArray<string>): string =>
  names.length === 0
    ? "this node runs no service that has data"
    : `this node can give no data of its services: ${names.join(", ")}`

const noMoment = (obstacle: string, silent: ReadonlyArray<string>): string =>
  `the backup found no moment at which all services were at rest: ${obstacle}. ` +
  (silent.length === 0
    ? "Try again. On slow machines, raise lostAfter, which bounds the pause of the writes"
    : `The request to pause got no answer from ${silent.join(", ")}. Try again when all members are connected`)

/** The actors come first, because their snapshot ends if nobody reads it for a minute. */
const framesOf = (manifest: Manifest, { actors, captures, commits }: Moment): Frames => {
  function* states(): Generator<Frame> {
    for (const { header, pieces } of captures) {
      if (header === undefined) continue
      for (const bytes of pieces(commits)) if (bytes.length > 0) yield { _tag: "State", bytes }
      yield { _tag: "StateEnd" }
    }
    yield { _tag: "End" }
  }
  const frames = states()
  const next = Effect.try({
    try: () => frames.next(),
    catch: (error) => new BackupFailed({ detail: `a state cannot be read: ${String(error)}` })
  })
  const rest = Stream.fromEffectRepeat(Effect.flatMap(
    Effect.andThen(turn, next),
    (step) => step.done === true ? Cause.done() : Effect.succeed(step.value)
  ))
  // the backup of a node that has only durable actors is an archive of actors
  const hasOnlyActors = captures.length + manifest.omitted.length === 0
  return Stream.fromIterable<Frame>(hasOnlyActors ? [] : [{ _tag: "Manifest", manifest }]).pipe(
    Stream.concat(actors ?? Stream.empty),
    Stream.concat(rest)
  )
}
