/** A process that adds 1 again and again, and prints each total. usage: PORT USER NODE */
import * as Effect from "effect/Effect"
import process from "node:process"
import { counter } from "./counter.js"

const [port, username, node] = process.argv.slice(2)

const program = Effect.gen(function*() {
  const { propose } = yield* counter({ host: "127.0.0.1", port: Number(port), username: username! }, node!)
  const add = Effect.retry(propose(1), { while: ({ _tag }) => _tag === "Unavailable" })
  yield* Effect.forever(Effect.map(add, (total) => process.stdout.write(`${total}\n`)))
})

await Effect.runPromise(Effect.scoped(program))
