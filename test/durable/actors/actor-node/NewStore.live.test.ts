/** A new schema is never an accident. The count of an actor shows which store a node has opened. */
import { Effect, Redacted } from "effect"
import { ClusterNode } from "synod/cluster"
import { recoverDatabase } from "synod/durable/actors/internal/actor-node/recovery"
import { afterAll, beforeAll, describe, expect, it } from "vitest"
import { binaries, start } from "../../../../benchmarks/suites/commit/postgres.js"
import { countWith, type Environment, withStore, withVariables } from "./written.js"

describe.skipIf(binaries() === undefined)("on PostgreSQL", () => {
  let server: Awaited<ReturnType<typeof start>>
  beforeAll(async () => void (server = await start()), 120_000)
  afterAll(() => server.stop())

  const host = (): Environment => ({
    SYNOD_POSTGRES_URL: `postgres://${server.username}@127.0.0.1:${server.port}/postgres`,
    SYNOD_LISTEN: "127.0.0.1:0"
  })
  /** The server of the tests may cause warnings of its own. */
  const own = <A>({ result, warnings }: { result: A; warnings: Array<string> }) => ({
    result,
    warnings: warnings.filter((text) => text.startsWith("synod: "))
  })
  const count = async (schema: string, more: Environment = {}) =>
    own(await countWith({ ...host(), SYNOD_POSTGRES_SCHEMA: schema, ...more }))
  const allowed = { SYNOD_CREATE: "true" }
  const forbidden = { SYNOD_CREATE: "false" }

  it("a new schema can be forbidden, needs a request beside another, and other spellings never make a second one", async () => {
    const place = `127.0.0.1:${server.port}/postgres, in the schema bank) has no store`
    expect((await count("bank", forbidden)).result).toContain(`${place}, and SYNOD_CREATE is false`)
    expect(await count("bank")).toEqual({ result: 1, warnings: [] })
    expect((await count("bnak")).result).toContain("because the database has a store in bank")
    expect(await count("'bank'\n", forbidden)).toEqual({ result: 2, warnings: [] })
    expect((await count("Bank")).result).toContain(`take the name "bank"`)
    expect((await count("${SCHEMA}")).result).toMatch(/SYNOD_POSTGRES_SCHEMA .* nothing has expanded/)
    expect((await count("\"bank")).result).toMatch(/SYNOD_POSTGRES_SCHEMA .* without its partner/)
  })

  it("tables that no host has served count as a new store, also after an attempt to recover them", async () => {
    await withStore({ ...host(), ...allowed, SYNOD_POSTGRES_SCHEMA: "cut" })
    const cause = "that no host has served and no restore has filled"
    expect((await count("cut", forbidden)).result).toContain(`${cause}, and SYNOD_CREATE is false`)
    const recovery = recoverDatabase({
      _tag: "Postgres",
      schema: "cut",
      url: Redacted.make(host().SYNOD_POSTGRES_URL!)
    })
    expect((await withVariables({}, recovery)).result).toContain("no host has served")
    expect(await count("cut")).toEqual({ result: 1, warnings: [] })
    expect(await count("cut", forbidden)).toEqual({ result: 2, warnings: [] })
  })

  it("the odd schema and the odd cluster of an earlier release open only by the options", async () => {
    // an option is literal, as a variable was in that release
    await countWith(host(), { postgresSchema: "shop ", cluster: "'shop'", create: true })
    const cluster = { SYNOD_CLUSTER: "'shop'" }
    for (const schema of ["shop ", "shop"]) {
      expect((await count(schema, cluster)).result).toContain(`"shop " and give it as the option postgresSchema`)
    }
    expect((await countWith({ ...host(), ...cluster }, { postgresSchema: "shop " })).result).toContain("option cluster")
    expect((await countWith(host(), { postgresSchema: "shop ", cluster: "'shop'" })).result).toBe(2)
    await countWith(host(), { postgresSchema: "shop", create: true })
    expect((await count("shop ", cluster)).result).toMatch(/schema shop\), but .* schema "shop "\) has a store/)
  })

  it("a ClusterNode follows the same rules for its shared log", async () => {
    const run = async (more: Environment) =>
      own(await withVariables({ ...host(), ...more }, Effect.provide(ClusterNode.name, ClusterNode.layer({ id: "a" }))))
    expect((await run(forbidden)).result).toContain("in the schema synod_actors) has no store")
    expect(await run(allowed)).toEqual({ result: "a", warnings: [] })
    expect(await run(forbidden)).toEqual({ result: "a", warnings: [] })
    // the shared logs are no store of durable actors
    const cause = "has data of other services, but no store of durable actors"
    expect((await count("synod_actors", forbidden)).result).toContain(`${cause}, and SYNOD_CREATE is false`)
    expect(await count("synod_actors")).toEqual({ result: 1, warnings: [] })
    expect(await count("synod_actors", forbidden)).toEqual({ result: 2, warnings: [] })
  })
})
