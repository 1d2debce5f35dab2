/**
 * Runs a `Guard` for the state machines of a node on PostgreSQL. While the node must not use its server, their logs of commands
 * are unavailable. The other logs and the machine of addresses stay open, because the nodes find each other through them.
 */
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import type { NodeId } from "../../../../core/NodeId.js"
import * as Microtask from "../../../../fibers/Microtask.js"
import * as Codec from "../../../../network/Codec.js"
import type { Endpoint, NetworkService } from "../../../../network/Network.js"
import type { NetworkJoinError } from "../../../../network/NetworkError.js"
import type { Timeline } from "../../../../postgres/timeline.js"
import * as Durations from "../../../../time/Durations.js"
import type { Log, SharedLogService } from "../../SharedLog.js"
import { type LogError, LogOutcomeUnknown, LogUnavailable } from "../../SharedLogError.js"
import { type Addresses, Guard } from "./Guard.js"
import { fenced } from "./messages.js"
import { mayBeCopy, type Note } from "./notes.js"
import type { Server } from "./servers.js"
import { Side } from "./sides.js"

/** The name of the machine in which the nodes of a cluster publish their addresses. */
export const addressesName = "synod/addresses"

interface Cluster extends Members<unknown> {
  readonly network: NetworkService
  readonly lostAfter: number
}

interface Members<E> {
  readonly members: () => ReadonlyArray<NodeId>
  /** Brings the members up to date, and returns the addresses in the log. */
  readonly refresh: Effect.Effect<Addresses, E>
}

/** The time between two looks of a node without a network. */
const soloPauseMillis = 500

/** The number of heartbeats in `lostAfter`. A start on a new server waits that long for a silent node. */
const beatsUntilLost = 5

export class LogGuard {
  private readonly guard: Guard
  private endpoint: Endpoint<Side> | undefined
  private hasLooked = false
  /** The heartbeats since the first look. */
  private beats = 0
  private own: Timeline | undefined
  private isStarting = true
  /** Open if the next look must not wait for its time. */
  private readonly haste = new Microtask.Latch()
  private readonly admission = new Microtask.Latch()
  /** Waits until the node may publish its address and connect to others. */
  readonly admitted: Effect.Effect<void> = this.admission.await

  constructor(private readonly node: NodeId, private readonly server: Server, hasNetwork = true) {
    this.guard = new Guard({
      node,
      isHost: hasNetwork,
      reset: server.reset,
      hurry: () => this.haste.openUnsafe(),
      directory: () => this.endpoint?.directory,
      tell: (to, side) => {
        const { endpoint } = this
        // a node that has not joined the channel would warn of each message
        const listens = endpoint?.peer === undefined || endpoint.peer(to)?.declaration !== undefined
        if (listens && endpoint?.reachable(to)) endpoint.send(to, side)
      }
    })
    this.guard.hasJoined = true
  }

  readonly problemAt = (server: Timeline): string | undefined => this.guard.problemAt(server)

  private get obstacle(): string | undefined {
    return this.guard.obstacle ?? (this.guard.isFenced ? fenced : undefined) ??
      (this.isStarting ? "this node does not know yet which server the others use" : undefined)
  }

  /** The name of a log is a list in JSON: its cluster, its machine, and its part. */
  guarding({ engine, open }: SharedLogService): SharedLogService {
    const isGuarded = (name: string) => {
      const [, machine, part] = JSON.parse(name) as ReadonlyArray<string>
      return part === "commands" && machine !== "" && machine !== addressesName
    }
    return {
      engine,
      open: (name) => Effect.map(open(name), (log) => isGuarded(name) ? this.guarded(engine, log) : log)
    }
  }

  /** The result of a request that was under way is withheld too. */
  private guarded(engine: string, log: Log): Log {
    const unavailable = (detail: string) => new LogUnavailable({ engine, detail })
    const guard = <A, E, Late>(request: () => Effect.Effect<A, E>, late: (detail: string) => Late) =>
      Effect.suspend((): Effect.Effect<A, E | Late | LogUnavailable> => {
        const { obstacle, own } = this
        if (obstacle !== undefined) return Effect.fail(unavailable(obstacle))
        return Effect.flatMap(request(), (result): Effect.Effect<A, Late> => {
          const detail = this.obstacle ?? (this.own?.started === own?.started ? undefined : "the server has changed")
          return detail === undefined ? Effect.succeed(result) : Effect.fail(late(detail))
        })
      })
    return {
      ...log,
      append: (entries) => guard(() => log.append(entries), (detail) => new LogOutcomeUnknown({ engine, detail })),
      head: guard(() => log.head, unavailable),
      read: (after, limit) => guard(() => log.read(after, limit), unavailable),
      snapshot: {
        load: guard(() => log.snapshot.load, unavailable),
        save: (snapshot) => guard(() => log.snapshot.save(snapshot), unavailable)
      },
      compact: (through) => guard(() => log.compact(through), unavailable)
    }
  }

  /** Watches until the Scope closes. It first waits a while for a verdict, so that machines do not start on a closed log. */
  start(cluster: Cluster): Effect.Effect<void, NetworkJoinError, Scope.Scope> {
    const { guard, node } = this
    const { lostAfter, network } = cluster
    return Effect.gen({ self: this }, function*() {
      this.endpoint = yield* network.join({
        node,
        channel: "synod/timelines",
        codec: Codec.fromSchema(Side),
        onInquiry: (question) => guard.answer(question),
        receive: (from, side) => guard.receive(from, side)
      })
      const started = yield* Deferred.make<void>()
      const pause = Durations.sleep(lostAfter / beatsUntilLost)
      const look = Effect.tap(
        Effect.ignore(this.look(cluster)),
        () => this.isStarting ? Effect.void : Deferred.succeed(started, undefined)
      )
      const beat = Effect.sync(() => {
        if (this.hasLooked) this.beats++
        guard.beat()
      })
      // a server that is read-only, or waits for its standby, still answers each look
      const probe = Effect.suspend(() => guard.obstacle === undefined ? this.write(this.server.probe) : Effect.void)
      // the heartbeats go on while the server is silent
      const rest = Effect.andThen(Effect.raceFirst(pause, this.haste.await), this.haste.close)
      for (const round of [[look, rest], [beat, pause], [probe, pause]]) {
        yield* Microtask.forkScoped(Effect.interruptible(Microtask.forever(Effect.all(round))))
      }
      yield* Effect.interruptible(Effect.raceFirst(Microtask.awaitDeferred(started), Durations.sleep(2 * lostAfter)))
    })
  }

  /** Without a network, a node knows only the servers that have answered it, and the notes that others have left there. */
  startAlone(): Effect.Effect<void, LogError, Scope.Scope> {
    const look = this.look({ members: () => [], refresh: Effect.succeed([]) })
    const round = Effect.all([
      Durations.sleep(soloPauseMillis),
      Effect.ignore(look),
      Effect.sync(() => this.guard.beat())
    ])
    return Effect.gen({ self: this }, function*() {
      yield* look
      yield* Effect.addFinalizer(() => Effect.sync(this.server.unbind))
      yield* Microtask.forkScoped(Effect.interruptible(Microtask.forever(round)))
    })
  }

  private look<E>({ members, refresh }: Members<E>): Effect.Effect<void, E | LogError> {
    const { endpoint, guard, server } = this
    // Nodes write no heartbeats to the log. One change of this number ends the wait for those that never answer.
    const hosts = () =>
      members().filter((other) => endpoint?.directory !== undefined || endpoint?.reachable(other))
        .map((other) => [other, Number(this.beats > beatsUntilLost)] as const)
    return Effect.gen({ self: this }, function*() {
      const call = guard.begin()
      const found = yield* server.look
      const asksOthers = !this.hasLooked && found !== undefined && (found.own.number > 1 || mayBeCopy(found))
      const addresses = asksOthers ? yield* refresh : []
      // a server that tells its timeline only later starts the wait then
      if (this.own === undefined) this.beats = 0
      this.own = found?.own
      this.hasLooked = true
      const before = guard.problem
      const notes = guard.observe(found && { ...found, identity: 0, hosts, addresses: () => addresses }, call)
      const { isPlacing } = guard
      this.isStarting ||= isPlacing
      if (!guard.keepsApart) this.admission.openUnsafe()
      yield* guard.logChange("shared log", before)
      if (notes.length > 0) yield* this.write(Effect.forEach(notes, (note) => server.write(...note)), notes)
      this.isStarting = isPlacing
    })
  }

  private write(statements: Effect.Effect<unknown, unknown>, notes?: ReadonlyArray<Note>): Effect.Effect<void> {
    const { guard, own } = this
    return own === undefined ? Effect.void : Effect.ignore(Effect.map(statements, () => guard.onWrite(own, notes)))
  }
}
