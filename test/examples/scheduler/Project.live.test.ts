/** The project examples/scheduler, from its Dockerfile to three nodes that serve. */
import { once } from "node:events"
import { readdirSync, rmSync, statSync } from "node:fs"
import { request } from "node:http"
import * as Https from "node:https"
import { join } from "node:path"
import { expect, it, onTestFinished } from "vitest"
import { temporaryFolder } from "../../../benchmarks/harness/Machine.js"
import { ensureBuilt } from "../../../scripts/build.mjs"
import { loopback } from "../../network/certificates.js"
import { buildImage, compose, manifestIn, root } from "./containers.js"

const patiently = { timeout: 120_000, interval: 1_000 }
const get = (url: string) => fetch(url).then((response) => response.json())
const post = (url: string, body: string) => fetch(`${url}/tasks`, { method: "POST", body }).then(({ status }) => status)
const task = (id: string) => JSON.stringify({ id, customer: "ann", document: `[ ${id} ]` })

/** Each file counts with its length or its blocks, whichever is more. */
const bytesIn = (folder: string) =>
  readdirSync(folder, { recursive: true, encoding: "utf8" })
    .flatMap((name) => statSync(join(folder, name), { throwIfNoEntry: false }) ?? [])
    .reduce((sum, { blocks, size }) => sum + Math.max(size, 512 * blocks), 0)

it("the project asks for the versions that Synod needs", () => {
  const synod = manifestIn(root)
  const project = manifestIn(`${root}examples/scheduler`)
  expect(project.engines).toEqual(synod.engines)
  expect({ ...synod.dependencies, ...synod.optionalDependencies }).toMatchObject(project.dependencies)
  const required = Object.entries(synod.peerDependencies).filter(([name]) => !(name in synod.peerDependenciesMeta))
  expect(project.devDependencies).toMatchObject(Object.fromEntries(required))
})

it("its three containers serve from small folders, and lose no request at SIGTERM", { timeout: 600_000 }, async () => {
  if (process.env["SCHEDULER_TARBALL"] === undefined) expect(ensureBuilt("package")).toBe(true)
  const [home, secret] = [temporaryFolder("scheduler"), "a-secret-of-this-test-and-no-other"]
  onTestFinished(() => rmSync(home, { recursive: true }))
  const nodes = await compose(home, await buildImage(home), secret)
  const [a, b, c] = nodes
  expect(await a.health()).toBe(1)
  const running = nodes.map((node) => node.start())
  for (const [i, { url }] of nodes.entries()) await expect.poll(() => post(url, task(`${i}`)), patiently).toBe(202)
  for (const node of nodes) await expect.poll(node.health, patiently).toBe(0)
  await expect.poll(() => get(`${a.url}/tasks`), patiently).toEqual([])
  await expect.poll(() => get(`${b.url}/customers/ann/results`), patiently).toEqual(["[0]", "[1]", "[2]"])
  await expect.poll(() => get(`${c.url}/invoices/1`), patiently).toEqual({ id: "1", customer: "ann" })
  await expect.poll(() => get(`${c.url}/invoices/9`), patiently).toEqual({ error: "not found" })
  const refused = ["{", "{}", task(""), " ".repeat(1_000_000)]
  expect(await Promise.all(refused.map((body) => post(a.url, body)))).toEqual([400, 400, 400, 413])
  const asOperator = { ca: loopback.cert, headers: { authorization: `Bearer ${secret}` } }
  const [members] = await once(Https.get(`${a.admin}/api/members`, asOperator), "response")
  expect(members.resume().statusCode).toBe(200)
  for (const { volume } of nodes) expect(bytesIn(volume)).toSatisfy((bytes: number) => bytes > 0 && bytes < 10_000_000)

  const open = request(`${a.url}/tasks`, { method: "POST", headers: { expect: "100-continue" } })
  await once(open, "continue")
  const status = running[0].stop()
  await expect.poll(() => fetch(a.url).then(() => "open", () => "closed"), patiently).toBe("closed")
  const [response] = await once(open.end(task("3")), "response")
  expect([response.resume().statusCode, await status]).toEqual([202, 0])

  running[0] = a.start()
  await expect.poll(() => get(`${a.url}/earnings`), patiently).toEqual({ cents: 20 })
  expect(await Promise.all(running.map(({ stop }) => stop()))).toEqual([0, 0, 0])
})
