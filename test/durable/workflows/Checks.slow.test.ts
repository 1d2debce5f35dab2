/** `ActorCheck` runs unchanged workflows. */
import { expect, it } from "@effect/vitest"
import { Effect, Layer, Schedule } from "effect"
import { Activity, Workflow } from "effect/workflow"
import * as ActorWorkflows from "synod/durable/ActorWorkflows"
import { ActorCheck } from "synod/lab"
import { gives } from "../../lab/applications/toys.js"
import { tell } from "../actors/bank.js"
import { body, declare, interrupt, Job, signal, start, wait } from "./office.js"
import { payoutCheck, Refund, refund, Wallet } from "./payouts.js"

const checkOf = (services, rest = {}) => ({
  actors: [Wallet, ActorWorkflows.engine()],
  services,
  clients: { shop: start() },
  timeout: "10 minutes", // it counts real time, also on a busy machine
  ...rest
})
const activity = (name, execute) => Activity.make({ name, execute: Effect.asVoid(execute) })
const refunds = ({ stateOf }: ActorCheck.View) => stateOf(Wallet, "ann")
const mails = ActorCheck.table<number>("mails")
const mail = mails.update("ann", (count = 0) => count + 1)

it("a check finds the race between a webhook and its timeout, and tells it in the words of workflows", async () => {
  const { text } = await gives(
    payoutCheck(false),
    "violated",
    `Payout {"id":"p1"} is started by shop`,
    `reaches the end of the sleep "deadline"`,
    `ends the race "webhook" with "late"`,
    "The real runtime has repeated this run"
  )
  expect(text).not.toMatch(/WorkflowExecution|Write|Begin/)
})

it("the payout that first cancels its transfer holds with a fault", () =>
  gives(payoutCheck(true), "holds", "at most 1 fault", "a call that the engine of workflows repeats"))

it("the Schedule of a retry in an activity is no read of the clock", async () => {
  const failsOnce = Effect.flatMap(mail, (count) => count === undefined ? Effect.fail("once") : Effect.void)
  const services = body(function*() {
    yield* activity("mail", Effect.orDie(Effect.retry(failsOnce, Schedule.spaced(100))))
    return "done"
  })
  const { text } = await gives(checkOf(services, { maxFaults: 0 }), "holds")
  expect(text).not.toContain("clock")
})

it("a call in an activity takes effect once, also if a later job repeats the activity", () => {
  // `resume` starts another job, whose run repeats the activity that has suspended the execution
  const Fragile = declare("Fragile").annotate(Workflow.SuspendOnFailure, true)
  const failsOnce = Effect.flatMap(mail, (count) => count === undefined ? Effect.die("once") : Effect.void)
  const services = body(function*() {
    yield* activity("refund", Effect.andThen(refund, failsOnce))
    return "done"
  }, Fragile)
  const resume = Effect.flatMap(Fragile.executionId({ id: "a" }), (id) => Fragile.resume(id))
  return gives(
    checkOf(services, {
      clients: { shop: Effect.andThen(start("a", Fragile), resume) },
      maxFaults: 0,
      always: { once: (view) => refunds(view) <= 1 },
      sometimes: { repeated: ({ executionsOf }) => executionsOf(Fragile)[0]?.result === "done" }
    }),
    "holds"
  )
})

it("equal calls of two activities both take effect, and a parent gets the result of its child", () => {
  const Child = declare("Child")
  const child = body(function*() {
    yield* activity("one", refund)
    yield* activity("two", refund)
    return yield* Effect.fail("no")
  }, Child)
  const parent = body(function*(id) {
    return yield* Child.execute({ id })
  })
  return gives(
    checkOf(Layer.merge(child, parent), {
      clients: { shop: Effect.flip(Job.execute({ id: "a" })) },
      maxFaults: 0,
      atEnd: {
        twice: (view) => refunds(view) === 2,
        failed: ({ executionsOf }) =>
          executionsOf(Job).map(({ error, payload, status }) => `${payload.id} ${status} ${error}`).join() ===
          "a failed no"
      }
    }),
    "holds"
  )
})

it("the loss of a host repeats what an activity does outside", () =>
  gives(
    checkOf(
      body(function*() {
        yield* activity("mail", mail)
        return "done"
      }),
      { always: { once: ({ entriesOf }) => entriesOf(mails).every(([, count]) => count === 1) } }
    ),
    "violated",
    "moves to another host"
  ))

it("the loss of a host shows that a body relies on a variable which an activity has set", () => {
  const services = body(function*() {
    let result = "lost"
    yield* activity("set", Effect.sync(() => result = "kept"))
    yield* activity("later", Effect.void)
    return result
  })
  const atEnd = { kept: ({ executionsOf }) => executionsOf(Job)[0].result === "kept" }
  return gives(checkOf(services, { atEnd }), "violated", "moves to another host")
})

it("an activity that makes a request in its finalizer is not explored", () => {
  const services = body(function*() {
    yield* activity("mail", Effect.onInterrupt(mail, () => mail))
    return "done"
  })
  return gives(checkOf(services, { maxFaults: 0 }), "unknown", "goes on after an interruption")
})

it("a body that does something else each time is not explored, also if variables are allowed", () => {
  let runs = 0
  const services = body(function*() {
    yield* activity(`step ${runs++}`, Effect.void)
    return "done"
  })
  return gives(checkOf(services, { maxFaults: 0, allow: ["variables"] }), "unknown", "behaves differently")
})

it("an interruption compensates whatever has been done, whenever it comes", () =>
  gives(
    checkOf(
      body(function*() {
        yield* Workflow.withCompensation(activity("mail", mail), () => activity("refund", refund))
        return yield* wait("never")
      }),
      {
        clients: { shop: Effect.andThen(start(), interrupt()) },
        maxFaults: 0,
        atEnd: { undone: (view) => refunds(view) === view.entriesOf(mails).length },
        sometimes: { compensated: (view) => refunds(view) === 1 }
      }
    ),
    "holds"
  ))

it("an execution without the layer of its workflow is a deadlock, with the cause", () =>
  gives(checkOf(Layer.empty), "violated", "violated: no deadlocks", "BLOCKED, because this host has no version 1"))

it("an activity whose call is refused is a deadlock, with the refusal", () => {
  const services = body(function*() {
    yield* activity("refund", Effect.orDie(tell(Wallet, "ann", new Refund())))
    return "done"
  })
  return gives(checkOf(services, { maxFaults: 0 }), "violated", "violated: no deadlocks", "must say how often")
})

it("a body that changes a variable is not explored", () => {
  let runs = 0
  const services = body(function*() {
    yield* activity("count", Effect.sync(() => runs++))
    return "done"
  })
  return gives(checkOf(services, { maxFaults: 0 }), "unknown", "changes `runs`")
})

it.each([100, "3 days"])("a plain timeout of %s can come before or after the signal", (duration) => {
  const services = body(function*() {
    yield* Effect.catch(Effect.timeout(wait("go"), duration), () => activity("refund", refund))
    return "done"
  })
  return gives(
    checkOf(services, {
      clients: { shop: start(), provider: signal("go") },
      maxFaults: 0,
      atEnd: { ends: (view) => view.executionsOf(Job)[0].status === "succeeded" },
      sometimes: {
        late: (view) => refunds(view) === 1,
        inTime: (view) => view.executionsOf(Job)[0]?.status === "succeeded" && refunds(view) === 0
      }
    }),
    "holds"
  )
})

it("a request outside of an activity, beside a wait, is not explored", () => {
  const services = body(function*() {
    yield* Effect.all([wait("go"), mail], { concurrency: 2 })
    return "done"
  })
  return gives(checkOf(services, { maxFaults: 0 }), "unknown", "outside of an activity")
})
