/** Cases of other suites on both editions, which take turns. */
import { execFileSync } from "node:child_process"
import { readFileSync } from "node:fs"
import { join } from "node:path"
import process from "node:process"
import { isEffect4, root } from "../../harness/Checkout.js"
import type { Group, Implementation, Suite } from "../../harness/Suite.js"
import { actor } from "../actor/index.js"
import { durable } from "../durable/index.js"

const effectIn = (folder: string): string =>
  JSON.parse(readFileSync(join(root, folder, "node_modules", "effect", "package.json"), "utf8")).version

let built = isEffect4 ? join(import.meta.dirname, "..", "..") : undefined

/** Returns the folder of the benchmarks on Effect 4. Each command builds anew, so both editions have the same source. */
const build = (): string => {
  if (built !== undefined) return built
  process.stderr.write("synod bench: building the edition for Effect 4\n")
  const script = join(root, "scripts", "effect4", "bench.mjs")
  return built = execFileSync(process.execPath, [script], { encoding: "utf8" }).trim()
}

const onBoth = (suite: Suite, names: ReadonlyArray<string>): ReadonlyArray<Group> =>
  suite.groups.filter(({ name }) => names.includes(name)).map((group) => {
    const own = group.implementations[0]!
    const from = (folder: () => string): Implementation => ({
      ...own,
      command: () => [
        process.execPath,
        "--expose-gc",
        join(folder(), "harness", "worker.js"),
        suite.name,
        group.name,
        own.name
      ]
    })
    return {
      ...group,
      implementations: [
        { ...from(build), name: "Effect 4" },
        { ...from(() => join(root, "build", "bench", "benchmarks")), name: "Effect 3", role: "floor", version: "" }
      ]
    }
  })

export const editions: Suite = {
  name: "editions",
  about: "the edition for Effect 4 beside that for Effect 3",
  usesDisk: true,
  isOnRequest: true,
  machine: () => ({ effect: `${effectIn("effect4")} and ${effectIn(".")}` }),
  groups: [
    ...onBoth(durable, ["a keyed transfer over HTTP"]),
    ...onBoth(actor, ["ask from a fiber", "remote asks, 256 in flight", "effectful ring", "Effect.gen ping-pong"])
  ]
}
