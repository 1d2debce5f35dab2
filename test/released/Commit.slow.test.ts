/** Replicated commit beside nodes of released versions, and on their journals. */
import { Effect, Layer } from "effect"
import { mkdirSync } from "node:fs"
import { fileURLToPath } from "node:url"
import * as present from "synod/cluster"
import { TestCluster } from "synod/testing"
import { expect } from "vitest"
import { scaled } from "../scale.js"
import { book, books, counts, isCleared, soon, strand } from "../services/commit/books.js"
import { it } from "../simulated.js"
import { unpackDurable } from "./support.js"

const folder = fileURLToPath(new URL("../../build/released/commit", import.meta.url))
mkdirSync(folder, { recursive: true })
const releases: Record<string, typeof present> = {
  "0.5.0": await import(/* @vite-ignore */ unpackDurable("6224560", folder)),
  "0.6.0": await import(/* @vite-ignore */ unpackDurable("2c06835", folder)),
  "0.7.0": await import(/* @vite-ignore */ unpackDurable("95b108a", folder))
}

const nodeOf = (synod: typeof present) => Layer.provideMerge(books(synod), synod.ClusterNode.layer())

const upgradeFrom = (released: typeof present) =>
  Effect.gen(function*() {
    const { nodes: { a, b, c } } = yield* TestCluster.make(nodeOf(released), { nodes: ["a", "b", "c"] })
    let count = 0
    const allEnlistEachOther = Effect.gen(function*() {
      for (const [coordinator, host] of [[a, b], [b, c], [c, a]] as const) {
        expect(yield* soon(coordinator.run(counts))).toEqual([count, count])
        // a coordinator of 0.5.0 does not repeat the transaction from which it learns the epoch of its host
        const once = coordinator.run(book(host.name))
        if ((yield* once) === "Aborted") expect(yield* once).toBe("Committed")
        count++
      }
      yield* soon(a.run(isCleared))
    })
    const steps = [
      [a, a, "committing", { layer: nodeOf(present) }],
      [b, a, "committing", { disk: "blank" }],
      [b, b, "prepared", { layer: nodeOf(present) }],
      [b, c, "committing", { layer: nodeOf(present) }],
      [a, a, "committing", { layer: nodeOf(released) }]
    ] as const
    for (const [coordinator, host, moment, change] of steps) {
      yield* soon(coordinator.run(Effect.map(book(host.name), (outcome) => outcome === "Committed")))
      yield* strand(moment, coordinator, host)
      count += moment === "committing" ? 2 : 1
      yield* host.kill
      yield* host.restart(change)
      yield* soon(host.run(counts))
      yield* allEnlistEachOther
    }
  })

for (const [version, released] of Object.entries(releases)) {
  it.sim(
    `a cluster of ${version} upgrades node by node with open transactions, loses a disk meanwhile, and rolls back`,
    { seeds: scaled(1), timeout: 170_000 },
    upgradeFrom(released)
  )
}
