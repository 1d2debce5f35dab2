/** Log lines and spans say whose code has made them. */
import { expect, it } from "@effect/vitest"
import { Effect, Layer, Logger, References, Schema } from "effect"
import { DurableQueue, Workflow } from "effect/workflow"
import { ActorNode, DurableActor } from "synod"
import * as ActorQueues from "synod/durable/ActorQueues"
import * as ActorWorkflows from "synod/durable/ActorWorkflows"
import { DurableActorTest } from "synod/testing"
import { ask, Chain, durable, hosting, places, Step, until } from "./actors.js"

/** Keeps the annotations of the last line with each text. */
const recorder = () => {
  const lines = {}
  const logger = Logger.make(({ fiber, message }) => {
    lines[String(message)] = fiber.getRef(References.CurrentLogAnnotations)
  })
  return { lines, logging: Logger.layer([logger]) }
}

it.live("the log lines of handlers and jobs name their actor, beside the annotations of the node", () => {
  const { lines, logging } = recorder()
  const Cart = durable((place) => Effect.log(place), "Cart")
  const ann = { region: "eu", actorType: "Cart", actorId: "ann/1" }
  return Effect.gen(function*() {
    yield* Effect.annotateLogs(ask(Cart, "ann/1", new Chain()), { request: 7 })
    yield* until(() => places.every((place) => place in lines))
    expect(places.map((place) => lines[place]))
      .toEqual([ann, { ...ann, job: "Job" }, ann, ann, { ...ann, actorId: "other" }])
  }).pipe(Effect.provide(hosting([Cart])), Effect.annotateLogs({ region: "eu" }), Effect.provide(logging))
})

it.live("the annotations of a step reach its fibers, and neither its callee nor its caller", () => {
  const { lines, logging } = recorder()
  const Stock = durable(() => Effect.log("callee"), "Stock")
  const Cart = durable(() =>
    Effect.all([ask(Stock, "pens", new Step(), { once: "stock" }), Effect.log("fiber")], { concurrency: 2 })
  )
  return Effect.gen(function*() {
    yield* ask(Cart, "ann", new Step())
    yield* Effect.log("caller")
    expect([lines.fiber, lines.callee, lines.caller])
      .toEqual([{ actorType: "Durable", actorId: "ann" }, { actorType: "Stock", actorId: "pens" }, {}])
  }).pipe(Effect.provide(hosting([Cart, Stock])), Effect.provide(logging))
})

it.live("the spans of handlers and jobs name their actor", () => {
  const spans = {}
  const Cart = durable((place) => Effect.map(Effect.currentSpan, (span) => spans[place] = span), "Cart")
  return Effect.gen(function*() {
    yield* Effect.withSpan(ask(Cart, "ann", new Chain()), "request")
    yield* until(() => places.every((place) => place in spans))
    const attributes = { actor: "Cart/ann", actorType: "Cart", actorId: "ann" }
    expect([spans.handler, spans.job].map((span) => [span.name, Object.fromEntries(span.attributes)]))
      .toEqual([["synod.durable.Chain", attributes], ["synod.durable.Job", attributes]])
  }).pipe(Effect.provide(hosting([Cart], { tracing: true })))
})

it.effect("the log lines of a cron task name it and its scheduled time", () => {
  const { lines, logging } = recorder()
  const app = ActorNode.layer([DurableActor.cron("report", "0 3 * * *", Effect.log("run"))])
  return Effect.gen(function*() {
    yield* DurableActorTest.advance("1 day")
    expect(lines.run).toMatchObject({ actorType: "report", scheduledTime: "1970-01-01T03:00:00.000Z" })
  }).pipe(Effect.provide(DurableActorTest.layer(app)), Effect.provide(logging))
})

it.live("the log lines of a workflow and of its queue's worker name the execution, and no actor of the engine", () => {
  const { lines, logging } = recorder()
  const keyed = { payload: { id: Schema.String }, idempotencyKey: ({ id }) => id }
  const Pdfs = DurableQueue.make({ name: "Pdfs", ...keyed })
  const Invoice = Workflow.make("Invoice", { ...keyed })
  const app = Layer.merge(
    Invoice.toLayer(({ id }) => Effect.andThen(Effect.log("body"), DurableQueue.process(Pdfs, { id }))),
    DurableQueue.worker(Pdfs, () => Effect.log("worker"))
  ).pipe(Layer.provideMerge(hosting([ActorWorkflows.engine(), ActorQueues.store()])))
  return Effect.gen(function*() {
    yield* Invoice.execute({ id: "7" })
    const execution = { workflow: "Invoice", executionId: yield* Invoice.executionId({ id: "7" }) }
    expect(lines.body).toMatchObject(execution)
    expect(lines.body).not.toHaveProperty("actorType")
    expect(lines.worker).toMatchObject({
      ...execution,
      queue: expect.stringContaining("Pdfs"),
      itemId: expect.any(String)
    })
  }).pipe(Effect.provide(app), Effect.provide(logging))
})
