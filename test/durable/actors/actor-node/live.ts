import { ManagedRuntime } from "effect"
import { once } from "node:events"
import { mkdtempSync, rmSync } from "node:fs"
import { type AddressInfo, createServer } from "node:net"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { ActorNode } from "synod/durable"
import { onTestFinished } from "vitest"
import { Counter } from "./support.js"

export const folder = (): string => {
  const path = mkdtempSync(join(tmpdir(), "synod-node-"))
  onTestFinished(() => rmSync(path, { recursive: true }))
  return path
}

/** Returns a free address on loopback for each name. */
export const addresses = async (...names: Array<string>): Promise<Record<string, string>> => {
  const servers = names.map(() => createServer().listen(0, "127.0.0.1"))
  await Promise.all(servers.map((server) => once(server, "listening")))
  const entries = servers.map((server, i) => [names[i], `127.0.0.1:${(server.address() as AddressInfo).port}`])
  await Promise.all(servers.map((server) => once(server.close(), "close")))
  return Object.fromEntries(entries)
}

/** The node starts at its first use. */
export const start = (options: ActorNode.Options) => {
  const node = ManagedRuntime.make(ActorNode.layer([Counter], { partitions: 4, timeout: "1 minute", ...options }))
  onTestFinished(() => node.dispose())
  return node
}
