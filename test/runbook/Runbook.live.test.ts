/** Each procedure of the runbook, on real processes and under traffic. The audit ends each story. */
import { Console, Effect } from "effect"
import fs from "node:fs"
import { join } from "node:path"
import { afterAll, beforeAll, describe, expect, it } from "vitest"
import * as Postgres from "../../benchmarks/suites/commit/postgres.js"
import type { Overview } from "../../src/contract/actors/data.js"
import { hash } from "../../src/protocols/durable-actors/Placement.js"
import { backupPod } from "./manifests.js"
import { buildPrograms, makeSite, type Page, type Site, until } from "./site.js"
import { makeTraffic, type Traffic } from "./traffic.js"

let programs: string
beforeAll(async () => void (programs = await buildPrograms()))
afterAll(() => fs.rmSync(programs, { recursive: true, force: true }))

const story = (
  name: string,
  { lostAfter = 5_000, needsPostgres = false },
  tell: (site: Site, traffic: Traffic) => Promise<void>
) =>
  it.skipIf(needsPostgres && Postgres.binaries() === undefined)(
    name,
    { timeout: 500_000 },
    async ({ onTestFinished }) => {
      const server = needsPostgres ? await Postgres.start() : undefined
      const site = await makeSite(
        programs,
        `postgres://${server?.username}@127.0.0.1:${server?.port}/postgres`,
        lostAfter
      )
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

const threePeers = "SYNOD_PEERS=a=bank-a:7000,b=bank-b:7000,c=bank-c:7000"

/** Waits until the running nodes are ready, are the only hosts, and each partition is at its home. Returns their names. */
const settled = (site: Site) =>
  until(async () => {
    for (const machine of site.running.keys()) expect(await site.probe(machine, "readyz"), machine).toBe(200)
    const { hosts, partitions }: Overview = await site.look("overview")
    expect(hosts).toHaveLength(site.running.size)
    const names = hosts.map(({ node }) => node)
    const homes = partitions.map((_, i) => names.reduce((a, b) => hash(a, i) > hash(b, i) ? a : b))
    expect(partitions.map(({ owner }) => owner)).toEqual(homes)
    return names
  })

const expectVoters = async (site: Site, page: Page, names: string) => {
  await settled(site)
  await page.run("members", {
    check: (output) =>
      expect([...output.matchAll(/^(\w) +(\w+)/gm)].map(([, node, role]) => `${node} ${role}`).toSorted())
        .toEqual([...names].map((node) => `${node} voter`))
  })
}

describe("the runbook", { concurrent: false }, () => {
  story(
    "grows from one node to three and five, shrinks to three, and survives one more stop",
    {},
    async (site, traffic) => {
      site.start("a")
      await traffic.flows()
      await site.follow("Grow from one node to three", async (page) => {
        await site.stop("a")
        page.start("a")
        await traffic.flows()
        for (const machine of "bc") page.start(machine)
        await expectVoters(site, page, "abc")
      })
      await traffic.flows()
      await site.follow("Grow to five nodes", async (page) => {
        for (const machine of "de") page.start(machine)
        await expectVoters(site, page, "abcde")
      })
      await traffic.flows()
      await site.follow("Shrink to three nodes", async (page) => {
        for (const machine of "ed") {
          await site.stop(machine)
          await page.run(`remove-member ${machine}`)
        }
        await expectVoters(site, page, "abc")
      })
      await site.stop("a", "SIGKILL")
      await traffic.flows()
      site.start("a", "SYNOD_ID=a")
      await settled(site)
    }
  )

  story(
    "replaces all hosts on PostgreSQL by some with new names and addresses",
    { needsPostgres: true },
    async (site, traffic) => {
      for (const machine of "ab") site.start(machine, "SYNOD_POSTGRES_URL=postgres://app@db/bank")
      const before = await settled(site)
      await traffic.flows()
      for (
        const [old, fresh, signal] of [["a", "c", "SIGKILL"], ["b", "d", "SIGTERM"]] as const
      ) {
        await site.follow("Replace all hosts on PostgreSQL", async (page) => {
          page.start(fresh)
          await until(async () => expect(await site.probe(fresh, "readyz")).toBe(200))
          await page.run("status", { fill: { "bank-new": `bank-${fresh}` } })
          await site.stop(old, signal)
        })
      }
      await traffic.flows()
      expect(new Set([...before, ...await settled(site)]).size).toBe(4)
    }
  )

  story("restores a backup of a busy Raft cluster into PostgreSQL", { needsPostgres: true }, async (site, traffic) => {
    for (const machine of "abc") site.start(machine, `SYNOD_ID=${machine} ${threePeers}`)
    await settled(site)
    await traffic.flows()
    expect(await site.shell(backupPod.spec.containers[0].command.at(-1))).toMatch(/^bank-\w+\.actors: .* actors 17/)
    const promised = [...traffic.acknowledged]
    await site.follow("Take a backup", async (page) => {
      traffic.hurry(150)
      const taken = await page.run("backup")
      traffic.hurry(0)
      expect(await page.run("verify")).toBe(taken)
    })
    await traffic.flows()
    await traffic.finish()
    await site.follow("Restore into another store", async (page) => {
      await Promise.all([..."abc"].map((machine) => site.stop(machine)))
      await page.run("restore")
      page.start("a", "b")
      await settled(site)
      expect(await page.run("status")).toContain("Jobs and reminders are paused")
      const mailed = await traffic.recorded("mails")
      traffic.open()
      await traffic.flows()
      expect(await traffic.recorded("mails")).toEqual(mailed)
      await page.run("resume-store")
    })
    await traffic.finish()
    const kept = new Set(await traffic.recorded("debits"))
    expect(promised.filter((key) => !kept.has(key))).toEqual([])
    expect(kept.size).toBeLessThan(traffic.acknowledged.size)
    await traffic.audit(kept)
    await traffic.repeatAll()
  })

  story("recovers from a lost majority", {}, async (site, traffic) => {
    for (const machine of "abc") site.start(machine, `SYNOD_ID=${machine} ${threePeers}`)
    await settled(site)
    // After the first loss each commit needs the survivor, so it has all that was acknowledged.
    for (const machine of "cb") {
      await traffic.flows()
      await site.stop(machine, "SIGKILL")
      fs.rmSync(join(site.folder, machine, "data"), { recursive: true })
    }
    await until(async () =>
      expect([await site.probe("a", "healthz"), await site.probe("a", "readyz")]).toEqual([200, 503])
    )
    await expect(site.shell("synod actors status")).rejects.toThrow("the store has not answered")
    await site.stop("a", "SIGKILL")
    site.start("a", `SYNOD_ID=a SYNOD_JOIN=true ${threePeers}`)
    await until(async () => expect(await site.probe("a", "healthz")).toBe(200))
    await site.follow("Recover from a lost majority", async (page) => {
      await page.run("backup")
      await site.stop("a")
      await page.run("restore")
      for (const machine of "abc") page.start(machine)
      await expectVoters(site, page, "abc")
    })
    await site.stop("a")
    await traffic.flows()
  })

  // a failover would end the step that the operator has seen
  story("finds a stuck actor, and frees it", { needsPostgres: true, lostAfter: 20_000 }, async (site, traffic) => {
    for (const machine of "ab") site.start(machine, "SYNOD_POSTGRES_URL=postgres://app@db/bank")
    await settled(site)
    await traffic.flows()
    fs.writeFileSync(site.outage, "")
    await traffic.transfer("bob", "ann", 500)
    traffic.hurry(20)
    await until(async () => {
      const { hosts }: Overview = await site.look("overview")
      expect(hosts.flatMap(({ report }) => report!.stuck).find(({ id }) => id === "ann")?.mailbox).toBeGreaterThan(0)
    })
    await site.follow("Free a stuck actor", async (page) => {
      expect(await page.run("status")).toMatch(/Stuck actors.*the step of Deposit at Account "ann"/s)
      const [, step] = /--step (\S+)\)/.exec(await page.run("describe"))!
      expect(await page.run("interrupt", { fill: { STEP: step! } })).toContain("is interrupted")
      await traffic.flows()
      fs.rmSync(site.outage)
      const letter = /^(\S+) .*Deposit.*interrupted by operator/m
      const [, key] = letter.exec(
        await page.run("dead-letters", { check: (output) => expect(output).toMatch(letter) })
      )!
      expect(await page.run("retry", { fill: { KEY: key! } })).toContain("retried")
    })
  })
})
