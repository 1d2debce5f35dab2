/** `GET /backup` of a store on disk. */
import { expect, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Scope from "effect/Scope"
import * as Http from "node:http"
import * as Server from "synod/server/http/server"
import * as DiskMap from "synod/services/consensus/DiskMap"
import { DiskStore } from "synod/services/key-value/internal/diskStore"
import { temporary } from "../storage/support.js"
import { fakeNetwork, fakeStore } from "./fakeStore.js"

const serving = Effect.gen(function*() {
  const folder = yield* temporary
  const lifetime = yield* Effect.acquireRelease(Scope.make(), Scope.close)
  const { data, flush, write } = yield* Scope.provide(DiskMap.engine.open(folder), lifetime)
  // more than the buffers of a connection hold
  for (let i = 0; i < 400; i++) write(() => data.set(`key ${i}`, "x".repeat(100_000)))
  yield* flush // changes that are still in memory stay readable
  const { store } = fakeStore()
  const versions: Array<DiskMap.DiskMapVersion> = []
  const state = new DiskStore({ ...data, version: () => versions[versions.push(data.version()) - 1]! })
  const read = <A>(f: (state: DiskStore, revision: number) => A) => Effect.sync(() => f(state, 1))
  const { address: { port } } = yield* Server.make({
    listen: { host: "127.0.0.1", port: 0 },
    algorithm: "raft",
    store: { ...store, replica: { ...store.replica, read } } as unknown as typeof store,
    network: fakeNetwork,
    maxValueBytes: 1_000,
    maxInFlight: 64
  })
  const get = (path: string) =>
    Effect.callback<Http.IncomingMessage>((resume) => {
      Http.get({ host: "127.0.0.1", port, path, agent: false }, (response) => resume(Effect.succeed(response)))
    })
  return { get, lifetime, versions }
})

it.live("a member sends 16 backups at a time, and one that its client gives up makes room", () =>
  Effect.gen(function*() {
    const { get, versions } = yield* serving
    const responses = yield* Effect.replicateEffect(get("/backup"), 17)
    expect(responses.map(({ statusCode }) => statusCode)).toEqual([...Array.from({ length: 16 }, () => 200), 503])
    for (const response of responses) response.destroy()
    const next = yield* Effect.repeat(get("/backup"), { until: ({ statusCode }) => statusCode === 200, times: 1_000 })
    expect(next.destroy().statusCode).toBe(200)
    expect(versions.some((version) => !version.isOpen())).toBe(true)
  }))

it.live("a backup whose state is replaced ends with a broken connection, and without its last line", () =>
  Effect.gen(function*() {
    const { get, lifetime } = yield* serving
    const response = yield* get("/backup")
    expect(response.statusCode).toBe(200)
    yield* Effect.callback((resume) => void response.once("readable", () => resume(Effect.void)))
    yield* Scope.close(lifetime, Exit.void)
    let text = ""
    yield* Effect.callback((resume) => {
      response.on("error", () => {}).on("close", () => resume(Effect.void))
      response.setEncoding("utf8").on("data", (piece: string) => void (text += piece))
    })
    expect([response.complete, text.includes("\"keys\":400"), text.includes("sha256")]).toEqual([false, true, false])
    expect((yield* get("/health/live")).resume().statusCode).toBe(200)
  }))
