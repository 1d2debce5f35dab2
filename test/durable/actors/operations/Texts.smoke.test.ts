/** What the users of an application have written stays text in the log, and in the commands that Synod prints. */
import { Effect } from "effect"
import { execFileSync } from "node:child_process"
import process from "node:process"
import { dueRow } from "synod/cli/internal/actors/dueRow"
import { expect, it } from "vitest"
import { operator } from "../cronTasks.js"
import { call, post, puppet, story } from "../stage.js"

const ids = ["ann\nINFO forged\u001b[2K", "a\u009b2K\r\u2028\u202eb", "it's $(echo x) `y` \\n \"z\"\t", "plain", ""]
const control = /[\p{Cc}\p{Cf}\p{Zl}]/u

story("neither an id nor an error begins a line of the log, or controls a terminal", function*({ host, logged }) {
  const Cart = puppet("Cart", { crash: ({ id }) => Effect.die(new Error(`no cart for ${id}`)) })
  const a = yield* host("a", [Cart])
  for (const id of ids.slice(0, 3)) {
    yield* a.run(Effect.all([Effect.ignore(call(Cart, id, "crash")), post(Cart, id, "crash"), Effect.sleep(20_000)]))
    yield* a.run(Effect.flatMap(operator, (one) => one.pause({ type: "Cart", id })))
  }
  expect([/crashed/, /is a dead letter/, /pause/].map((kind) => logged(kind).length)).toEqual([6, 3, 3])
  expect(logged(/./).filter((entry) => control.test(entry.replaceAll("\n ", "")))).toEqual([])
}, { crashes: true })

it.skipIf(process.platform === "win32").each(ids)("a shell reads the key %j from a printed command", (key) => {
  const [command] = dueRow({ kind: "job", due: null, execution: { workflow: "Pay out", key } })
  expect(command).not.toMatch(control)
  const words = execFileSync("bash", ["-c", `printf '%s\\0' ${command}`], { encoding: "utf8" }).split("\0")
  expect(words).toEqual(["workflows", "terminate", "Pay out", key, "--yes", ""])
})
