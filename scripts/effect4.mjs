// Builds and tests the edition for Effect 4, in effect4/build. It installs the packages of effect4/package.json first.
// usage: node scripts/effect4.mjs check [PATH...]    checks the types of the package, or only of these parts of src
//        node scripts/effect4.mjs transpile          makes effect4/build a package without types, in a few seconds
//        node scripts/effect4.mjs test [ARGUMENT...] runs vitest
//        node scripts/effect4.mjs pack               builds the package, and prints the path of its tarball last
import { build } from "esbuild"
import { spawnSync } from "node:child_process"
import { rmSync } from "node:fs"
import { join } from "node:path"
import process from "node:process"
import { edition, modules } from "./effect4/manifest.mjs"
import { home, install, stage, staged, write, writeManifest } from "./effect4/stage.mjs"
import { root } from "./package/manifest.mjs"

const node = (args, options) =>
  spawnSync(process.execPath, args, { cwd: staged, stdio: "inherit", maxBuffer: Infinity, ...options })

/** Prints errors with the names of the repository's files. */
const check = (paths, sources) => {
  const isChosen = (file) => paths.length === 0 || paths.some((path) => file.startsWith(path))
  const files = paths.length === 0
    ? modules().map(({ source }) => `src/${source}.ts`)
    : [...sources].filter(([file, origin]) => file.endsWith(".ts") && isChosen(origin)).map(([file]) => file)
  const compilerOptions = { types: ["node"], composite: false, noEmit: true, declarationMap: false }
  write("tsconfig.check.json", JSON.stringify({ extends: "./config/tsconfig.base.json", files, compilerOptions }))
  const compiler = join(root, "node_modules", "@typescript", "native", "bin", "tsc")
  const { status, stdout } = node([compiler, "-p", "tsconfig.check.json", "--pretty", "false"], {
    stdio: ["ignore", "pipe", "inherit"],
    encoding: "utf8"
  })
  const errors = stdout.split(/^(?=\S)/m).filter((error) => error !== "")
    .map((error) => error.replace(/^[^(\s]+/, (file) => sources.get(file) ?? file))
  const chosen = errors.filter((error) => isChosen(error) || !error.startsWith("src/"))
  process.stdout.write(chosen.join(""))
  if (chosen.length < errors.length) console.log(`${errors.length - chosen.length} errors in other files`)
  return errors.length === 0 ? status : Math.sign(chosen.length)
}

const transpile = async () => {
  rmSync(join(staged, "dist"), { recursive: true, force: true })
  await build({
    absWorkingDir: staged,
    entryPoints: ["src/**/*.ts"],
    outbase: "src",
    outdir: "dist",
    format: "esm",
    target: "node26",
    tsconfig: "config/tsconfig.base.json",
    logLevel: "error"
  })
  console.log(staged)
  return 0
}

/** Live and smoke tests may start the command. */
const mayStartCommand = (args) => {
  const names = args.filter((arg) => !arg.startsWith("-"))
  return names.length === 0 || names.some((name) => !/(?<!\.live|\.smoke)\.test\.ts$/.test(name))
}

const test = async (args) => {
  if (mayStartCommand(args)) await (await import("./effect4/library.mjs")).ensureCode()
  const vitest = join(home, "node_modules", "vitest", "vitest.mjs")
  return node([vitest, "run", "--config", "config/vitest.config.ts", ...args]).status
}

const pack = async () => {
  const { pack } = await import("./effect4/pack.mjs")
  console.log(await pack())
  return 0
}

const commands = { check, transpile, test, pack }
const [command, ...args] = process.argv.slice(2)
if (Object.hasOwn(commands, command)) {
  install()
  const sources = stage()
  writeManifest(edition)
  process.exitCode = await commands[command](args, sources) ?? 1
} else {
  console.error(`usage: node scripts/effect4.mjs ${Object.keys(commands).join(" | ")}`)
  process.exitCode = 2
}
