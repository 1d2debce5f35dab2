import { Effect } from "effect"
import { once } from "node:events"
import { createServer } from "node:net"
import { freePorts } from "synod/cli/internal/process/ports"
import { expect, it, onTestFinished } from "vitest"

const take = (count: number) => Effect.runPromise(freePorts(count))

it("a demo gets different ports, which the system gives to no outgoing connection", async () => {
  const ports = [...await take(10), ...await take(10)]
  expect(new Set(ports).size).toBe(20)
  expect(Math.max(...ports)).toBeLessThan(32_768)
})

it("a demo gets no port that is in use", async () => {
  const [last] = await take(1)
  const server = createServer().listen(last + 1, "127.0.0.1")
  onTestFinished(() => void server.close())
  await once(server, "listening").catch(() => {}) // then another program uses it
  expect(await take(3)).not.toContain(last + 1)
})
