/** The same workflows and entities on `ClusterStorage` with a tiny `maxBytes`, and on Effect's SQL storage. */
import * as NodeCrypto from "@effect/platform-node/NodeCrypto"
import { afterAll, beforeAll, expect, it } from "@effect/vitest"
import * as SqlMessageStorage from "effect/cluster/SqlMessageStorage"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as ClusterStorage from "synod/services/ClusterStorage"
import * as Raft from "synod/services/Raft"
import type { Server } from "../../../benchmarks/suites/commit/postgres.js"
import { binaries, start } from "../../../benchmarks/suites/commit/postgres.js"
import { inSoak } from "../../scale.js"
import { client } from "../consensus/shared-log/postgres.js"
import { memoryGrounds, quiet } from "../support.js"
import { execute, generate } from "./clusterWorkload.js"

const isInstalled = binaries() !== undefined
let server: Server

beforeAll(async () => {
  if (isInstalled) server = await start()
})

afterAll(() => server?.stop())

const plans = [...inSoak([1, [0, 100, 3_000]] as const), [2, [10, 10, 10, 10, 30_000, 600_000]] as const]

for (const [seed, sizes] of plans) {
  it.live.skipIf(!isInstalled)(
    `law: ClusterStorage gives the results and the effects of the SQL storage (seed ${seed})`,
    () =>
      quiet(Effect.gen(function*() {
        const plan = generate(seed, sizes)
        const { a: ground } = yield* memoryGrounds()
        const replicated = (node: string) =>
          ClusterStorage.layerMessages({ maxBytes: 6_000 }).pipe(
            Layer.provide(Raft.layer({ node, nodes: ["runner", "client"], timeout: "1 minute" })),
            Layer.provide(Layer.succeedContext(ground))
          )
        const sql = () =>
          Layer.provide(SqlMessageStorage.layerWith({ prefix: `seed${seed}` }), [
            client(server),
            NodeCrypto.layerDigest
          ])
        const [found, expected] = yield* Effect.all([execute(plan, replicated), execute(plan, sql)], {
          concurrency: 2
        })
        expect(found).toEqual(expected)
        expect(new Set(Object.values(found.effects))).toEqual(new Set([1]))
        expect([...found.workflows, ...found.calls].filter((result) => result.startsWith("failed"))).toEqual([])
      })),
    120_000
  )
}
