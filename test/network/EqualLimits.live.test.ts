import { expect, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import type { NodeId } from "../../src/core/NodeId.js"
import { ActorStore, DurableActors, Raft, Storage } from "../../src/index.js"
import { logged } from "./logged.js"
import { a, b, freePort, tcp } from "./support.js"

it.live("nodes warn of each limit that must be equal and differs, and of no other", () =>
  Effect.gen(function*() {
    const ports = { a: yield* freePort, b: yield* freePort }
    const lines: Array<string> = []
    const start = (node: NodeId, size: number) =>
      DurableActors.layer([], { mailboxCapacity: size, maxAwakeActors: size }).pipe(
        Layer.provide(ActorStore.layerConsensus),
        Layer.provide(Raft.layer({ node, nodes: [a, b], maxCommandBytes: size })),
        Layer.provide([tcp(node, ports, { limits: { maxFrameBytes: 10 * size } }), Layer.fresh(Storage.layerMemory)]),
        Layer.build,
        Effect.provide(logged(lines))
      )
    yield* Effect.all([start(a, 100_000), start(b, 200_000)], { concurrency: 2 })
    const named = () => new Set(lines.flatMap((line) => /network: (\w+).* Give all nodes/.exec(line)?.[1] ?? []))
    yield* Effect.repeat(Effect.sleep("20 millis"), { until: () => named().size >= 3 })
    expect(named()).toEqual(new Set(["maxCommandBytes", "maxFrameBytes", "mailboxCapacity"]))
  }))
