// Writes effect4/build: a copy of the repository as Effect 4 sees it. Lines keep their numbers.
// - A file `name.e4.ts` replaces `name.ts`. Its imports of Effect stay as they are.
// - In other files, an import of `effect/X` goes to the adapter `src/edition/effect/X.e4.ts` if that exists, and an
//   import of `@effect/package/X` to `src/edition/effect/package/X.e4.ts`.
// - Tests prefer the adapters in `test/edition/effect`, which add the names that only they use.
// - The examples are written for Effect 4, and stay as they are.
// - Node.js itself loads a file `name.fixture.mjs` in a thread, so that gets the compiled adapters of src.
import { spawnSync } from "node:child_process"
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { dirname, join, posix, relative, sep } from "node:path"
import process from "node:process"
import { root } from "../package/manifest.mjs"

/** The folder with the packages of Effect 4. The root of the repository has those of Effect 3. */
export const home = join(root, "effect4")

export const staged = join(home, "build")

const folders = ["src", "test", "benchmarks", "examples/benchmarks", "scripts/package"]
const files = ["config/tsconfig.base.json", "config/vitest.config.e4.ts"]

export const readJson = (file) => JSON.parse(readFileSync(file, "utf8"))

/** Installs the packages of effect4/package.json, unless they are there. */
export const install = () => {
  const isInstalled = ([name, version]) => {
    const file = join(home, "node_modules", name, "package.json")
    return existsSync(file) && readJson(file).version === version
  }
  if (Object.entries(readJson(join(home, "package.json")).devDependencies).every(isInstalled)) return
  const { status } = spawnSync("npm", ["ci", "--ignore-scripts", "--include=dev", "--no-audit", "--no-fund"], {
    cwd: home,
    stdio: ["ignore", 2, 2],
    shell: process.platform === "win32"
  })
  if (status !== 0) throw new Error("npm could not install the packages of effect4/package.json")
}

const filesIn = (top, folder) =>
  !existsSync(join(top, folder)) ? [] : readdirSync(join(top, folder), { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => relative(top, join(entry.parentPath, entry.name)).split(sep).join("/"))

const twin = /\.e4(?=\.(\w+\.)*ts$)/

/** Returns the file of the repository for each file of the copy. */
const origins = () => {
  const all = [...files, ...folders.flatMap((folder) => filesIn(root, folder))]
  return new Map([
    ...all.filter((file) => !twin.test(file)).map((file) => [file, file]),
    ...all.filter((file) => twin.test(file)).map((file) => [file.replace(twin, ""), file])
  ])
}

const imports = /(?<=(?:^(?:import|export|\})[^"\n]*|\bimport\()")(?:effect|@?effect\/[\w/-]+)(?=")/gm

const isFixture = (file) => file.endsWith(".fixture.mjs")

const redirected = (text, file, sources) =>
  text.replaceAll(imports, (module) => {
    const name = module === "effect" ? "index" : module.slice(module.indexOf("/") + 1)
    const adapter = (file.startsWith("src/") || isFixture(file) ? ["src"] : ["test", "src"])
      .map((folder) => `${folder}/edition/effect/${name}`).find((path) => sources.has(`${path}.ts`))
    if (adapter === undefined) return module
    const path = posix.relative(posix.dirname(file), isFixture(file) ? `build/${adapter}` : adapter)
    return `${path.startsWith(".") ? "" : "./"}${path}.js`
  })

/** Writes a file of the copy. One that is unchanged keeps its time, so that nothing is compiled twice. */
export const write = (file, content) => {
  const path = join(staged, file)
  if (existsSync(path) && readFileSync(path).equals(Buffer.from(content))) return
  mkdirSync(dirname(path), { recursive: true })
  writeFileSync(path, content)
}

export const writeManifest = (manifest) => write("package.json", `${JSON.stringify(manifest, null, 2)}\n`)

export const stage = () => {
  const sources = origins()
  for (const [file, origin] of sources) {
    const content = readFileSync(join(root, origin))
    const isShared = file === origin && !file.startsWith("examples/") && (file.endsWith(".ts") || isFixture(file))
    write(file, isShared ? redirected(content.toString(), file, sources) : content)
  }
  for (const file of folders.flatMap((folder) => filesIn(staged, folder))) {
    if (!sources.has(file)) rmSync(join(staged, file))
  }
  return sources
}
