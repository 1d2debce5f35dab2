// Workflows in virtual time: a permit, a queue, a rate limit, and an operator's signal, retry and restart.
import { RateLimiter } from "@effect/experimental"
import { Activity, DurableDeferred, DurableQueue, Workflow } from "@effect/workflow"
import { Effect, Layer, Logger, LogLevel, Schema } from "effect"
import { ActorNode } from "synod"
import * as ActorQueues from "synod/durable/ActorQueues"
import * as ActorRateLimits from "synod/durable/ActorRateLimits"
import * as ActorWorkflows from "synod/durable/ActorWorkflows"
import { Deterministic } from "synod/lab"
import * as TestCluster from "synod/lab/testing/TestCluster"

const lines: Array<string> = []
let isBroken = true
const step = (name: string) =>
  Activity.make({
    name,
    execute: Effect.suspend(() => isBroken ? Effect.die("a bug") : Effect.sync(() => void lines.push(`${name} has run`)))
  })

const declared = {
  payload: { id: Schema.String },
  idempotencyKey: ({ id }: { readonly id: string }) => id,
  success: Schema.String
}
const Pdfs = DurableQueue.make({ name: "Pdfs", ...declared })
const Invoice = Workflow.make({ name: "Invoice", ...declared })
const Refund = Workflow.make({ name: "Refund", ...declared, error: Schema.String })
const Report = Workflow.make({ name: "Report", ...declared })
const Approved = DurableDeferred.make("approved", { success: Schema.String })

const main = Layer.mergeAll(
  Invoice.toLayer(({ id }) =>
    Effect.gen(function*() {
      const approver = yield* DurableDeferred.await(Approved)
      return `${yield* DurableQueue.process(Pdfs, { id })}, approved by ${approver}`
    })
  ),
  DurableQueue.worker(Pdfs, ({ id }) => Effect.sync(() => (lines.push(`rendering ${id}`), `${id}.pdf`))),
  Refund.toLayer(() =>
    Activity.make({ name: "reserve", execute: Effect.void }).pipe(
      Workflow.withCompensation(() => step("release")),
      Effect.zipRight(Effect.fail("declined"))
    )
  ),
  Report.toLayer(() => Effect.as(step("count"), "counted"))
).pipe(Layer.provideMerge(ActorNode.layer(
  [ActorWorkflows.engine({ concurrency: { Invoice: 1 } }), ActorQueues.store({ lease: "1 minute" }), ActorRateLimits.store()],
  { partitions: 2 }
)))

const idOf = (idempotencyKey: string) =>
  Effect.map(ActorWorkflows.list({ idempotencyKey }), ({ items }) => items[0]!.executionId)

const invoices = Effect.gen(function*() {
  for (const id of ["first", "second"]) yield* Effect.delay(Invoice.execute({ id }, { discard: true }), "1 second")
  // the first has the permit, so the earlier signal of the second does not let it pass
  for (const id of ["second", "first"]) {
    const options = { value: "ann", force: id === "second" }
    yield* Effect.delay(ActorWorkflows.signal(Invoice, yield* idOf(id), "approved", options), "10 seconds")
  }
  lines.push(yield* Invoice.execute({ id: "second" }))
})

const repairs = Effect.gen(function*() {
  yield* Effect.exit(Refund.execute({ id: "refund" }))
  yield* Effect.exit(Report.execute({ id: "report" }))
  isBroken = false
  lines.push(`retried: ${yield* ActorWorkflows.retry(Refund, yield* idOf("refund"))}`)
  yield* Effect.sleep("10 seconds")
  lines.push(`left to dismiss: ${yield* ActorWorkflows.dismiss(Refund, yield* idOf("refund"))}`)

  const report = yield* idOf("report")
  const { revision } = yield* ActorWorkflows.previewRestart(Report, report, { undone: [] })
  yield* ActorWorkflows.restart(Report, report, { revision, undone: [] })
  lines.push(`restarted: ${yield* Report.execute({ id: "report" })}`)
})

const mail = Effect.flatMap(RateLimiter.RateLimiter, (limiter) => limiter.consume({ key: "ann", limit: 2, window: "1 day" }))
  .pipe(Effect.match({ onFailure: ({ reason }) => reason, onSuccess: ({ remaining }) => `${remaining} left` }))

const story = Effect.gen(function*() {
  const { nodes: { a } } = yield* TestCluster.make(main, { nodes: ["a"], allowsDefect: (defect) => defect === "a bug" })
  yield* a.run(Effect.all([invoices, repairs]))
  for (const number of [1, 2, 3]) {
    lines.push(`mail ${number}: ${yield* a.run(mail)}`)
    yield* a.restart()
  }
})

const quiet = Logger.withMinimumLogLevel(Effect.scoped(story), LogLevel.None)
await Effect.runPromise(Effect.flatMap(Deterministic.run(quiet, { seed: 1 }), ({ exit }) => exit))
console.log(lines.join("\n"))
/* prints
rendering first
rendering second
second.pdf, approved by ann
retried: true
release has run
left to dismiss: false
count has run
restarted: counted
mail 1: 1 left
mail 2: 0 left
mail 3: Exceeded
*/
