/**
 * The member and the HTTP server of `synod node` at each node, and their clients outside of the nodes. The clients change
 * between the members as these fail, stop and are replaced, and as their own connections are reset or cut.
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as FetchHttpClient from "effect/http/FetchHttpClient"
import * as HttpClient from "effect/http/HttpClient"
import * as Latch from "effect/Latch"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import * as Result from "effect/Result"
import * as Scope from "effect/Scope"
import { Tokens } from "../../../../src/cluster/http/tokens.js"
import * as NodeId from "../../../../src/core/NodeId.js"
import { Network } from "../../../../src/network/Network.js"
import type { DataFolder } from "../../../../src/server/dataFolder.js"
import * as Server from "../../../../src/server/http/server.js"
import * as Member from "../../../../src/server/member.js"
import { shutDown } from "../../../../src/server/shutdown.js"
import type { StoredIdentity } from "../../../../src/services/key-value/internal/identityFile.js"
import { KeyValue } from "../../../../src/services/key-value/KeyValue.js"
import { Storage } from "../../../../src/storage/Storage.js"
import type { At, Backup, Ground, Run, Start, Workload } from "../../Workload.js"
import { takeBackup } from "../storeBackup.js"
import { fetchOver } from "./fetch.js"
import { maxValueBytes } from "./Keys.js"
import { rareEvents, Visitors, type Way } from "./Visitors.js"
import { Wires } from "./Wires.js"

const outvoted = "http: a member with another identity is outvoted"
const removed = "http: a removed member says so"

export const http: Workload = {
  name: "http",
  service: "store",
  isAlone: true, // its consensus has a network of its own
  isOwnProgram: true,
  rareEvents: [...rareEvents, outvoted, removed],
  fits: ({ foundation }) => foundation !== "shared-log", // `synod node` has none
  draw: (run, use) =>
    Effect.gen(function*() {
      const site = new Site(run, yield* Wires.make(run))
      const visitors = new Visitors(run, site, yield* Effect.scope)
      return use<KeyValue>({
        layer: (start, consensus) => Layer.effect(KeyValue, site.serve(start, consensus)),
        clients: () => Effect.all([site.faults, visitors.clients], { concurrency: "unbounded", discard: true }),
        settle: (at) => Effect.andThen(visitors.settle, site.settle(at, visitors)),
        judge: () => visitors.judge(),
        hasIdentity: true,
        backUp: Effect.map(
          takeBackup(run, "linearizable"),
          Option.map(({ entries, restore, revision }): Backup => ({
            revision,
            onRestore: () => visitors.keys.onRestore(entries),
            restore: (start) =>
              Effect.andThen(
                restore(start),
                site.folderOf(start.node).writeIdentity({
                  backup: { sha256: "0".repeat(64), revision, members: start.nodes.toSorted() }
                })
              )
          }))
        )
      })
    })
}

/** The servers of a run, and the way to them. */
class Site implements Way {
  private tokens: string | undefined
  /** How to make each running server read the file of tokens again. */
  private readonly reloads = new Map<string, () => void>()
  private readonly folders = new Map<string, DataFolder>()
  private readonly maxInFlight: number
  /** The time until which the clients stay cut off. */
  private cutUntil = 0

  constructor(private readonly run: Run, private readonly wires: Wires) {
    this.maxInFlight = run.allows("few requests in flight") ? run.draws.between(6, 10) : 64
    run.onEvent(({ kind, node }) => kind === "wipe" && this.folders.delete(node))
  }

  readonly originOf = (node: string): string => `http://${node}`

  readonly cutOff = (millis: number): void => {
    const { run } = this
    if (run.isHealed()) return
    run.tell(`the clients are cut off for ${millis} ms`)
    this.cutUntil = run.now() + millis
    for (const node of run.members()) this.wires.cut(node)
  }

  setTokens(text: string): void {
    this.tokens = text
    for (const reload of this.reloads.values()) reload()
  }

  folderOf(node: string): DataFolder {
    const files: { identity?: StoredIdentity } = {}
    const folder = this.folders.get(node) ?? {
      path: node,
      hasJournal: Effect.sync(() => files.identity !== undefined),
      readIdentity: Effect.sync(() => files.identity),
      writeIdentity: (identity) => Effect.delay(Effect.sync(() => void (files.identity = identity)), 1)
    }
    this.folders.set(node, folder)
    return folder
  }

  /** Runs a member as `synod node` does. */
  serve({ hasWrongStore = false, node, nodes }: Start, consensus: ReturnType<Ground["layer"]>) {
    return Effect.gen({ self: this }, function*() {
      const { configuration: { foundation, state }, count, violation } = this.run
      const ofMember = yield* Scope.fork(yield* Effect.scope, "sequential")
      const config = {
        id: NodeId.make(node),
        nodes,
        algorithm: foundation as Exclude<typeof foundation, "shared-log">, // see `fits`
        store: (state === "disk") === hasWrongStore ? "memory" as const : "disk" as const,
        folder: this.folderOf(node)
      }
      const member = yield* Scope.provide(
        Member.assemble(config, yield* Network, consensus, Layer.succeed(Storage, yield* Storage)),
        ofMember
      )
      yield* Effect.forkScoped(
        Effect.map(member.outvoted, (why) => hasWrongStore ? count(outvoted) : violation("members are alike", why))
      )
      const tokens = this.tokens === undefined ? undefined : Result.getOrThrow(Tokens.parse(this.tokens))
      const reload = yield* Latch.make()
      yield* Effect.forkScoped(Effect.map(reload.await, () => tokens?.replace(this.tokens!)))
      this.reloads.set(node, () => reload.openUnsafe())
      const { maxInFlight } = this
      const server = yield* Server.makeUnbound({ ...member, algorithm: foundation, tokens, maxValueBytes, maxInFlight })
      yield* this.wires.listen(node, server.http)
      yield* Effect.addFinalizer(() =>
        Effect.interruptible(shutDown(server, member.store.replica, Scope.close(ofMember, Exit.void)))
      )
      return member.store
    })
  }

  /** The HTTP client of browsers, with connections of its own. */
  readonly http: Effect.Effect<HttpClient.HttpClient, never, Scope.Scope> = Effect.gen({ self: this }, function*() {
    const { draws, tell } = this.run
    const agent = this.wires.agent(draws.chance(0.8))
    yield* Effect.addFinalizer(() => Effect.sync(() => agent.destroy()))
    const layer = Layer.provide(FetchHttpClient.layer, Layer.succeed(FetchHttpClient.Fetch, fetchOver(agent, tell)))
    return HttpClient.transformResponse(
      Context.get(yield* Layer.build(layer), HttpClient.HttpClient),
      Effect.provideService(HttpClient.TracerDisabledWhen, () => true)
    )
  })

  /** A removed member that still runs says so, if it can ask the leader. */
  settle(at: At<KeyValue>, { healthOf }: Visitors): Effect.Effect<void> {
    const { count, eventually, members } = this.run
    const statusAt = (node: string) =>
      Effect.map(at(node, Effect.flatMap(KeyValue, ({ replica }) => replica.status)), Option.getOrUndefined)
    const check = (node: string) =>
      Effect.gen(function*() {
        const [own, { leader } = {}] = [yield* statusAt(node), yield* statusAt(members()[0]!)]
        if (own === undefined || own.term === 0 || !own.members.some((one) => one.node === leader)) return undefined
        const answer = yield* healthOf(node)
        return answer?.includes("was removed") === true ? void count(removed) : `${node} answers ${answer ?? "ok"}`
      })
    return Effect.forEach(
      [...this.folders.keys()].filter((node) => !members().includes(node)),
      (node) => eventually("a removed member says so", check(node)),
      { discard: true }
    )
  }

  /** Disturbs the connections of the clients, until the healing. */
  readonly faults: Effect.Effect<void> = Effect.gen({ self: this }, function*() {
    const { run, wires } = this
    const { configuration: { tempo }, draws } = run
    const allowed = ["reset of clients", "cut of clients"].filter((fault) => run.allows(fault))
    for (;;) {
      yield* Effect.sleep(draws.size(tempo, 8 * tempo))
      if (!run.isHealed() && run.now() < this.cutUntil) continue
      wires.heal()
      if (run.isHealed()) return
      if (allowed.length === 0) continue
      const [fault, nodes] = [draws.pick(allowed), draws.pick([[draws.pick(run.members())], run.members()])]
      run.used(fault)
      run.tell(`${fault} at ${nodes.join(", ")}`)
      for (const node of nodes) void (fault === "cut of clients" ? wires.cut(node) : wires.reset(node))
    }
  })
}
