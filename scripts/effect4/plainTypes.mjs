// Rewrites the declarations of the edition, so that they name the modules and types of Effect 4 instead of the adapters.
import { existsSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { home } from "./stage.mjs"

/** The names that the adapters add. */
const renamed = {
  "Config.Config.Wrap": "Config.Wrap",
  "ConfigError.ConfigError": "Config.ConfigError",
  "Context.TagClass": "Context.ServiceClass",
  "Context.Tag": "Context.Key",
  "Duration.DurationInput": "Duration.Input",
  "Effect.Effect.Success": "Effect.Success",
  "Either.Either": "Result.Result",
  "Fiber.RuntimeFiber": "Fiber.Fiber",
  "Runtime.Runtime": "Context.Context",
  "Schema.Schema": "Schema.Codec",
  "Schema.Schema.Any": "Schema.Top",
  "Scope.CloseableScope": "Scope.Closeable",
  "Stream.Stream.Success": "Stream.Success"
}

const texts = new Map()

/** Whether a module of Effect 4 exports a name. */
const exports = (module, name) => {
  const file = join(home, "node_modules", "effect", "dist", `${module}.d.ts`)
  if (!texts.has(module)) texts.set(module, existsSync(file) ? readFileSync(file, "utf8") : "")
  return new RegExp(`^export (declare )?(const|function|class|interface|type|namespace) ${name}\\b`, "m")
    .test(texts.get(module))
}

/** Returns the plain name of a type, or undefined if only the adapter has it. */
const plainName = (name) => {
  const next = renamed[name] ?? name
  const [module, member, ...rest] = next.split(".")
  return (name !== next || rest.length === 0 || module !== member) && exports(module, member) ? next : undefined
}

const adapter = String.raw`"[./]+(?:edition/)?effect/(\w+)\.js"`
const comment = String.raw`/\*\*[^]*?\*/`

const singles = /^import type \{ (\w+) \} from "[./]+edition\/effect\/([\w/-]+)\.js"/gm

/** The modules of single types. */
const homes = {
  ConfigError: "effect/Config",
  "sql/SqlClient": "effect/sql/SqlClient",
  "sql/SqlError": "effect/sql/SqlError",
  "sql-pg/PgClient": "@effect/sql-pg/PgClient"
}

const plainImport = (line, name, module) => module in homes ? `import type { ${name} } from "${homes[module]}"` : line

export const withPlainTypes = (text) => {
  const namespaces = new Map()
  for (const [, local, module] of text.matchAll(new RegExp(String.raw`^import .*\* as (\w+) from ${adapter}`, "gm"))) {
    namespaces.set(local, module)
  }
  const [plain, kept] = [new Set(), new Set()]
  const isTaken = (module) =>
    namespaces.get(module) !== module &&
    new RegExp(String.raw`(as|class|interface|type|const|[{,]) ${module}\b(?!\.)`).test(text)
  const uses = new RegExp(String.raw`${comment}|(?:import\(${adapter}\)|(?<![\w."/])(\w+))((?:\.\w+)+)`, "g")
  const body = text.replaceAll(singles, plainImport)
    .replaceAll(uses, (use, inline, local, members) => {
      const module = inline ?? namespaces.get(local)
      if (module === undefined) return use
      const name = plainName(`${module}${members}`)
      if (name === undefined) {
        if (local === undefined) return use
        kept.add(local)
        return `${local}Adapter${members}`
      }
      const [owner] = name.split(".")
      if (isTaken(owner)) return `import("effect/${owner}")${name.slice(owner.length)}`
      plain.add(owner)
      return name
    })
  const imports = [...plain].toSorted().map((module) => `import * as ${module} from "effect/${module}";\n`)
  return body.replaceAll(
    new RegExp(String.raw`^import .*\* as (\w+) from (${adapter});\n`, "gm"),
    (_, local, path) =>
      imports.splice(0).join("") + (kept.has(local) ? `import * as ${local}Adapter from ${path};\n` : "")
  ) + imports.join("")
}
