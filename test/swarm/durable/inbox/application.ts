/** An application that starts each kind of work through the SQL inbox. Each piece of work belongs to one order. */
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"
import * as Activity from "effect/workflow/Activity"
import * as DurableDeferred from "effect/workflow/DurableDeferred"
import * as DurableQueue from "effect/workflow/DurableQueue"
import * as Workflow from "effect/workflow/Workflow"
import * as Actor from "../../../../src/actor/Actor.js"
import * as DurableActor from "../../../../src/durable/actors/DurableActor.js"
import * as DurableActors from "../../../../src/durable/actors/DurableActors.js"
import type { Behavior } from "../../../../src/durable/actors/internal/types.js"
import { relayOn } from "../../../../src/durable/inbox/internal/behavior.js"
import { bodyOf } from "../../../../src/durable/inbox/internal/body.js"
import { sweepRegularlyOn } from "../../../../src/durable/inbox/internal/receipts.js"
import type { ReceiptTable } from "../../../../src/durable/inbox/internal/ReceiptTable.js"
import type { Table } from "../../../../src/durable/inbox/internal/Table.js"
import { interruptBody, signalBody, startBody } from "../../../../src/durable/inbox/internal/workflows.js"
import * as ActorQueues from "../../../../src/durable/workflows/ActorQueues.js"
import * as ActorWorkflows from "../../../../src/durable/workflows/ActorWorkflows.js"
import type { AnyWorkflow } from "../../../../src/durable/workflows/internal/effectWorkflows.js"
import type { Needs } from "../joints/workflows/Body.js"

export interface Kind {
  readonly name: string
  /** Returns the bodies of the rows for an order. */
  readonly rowsOf: (id: string, ledger: string) => Effect.Effect<ReadonlyArray<string>>
  /** Where its row shows itself. The start of an execution shows only by its work. */
  readonly arrives?: "at a ledger" | "as a dead letter"
  /** False for an execution that is interrupted before it may begin its work. */
  readonly hasWork: boolean
  readonly workflow?: AnyWorkflow
}

export interface Host {
  readonly table: Table
  readonly receipts: ReceiptTable
  /** Called when a ledger handles the message of an order. */
  readonly onMessage: (id: string) => void
  /** Does the work of an order. Only a job may fail, and is then retried. */
  readonly work: (id: string) => Effect.Effect<void, string>
}

export interface Design {
  readonly options: DurableActors.Options
  readonly pollMillis: number
  readonly lease: number
}

class Note extends Actor.Message("Note", { order: Schema.String, hasJob: Schema.Boolean }) {}
class Job extends Actor.Message("Job", { order: Schema.String }) {}
class Read extends Actor.Request("Read", { success: Schema.Array(Schema.String) }) {}

/** Lists the orders whose messages it has handled. */
const Ledger = DurableActor.make("Ledger", {
  messages: [Note, Read],
  jobs: [Job],
  state: Schema.Array(Schema.String),
  initial: () => []
})

export const ledgers = ["ann", "bob", "eve"]

export const read = (ledger: string) =>
  Effect.flatMap(DurableActor.ref(Ledger, ledger), (ref) => DurableActor.ask(ref, new Read()))

const ledgerOf = ({ onMessage, work }: Host) =>
  Ledger.on((self) => ({
    Note: (orders, { hasJob, order }) => {
      onMessage(order)
      if (hasJob) self.run(new Job({ order }))
      return [...orders, order]
    },
    Read: (orders) => Actor.reply(orders, orders)
  }), { Job: ({ order }) => work(order) })

const ofLedger = (name: string, hasJob: boolean): Kind => ({
  name,
  rowsOf: (order, ledger) => Effect.all([bodyOf(Ledger, ledger, new Note({ order, hasJob }))]),
  arrives: "at a ledger",
  hasWork: hasJob
})

const fields = { payload: { id: Schema.String }, idempotencyKey: ({ id }: { readonly id: string }) => id }

const Tasks = DurableQueue.make({ name: "Tasks", ...fields })

const Payment = DurableDeferred.make("Payment")

const activityOf = (execute: Effect.Effect<void>) => Activity.make({ name: "task", execute })

/** Returns the body of a row that follows the start of an execution. */
type Follower = (workflow: AnyWorkflow, executionId: string) => Effect.Effect<string>

const ofWorkflow = (
  name: string,
  bodyWith: (work: Effect.Effect<void>, id: string) => Effect.Effect<void, string, Needs>,
  followers: ReadonlyArray<Follower> = []
) => {
  const workflow = Workflow.make(name.split(" ")[1]!, { ...fields, error: Schema.String })
    .annotate(Workflow.CaptureDefects, false)
  const rowsOf = (id: string) =>
    Effect.gen(function*() {
      const { body, executionId } = yield* startBody(workflow, { id })
      return [body, ...yield* Effect.forEach(followers, (follower) => follower(workflow, executionId))]
    })
  const kind: Kind = { name, rowsOf, hasWork: true, workflow }
  return {
    kind,
    workflow,
    layerOf: ({ work }: Host) => workflow.toLayer(({ id }) => bodyWith(Effect.orDie(work(id)), id))
  }
}

const pay: Follower = (workflow, executionId) =>
  signalBody(Payment, DurableDeferred.tokenFromExecutionId(Payment, { workflow, executionId }), Exit.void)

const afterPayment = (work: Effect.Effect<void>) => Effect.andThen(DurableDeferred.await(Payment), activityOf(work))

const compensated = ofWorkflow(
  "a compensation",
  (work) => Effect.andThen(Workflow.withCompensation(activityOf(Effect.void), () => work), Effect.fail("declined"))
)

const signalled = ofWorkflow("a signal", afterPayment, [pay])

const workflows = [
  ofWorkflow("an activity", activityOf),
  signalled,
  ofWorkflow("an item", (_, id) => DurableQueue.process(Tasks, { id })),
  compensated
]

const interrupted = ofWorkflow("an interruption", afterPayment, [interruptBody, pay])

const cancelled = ofWorkflow("a cancellation", afterPayment)

/** The application interrupts its execution with a call right after the commit, and pays for it when that has returned. */
export const cancellation: Kind = { ...cancelled.kind, hasWork: false }

/** Returns the body of the payment. */
export const cancel = (id: string) =>
  Effect.gen(function*() {
    const { workflow } = cancelled
    const executionId = yield* workflow.executionId({ id })
    yield* workflow.interrupt(executionId)
    return yield* pay(workflow, executionId)
  })

export const message = ofLedger("a message", false)

export const job = ofLedger("a job", true)

/** Its execution fails, and so keeps its receipt. */
export const compensation = compensated.kind

export const signal = signalled.kind

export const kinds: ReadonlyArray<Kind> = [
  job,
  ...workflows.map(({ kind }) => kind),
  { ...interrupted.kind, hasWork: false },
  cancellation,
  { name: "a malformed row", rowsOf: (id) => Effect.succeed([id]), arrives: "as a dead letter", hasWork: false }
]

export const layerOf = ({ lease, options, pollMillis }: Design, host: Host, isCaller: boolean) => {
  const relay = relayOn(Effect.succeed(host.table), pollMillis, (env) => sweepRegularlyOn(env, host.receipts))
  // the relay's handlers need only the services that it brings along
  const inbox = relay as unknown as Behavior<never>
  const types = [ledgerOf(host), inbox, ActorWorkflows.engine(), ActorQueues.store({ lease })] as const
  if (isCaller) return DurableActors.layerCaller(types, options)
  const worker = DurableQueue.worker(Tasks, ({ id }) => Effect.orDie(host.work(id)), { concurrency: 4 })
  const layers = Layer.mergeAll(worker, ...[...workflows, interrupted, cancelled].map(({ layerOf }) => layerOf(host)))
  // the node has the engine and the queues, and no body uses a rate limit
  const work = layers as Layer.Layer<never, never, DurableActors.DurableActors>
  return Layer.provideMerge(work, DurableActors.layer(types, options))
}
