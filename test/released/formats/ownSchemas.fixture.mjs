// Describes each Schema and each codec that a module of src declares at its top level, exported or not, also within objects,
// lists and the classes of messages.
// usage: node ownSchemas.fixture.mjs FOLDER    which has the compiled modules
// It prints a list in JSON, with `[file, name, description]` once for each Schema.
import * as Schema from "effect/Schema"
import { readdirSync, readFileSync } from "node:fs"
import { registerHooks } from "node:module"
import { basename, join } from "node:path"
import process from "node:process"
import { pathToFileURL } from "node:url"

const folder = process.argv[2]
const urlOf = (path) => pathToFileURL(join(folder, path)).href

// a name may stand in a template of code, so it is read only later
registerHooks({
  load: (url, context, next) => {
    const loaded = next(url, context)
    if (!url.startsWith(urlOf(".")) || loaded.format !== "module") return loaded
    const names = String(loaded.source).matchAll(/^(?:const|class) ([\w$]+)/gm)
    const readers = Array.from(names, ([, name]) => `${name}: () => typeof ${name} === "undefined" ? null : ${name}`)
    return { ...loaded, source: `${loaded.source}\nexport const topLevel$ = { ${readers.join()} }` }
  }
})

const { describe, isDescribed } = await import(urlOf("network/SchemaChange.js"))

/** A module without exports is a program, which an import would start. The inspector needs a browser. */
const isLibrary = (path) =>
  path.endsWith(".js") && !path.includes("/inspector/") &&
  /^export /m.test(readFileSync(join(folder, path), "utf8"))

const isShape = (value) =>
  Schema.isSchema(value) ||
  (typeof value.encode === "function" && typeof value.decode === "function" && isDescribed(value))

const partsOf = (value) => {
  if (Array.isArray(value)) return value.map((item, i) => [item?._tag ?? i, item])
  if (typeof value === "function") return ["schema", "success", "failure"].map((field) => [field, value[field]])
  return Object.getPrototypeOf(value) === Object.prototype ? Object.entries(value) : []
}

// the Schemas of a task are made with its declaration
const { Task } = await import(urlOf("index.js"))
const task = Task.make("Sample", { payload: { text: Schema.String } }).on(() => {})

let level = [["Task", "Sample", task.declared]]
const paths = readdirSync(folder, { recursive: true }).map((path) => path.replaceAll("\\", "/"))
for (const path of paths.filter(isLibrary).toSorted()) {
  // a file is known by its name alone, so that it can move to another folder
  const file = basename(path, ".js")
  // a module may need vitest, or a package that is not installed. The test notices if a Schema is then missing.
  const module = await import(urlOf(path)).catch(() => {})
  for (const [name, read] of Object.entries(module?.topLevel$ ?? {})) level.push([file, name, read()])
}

// level by level, so that a Schema gets its shortest name
const [found, seen] = [[], new Set()]
for (let depth = 0; depth < 5; depth++) {
  level = level.flatMap(([file, name, value]) => {
    if (Object(value) !== value || seen.has(value)) return []
    seen.add(value)
    if (!isShape(value)) return partsOf(value).map(([field, part]) => [file, `${name}.${field}`, part])
    found.push([file, name, describe(value)])
    return []
  })
}
process.stdout.write(JSON.stringify(found), () => process.exit(0))
