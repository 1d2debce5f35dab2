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
  for (const name of readdirSync(join(root, "examples")).filter((file) => file.endsWith(".ts"))) {
    const text = readFileSync(join(root, "examples", name), "utf8")
    if (needsEffect3(text)) continue
    write(`examples/${name}`, renames.reduce((code, [old, next]) => code.replaceAll(old, next), text))
  }
}
