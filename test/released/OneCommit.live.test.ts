/** Hosts of 0.5.0 on PostgreSQL come to commit their transactions at once, and later ones keep doing so. */
import { Effect, ManagedRuntime } from "effect"
import { Client } from "pg"
import { expect, it, onTestFinished } from "vitest"
import { binaries, start } from "../../benchmarks/suites/commit/postgres.js"
import { makeLoad, oneCommit, type Program, programs } from "./transfers.js"

it.skipIf(binaries() === undefined).each([["0.5.0", "6224560"], ["0.6.0", "2c06835"], ["0.7.0", "95b108a"]])(
  "hosts of %s upgrade one by one under transactions, then commit them at once, and can still go back",
  async (_, commit) => {
    const { now, old } = await programs("one-commit-postgres", true, commit)
    const { port, stop, username } = await start()
    const postgresUrl = `postgres://${username}@127.0.0.1:${port}/postgres`
    const reader = new Client(postgresUrl)
    const options = { postgresUrl, secret: "shared", listen: "127.0.0.1:0", lostAfter: "10 seconds" }
    const hostOf = (i: number, program: Program) => ({
      program,
      runtime: ManagedRuntime.make(program.layer({ ...options, id: "abc"[i] }))
    })
    const hosts = [0, 1, 2].map((i) => hostOf(i, old))
    onTestFinished(() => Promise.all([reader.end(), ...hosts.map(({ runtime }) => runtime.dispose())]).finally(stop))
    await reader.connect()
    const at = (i: number, call) => Effect.tryPromise(() => hosts[i]!.runtime.runPromise(call(hosts[i]!.program)))
    const { balances, during, paths } = makeLoad(at)
    const deploy = (i: number, program: Program) =>
      during(Effect.gen(function*() {
        yield* Effect.promise(() => hosts[i]!.runtime.dispose())
        hosts[i] = hostOf(i, program)
        yield* at(i, ({ ready }) => ready)
      }))
    await Effect.runPromise(Effect.gen(function*() {
      for (const i of [0, 1, 2]) yield* at(i, ({ ready }) => ready)
      for (const i of [0, 1, 2]) yield* deploy(i, now)
      // each host learns of the last upgrade at its next heartbeat
      const settled = Effect.repeat(paths, { until: ({ locks }) => !locks })
      expect(yield* Effect.timeout(settled, "1 minute")).toEqual(oneCommit)
      yield* deploy(0, old)
    }))
    const { rows } = await reader.query("SELECT state FROM synod_actors.actor_states_exact ORDER BY id")
    expect(rows.map(({ state }) => state)).toEqual(balances)
  }
)
