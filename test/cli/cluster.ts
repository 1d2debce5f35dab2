/** Members with their HTTP servers in this process, over real sockets and files. */
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Scope from "effect/Scope"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { complete, type ConfigFile } from "synod/server/config"
import * as Server from "synod/server/http/server"
import { make, type Member } from "synod/server/member"
import { freePort } from "../../benchmarks/harness/Ports.js"

/** A folder that is removed at the end of the test. */
export const temporaryFolder = Effect.acquireRelease(
  Effect.sync(() => mkdtempSync(join(tmpdir(), "synod-cluster-"))),
  (path) => Effect.sync(() => rmSync(path, { recursive: true, force: true }))
)

interface Running extends Member {
  readonly url: string
  readonly stop: Effect.Effect<void>
}

interface Options {
  readonly settings?: Partial<ConfigFile>
  readonly secrets?: Pick<Server.Options, "certificates" | "tokens">
}

/** The machine may be busy. */
const patient = { electionTimeoutMillis: 1_500, heartbeatMillis: 250, timeoutMillis: 30_000 }

/** Addresses for members, and how to start one of them. */
export const makeCluster = (names: string, { secrets = {}, settings = {} }: Options = {}) =>
  Effect.gen(function*() {
    const folder = yield* temporaryFolder
    const peers: Record<string, string> = {}
    for (const id of names) peers[id] = `127.0.0.1:${yield* Effect.promise(freePort)}`
    const start = (id: string, own: Partial<ConfigFile> = {}) =>
      Effect.gen(function*() {
        const content = { peers, listen: peers[id], data: join(folder, id), ...patient, ...settings, ...own }
        const config = yield* complete({ id, http: "127.0.0.1:0" }, { name: "test.json", content }, {})
        const scope = yield* Scope.make()
        const stop = Scope.close(scope, Exit.void)
        yield* Effect.addFinalizer(() => stop)
        const member = yield* Effect.onError(Scope.provide(make(config), scope), () => stop)
        const { address } = yield* Scope.provide(
          Server.make({
            ...config,
            listen: config.http,
            store: member.store,
            network: member.network,
            removal: member.removal,
            tokens: undefined,
            ...secrets
          }),
          scope
        )
        const scheme = secrets.certificates === undefined ? "http" : "https"
        return { ...member, url: `${scheme}://127.0.0.1:${address.port}`, stop } satisfies Running
      })
    return { folder, peers, start }
  })

/** Repeats the question until the answer is yes, or until the time limit of the test. */
export const eventually = <E, R>(holds: Effect.Effect<boolean, E, R>) =>
  Effect.repeat(Effect.andThen(Effect.sleep("20 millis"), Effect.orElseSucceed(holds, () => false)), {
    until: (is) => is
  })
