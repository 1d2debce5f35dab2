// Runs the swarm on the present source. test/swarm/command.ts has the options.
// usage: node scripts/swarm.mjs system|durable [OPTION...]
import { build } from "esbuild"
import { rmSync } from "node:fs"
import { join } from "node:path"
import process from "node:process"
import { pathToFileURL } from "node:url"
import { root } from "./package/manifest.mjs"

const outdir = join(root, "build", `swarm-${process.pid}`)
process.on("exit", () => rmSync(outdir, { recursive: true, force: true }))

await build({
  absWorkingDir: root,
  entryPoints: ["test/swarm/command.ts", "test/swarm/thread.ts"],
  outdir,
  bundle: true,
  platform: "node",
  format: "esm",
  packages: "external",
  tsconfig: "config/tsconfig.base.json"
})
await import(pathToFileURL(join(outdir, "command.js")).href)
