/** Runs a procedure of the runbook on real processes and under traffic. The audit ends each story. */
import { Console, Effect } from "effect"
import { execFileSync } from "node:child_process"
import fs from "node:fs"
import { join } from "node:path"
import { afterAll, beforeAll, expect, it } from "vitest"
import * as Postgres from "../../benchmarks/suites/commit/postgres.js"
import type { Overview } from "../../src/cluster/contract/actors/data.js"
import { hash } from "../../src/protocols/placement/Placement.js"
import { buildPrograms, makeSite, type Page, type Site, until } from "./site.js"
import { makeTraffic, type Traffic } from "./traffic.js"

let programs: string

/** Builds the programs before the stories of a file. */
export const buildFirst = (): void => {
  beforeAll(async () => void (programs = await buildPrograms()))
  afterAll(() => fs.rmSync(programs, { recursive: true, force: true }))
}

/** Starts a server with the empty database `bank`. */
export const startDatabase = async (): Promise<Postgres.Server> => {
  const server = await Postgres.start({ settings: ["wal_level=logical", "wal_retrieve_retry_interval=50ms"] })
  const login = ["-h", server.host, "-p", String(server.port), "-U", server.username]
  execFileSync(join(Postgres.binaries()!, "createdb"), [...login, "bank"])
  return server
}

export const story = (
  name: string,
  { lostAfter = 5_000, needsPostgres = false },
  tell: (site: Site, traffic: Traffic) => Promise<void>
) =>
  it.skipIf(needsPostgres && Postgres.binaries() === undefined)(
    name,
    { timeout: 500_000 },
    async ({ onTestFinished }) => {
      const server = needsPostgres ? await startDatabase() : undefined
      const site = await makeSite(programs, server, lostAfter)
      onTestFinished(async () => {
        await site.close()
        server?.stop()
        Effect.runSync(Console.log(site.log.join("\n")))
      })
      const traffic = makeTraffic(site)
      traffic.open()
      await tell(site, traffic)
      await traffic.audit()
    }
  )

export const threePeers = "SYNOD_PEERS=a=bank-a:7000,b=bank-b:7000,c=bank-c:7000"

/** Waits until the running nodes are ready, are the only hosts, and each partition is at its home. Returns their names. */
export const settled = (site: Site) =>
  until(async () => {
    for (const machine of site.running.keys()) expect(await site.probe(machine, "readyz"), machine).toBe(200)
    const { hosts, partitions }: Overview = await site.look("overview")
    expect(hosts).toHaveLength(site.running.size)
    const names = hosts.map(({ node }) => node)
    const homes = partitions.map((_, i) => names.reduce((a, b) => hash(a, i) > hash(b, i) ? a : b))
    expect(partitions.map(({ owner }) => owner)).toEqual(homes)
    return names
  })

export const expectVoters = async (site: Site, page: Page, names: string) => {
  await settled(site)
  await page.run("members", {
    check: (output) =>
      expect([...output.matchAll(/^(\w) +(\w+)/gm)].map(([, node, role]) => `${node} ${role}`).toSorted())
        .toEqual([...names].map((node) => `${node} voter`))
  })
}
