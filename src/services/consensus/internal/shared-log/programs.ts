/**
 * Records which programs use a cluster that names no application. Two programs may be parts of one application, so a
 * second one is reported, and not refused.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import * as Either from "effect/Either"
import { readFileSync } from "node:fs"
import { basename, dirname, join, resolve } from "node:path"
import process from "node:process"
import type { Log } from "./types.js"

const maxPrograms = 16

/** The name of the package that has the main script or has installed it. Otherwise that of the script. */
const ownName = (): string => {
  const script = process.argv[1] ?? ""
  for (let path = resolve(script.split("node_modules")[0]!);; path = dirname(path)) {
    const read = (): unknown => JSON.parse(readFileSync(join(path, "package.json"), "utf8")).name
    const name = Either.getOrElse(Either.try(read), () => undefined)
    if (typeof name === "string") return name
    if (path === dirname(path)) return basename(script)
  }
}

/** Adds this program, and returns the names of all, in quotes. */
export const programsOf = (log: Log) =>
  Effect.gen(function*() {
    const own = JSON.stringify(ownName())
    const names = new Set<string>()
    let after = 0
    const read = Effect.gen(function*() {
      for (;;) {
        const { entries, through } = yield* log.read(after, maxPrograms)
        if (entries.length === 0) return
        for (const { data } of entries) names.add(new TextDecoder().decode(data))
        after = through
      }
    })
    yield* read
    // another program may start at the same time
    if (!names.has(own) && names.size < maxPrograms) {
      yield* Effect.zipRight(log.append([new TextEncoder().encode(own)]), read)
    }
    return [...names.add(own)]
  })
