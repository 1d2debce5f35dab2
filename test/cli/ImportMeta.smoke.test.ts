/** The loader of a user's module, compared with Node.js. */
import { mkdirSync, mkdtempSync, realpathSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { dirname, join } from "node:path"
import process from "node:process"
import { pathToFileURL } from "node:url"
import { expect, it, onTestFinished } from "vitest"
import { compile } from "../../src/cli/internal/models/userModule.js"
import { run } from "./support.js"

const seen = `const { url, resolve } = import.meta
export const seen = [url, import.meta.dirname, import.meta.filename, import.meta.main, resolve("./absent.json"),
  import.meta.resolve("prices"), import.meta.resolve("node:fs"), "import.meta.url"]`

const files = {
  "main.mts": `import { seen as other } from "./my app/other.mjs"\n${seen}\nconsole.log(JSON.stringify([seen, other]))`,
  "my app/other.mjs": `#!/usr/bin/env node\n${seen}`,
  "node_modules/prices/package.json": `{ "exports": { "import": "./outer.js", "require": "./wrong.js" } }`,
  "node_modules/prices/outer.js": "",
  "my app/node_modules/prices/package.json": `{ "exports": "./inner.js" }`,
  "my app/node_modules/prices/inner.js": ""
}

it("gives each file the import.meta that Node.js gives it", async () => {
  const folder = realpathSync(mkdtempSync(join(tmpdir(), "synod-meta-")))
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }))
  const write = (name: string, text: string) => {
    mkdirSync(dirname(join(folder, name)), { recursive: true })
    writeFileSync(join(folder, name), text)
  }
  for (const [name, text] of Object.entries(files)) write(name, text)
  write("elsewhere/bundle.mjs", await compile(join(folder, "main.mts")))

  const imported = (name: string) =>
    run(process.execPath, ["-e", `import(${JSON.stringify(pathToFileURL(join(folder, name)))})`])
  const [plain, bundled] = await Promise.all([imported("main.mts"), imported("elsewhere/bundle.mjs")])
  expect(plain.stdout).toMatch(/outer\.js.*inner\.js/)
  expect(bundled).toEqual(plain)
})
