/** The metrics of durable actors. They matter most in an outage, so a silent store does not hold them up. */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import type { Scope } from "effect/Scope"
import { ActorSystem } from "../../../../actor/ActorSystem.js"
import { measureOnDemand } from "../../../../actor/internal/Reporter.js"
import type { Histogram } from "../../../../cluster/contract/actors/data.js"
import { executionTroubles, type OldestWaits } from "../../../../cluster/contract/actors/executions.js"
import { type Causes, causesOf, countOf } from "../../../../cluster/contract/actors/troubles.js"
import type * as Prometheus from "../../../../cluster/http/prometheus.js"
import type { Admin } from "../../../../cluster/internal/Services.js"
import * as Microtask from "../../../../fibers/Microtask.js"
import * as Durations from "../../../../time/Durations.js"
import { findWorkflows } from "../attachments.js"
import { healthOf } from "../health.js"
import type { Node } from "../node.js"
import { overview } from "../operations/overview.js"
import type { Usage } from "../stores/types.js"
import { sizesOf } from "./sizes.js"

/** The store is measured at most this often, and a scrape waits this long for it. */
const measureMillis = 10_000
const waitMillis = 1_000

/** The first request begins the count at each host, so a measurement waits a little for that. */
const pausesMillis = [20, 80, 200, 500]

const countCauses = Effect.fnUntraced(function*(node: Node) {
  let causes = causesOf(yield* overview(node))
  for (const millis of pausesMillis) {
    if (!causes.isCounting) break
    yield* Durations.sleep(millis)
    causes = causesOf(yield* overview(node))
  }
  return causes
})

type Counts = ReadonlyArray<readonly [trouble: string, count: number]>

/** While the hosts have no whole count, as during an upgrade, the lists give one up to 100. */
const troublesOf = (node: Node, causes: Causes): Effect.Effect<Counts> => {
  const workflows = findWorkflows(node, "a scrape")
  if (workflows === undefined) return Effect.succeed([])
  return Effect.forEach([...executionTroubles, "suspended" as const], (trouble) => {
    const counted = countOf(causes, trouble)
    if (causes.gap === null) return Effect.succeed([trouble, counted] as const)
    return Effect.match(
      workflows.list({ ...trouble === "suspended" ? { status: trouble } : { trouble }, limit: 100 }),
      {
        onFailure: () => [trouble, counted] as const,
        onSuccess: ({ items }) => [trouble, Math.max(counted, items.length)] as const
      }
    )
  })
}

const waitsOf = (node: Node): Effect.Effect<OldestWaits> => {
  const [workflows, none] = [findWorkflows(node, "a scrape"), { items: [] }]
  return workflows === undefined ? Effect.succeed(none) : Effect.orElseSucceed(workflows.oldestWaits(), () => none)
}

export const makeScrape = (node: Node): Effect.Effect<Admin["metrics"], never, Scope> =>
  Effect.gen(function*() {
    const [scope, now] = [yield* Effect.scope, yield* Durations.makeStopwatch]
    const sizes = Effect.orElseSucceed(sizesOf(node.env.store), (): Usage["tables"] => ({}))
    const system = node.env.tenant && Context.get(node.env.tenant.services, ActorSystem)
    const reportVirtual = system === undefined ? Effect.void : yield* measureOnDemand(system)
    let tables: Usage["tables"] = {}
    let causes: Causes | undefined
    let troubles: Counts = []
    let waits: OldestWaits = { items: [] }
    let dueAt = 0
    const refresh = Effect.gen(function*() {
      tables = yield* sizes
      causes = yield* countCauses(node)
      troubles = yield* troublesOf(node, causes)
      waits = yield* waitsOf(node)
    })
    const measure = Effect.suspend(() => {
      if (now() < dueAt) return Effect.void
      dueAt = Infinity
      return Effect.ensuring(refresh, Effect.sync(() => dueAt = now() + measureMillis))
    })
    return Effect.gen(function*() {
      yield* Effect.timeoutOption(Fiber.join(yield* Microtask.forkIn(measure, scope)), waitMillis)
      yield* reportVirtual
      return familiesOf(node, tables, causes, troubles, waits)
    })
  })

const familiesOf = (
  node: Node,
  tables: Usage["tables"],
  causes: Causes | undefined,
  troubles: Counts,
  waits: OldestWaits
): ReadonlyArray<Prometheus.Family | Prometheus.Histogram> => {
  const labels = { node: node.env.store.node }
  const gauge = (name: string, help: string, samples: Prometheus.Family["samples"]) =>
    ({ name: `synod_durable_${name}`, help, type: "gauge", samples }) as const
  const histogram = (name: string, help: string, { bounds, counts, sum }: Histogram): Prometheus.Histogram => {
    let count = 0
    const buckets = counts.map((more, i) => [bounds[i] ?? Infinity, count += more] as const)
    return { name: `synod_durable_${name}`, help, type: "histogram", samples: [{ labels, buckets, sum, count }] }
  }
  const { callSeconds, stepSeconds, virtual } = node.report()
  return [
    gauge("ready", "1 if the node can serve calls.", [{ labels, value: Number(healthOf(node).isReady) }]),
    gauge(
      "store_bytes",
      "Estimated size of each table of the whole store.",
      Object.entries(tables).map(([table, value]) => ({ labels: { ...labels, table }, value }))
    ),
    ...causes === undefined ? [] : [
      gauge("failures_complete", "1 if the counts of failures include all partitions.", [
        { labels, value: Number(causes.gap === null) }
      ]),
      gauge(
        "failures",
        "Failed or troubled executions and dead letters of the whole store, by their 50 most frequent causes.",
        causes.groups.map(({ count, id, name, status, trouble }) => (
          { labels: { ...labels, trouble, status: status ?? "", name, cause: id ?? "other" }, value: count }
        ))
      )
    ],
    ...troubles.length === 0 ? [] : [gauge(
      "troubled_executions",
      "Executions of the whole store with each trouble.",
      troubles.map(([trouble, value]) => ({ labels: { ...labels, trouble }, value }))
    )],
    ...waits.items.length === 0 ? [] : [gauge(
      "oldest_signal_wait_seconds",
      "Age of the oldest wait for a signal of each workflow, in the whole store.",
      waits.items.map(({ seconds, workflow }) => ({ labels: { ...labels, workflow }, value: seconds }))
    )],
    ...virtual === undefined ? [] : [
      {
        name: "synod_virtual_actors",
        help: "Virtual actors of each type that are in memory at the node.",
        type: "gauge",
        samples: virtual.map(({ active, type }) => ({ labels: { ...labels, type }, value: active }))
      } as const
    ],
    histogram("step_seconds", "Durations of steps.", stepSeconds),
    histogram("call_seconds", "Times from a call of the node to its answer.", callSeconds)
  ]
}
