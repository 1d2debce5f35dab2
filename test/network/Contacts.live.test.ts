/** Nodes that know one other node at the start, and learn the addresses of the others from it. */
import { assert, describe, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Scope from "effect/Scope"
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import * as NodeId from "../../src/core/NodeId.js"
import { at, freePort, serviceOf, tcp, text, until } from "./support.js"

const folder = Effect.acquireRelease(
  Effect.sync(() => mkdtempSync(join(tmpdir(), "synod-contacts-"))),
  (path) => Effect.sync(() => rmSync(path, { recursive: true, force: true }))
)

/** A cluster whose nodes come and go. */
const cluster = Effect.gen(function*() {
  const directory = yield* folder
  const ports: Record<string, number> = {}
  const nodes = new Map<string, { readonly scope: Scope.Closeable; readonly reaches: (id: string) => boolean }>()
  const stop = (id: string) =>
    Effect.suspend(() => {
      const scope = nodes.get(id)?.scope
      nodes.delete(id)
      return scope === undefined ? Effect.void : Scope.close(scope, Exit.void)
    })
  const start = (id: string, known: ReadonlyArray<string>) =>
    Effect.gen(function*() {
      ports[id] ??= yield* freePort
      const node = NodeId.make(id)
      const scope = yield* Scope.make()
      const network = yield* Scope.provide(
        serviceOf(tcp(node, ports, {
          peers: Object.fromEntries([...known, id].map((peer) => [peer, at(ports[peer]!)])),
          meetsStrangers: true,
          addressFile: join(directory, `${id}.json`)
        })),
        scope
      )
      const endpoint = yield* Scope.provide(network.join({ node, codec: text, receive: () => {} }), scope)
      nodes.set(id, { scope, reaches: (peer) => endpoint.reachable(NodeId.make(peer)) })
    })
  yield* Effect.addFinalizer(() => Effect.forEach([...nodes.keys()], stop))
  const isMesh = () => [...nodes.values()].every(({ reaches }) => [...nodes.keys()].every((id) => reaches(id)))
  return { directory, ports, start, stop, whole: until(isMesh) }
})

describe("layerTcp that meets strangers", () => {
  it.live("nodes that know one address find all other nodes, also if they restart while the node at that address is down", () =>
    Effect.gen(function*() {
      const { start, stop, whole } = yield* cluster
      yield* start("a", [])
      yield* start("b", ["a"])
      yield* start("c", ["a"])
      yield* start("d", ["b"])
      yield* whole
      yield* stop("a")
      yield* stop("b")
      yield* start("e", ["d"])
      yield* whole
      for (const id of ["c", "d", "e"]) yield* stop(id)
      yield* start("c", ["a"])
      yield* start("d", ["b"])
      yield* start("e", ["d"])
      yield* whole
    }))

  it.live("a node that moves is found at its new address", () =>
    Effect.gen(function*() {
      const { ports, start, stop, whole } = yield* cluster
      yield* start("a", [])
      yield* start("b", ["a"])
      yield* start("c", ["a"])
      yield* whole
      yield* stop("c")
      ports["c"] = yield* freePort
      yield* start("c", ["a"])
      yield* whole
    }))

  it.live("a damaged address file is ignored and replaced", () =>
    Effect.gen(function*() {
      const { directory, start, whole } = yield* cluster
      const file = join(directory, "b.json")
      writeFileSync(file, "{\"a\": [")
      yield* start("a", [])
      yield* start("b", ["a"])
      yield* start("c", ["a"])
      yield* whole
      yield* until(() => readFileSync(file, "utf8").includes("\"c\""))
      assert.containsAllKeys(JSON.parse(readFileSync(file, "utf8")), ["c"])
    }))
})
