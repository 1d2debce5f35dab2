/** A node with a workflow and its API on a real socket. */
import { Effect, Layer, Logger, ManagedRuntime, Schema } from "effect"
import { Activity, Workflow } from "effect/workflow"
import { ActorAdmin, ActorStore, DurableActors } from "synod/durable"
import * as ActorWorkflows from "synod/durable/ActorWorkflows"
import { expect, onTestFinished } from "vitest"
import { Account, clientOf, tokens } from "../actors/operations/served.js"
import { body, capturing, declare, race, sleep, start, wait } from "./office.js"

/** A name that would act as markup, and would clear a terminal. */
export const oddName = "<img src=x onerror=alert(1)>\u001b[2J"

const Payout = declare("Payout").annotate(Workflow.SuspendOnFailure, true)

/** It fails while the provider is broken, and so does its refund. */
const Order = capturing(declare("Order"))

/** The execution "long" is blocked by its history, and "broken" fails until it is repaired. */
export const operated = async () => {
  const log = []
  const provider = { isBroken: true }
  const step = (name, execute = Effect.sleep(30)) => Activity.make({ name, error: Schema.String, execute })
  const layer = body(function*(id) {
    yield* Workflow.withCompensation(step("charge"), () => Effect.ignore(step("refund")))
    yield* step(oddName)
    for (let i = 0; i < (id.startsWith("long") ? 20 : 0); i++) yield* step(`round ${i}`, Effect.void)
    if (id === "broken" && provider.isBroken) yield* Effect.fail(oddName)
    return yield* race("answer", [wait("webhook"), Effect.as(sleep("patience", "3 days"), "late")])
  }, Payout)
  const call = Effect.suspend(() => provider.isBroken ? Effect.die(new Error("the provider says 502")) : Effect.void)
  const orders = body(function*() {
    yield* step("check")
    yield* Workflow.withCompensation(step("debit"), () => Effect.orDie(step("refund", call)))
    yield* step("pay", call)
    return yield* wait("webhook")
  }, Order)
  let url
  const served = Effect.map(ActorAdmin.serve({ http: "127.0.0.1:0", tokens }), (server) => url = server.url)
  const logger = Logger.make(({ message }) => void log.push([message].flat().join(" ")))
  const runtime = ManagedRuntime.make(
    Layer.mergeAll(layer, orders, Layer.effectDiscard(served)).pipe(
      Layer.provideMerge(DurableActors.layer([Account, ActorWorkflows.engine({ maxHistoryEntries: 12 })])),
      Layer.provide(ActorStore.layerMemoryWith({ partitions: 4 })),
      Layer.provideMerge(Logger.layer([logger]))
    )
  )
  onTestFinished(() => runtime.dispose())
  await runtime.runPromise(DurableActors.ready)
  const reaches = (executionId, status, workflow = "Payout") =>
    expect.poll(async () => (await runtime.runPromise(ActorWorkflows.describe(workflow, executionId))).status, {
      timeout: 30_000
    }).toBe(status)
  /** Starts an execution, and returns its id when it has this status. */
  const begin = async (id, status) => {
    const executionId = await runtime.runPromise(Effect.andThen(start(id, Payout), Payout.executionId({ id })))
    await reaches(executionId, status)
    return executionId
  }
  const order = (id) => runtime.runPromise(Effect.exit(Order.execute({ id })))
  return { order, begin, log, provider, reaches, url, send: clientOf(url) }
}
