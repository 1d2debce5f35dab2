/** Small parts of the command line: the verdict of the demo, and safe text output. */
import { assert, describe, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Metric from "effect/Metric"
import * as FastCheck from "fast-check"
import type { Seen } from "synod/cli/internal/demo/story"
import { complaint } from "synod/cli/internal/demo/story"
import { percentile } from "synod/cli/internal/demo/workload"
import { oneLine } from "synod/cli/Output"
import { ofEffect, render, single } from "synod/cluster/http/prometheus"
import { makeRecorder } from "synod/lab/consistency/History"

describe("a failure of the demo", () => {
  const seen = (change: Partial<Seen>, lost: Seen["workload"]["lost"] = []): Seen => ({
    crashes: 1,
    restarts: 1,
    partitions: 1,
    elections: 2,
    workload: {
      history: makeRecorder<never, never>().history(),
      operations: 1,
      acknowledged: 1,
      failed: 0,
      unknown: 0,
      latencies: [1],
      throughput: 1,
      lost
    },
    ...change
  })
  it("is a history that is not linearizable, a lost write, or a fault without effect", () => {
    assert.isUndefined(complaint(seen({}), "consistent"))
    assert.match(complaint(seen({}), "inconsistent")!, /not linearizable/)
    assert.match(complaint(seen({}), "unknown")!, /not linearizable/)
    assert.match(complaint(seen({}, [{ key: "own1", acknowledged: 7, found: "6" }]), "consistent")!, /own1: write 7/)
    for (const change of [{ crashes: 0 }, { restarts: 0 }, { partitions: 0 }]) {
      assert.match(complaint(seen(change), "consistent")!, /needs at least one of each/)
    }
  })
})

describe("text output", () => {
  it("is one line for any input", async () => {
    assert.strictEqual(oneLine("\u001b[31mred\u001b[0m\n\n next\r\u0007"), "red; next??")
    await FastCheck.assert(
      FastCheck.property(FastCheck.string({ unit: "binary" }), (text) => {
        // oxlint-disable-next-line no-control-regex -- none of them may be left
        assert.notMatch(oneLine(text), /[\u0000-\u001f\u007f]/)
      })
    )
  })

  it("follows the format of Prometheus, with escaped labels, and without empty families", () => {
    const labelled = {
      name: "b",
      help: "two\nlines",
      type: "gauge" as const,
      samples: [{ labels: { l: "a\"\\\n" }, value: 0.5 }]
    }
    const empty = { name: "c", help: "none", type: "gauge" as const, samples: [] }
    assert.strictEqual(
      render([single("counter", "a_total", "one", Infinity), labelled, empty]),
      [
        "# HELP a_total one",
        "# TYPE a_total counter",
        "a_total +Inf",
        "# HELP b two\\nlines",
        "# TYPE b gauge",
        "b{l=\"a\\\"\\\\\\n\"} 0.5",
        ""
      ].join("\n")
    )
  })

  it("gives each combination of tags its own series, also for histograms", () => {
    const bounds = Metric.boundariesFromIterable([1, 2])
    const waits = Metric.histogram("units_wait_seconds", { boundaries: bounds, description: "Waits." })
    const calls = Metric.counter("units_calls_total", { description: "Calls." })
    for (const [route, value] of [["a", 0.5], ["a", 1.5], ["b", 9]] as const) {
      Effect.runSync(Metric.update(Metric.withAttributes(waits, { route }), value))
      Effect.runSync(Metric.update(Metric.withAttributes(calls, { route }), 1))
    }
    const sorted = render(ofEffect("units_")).trimEnd().split("\n").sort()
    assert.deepStrictEqual(sorted, [
      "# HELP units_calls_total Calls.",
      "# HELP units_wait_seconds Waits.",
      "# TYPE units_calls_total counter",
      "# TYPE units_wait_seconds histogram",
      "units_calls_total{route=\"a\"} 2",
      "units_calls_total{route=\"b\"} 1",
      "units_wait_seconds_bucket{route=\"a\",le=\"+Inf\"} 2",
      "units_wait_seconds_bucket{route=\"a\",le=\"1\"} 1",
      "units_wait_seconds_bucket{route=\"a\",le=\"2\"} 2",
      "units_wait_seconds_bucket{route=\"b\",le=\"+Inf\"} 1",
      "units_wait_seconds_bucket{route=\"b\",le=\"1\"} 0",
      "units_wait_seconds_bucket{route=\"b\",le=\"2\"} 0",
      "units_wait_seconds_count{route=\"a\"} 2",
      "units_wait_seconds_count{route=\"b\"} 1",
      "units_wait_seconds_sum{route=\"a\"} 2",
      "units_wait_seconds_sum{route=\"b\"} 9"
    ])
  })

  it("percentiles are measured values", () => {
    const values = Array.from({ length: 100 }, (_, i) => i + 1)
    assert.deepStrictEqual([percentile(values, 0.5), percentile(values, 0.99), percentile([], 0.5)], [51, 100, 0])
  })
})
