/** `synod demo bank` runs a bank of durable actors on three processes, through a kill and a pause, and audits it. */
import * as Effect from "effect/Effect"
import { CheckFailed } from "./Errors.js"
import * as Command from "./internal/arguments/command.js"
import * as Options from "./internal/arguments/inputs.js"
import { integer } from "./internal/arguments/options.js"
import { complaint, play } from "./internal/demo/bank.js"
import { inTime, perform, prepare } from "./internal/demo/stage.js"
import { printJson, printLine } from "./Output.js"

const options = {
  bank: Options.argument("bank").pipe(Options.withDescription("the word bank")),
  accounts: integer("accounts", { min: 1, max: 100_000 }).pipe(
    Options.withDefault(500),
    Options.withDescription("number of accounts; defaults to 500")
  ),
  seed: integer("seed", { min: 0, max: Number.MAX_SAFE_INTEGER }).pipe(
    Options.withDefault(1),
    Options.withDescription("seed for the transfers; timing still varies; defaults to 1")
  ),
  inspect: Options.boolean("inspect").pipe(
    Options.withDescription("keep a bank running, with faults to find, and print the address of its inspector")
  ),
  json: Options.boolean("json").pipe(Options.withDescription("print one JSON object"))
}

const serve = (accounts: number, seed: number, json: boolean) =>
  Effect.gen(function*() {
    const { open, troubles } = yield* Effect.promise(() => import("./internal/demo/inspectedBank.js"))
    const { bar, setups, tell } = yield* prepare("bank", json)
    const { token, url } = yield* inTime(open({ setups, accounts, seed, tell }))
    const inspector = `${url}/#token=${token}`
    bar.done()
    if (json) printJson({ inspector, url, token })
    else {
      printLine(`\nThe inspector is at ${inspector}\n\nThree accounts need you:`)
      for (const trouble of troubles) printLine(`  ${trouble}`)
      printLine("\nCtrl+C stops the bank, and deletes its data.")
    }
    return yield* Effect.never
  })

const audit = (accounts: number, seed: number, json: boolean) =>
  Effect.gen(function*() {
    const { bar, elapsed, setups, tell } = yield* prepare("bank", json)
    const report = yield* Effect.scoped(play({ setups, accounts, seed, tell }))
    const { audits, deposited, repeatedOrders, total, transfers } = report
    bar.done()
    if (json) printJson({ ...report, elapsedMillis: Math.round(elapsed()) })
    else printLine(`${transfers} transfers; clients repeated an order ${repeatedOrders} times, with the same key`)
    const message = complaint(report)
    if (message !== undefined) return yield* new CheckFailed({ message })
    if (json) return
    printLine(
      `each of ${audits} audits found the exact sum of its group, while money moved in it`
    )
    printLine(`no cent was lost: the bank has ${total} of ${deposited}, and each account is right`)
  })

/**
 * The command. The exit status is 1 if an account or a single audit is wrong, or if the demo does not end in time. With `--inspect`
 * it runs until a signal stops it.
 *
 * @category commands
 */
export const demoBank = Command.make(
  "demo",
  "Run a bank of durable actors on three processes, kill one, pause another, and audit each account",
  options,
  ({ accounts, inspect, json, seed }) =>
    perform(inspect ? serve(accounts, seed, json) : inTime(audit(accounts, seed, json)), inspect)
)
