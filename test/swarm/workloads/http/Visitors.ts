/** The clients of the HTTP servers, with their judges. They run on simulated nodes and on real processes alike. */
import * as Effect from "effect/Effect"
import * as HttpClient from "effect/http/HttpClient"
import * as HttpClientRequest from "effect/http/HttpClientRequest"
import * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import * as Client from "../../../../src/server/client/Client.js"
import { knownNames } from "../../configuration.js"
import type { Draws } from "../../Draws.js"
import type { Run } from "../../Workload.js"
import { callers } from "../callers.js"
import * as Claims from "./Claims.js"
import * as Keys from "./Keys.js"
import * as Neighbours from "./Neighbours.js"
import * as Slips from "./slips.js"

const secrets = {
  writer: "the-token-of-a-writer",
  neighbour: "the-token-of-a-neighbour",
  reader: "the-token-of-a-reader",
  guest: "the-token-of-a-guest",
  operator: "the-token-of-an-operator"
}

const grants = {
  writer: [{ role: "write", prefix: Keys.prefix }, { role: "write", prefix: Claims.prefix }],
  neighbour: [{ role: "write", prefix: Claims.prefix }],
  reader: [{ role: "read" }],
  guest: [{ role: "read", prefix: Keys.prefix }],
  operator: [{ role: "admin" }]
}

const tokenFile = (holders: ReadonlyArray<keyof typeof secrets>): string =>
  JSON.stringify(
    [...holders, "operator" as const].map((name) => ({ name, token: secrets[name], grants: grants[name] }))
  )

const revoked = "http: a revoked token ends a watch"

export const rareEvents = [...Keys.rareEvents, ...Claims.rareEvents, ...Neighbours.rareEvents, Slips.refused, revoked]

/** How the clients reach the servers. */
export interface Way {
  /** Makes a client with connections of its own. */
  readonly http: Effect.Effect<HttpClient.HttpClient, never, Scope.Scope>
  /** Returns the scheme, the host and the port of a member. */
  readonly originOf: (node: string) => string
  /** Replaces the file of tokens at all members. It is first called before they start, or never. */
  readonly setTokens: (text: string) => void
  /** Holds back all data of the clients for this time, or until the healing. Absent on real processes. */
  readonly cutOff?: (millis: number) => void
}

export class Visitors {
  readonly keys: Keys.Keys
  private readonly claims: Claims.Claims | undefined
  private readonly mirrors: number
  private readonly hasTokens: boolean
  private isRevoked = false
  /** Why the watch of the guest is not as it should be in the end. */
  private guestProblem: string | undefined
  /** Set when the clients begin. */
  private checks: Effect.Effect<void> = Effect.void

  /** Watches and connections last until `scope` closes. */
  constructor(private readonly run: Run, private readonly way: Way, private readonly scope: Scope.Scope) {
    this.keys = new Keys.Keys(run)
    // a restored cluster does not know the later holders of the old one
    this.claims = run.allows("claims over HTTP") && !run.allows("restore")
      ? new Claims.Claims(run, way.cutOff)
      : undefined
    this.mirrors = run.allows("watches") ? run.draws.between(1, 2) : 0
    this.hasTokens = run.allows("tokens")
    if (!this.hasTokens) return
    run.used("tokens")
    way.setTokens(tokenFile(["writer", "neighbour", "reader", "guest"]))
  }

  /** Requires that each member serves. */
  readonly ready: Effect.Effect<void> = Effect.scoped(Effect.gen({ self: this }, function*() {
    const plain = yield* this.plain("writer")
    for (const node of this.run.members()) {
      yield* this.run.eventually("each member serves", health(plain, this.way.originOf(node)))
    }
  }))

  /** Returns why a node does not serve. */
  readonly healthOf = (node: string): Effect.Effect<string | undefined> =>
    Effect.scoped(Effect.flatMap(this.plain("writer"), (plain) => health(plain, this.way.originOf(node))))

  /** Runs until the healing. */
  readonly clients: Effect.Effect<void> = Effect.gen({ self: this }, function*() {
    const { claims, hasTokens, keys, mirrors, run, scope } = this
    const [one, other, plain] = [
      yield* this.client("writer"),
      yield* this.client("writer"),
      yield* this.plain("writer")
    ]
    const operator = yield* this.plain("operator")
    const others = hasTokens
      ? { writer: yield* this.client("neighbour"), reader: yield* this.client("reader") }
      : undefined
    const neighbours = claims && run.allows("neighbours")
      ? new Neighbours.Neighbours(run, { owner: one, plain, others })
      : undefined
    for (let id = 0; id < mirrors; id++) yield* Effect.forkIn(keys.mirror(id === 0 ? one : other, id), scope)
    if (claims) yield* Effect.forkIn(claims.observe(other), scope)
    if (hasTokens) yield* Effect.forkIn(this.revocation, scope)
    this.checks = Effect.gen({ self: this }, function*() {
      yield* this.ready
      yield* keys.settle(one, mirrors)
      yield* claims?.settle(one) ?? Effect.void
      yield* neighbours?.settle ?? Effect.void
      yield* run.eventually("a revoked token ends its watch", Effect.sync(() => this.guestProblem))
    })
    yield* callers(run, run.draws.between(2, 5) + (neighbours ? 2 : 0), (draws: Draws, caller) => {
      const [client, origin] = [caller % 2 === 0 ? one : other, this.way.originOf(draws.pick(run.members()))]
      if (claims && caller < 2) return claims.claim(client, draws)
      if (neighbours && caller < 4) return neighbours.visit(origin, this.way.originOf(draws.pick(run.members())), draws)
      if (run.allows("wrong requests") && draws.chance(0.4)) {
        return Effect.all(Array.from({ length: 4 }, () => keys.withSlip(plain, origin, draws)), { concurrency: 4 })
      }
      if (draws.chance(0.25)) return keys.byRequest(plain, origin, draws)
      if (draws.chance(0.1)) return Effect.ignore(keys.list(client, draws))
      if (draws.chance(0.1)) return probe(run, operator, origin, draws.pick(probes))
      if (run.allows("backups") && draws.chance(0.1)) return keys.backUp(operator, origin, draws)
      if (others !== undefined && draws.chance(0.1)) return keys.intrude(others.reader, draws)
      const burst = Array.from({ length: draws.size(1, 4) }, () => keys.byClient(client, draws))
      return Effect.all(burst, { concurrency: "unbounded" })
    })
  }).pipe((clients) => Effect.suspend(() => Scope.provide(clients, this.scope)))

  readonly settle: Effect.Effect<void> = Effect.suspend(() => this.checks)

  judge(): void {
    this.keys.judge()
    this.claims?.judge()
  }

  private plain(holder: keyof typeof secrets): Effect.Effect<HttpClient.HttpClient, never, Scope.Scope> {
    return Effect.map(this.way.http, HttpClient.mapRequest(HttpClientRequest.bearerToken(secrets[holder])))
  }

  /** A client also knows the addresses that new members will have. */
  private client(holder: keyof typeof secrets): Effect.Effect<Client.ClientService, never, Scope.Scope> {
    return Effect.flatMap(this.way.http, (http) => {
      const { configuration: { tempo }, draws } = this.run
      const known = draws.shuffled(knownNames(this.run))
      return Client.make({
        endpoints: known.map(this.way.originOf),
        token: this.hasTokens ? secrets[holder] : undefined,
        insecurePlainHttp: true,
        timeout: draws.size(4, 40) * tempo
      }).pipe(Effect.provideService(HttpClient.HttpClient, http), Effect.orDie)
    })
  }

  /** The token of a guest is revoked while it watches. */
  private readonly revocation: Effect.Effect<void> = Effect.scoped(Effect.gen({ self: this }, function*() {
    const { configuration: { tempo }, count, draws } = this.run
    const guest = yield* this.client("guest")
    this.guestProblem = "it still watches"
    yield* Effect.forkChild(Effect.delay(
      Effect.sync(() => {
        this.isRevoked = true
        this.way.setTokens(tokenFile(["writer", "neighbour", "reader"]))
      }),
      draws.size(1, 20) * tempo
    ))
    const watch = Effect.retry(Stream.runDrain(guest.watch({ prefix: Keys.prefix })), {
      while: ({ _tag }) => _tag === "Compacted"
    })
    const end = yield* Effect.match(watch, { onSuccess: () => "its end", onFailure: ({ _tag }) => _tag })
    this.guestProblem = end === "Unauthorized" && this.isRevoked
      ? undefined
      : `the watch has reached ${end}`
    count(revoked)
  }))
}

const probes = [
  ...["/status", "/metrics", "/health", "/health/live", "/"].map((path) => ["GET", path] as const),
  ["POST", "/leader"],
  ["DELETE", "/members/nobody"]
] as const

/** A route for operators never fails with a defect. */
const probe = (
  run: Run,
  plain: HttpClient.HttpClient,
  origin: string,
  [method, path]: typeof probes[number]
): Effect.Effect<void> =>
  Effect.flatMap(plain.execute(HttpClientRequest.make(method)(`${origin}${path}`)), (response) => {
    const { status } = response
    if (status !== 200 && (method === "GET" ? status !== 503 : status === 500)) {
      run.violation("the routes of operators answer", `${path} of ${origin}: ${status}`)
    }
    return response.text
  }).pipe(Effect.timeout(5 * run.configuration.tempo), Effect.ignore)

const health = (plain: HttpClient.HttpClient, origin: string): Effect.Effect<string | undefined> =>
  plain.get(`${origin}/health`).pipe(
    Effect.flatMap((response) => Effect.map(response.text, (text) => response.status === 200 ? undefined : text)),
    Effect.timeout("5 seconds"),
    Effect.catch(({ message }) => Effect.succeed(message))
  )
