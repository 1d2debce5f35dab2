/**
 * The HTTP server of `synod node` at each member, and its clients outside of the nodes. The clients change between the
 * members as these fail, stop and are replaced, and as their own connections are reset or cut.
 */
import * as FetchHttpClient from "@effect/platform/FetchHttpClient"
import * as HttpClient from "@effect/platform/HttpClient"
import * as HttpClientRequest from "@effect/platform/HttpClientRequest"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Either from "effect/Either"
import * as ExecutionStrategy from "effect/ExecutionStrategy"
import * as Exit from "effect/Exit"
import * as Layer from "effect/Layer"
import * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import * as Client from "../../../client/Client.js"
import { Network } from "../../../network/Network.js"
import * as Server from "../../../server/http/server.js"
import * as Removal from "../../../server/removal.js"
import { Tokens } from "../../../server/security/tokens.js"
import { shutDown } from "../../../server/shutdown.js"
import * as DiskKeyValue from "../../../services/DiskKeyValue.js"
import { KeyValue } from "../../../services/KeyValue.js"
import { names } from "../../configuration.js"
import type { Run, Workload } from "../../Workload.js"
import { callers } from "../callers.js"
import * as Claims from "./Claims.js"
import { fetchOver } from "./fetch.js"
import * as Keys from "./Keys.js"
import { Wires } from "./Wires.js"

const secrets = { writer: "the-token-of-a-writer", reader: "the-token-of-a-reader", guest: "the-token-of-a-guest" }

const grants = {
  writer: [{ role: "write", prefix: Keys.prefix }, { role: "write", prefix: Claims.prefix }],
  reader: [{ role: "read" }],
  guest: [{ role: "read", prefix: Keys.prefix }]
}

const tokenFile = (holders: ReadonlyArray<keyof typeof secrets>): string =>
  JSON.stringify(holders.map((name) => ({ name, token: secrets[name], grants: grants[name] })))

const revoked = "http: a revoked token ends a watch"

export const http: Workload = {
  name: "http",
  service: "store",
  rareEvents: [...Keys.rareEvents, ...Claims.rareEvents, revoked],
  fits: ({ foundation }) => foundation !== "shared-log", // `synod node` has none
  draw: (run, use) =>
    Effect.gen(function*() {
      const site = new Site(run, yield* Wires.make(run))
      const [keys, claims] = [new Keys.Keys(run), new Claims.Claims(run)]
      const [hasClaims, mirrors] = [run.allows("claims over HTTP"), run.allows("watches") ? run.draws.between(1, 2) : 0]
      const scope = yield* Effect.scope
      const [one, other] = [yield* site.client("writer"), yield* site.client("writer")]
      return use<never>({
        layer: ({ node }) => Layer.scopedDiscard(site.serve(node)),
        clients: () =>
          Effect.gen(function*() {
            for (let id = 0; id < mirrors; id++) yield* Effect.forkIn(keys.mirror(id === 0 ? one : other, id), scope)
            if (hasClaims) yield* Effect.forkIn(claims.observe(other), scope)
            const plain = HttpClient.mapRequest(yield* site.http, HttpClientRequest.bearerToken(secrets.writer))
            const reader = site.hasTokens ? yield* site.client("reader") : undefined
            if (site.hasTokens) yield* Effect.forkIn(site.revocation, scope)
            yield* Effect.all([
              site.faults,
              callers(run, run.draws.between(2, 5), (draws, caller) => {
                const client = caller % 2 === 0 ? one : other
                if (hasClaims && caller < 2) return claims.claim(client, draws)
                if (draws.chance(0.25)) return keys.byRequest(plain, draws.pick(run.members()), draws)
                if (draws.chance(0.1)) return Effect.ignore(keys.list(client, draws))
                if (draws.chance(0.1)) return probe(run, plain, draws.pick(run.members()), draws.pick(probes))
                if (reader !== undefined && draws.chance(0.1)) return keys.intrude(reader, draws)
                const burst = Array.from({ length: draws.size(1, 4) }, () => keys.byClient(client, draws))
                return Effect.all(burst, { concurrency: "unbounded" })
              })
            ], { concurrency: "unbounded" })
          }),
        settle: () =>
          Effect.gen(function*() {
            const plain = HttpClient.mapRequest(yield* site.http, HttpClientRequest.bearerToken(secrets.writer))
            for (const node of run.members()) yield* run.eventually("each member serves", health(plain, node))
            yield* keys.settle(one, mirrors)
            if (hasClaims) yield* claims.settle(one)
            yield* run.eventually("a revoked token ends its watch", Effect.sync(() => site.guestProblem))
          }),
        judge: () => {
          keys.judge()
          claims.judge()
        }
      })
    })
}

const probes = ["/status", "/metrics", "/health", "/health/live"]

/** A route for monitoring never fails with a defect. */
const probe = (run: Run, plain: HttpClient.HttpClient, node: string, path: string): Effect.Effect<void> =>
  Effect.flatMap(plain.get(`http://${node}${path}`), (response) => {
    const { status } = response
    if (status !== 200 && status !== 503) run.violation("monitoring answers", `${path} of ${node}: ${status}`)
    return response.text
  }).pipe(Effect.timeout(5 * run.configuration.tempo), Effect.ignore)

const health = (plain: HttpClient.HttpClient, node: string): Effect.Effect<string | undefined> =>
  plain.get(`http://${node}/health`).pipe(
    Effect.flatMap((response) => Effect.map(response.text, (text) => response.status === 200 ? undefined : text)),
    Effect.timeout("5 seconds"),
    Effect.catchAll(({ message }) => Effect.succeed(message))
  )

/** The servers of a run, and the way to them. */
class Site {
  readonly hasTokens: boolean
  /** Why the watch of the guest is not as it should be in the end. */
  guestProblem: string | undefined
  private holders: ReadonlyArray<keyof typeof secrets> = ["writer", "reader", "guest"]
  /** How to make each running server read the file of tokens again. */
  private readonly reloads = new Map<string, () => void>()
  private readonly maxInFlight: number

  constructor(private readonly run: Run, private readonly wires: Wires) {
    this.hasTokens = run.allows("tokens")
    this.maxInFlight = run.allows("few requests in flight") ? run.draws.between(6, 10) : 64
    if (this.hasTokens) run.used("tokens")
  }

  /** Runs a member as `synod node` does. */
  serve(node: string) {
    return Effect.gen(this, function*() {
      const { foundation, state } = this.run.configuration
      const ofMember = yield* Scope.fork(yield* Effect.scope, ExecutionStrategy.sequential)
      const layer = state === "disk" ? DiskKeyValue.layer : KeyValue.layer
      const store = Context.get(yield* Layer.buildWithScope(layer, ofMember), KeyValue)
      const network = yield* Network
      const tokens = this.hasTokens ? Either.getOrThrow(Tokens.parse(tokenFile(this.holders))) : undefined
      const reload = yield* Effect.makeLatch()
      yield* Effect.forkScoped(Effect.map(reload.await, () => tokens?.replace(tokenFile(this.holders))))
      this.reloads.set(node, () => reload.unsafeOpen())
      const server = yield* Server.makeUnbound({
        algorithm: foundation,
        store,
        network,
        tokens,
        maxValueBytes: Keys.maxValueBytes,
        maxInFlight: this.maxInFlight,
        removal: foundation === "raft" ? yield* Removal.follow(store.replica, network) : undefined
      })
      yield* this.wires.listen(node, server.http)
      yield* Effect.addFinalizer(() =>
        Effect.interruptible(shutDown(server, store.replica, Scope.close(ofMember, Exit.void)))
      )
    })
  }

  /** The HTTP client of browsers, with connections of its own. */
  readonly http: Effect.Effect<HttpClient.HttpClient, never, Scope.Scope> = Effect.gen(this, function*() {
    const { draws, tell } = this.run
    const agent = this.wires.agent(draws.chance(0.8))
    yield* Effect.addFinalizer(() => Effect.sync(() => agent.destroy()))
    const layer = Layer.provide(FetchHttpClient.layer, Layer.succeed(FetchHttpClient.Fetch, fetchOver(agent, tell)))
    return HttpClient.withTracerDisabledWhen(Context.get(yield* Layer.build(layer), HttpClient.HttpClient), () => true)
  })

  /** A client also knows the addresses that new members will have. */
  client(holder: keyof typeof secrets): Effect.Effect<Client.ClientService, never, Scope.Scope> {
    return Effect.flatMap(this.http, (http) => {
      const { allows, configuration: { nodes, tempo }, draws } = this.run
      const known = draws.shuffled(names.slice(0, nodes.length + (allows("members") ? 6 : 0)))
      return Client.make({
        endpoints: known.map((node) => `http://${node}`),
        token: this.hasTokens ? secrets[holder] : undefined,
        timeout: draws.size(4, 40) * tempo
      }).pipe(Effect.provideService(HttpClient.HttpClient, http), Effect.orDie)
    })
  }

  /** The token of a guest is revoked while it watches. */
  readonly revocation: Effect.Effect<void> = Effect.scoped(Effect.gen(this, function*() {
    const { configuration: { tempo }, count, draws } = this.run
    const guest = yield* this.client("guest")
    this.guestProblem = "it still watches"
    yield* Effect.fork(Effect.delay(
      Effect.sync(() => {
        this.holders = ["writer", "reader"]
        for (const reload of this.reloads.values()) reload()
      }),
      draws.size(1, 20) * tempo
    ))
    const watch = Effect.retry(Stream.runDrain(guest.watch({ prefix: Keys.prefix })), {
      while: ({ _tag }) => _tag === "Compacted"
    })
    const end = yield* Effect.match(watch, { onSuccess: () => "its end", onFailure: ({ _tag }) => _tag })
    this.guestProblem = end === "Unauthorized" && !this.holders.includes("guest")
      ? undefined
      : `the watch has reached ${end}`
    count(revoked)
  }))

  /** Disturbs the connections of the clients, until the healing. */
  readonly faults: Effect.Effect<void> = Effect.gen(this, function*() {
    const { run, wires } = this
    const { configuration: { tempo }, draws } = run
    const allowed = ["reset of clients", "cut of clients"].filter((fault) => run.allows(fault))
    while (allowed.length > 0) {
      yield* Effect.sleep(draws.size(tempo, 8 * tempo))
      wires.heal()
      if (run.isHealed()) return
      const [fault, nodes] = [draws.pick(allowed), draws.pick([[draws.pick(run.members())], run.members()])]
      run.used(fault)
      run.tell(`${fault} at ${nodes.join(", ")}`)
      for (const node of nodes) void (fault === "cut of clients" ? wires.cut(node) : wires.reset(node))
    }
  })
}
