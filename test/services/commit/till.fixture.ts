/** Sells an item with the name of a moment, and kills itself at that moment. */
import { Effect } from "effect"
import process from "node:process"
import { sell, till } from "./till.js"

const [port, schema, moment] = process.argv.slice(2) as [string, string, string]

const node = till(Number(port), schema, (now) => now === moment && process.kill(process.pid, "SIGKILL"))

await Effect.runPromise(Effect.provide(sell(moment), node))
