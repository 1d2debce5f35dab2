// The programs of examples/ in plain Effect 4. The package for Effect 4 has them in this form.
import { readdirSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { root } from "../package/manifest.mjs"
import { edition } from "./manifest.mjs"
import { home, readJson, write } from "./stage.mjs"

/** The names that the examples use and that Effect 4 has changed. All their other code is valid in both versions. */
const renames = [
  ["Effect.fork(", "Effect.forkChild("],
  ["Effect.zipRight(", "Effect.andThen("],
  ["Queue.unsafeOffer(", "Queue.offerUnsafe("],
  ["Config.string(", "Config.String("],
  ["\"@effect/workflow\"", "\"effect/workflow\""],
  [/Workflow\.make\(\{\n\s+name: ("\w+"),/g, "Workflow.make($1, {"],
  ["@effect/platform/HttpLayerRouter", "effect/http/HttpRouter"],
  ["@effect/platform/Http", "effect/http/Http"],
  [/Context\.Tag(\("\w+"\))(<\w+, \w+>\(\))/g, "Context.Service$2$1"],
  [/Schema\.Literal\(("\w+"(?:, "\w+")+)\)/g, "Schema.Literals([$1])"],
  [/Schedule\.intersect\((.*)\)/g, "Schedule.max([$1])"],
  ["Schema.parseJson(", "Schema.fromJsonString("],
  ["Effect.catchAll(", "Effect.catch("],
  [/Layer\.scoped(?=\(|Discard\()/g, "Layer.effect"],
  ["Layer.unwrapEffect(", "Layer.unwrap("],
  ["Scope.extend(", "Scope.provide("],
  ["Logger, LogLevel,", "References,"],
  ["Logger, LogLevel }", "References }"],
  [/Logger\.withMinimumLogLevel\((.*?)LogLevel\./g, "Effect.provideService($1References.MinimumLogLevel, LogLevel."],
  ["LogLevel.Warning", "\"Warn\""],
  [/\bLogLevel\.(\w+)/g, "\"$1\""]
]

/** Whether a program imports a package that exists only for Effect 3. */
export const needsEffect3 = (text) => /from "@effect\/(cluster|experimental)\b/.test(text)

/** A project gets the versions that the tests use, and loses the packages that have moved into `effect`. */
const writeProject = (file) => {
  const project = readJson(join(root, file))
  const tested = readJson(join(home, "package.json")).devDependencies
  const devDependencies = Object.fromEntries(
    Object.entries(project.devDependencies)
      .filter(([name]) => name in tested || !name.startsWith("@effect/"))
      .map(([name, range]) => [name, name in tested ? `~${tested[name]}` : range])
  )
  write(file, `${JSON.stringify({ ...project, engines: edition.engines, devDependencies }, null, 2)}\n`)
}

export const writeExamples = () => {
  writeProject("examples/scheduler/package.json")
  const names = readdirSync(join(root, "examples"), { recursive: true })
  for (const name of names.filter((file) => file.endsWith(".ts"))) {
    const text = readFileSync(join(root, "examples", name), "utf8")
    if (needsEffect3(text)) continue
    write(`examples/${name}`, renames.reduce((code, [old, next]) => code.replaceAll(old, next), text))
  }
}
