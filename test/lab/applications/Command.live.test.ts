/** `synod check` and `it.check` in an application that has the built package. */
import { afterAll, assert, describe, it } from "@effect/vitest"
import { spawn } from "node:child_process"
import { once } from "node:events"
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import process from "node:process"
import { fileURLToPath } from "node:url"
import { buildFirst, built, call, refusal, run } from "../../cli/support.js"
import { childFlags } from "../../flags.js"
import { packages } from "../../repository.js"

buildFirst()

const root = fileURLToPath(new URL("../../..", import.meta.url))
const folder = mkdtempSync(join(tmpdir(), "synod-check-"))
afterAll(() => rmSync(folder, { recursive: true, force: true }))
mkdirSync(join(folder, "node_modules"))
symlinkSync(root, join(folder, "node_modules", "synod"))
symlinkSync(join(packages, "effect"), join(folder, "node_modules", "effect"))

const synod = (args: ReadonlyArray<string>) => run(process.execPath, [...childFlags, built, ...args])

const file = (name: string, text: string): string => {
  writeFileSync(join(folder, name), text)
  return join(folder, name)
}

const visits = file(
  "visits.ts",
  `import { Effect, Layer, Schema } from "effect"
import { Actor, DurableActor } from "synod/durable"
import { ActorCheck } from "synod/lab"

class Add extends Actor.Message("Add") {}
const Counter = DurableActor.make("Counter", { messages: [Add], state: Schema.Int, initial: () => 0 })
const add = Effect.flatMap(DurableActor.ref(Counter, "visits"), DurableActor.tell(new Add()))
const check = ActorCheck.make({
  actors: [Counter.on({ Add: (count: number) => Effect.withSpan(Effect.as(Effect.log("hello"), count + 1), "add") })],
  clients: { ann: Effect.retry(add, { times: 1 }) },
  always: { "a visit counts once": ({ stateOf }) => stateOf(Counter, "visits") <= 1 }
})
export default check
export const drawing = { ...check, actors: [Counter.on({ Add: () => Math.ceil(Math.random()) })] }
export const broken = { ...check, services: Layer.effectDiscard(Effect.fail(new Error("no database"))) }
export const spinning = { ...check, actors: [Counter.on(() => ({ Add: () => Effect.sync(() => { for (;;); }) }))] }
export const endless = {
  ...check,
  services: Layer.effectDiscard(Effect.sync(() => console.log("begun"))),
  always: { spins: () => { for (;;); } }
}
`
)

describe("synod check for actors", () => {
  it("tells a violation, draws it, and prints the line that repeats it", async () => {
    const page = join(folder, "page.html")
    const { status, stderr, stdout } = await call(["check", visits, "--trace", page])
    assert.strictEqual(stderr, `synod: the verdict is violated; again: synod check ${visits} --trace ${page}\n`)
    assert.strictEqual(status, 1)
    assert.match(stdout, /violated: a visit counts once.*Counter/s)
    assert.include(readFileSync(page, "utf8"), "a visit counts once")
  })

  it("takes its limits from the options", async () => {
    const outcome = async (...words: Array<string>) => {
      const { status, stdout } = await call(["check", visits, "--json", ...words])
      return [status, JSON.parse(stdout).verdict]
    }
    assert.deepStrictEqual(await outcome("--max-faults", "0"), [0, "holds"])
    assert.deepStrictEqual(await outcome("--max-states", "1", "--max-faults", "0"), [1, "unknown"])
  })

  it("names the user's line, also if another file makes the check", async () => {
    const { stdout } = await synod(["check", file("other.ts", `export { drawing } from "./visits.ts"`)])
    assert.match(stdout, /Counter\.Add \(\S*visits\.ts:14\) draws a random number/)
  })

  it("takes no id of a span for chance, although it has its own copy of Effect", async () => {
    assert.strictEqual((await synod(["check", visits, "--max-faults", "0"])).status, 0)
  })

  it("refuses what it cannot run", async () => {
    assert.include(refusal(await call(["check", visits, "--workers", "2"])), "has no option --workers")
    assert.include(refusal(await call(["check", visits, "--trace", join(folder, "a.json")])), "name a .html file")
    assert.include(refusal(await call(["check", `${visits}#broken`])), "no database")
    assert.include(refusal(await call(["explore", visits])), "is for `synod check`")
    assert.include(refusal(await call(["check", file("bare.ts", "export default { actors: [] }")])), "ActorCheck.make")
    const test = file("test.ts", `export { ActorCheck } from "synod/testing"`)
    // vitest also loads outside of a test run, so the file only lacks a check
    assert.include(refusal(await synod(["check", test])), "but no model")
  })

  it("names a handler that does not return", async () => {
    const { status, stdout } = await synod(["check", `${visits}#spinning`, "--budget", "5000"])
    assert.include(stdout, "Counter.Add has not returned in time")
    assert.strictEqual(status, 1)
  })

  it("logs to standard error, and ends at Ctrl-C", async () => {
    const child = spawn(process.execPath, [built, "check", `${visits}#endless`], {
      timeout: 120_000,
      killSignal: "SIGKILL"
    })
    child.stderr.once("data", () => child.kill("SIGINT"))
    assert.deepStrictEqual(await once(child, "close"), [null, "SIGINT"])
  })
})

it("it.check fails with its report unless the check holds", async () => {
  file(
    "visits.test.ts",
    `import { it } from "synod/testing"
import check, { drawing } from "./visits.ts"
it.check("holds", { ...check, maxFaults: 0 })
it.check("twice", check)
it.check("other", check)
it.check("drawing", drawing)`
  )
  file("vitest.config.mjs", "export default { test: { testTimeout: 1, server: { deps: { external: [/dist/] } } } }")
  const env = { SYNOD_PAGE: join(folder, "pages", "twice.html"), NO_COLOR: "1", GITHUB_ACTIONS: "" }
  const vitest = join(packages, "vitest", "vitest.mjs")
  const { stderr, stdout } = await run(process.execPath, [vitest, "run", "--root", folder], { env })
  assert.include(stdout, "3 failed | 1 passed", stderr)
  for (const name of ["twice", "other"]) {
    const [, page] = new RegExp(`page: (.*)\nreplay: npx vitest run visits.test.ts -t "${name}"`).exec(stderr)!
    assert.match(readFileSync(page!, "utf8"), new RegExp(`<title>[^<]*${name}`))
  }
  assert.include(stderr, "visits.ts:14) draws a random number")
  assert.include(readFileSync(env.SYNOD_PAGE, "utf8"), "a visit counts once")
})
