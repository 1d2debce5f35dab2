/** The real gateway at some nodes of a run. Each starts again with its node. */
import * as Effect from "effect/Effect"
import type { HttpServerRequest } from "effect/http/HttpServerRequest"
import type { Scope } from "effect/Scope"
import type { Socket } from "effect/socket/Socket"
import type { App } from "../../../../src/cluster/http/Endpoints.js"
import { makeRoutes } from "../../../../src/durable/gateway/internal/routes/routes.js"
import { makeSockets, type Serve } from "../../../../src/durable/gateway/internal/rpc/sockets.js"
import type { Rules } from "../../../../src/durable/gateway/internal/server/Access.js"
import type { Limits } from "../../../../src/durable/gateway/internal/server/limits.js"
import { makeServer } from "../../../../src/durable/gateway/internal/server/Server.js"
import { serveHttp } from "../../../../src/durable/gateway/internal/simulated.js"
import type { Process } from "../../../../src/lab/testing/internal/Process.js"
import type { Cluster } from "../Cluster.js"
import type { Stage } from "../Setting.js"
import type { Boards } from "./Boards.js"
import { Post, type Release } from "./declarations.js"
import type { Uplink } from "./Uplink.js"
import { onlyLaterEvents, Wire } from "./Wire.js"

export class Gateways {
  /** One is a host, and so has the new release. */
  readonly names: ReadonlyArray<string>
  /** The users who have no access. */
  readonly removed = new Set<string>()
  /** The longest one that a gateway has had. */
  recheckAfter = 0
  private readonly listening = new Map<Process | undefined, { readonly serve: Serve; readonly routes: App }>()
  private readonly risk: number
  private wires = 0

  constructor(
    private readonly stage: Stage,
    private readonly cluster: Cluster,
    private readonly boards: Boards,
    private readonly otherStreams: number,
    private readonly hasEvents: boolean
  ) {
    const { draws, setting: { callers, hosts } } = stage
    this.names = [...new Set([draws.pick(hosts), callers[0] ?? draws.pick(hosts)])]
    this.risk = draws.pick([0.005, 0.02, 0.04])
  }

  /** The time for which a stream may outlast its access. After one slow rule, the next check asks up to three. */
  get longestAccess(): number {
    const { allows, setting: { tempo } } = this.stage
    return this.recheckAfter + (allows("slow access") ? 4 * 4 * tempo : 0)
  }

  run(name: string, { exposed }: Release): Effect.Effect<never> {
    const { cluster, listening, stage: { setting: { tempo } } } = this
    const listen = Effect.gen({ self: this }, function*() {
      const process = cluster.machine(name).process! // it runs this
      const server = yield* makeServer([exposed], { ...this.rulesOf(process), limits: this.drawLimits() })
      this.recheckAfter = Math.max(this.recheckAfter, server.limits.recheckAfter)
      listening.set(process, { serve: yield* makeSockets(server), routes: makeRoutes([exposed], server) })
      return yield* Effect.never
    })
    return Effect.forever(Effect.andThen(cluster.at(name, Effect.scoped(listen)), Effect.sleep(tempo)))
  }

  /** Returns the page's end of a new connection. The other end may outlive it. */
  dial(kind: "socket" | "request", page: string, uplink: Uplink, name: string, scope: Scope): Effect.Effect<Socket> {
    return Effect.suspend(() => {
      const { process } = this.cluster.machine(name)
      const label = `${kind} ${++this.wires} of ${page} to ${name}`
      const onFrame = this.hasEvents ? undefined : onlyLaterEvents(this.stage, label)
      const wire = new Wire(this.stage, label, process, uplink, this.risk, onFrame)
      if (uplink.isOffline) this.stage.count("a page is offline")
      if (uplink.isOffline || kind === "socket" && uplink.obstacle !== undefined) {
        if (uplink.obstacle !== "unanswered upgrades") wire.cut()
        return wire.ofPage
      }
      const accept = Effect.flatMap(wire.ofGateway, (socket) => {
        const gateway = process?.state === "ended" ? undefined : this.listening.get(process)
        if (gateway === undefined) return Effect.void
        return kind === "request"
          ? serveHttp(gateway.routes, socket, uplink.isBuffered)
          : gateway.serve(socket, {} as HttpServerRequest) // the rules read only the token
      })
      const served = Effect.map(this.cluster.at(name, accept), () => wire.end())
      return Effect.andThen(Effect.forkIn(Effect.interruptible(served), scope), wire.ofPage)
    })
  }

  /** A token names its user, and the virtual time of its end. */
  private rulesOf({ clock }: Process): Rules {
    const { boards, removed, stage: { allows, draws, isHealed, now, setting: { tempo } } } = this
    const perhapsLate = (verdict: unknown) =>
      allows("slow access") && !isHealed() && draws.chance(0.1)
        ? Effect.as(Effect.sleep(draws.size(10, 4 * tempo)), verdict)
        : verdict
    return {
      authenticate: ({ token = "" }) => {
        const [id, end] = token.split(" ")
        return perhapsLate({ id, expiresAt: clock.timeOfDay + Number(end) - now() })
      },
      authorize: ({ message, user }) =>
        perhapsLate(
          message instanceof Post
            ? boards.calls[message.call]!.kind !== "forbidden"
            : !removed.has(user.id) && { eventsAfter: 0 }
        )
    }
  }

  /** The streams of all pages just fit. */
  private drawLimits(): Limits {
    const { allows, draws, setting: { tempo }, used } = this.stage
    if (!allows("small gateways")) return {}
    used("small gateways")
    return {
      maxRequestsPerSecond: draws.size(3, 30),
      maxCalls: draws.size(1, 4),
      maxTotalCalls: draws.size(2, 8),
      maxSockets: draws.between(2, 3),
      maxTotalSubscriptions: draws.between(4, 6) + this.otherStreams,
      maxUnauthenticated: draws.between(1, 2),
      maxBufferedBytes: draws.size(1, 1_000),
      accessTimeout: 2 * tempo,
      recheckAfter: draws.size(4 * tempo, 20 * tempo)
    }
  }
}
