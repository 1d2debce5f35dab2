/** The server exists only for Effect 3. This runs it in the same process, for a client on Effect 4. */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import { build } from "esbuild"
import { rmSync } from "node:fs"
import { createRequire } from "node:module"
import { join } from "node:path"
import process from "node:process"
import { repository } from "../edition/repository.js"

const outfile = join(repository, "build", "real-store", `${process.pid}.mjs`)

await build({
  stdin: {
    contents: `export { Effect, Exit, Scope } from "effect"; export * from "./test/server/realStore.ts"`,
    resolveDir: repository
  },
  alias: { synod: join(repository, "src") },
  tsconfig: join(repository, "config", "tsconfig.base.json"),
  bundle: true,
  packages: "external",
  platform: "node",
  format: "esm",
  outfile
})

// Node.js itself loads the bundle, and finds Effect 3 beside it
const three = createRequire(import.meta.url)(outfile)
rmSync(outfile)

const run = (effect) => Effect.promise(() => three.Effect.runPromise(effect))

/** The result has only the members that the tests of the client use. */
export const serveStore = (options?, settings?) =>
  Effect.gen(function*() {
    const scope = yield* Effect.acquireRelease(
      run(three.Scope.make()),
      (scope) => run(three.Scope.close(scope, three.Exit.void))
    )
    const { ask, origin, port, store } = yield* run(three.Scope.extend(three.serveStore(options, settings), scope))
    return {
      origin,
      port,
      ask: (...request) => run(ask(...request)),
      store: {
        get: (key: string) => Effect.map(run(store.get(key)), ({ value }) => Option.fromNullishOr(value)),
        leases: { revoke: (lease) => run(store.leases.revoke(lease)) }
      }
    }
  })
