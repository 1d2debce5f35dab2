import { buildSync } from "esbuild"
import { fork } from "node:child_process"
import { once } from "node:events"
import { rmSync } from "node:fs"
import { connect } from "node:net"
import process from "node:process"
import { expect, it, onTestFinished, vi } from "vitest"
import { aliasesTo } from "../../../scripts/package/manifest.mjs"

const until = (test) => vi.waitUntil(test, { timeout: 60_000, interval: 5 })

const head = (...lines) => ["POST /actors/Desk/x/Echo HTTP/1.1", "Host: a", ...lines, "", ""].join("\r\n")

it("stays within a small heap while clients send too much, stall, or read nothing", async () => {
  const [outfile, entryPoints] = [`./build/small-gateway-${process.pid}.mjs`, ["test/durable/gateway/small.fixture.ts"]]
  const options = { bundle: true, packages: "external", platform: "node", format: "esm", logLevel: "error" }
  buildSync({ entryPoints, outfile, alias: aliasesTo("./build/src"), ignoreAnnotations: true, ...options })
  const child = fork(outfile, { execArgv: ["--max-old-space-size=128", "--expose-gc"] })
  onTestFinished(() => (child.kill("SIGKILL"), rmSync(outfile)))
  const [url] = await once(child, "message")
  const memory = async () => (child.send(""), (await once(child, "message"))[0])
  const call = async () =>
    (await fetch(`${url}/Desk/x/Total`, { headers: { authorization: "Bearer ann", connection: "close" } })).status
  const send = (text) => {
    const socket = Object.assign(connect(Number(new URL(url).port), "127.0.0.1"), { text: "" })
    onTestFinished(() => void socket.destroy())
    socket.on("error", () => {}).on("data", (data) => socket.text += data).write(text)
    return socket
  }
  await call()
  const before = await memory()

  const endless = send(`${head("Transfer-Encoding: chunked")}fffffff\r\n${" ".repeat(70_000)}`)
  expect(await until(() => endless.text)).toMatch(/^HTTP.1.1 413/)
  const megabyte = Buffer.alloc(1_000_000)
  for (let i = 0; i < 150; i++) await new Promise((resolve) => endless.write(megabyte, resolve))

  const stalled = Array.from({ length: 100 }, () => send(head("Content-Length: 65000") + " ".repeat(64_000)))
  await until(() => stalled.filter(({ text }) => text.includes("maxTransitBytes")).length >= 70)

  // the first response never ends, so no buffer of the system takes the later ones
  const stream = "GET /actors/Desk/x/events HTTP/1.1\r\nHost: a\r\nAuthorization: Bearer bob\r\n\r\n"
  const echo = `${head("Authorization: Bearer bob", "Content-Length: 17")}{"length":400000}`
  for (let i = 0; i < 12; i++) {
    const socket = send(stream + echo.repeat(8))
    await until(() => socket.destroyed)
  }

  expect(await call()).toBe(200)
  await vi.waitFor(async () => expect(await memory() - before).toBeLessThan(16_000_000), {
    timeout: 20_000,
    interval: 2_000
  })
}, 120_000)
