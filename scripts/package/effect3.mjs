// The pages, the examples and the examples in docstrings are written for Effect 4. This module translates them to
// Effect 3. It knows only the names that they use, and `npm run docs:check` compiles both forms.
// npm packs tracked files as they are, so the package for Effect 3 has the translated ones in dist/effect3.
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { dirname, join, posix, sep } from "node:path"
import { manifest, root } from "./manifest.mjs"

/** What Effect 4 writes, and what Effect 3 writes instead. */
const rules = [
  [/"effect\/(workflow|sql|rpc)"/g, "\"@effect/$1\""],
  ["\"effect/persistence\"", "\"@effect/experimental\""],
  ["\"effect/http/HttpRouter\"", "\"@effect/platform/HttpLayerRouter\""],
  ["\"effect/http", "\"@effect/platform"],
  [/^(import \{.*) FileSystem,/gm, "import { FileSystem } from \"@effect/platform\"\n$1"],
  [/(?<=^import \{.*)\bResult\b(?=.*"effect"$)|(?<![\w.])Result(?=\.\w)/gm, "Either"],
  [/(?<=^import \{.*)\bReferences\b/gm, "Logger, LogLevel"],
  ["MinimumLogLevel, \"Warn\"", "MinimumLogLevel, \"Warning\""],
  [/Effect\.provideService\((.*?)References\.MinimumLogLevel, "(\w+)"/g, "Logger.withMinimumLogLevel($1LogLevel.$2"],
  ["Config.Array(Schema.String,", "Config.array(Config.string(),"],
  ["Config.Int(", "Config.integer("],
  [
    /Config\.(Boolean|Duration|Port|Redacted|String)\(/g,
    (call) => `Config.${call.slice("Config.".length).toLowerCase()}`
  ],
  [/Context\.Service(<.+>\(\))(\("\w+"\))/g, "Context.Tag$2$1"],
  [/Effect\.catch\b/g, "Effect.catchAll"],
  ["Effect.catchCause", "Effect.catchAllCause"],
  ["Cron.parseUnsafe", "Cron.unsafeParse"],
  ["Effect.forkChild", "Effect.fork"],
  [/Layer\.effect(?=\b|Discard)/g, "Layer.scoped"],
  [/Layer\.unwrap\b/g, "Layer.unwrapScoped"],
  ["Queue.offerUnsafe", "Queue.unsafeOffer"],
  [/Schedule\.max\(\[(.*)\]\)/g, "Schedule.intersect($1)"],
  [/Schedule\.min\(\[(.*)\]\)/g, "Schedule.union($1)"],
  [/Schema\.BigInt\b/g, "Schema.BigIntFromSelf"],
  ["Schema.fromJsonString", "Schema.parseJson"],
  [/Schema\.(Literal|Union)s?\(\[([^\]]*)\]\)/g, "Schema.$1($2)"],
  [/Schema\.ReadonlyMap\(([\w.]+), ([\w.]+)\)/g, "Schema.ReadonlyMap({ key: $1, value: $2 })"],
  ["Stream.provide(", "Stream.provideLayer("],
  [/Workflow\.make\(("\w+"), \{(\s+)/g, "Workflow.make({$2name: $1,$2"],
  [/(?<=^import \{ Config\b.*), Schema\b(?![^]*\bSchema\.)/gm, ""] // only `Config.Array` has needed it
]

/** Whether code is written for Effect 3, because it uses a package or a module that only that edition has. */
export const needsEffect3 = (code) =>
  /from "(@effect\/(cluster|experimental)\b|synod\/\w+\/(ClusterStorage|ActorEntity)")/.test(code)

export const codeForEffect3 = (code) =>
  needsEffect3(code) ? code : rules.reduce((text, [from, to]) => text.replaceAll(from, to), code)

/** A block of code in a docstring. Its groups are the margin of its lines, and these lines. */
export const docstringExample = /^( *\*) ```ts\n(.*?)^\1 ```/gms

export const withoutMargin = (lines) => lines.replaceAll(/^ *\* ?/gm, "")

export const docstringsForEffect3 = (text) =>
  text.replaceAll(
    docstringExample,
    (block, margin) =>
      codeForEffect3(withoutMargin(block)).replaceAll(/^.*$/gm, (line) => `${margin} ${line}`.trimEnd())
  )

/** The pages whose code stays on Effect 3. */
export const pagesOnEffect3 = ["docs/reference/effect-3.md", "docs/services/effect-cluster.md"]

/** Lets esbuild load the files of examples/ for Effect 3. */
export const examplesForEffect3 = {
  name: "examples for Effect 3",
  setup: ({ onLoad }) =>
    onLoad({ filter: /examples.*\.ts$/ }, ({ path }) =>
      path.startsWith(join(root, "examples", sep))
        ? { contents: codeForEffect3(readFileSync(path, "utf8")), loader: "ts" }
        : undefined)
}

/** The folder of the translated pages and examples, in a checkout and in the package. */
export const translated = "dist/effect3"

/** Returns the paths of the files in a folder of the checkout and below, without installed packages. */
export const filesIn = (folder) =>
  readdirSync(join(root, folder), { withFileTypes: true })
    .filter(({ name }) => name !== "node_modules")
    .flatMap((entry) => entry.isDirectory() ? filesIn(`${folder}/${entry.name}`) : [`${folder}/${entry.name}`])

export const pages = () => ["README.md", ...filesIn("docs").filter((file) => file.endsWith(".md"))]

/** Returns the text of a page. A link to a file that is not translated leads out of the folder. */
export const pageForEffect3 = (page, text, files) => {
  const linked = text.replaceAll(/(?<=\]\()(?!https?:)[^)#\s]+/g, (link) => {
    const target = posix.join(posix.dirname(page), link)
    return files.includes(target) ? link : posix.relative(posix.dirname(`${translated}/${page}`), target)
  })
  if (pagesOnEffect3.includes(page)) return linked
  return linked.replaceAll(/^```\w+\n.*?^```|`[^`\n]+`/gms, codeForEffect3)
    .replaceAll("=3 package/examples/", `=5 package/${translated}/examples/`)
    .replaceAll("node_modules/synod/examples/", `node_modules/synod/${translated}/examples/`)
}

/** A project asks for the versions of Effect, vitest and Node.js that this edition needs. */
const projectForEffect3 = (text) => {
  const project = JSON.parse(text)
  const { devDependencies: tested, engines, peerDependencies: peers, peerDependenciesMeta: optional } = manifest
  const devDependencies = Object.fromEntries(
    Object.entries({
      ...project.devDependencies,
      ...Object.fromEntries(Object.entries(peers).filter(([name]) => !(name in optional))),
      ...Object.fromEntries(["@effect/vitest", "@types/node", "vitest"].map((name) => [name, `^${tested[name]}`]))
    }).toSorted(([a], [b]) => a < b ? -1 : 1)
  )
  return `${JSON.stringify({ ...project, engines, devDependencies }, null, 2)}\n`
}

const fileForEffect3 = (file, files) => {
  const content = readFileSync(join(root, file))
  if (file.endsWith(".md")) return pageForEffect3(file, String(content), files)
  if (file.endsWith(".ts")) return codeForEffect3(String(content))
  return file.endsWith("/package.json") ? projectForEffect3(String(content)) : content
}

/** The agent uses the AI modules of Effect 4, whose API differs too much from that of Effect 3. */
export const isTranslated = (file) => file !== "examples/tsconfig.json" && !file.startsWith("examples/agent/")

/** Writes the folder `translated`. It touches only files that differ, because other processes may be reading it. */
export const writeTranslation = () => {
  const files = [...pages(), ...filesIn("examples").filter(isTranslated)]
  for (const file of files) {
    const content = fileForEffect3(file, files)
    const path = join(root, translated, file)
    if (existsSync(path) && readFileSync(path).equals(Buffer.from(content))) continue
    mkdirSync(dirname(path), { recursive: true })
    writeFileSync(path, content)
  }
  for (const file of filesIn(translated)) {
    if (!files.includes(posix.relative(translated, file))) rmSync(join(root, file))
  }
}
