/** `synod demo shop` serves examples/shop on three processes. With `--json` it kills one, and audits the sales. */
import * as Effect from "effect/Effect"
import { reasonOf } from "../cluster/input/systemErrors.js"
import * as Microtask from "../fibers/Microtask.js"
import * as Durations from "../time/Durations.js"
import { CheckFailed } from "./Errors.js"
import * as Command from "./internal/arguments/command.js"
import * as Options from "./internal/arguments/inputs.js"
import { integer } from "./internal/arguments/options.js"
import { open } from "./internal/demo/shop.js"
import { loadCustomers } from "./internal/demo/shopPrograms.js"
import { inTime, perform, prepare } from "./internal/demo/stage.js"
import { printJson, printLine } from "./Output.js"

const options = {
  shop: Options.argument("shop").pipe(Options.withDescription("the word shop")),
  customers: integer("customers", { min: 0, max: 2_000 }).pipe(
    Options.withDefault(undefined),
    Options.withDescription("number of simulated customers; defaults to 2,000, and to 120 with --json")
  ),
  json: Options.boolean("json").pipe(
    Options.withDescription("kill a process during the sale, audit seats and payments, print one JSON object, and exit")
  )
}

const auditMillis = 60_000

const numbers = (length: number) => Array.from({ length }, (_, number) => number)

const attempt = <A>(who: string, work: (signal: AbortSignal) => Promise<A>) =>
  Effect.tryPromise({ try: work, catch: (error) => new CheckFailed({ message: `${who} failed: ${reasonOf(error)}` }) })

const serve = (customers: number) =>
  Effect.gen(function*() {
    const shop = yield* open(yield* prepare("shop", false))
    printLine(`\nThe shop is at ${shop.url}/\nThe inspector is at ${shop.inspector}\n`)
    printLine(`Open the shop in two windows, and kill their gateway: kill -9 ${shop.gateway().child.pid}`)
    printLine("Ctrl+C stops the shop, and deletes its data.\n")
    const { visit } = yield* loadCustomers
    // the visitor may have killed all processes
    const customer = (n: number) =>
      Effect.ignore(attempt("a customer", (signal) => visit({ ...shop, signal }, n, false)))
    yield* Microtask.forkScoped(Effect.forEach(numbers(customers), customer, { concurrency: 8, discard: true }))
    yield* shop.supervise
  })

const sell = (customers: number) =>
  Effect.gen(function*() {
    const stage = yield* prepare("shop", true)
    const shop = yield* open(stage)
    const { audit, visit } = yield* loadCustomers
    const customer = (n: number) =>
      Effect.gen(function*() {
        if (n === Math.floor(customers / 2)) {
          stage.tell(`SIGKILL ends the gateway, process ${shop.gateway().child.pid}`)
          yield* shop.gateway().kill
        }
        return yield* attempt("a customer", (signal) => visit({ ...shop, signal }, n, true))
      })
    const concurrency = Math.min(24, 1 + Math.floor(customers / 4))
    const visits = yield* Effect.forEach(numbers(customers), customer, { concurrency })
    stage.tell("auditing seats and payments")
    const elapsed = yield* Durations.makeStopwatch
    // the last webhooks and refunds may still be on their way
    const report = yield* Effect.repeat(
      Effect.andThen(Durations.sleep(2_000), attempt("the audit", (signal) => audit({ ...shop, signal }, visits))),
      { until: ({ problems }) => problems.length === 0 || elapsed() > auditMillis }
    )
    stage.bar.done()
    printJson({ ...report, elapsedMillis: Math.round(stage.elapsed()) })
    if (report.problems.length > 0) yield* new CheckFailed({ message: `the audit failed: ${report.problems[0]}` })
  })

/**
 * The command. It runs until a signal stops it. With `--json` the exit status is 1 if a seat or a payment is wrong.
 *
 * @category commands
 */
export const demoShop = Command.make(
  "demo",
  "Serve a ticket shop with a live seat map on three processes",
  options,
  ({ customers, json }) => perform(json ? inTime(sell(customers ?? 120)) : serve(customers ?? 2_000), !json)
)
