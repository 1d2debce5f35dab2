/** The procedures of the runbook for a cluster that serves. */
import fs from "node:fs"
import { describe, expect } from "vitest"
import type { Overview } from "../../src/cluster/contract/actors/data.js"
import { until } from "./site.js"
import { buildFirst, expectVoters, settled, story } from "./story.js"

buildFirst()

describe("the runbook", { concurrent: false }, () => {
  story(
    "grows from one node to three and five, shrinks to three, and survives one more stop",
    {},
    async (site, traffic) => {
      site.start("a")
      await traffic.flows()
      await site.follow("Grow a single node", async (page) => {
        await site.stop("a")
        page.start("a")
        await traffic.flows()
        for (const machine of "bc") page.start(machine)
        await expectVoters(site, page, "abc")
      })
      await traffic.flows()
      await site.follow("Add a node", async (page) => {
        for (const machine of "de") page.start(machine)
        await expectVoters(site, page, "abcde")
      })
      await traffic.flows()
      await site.follow("Remove a node", async (page) => {
        for (const machine of "ed") {
          await site.stop(machine)
          await page.run(`remove ${machine}`)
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
      expect(await page.run("status", { status: 1 })).toMatch(/Stuck actors.*the step of Deposit at Account "ann"/s)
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
