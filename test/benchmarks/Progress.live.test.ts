/** What a long task of a checkout says on standard error. */
import { expect, it, onTestFinished } from "@effect/vitest"
import { spawn } from "node:child_process"
import { once } from "node:events"
import { cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { dirname, join } from "node:path"
import process from "node:process"
import { fileURLToPath } from "node:url"

/** Stands for the compiler. It runs until the test has seen the progress. */
const compiler = `
  import { existsSync, mkdirSync, writeFileSync } from "node:fs"
  for (let i = 0; i < 600 && !existsSync("seen"); i++) await new Promise((done) => setTimeout(done, 100))
  mkdirSync("dist/cli", { recursive: true })
  writeFileSync("dist/cli/main.js", "console.log('the command')")`

/** Returns a function that runs `npm run synod` in a new checkout. */
const makeCheckout = () => {
  const checkout = mkdtempSync(join(tmpdir(), "synod-progress-"))
  onTestFinished(() => rmSync(checkout, { recursive: true, force: true }))
  const configs = ["base", "src", "build"].map((name) => [`config/tsconfig.${name}.json`, "{}"])
  const others = [["package.json", "{}"], ["src/index.ts", ""], ["node_modules/esbuild/package.json", "{}"]]
  const builds = [["scripts/package/dist.mjs", compiler]]
  for (const [file, text] of [...configs, ...others, ...builds]) {
    mkdirSync(dirname(join(checkout, file)), { recursive: true })
    writeFileSync(join(checkout, file), text)
  }
  for (const name of ["synod", "build", "progress"]) {
    cpSync(
      fileURLToPath(new URL(`../../scripts/${name}.mjs`, import.meta.url)),
      join(checkout, "scripts", `${name}.mjs`)
    )
  }
  return async (...words: ReadonlyArray<string>) => {
    const child = spawn(process.execPath, ["scripts/synod.mjs", ...words], { cwd: checkout })
    const seen = { stdout: "", stderr: "" }
    child.stdout.on("data", (text) => seen.stdout += text)
    child.stderr.on("data", (text) => {
      seen.stderr += text
      if (seen.stderr.includes("still")) writeFileSync(join(checkout, "seen"), "")
    })
    const [status] = await once(child, "close")
    return { status, ...seen }
  }
}

it("npm run synod reports a build while it runs, on standard error, and is silent without one", async () => {
  const run = makeCheckout()
  expect(await run()).toEqual({
    status: 0,
    stdout: "the command\n",
    stderr: expect.stringMatching(/^synod: building the package\n(synod: still building the package \(\d+ s\)\n)+$/)
  })
  expect(await run()).toEqual({ status: 0, stdout: "the command\n", stderr: "" })
})
