/** `synod demo bank --inspect`, as the package has it. */
import { expect, it } from "@effect/vitest"
import { spawn } from "node:child_process"
import { once } from "node:events"
import { mkdtempSync, readdirSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import process from "node:process"
import type { Overview } from "../../../src/cluster/contract/actors/data.js"
import { buildFirst, built } from "../../cli/support.js"

buildFirst()

it("the bank has three faults that a visitor can repair, and leaves no data", async ({ onTestFinished }) => {
  const folder = mkdtempSync(join(tmpdir(), "synod-inspect-"))
  const bank = spawn(process.execPath, [built, "demo", "bank", "--inspect", "--accounts", "10", "--json"], {
    env: { ...process.env, TMPDIR: folder, SYNOD_POSTGRES_URL: "the demo must not read this" },
    stdio: ["ignore", "pipe", "inherit"]
  })
  const ended = once(bank, "close")
  onTestFinished(async () => {
    bank.kill("SIGKILL")
    await ended
    rmSync(folder, { recursive: true })
  })
  const { inspector, token, url } = JSON.parse(String((await Promise.race([once(bank.stdout, "data"), ended]))[0]))
  const headers = { authorization: `Bearer ${token}`, "content-type": "application/json" }
  const api = (path: string, body?: object) =>
    fetch(`${url}/api/${path}`, { headers, ...body && { method: "POST", body: JSON.stringify(body) } })
      .then((response) => response.json())
  const account = (id: string) => api(`describe?type=Account&id=${id}`)
  const stuck = () =>
    api("overview").then(({ hosts }: Overview) =>
      hosts.flatMap(({ report }) => report?.stuck.map(({ id }) => id)).sort()
    )
  const soon = (read: () => Promise<unknown>) => expect.poll(read, { timeout: 60_000, interval: 250 })

  // the bundle ends with its licences
  expect(await (await fetch(inspector)).text()).toMatch(/\npreact \d[^]*\nuplot \d/)
  await soon(stuck).toEqual(["carol", "erin"])
  await soon(() => api("dead-letters")).toMatchObject({ items: [{ id: "dave" }] })

  await api("interrupt", { type: "Account", id: "carol" })
  await api("ask", { type: "Account", id: "dave", tag: "Unfreeze", json: "{}" })
  await api("retry", { key: (await account("dave")).deadLetters.items[0].key })
  await api("discard", { key: (await account("erin")).jobs.items[0].key })
  await soon(stuck).toEqual([])
  await soon(async () => JSON.parse((await account("carol")).state).balance).toBe(105_550)
  await soon(async () => JSON.parse((await account("dave")).state).balance).toBe(102_500)

  bank.kill("SIGINT")
  expect(await ended).toEqual([0, null])
  expect(readdirSync(folder).filter((name) => name.startsWith("synod-bank"))).toEqual([])
})
