import { assert, it } from "@effect/vitest"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Metric from "effect/Metric"
import { render } from "synod/cluster/http/prometheus"
import * as Network from "synod/network/Network"
import { nodeFamilies } from "synod/server/monitoring/metrics"
import * as ReplicaMetrics from "synod/services/consensus/ReplicaMetrics"
import { KeyValue } from "synod/services/KeyValue"
import * as Raft from "synod/services/Raft"
import * as Storage from "synod/storage/Storage"
import { temporary } from "../../../storage/support.js"
import { quiet } from "../../support.js"

/** The values of a metric by their tags. */
const valuesOf = (name: string) =>
  new Map(
    Metric.snapshotUnsafe(Context.empty()).filter(({ id }) => id === name).map(({ attributes, state, type }) => [
      Object.entries(attributes ?? {}).map(([key, value]) => `${key}=${value}`).toSorted().join(),
      type === "Gauge" ? state.value : type === "Counter" ? state.count : NaN
    ])
  )

it.live("a replica has metrics of Effect, and the same ones for Prometheus", () =>
  quiet(Effect.gen(function*() {
    const directory = yield* temporary
    const replica = Effect.map(KeyValue, ({ replica }) => replica)
    const node = KeyValue.layer.pipe(
      Layer.provide(Raft.layer({ node: "metered", nodes: ["metered"], snapshotEvery: 16 })),
      Layer.provideMerge(Layer.merge(Network.layerMemory(), Storage.layerFile({ directory })))
    )
    const context = yield* Layer.build(node)
    yield* Effect.gen(function*() {
      const store = yield* KeyValue
      for (let i = 0; i < 40; i++) yield* store.put("k", String(i))
      yield* Layer.build(ReplicaMetrics.layer(replica, "10 millis"))
      assert.strictEqual(valuesOf("synod_role").get("node=metered,role=leader"), 1)
      assert.strictEqual(valuesOf("synod_role").get("node=metered,role=follower"), 0)
      assert.strictEqual(valuesOf("synod_proposals_total").get("node=metered"), 40)
      yield* store.put("k", "again")
      yield* Effect.repeat(Effect.sleep("5 millis"), {
        until: () => valuesOf("synod_proposals_total").get("node=metered") === 41
      })
      const network = yield* Network.Network
      const text = render(
        nodeFamilies(yield* store.replica.status, yield* store.replica.stats, yield* network.stats)
      )
      const lines = text.trimEnd().split("\n")
      for (const name of ["synod_journal_sync_seconds", "synod_snapshot_seconds"]) {
        const count = Number(lines.find((line) => line.startsWith(`${name}_count `))!.split(" ")[1])
        assert.isAbove(count, 0, name)
        assert.include(lines, `${name}_bucket{le="+Inf"} ${count}`)
      }
      // each sample follows the HELP and TYPE of its family, and no family occurs twice
      const types = lines.filter((line) => line.startsWith("# TYPE ")).map((line) => line.split(" ")[2]!)
      assert.strictEqual(new Set(types).size, types.length)
      let family = ""
      for (const line of lines) {
        if (line.startsWith("# HELP ")) assert.match(line, /^# HELP \w+ \w/)
        else if (line.startsWith("# TYPE ")) family = line.split(" ")[2]!
        else assert.isTrue(line.startsWith(family), line)
      }
    }).pipe(Effect.provide(context))
  })))
