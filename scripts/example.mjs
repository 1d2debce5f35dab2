// Runs an example with the library from src, without a build: npm run example -- NAME
import { build } from "esbuild"
import { spawnSync } from "node:child_process"
import fs from "node:fs"
import { fileURLToPath } from "node:url"
import { withInspector } from "./package/inspector.mjs"
import { aliasesTo } from "./package/manifest.mjs"

const root = fileURLToPath(new URL("..", import.meta.url))
const names = fs.readdirSync(`${root}/examples`).filter((file) => file.endsWith(".ts")).map((file) => file.slice(0, -3))
const name = process.argv[2]
if (!names.includes(name)) {
  console.error(`expected the name of an example: ${names.join(", ")}`)
  process.exitCode = 2
} else {
  const { outputFiles: [program] } = await build({
    absWorkingDir: root,
    entryPoints: [`examples/${name}.ts`],
    write: false,
    bundle: true,
    platform: "node",
    format: "esm",
    target: "node26",
    alias: aliasesTo("./src"),
    packages: "external",
    plugins: [withInspector],
    logLevel: "error"
  })
  const { status } = spawnSync(process.execPath, ["--input-type=module", "-", ...process.argv.slice(3)], {
    cwd: root,
    input: program.text,
    stdio: ["pipe", "inherit", "inherit"]
  })
  process.exitCode = status ?? 1
}
