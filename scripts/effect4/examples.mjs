// The programs of examples/ in plain Effect 4. The package for Effect 4 has them in this form.
import { readdirSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { root } from "../package/manifest.mjs"
import { write } from "./stage.mjs"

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

export const writeExamples = () => {
  const names = readdirSync(join(root, "examples"), { recursive: true })
  for (const name of names.filter((file) => file.endsWith(".ts"))) {
    const text = readFileSync(join(root, "examples", name), "utf8")
    if (needsEffect3(text)) continue
    write(`examples/${name}`, renames.reduce((code, [old, next]) => code.replaceAll(old, next), text))
  }
}
