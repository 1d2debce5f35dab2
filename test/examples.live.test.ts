/** Runs every program in examples/, and compares its output with its last comment. */
import { afterAll, beforeAll, describe, expect, it } from "@effect/vitest"
import { build } from "esbuild"
import { execFile } from "node:child_process"
import fs from "node:fs"
import { fileURLToPath } from "node:url"
import { promisify } from "node:util"
import { aliasesTo } from "../scripts/package/manifest.mjs"
import { childFlags } from "./flags.js"

const root = fileURLToPath(new URL("..", import.meta.url))
const built = fs.mkdtempSync(`${root}/build/examples-`)
const run = promisify(execFile)
const files = fs.readdirSync(`${root}/examples`).filter((name) => name.endsWith(".ts"))

// with Effect and the library in them, they start in a third of the time that `npm run example` takes
beforeAll(async () => {
  await build({
    absWorkingDir: root,
    entryPoints: files.map((file) => `examples/${file}`),
    outdir: built,
    bundle: true,
    splitting: true,
    platform: "node",
    format: "esm",
    target: "node26",
    alias: aliasesTo("./src"),
    external: ["fs-native-extensions"],
    // a name that no module of the bundle uses
    banner: {
      js:
        `import { createRequire as bundleRequire } from "node:module"; const require = bundleRequire(import.meta.url);`
    },
    logLevel: "error"
  })
})
afterAll(() => fs.rmSync(built, { recursive: true, force: true }))

/** Returns the expected output from the last comment. */
const promised = (file: string): string => {
  const text = /\/\* prints\n(.*)\*\/\n$/s.exec(fs.readFileSync(`${root}/examples/${file}`, "utf8"))?.[1]
  expect(text, "the comment at the end of the example").toBeDefined()
  return text!
}

describe("examples", () => {
  for (const file of files) {
    it(`${file} prints what it promises`, async () => {
      const { stdout } = await run(process.execPath, [...childFlags, `${built}/${file.slice(0, -3)}.js`], { cwd: root })
      expect(stdout).toBe(promised(file))
    })
  }

  it("npm run example runs one of them", async () => {
    const { stdout } = await run(process.execPath, ["scripts/example.mjs", "account"], { cwd: root })
    expect(stdout).toBe(promised("account.ts"))
  })
})
