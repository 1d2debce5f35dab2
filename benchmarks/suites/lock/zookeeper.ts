/**
 * ZooKeeper: three members as installed, and the recipe for locks over one connection to the leader. Each caller makes
 * an ephemeral sequential node, and waits for the one before it. Source: the recipe "Locks" of ZooKeeper's
 * documentation; the messages are those of its zookeeper.jute.
 */
import { Buffer } from "node:buffer"
import { existsSync, mkdirSync, realpathSync, rmSync, writeFileSync } from "node:fs"
import { connect as dial, type Socket } from "node:net"
import { join } from "node:path"
import { temporaryFolder } from "../../harness/Machine.js"
import { freePorts } from "../../harness/Ports.js"
import { spawnLeashed } from "../replicated/processes.js"
import type { Client } from "./Client.js"

/** Debian's package has its classes here. */
const jar = "/usr/share/java/zookeeper.jar"
export const isInstalled = (): boolean => existsSync(jar)

/** "3.8.0"; empty if it is not installed. */
export const version = (): string => isInstalled() ? /zookeeper-(\S+)\.jar/.exec(realpathSync(jar))?.[1] ?? "" : ""

const kinds = { create: 1, remove: 2, exists: 3, children: 8, ping: 11 }

const int = (value: number): Buffer => {
  const bytes = Buffer.alloc(4)
  bytes.writeInt32BE(value)
  return bytes
}
const long = (value: bigint): Buffer => {
  const bytes = Buffer.alloc(8)
  bytes.writeBigInt64BE(value)
  return bytes
}
const text = (value: string): Buffer => Buffer.concat([int(Buffer.byteLength(value)), Buffer.from(value)])
const textAt = (bytes: Buffer, at: number): string => bytes.toString("utf8", at + 4, at + 4 + bytes.readInt32BE(at))
const [no, yes] = [Buffer.from([0]), Buffer.from([1])]

type Reply = (error: number, body: Buffer) => void

/** One session. Replies come in the order of the requests; events of watches in between. */
class Connection {
  private readonly waiting: Array<Reply> = []
  private readonly watches = new Map<string, () => void>()
  private pending: Buffer = Buffer.alloc(0)
  private xid = 0
  private isGreeted = false
  private readonly pinging = setInterval(() => this.ask(kinds.ping, []), 3_000)

  constructor(private readonly socket: Socket) {
    socket.setNoDelay(true)
    socket.on("data", (chunk: Buffer) => this.receive(chunk))
    // protocol 0, nothing seen, 10 s, a new session without password, not read-only
    this.write([int(0), long(0n), int(10_000), long(0n), int(16), Buffer.alloc(16), no])
  }

  private write(parts: ReadonlyArray<Buffer>): void {
    const body = Buffer.concat(parts)
    this.socket.write(Buffer.concat([int(body.length), body]))
  }

  ask(kind: number, parts: ReadonlyArray<Buffer>, onReply: Reply = () => {}): void {
    this.waiting.push(onReply)
    this.write([int(++this.xid), int(kind), ...parts])
  }

  /** Calls back when the node was deleted, or immediately if it does not exist. */
  onGone(path: string, then: () => void): void {
    this.watches.set(path, then)
    this.ask(kinds.exists, [text(path), yes], (error) => {
      if (error !== 0 && this.watches.delete(path)) then()
    })
  }

  private receive(chunk: Buffer): void {
    this.pending = this.pending.length === 0 ? chunk : Buffer.concat([this.pending, chunk])
    for (;;) {
      const size = this.pending.length < 4 ? Infinity : this.pending.readInt32BE(0)
      if (this.pending.length < 4 + size) return
      const frame = this.pending.subarray(4, 4 + size)
      this.pending = this.pending.subarray(4 + size)
      if (!this.isGreeted) this.isGreeted = true
      else if (frame.readInt32BE(0) === -1) {
        const path = textAt(frame, 24) // behind xid, zxid, error, type and state
        const then = this.watches.get(path)
        this.watches.delete(path)
        then?.()
      } else this.waiting.shift()?.(frame.readInt32BE(12), frame.subarray(16))
    }
  }

  close(): void {
    clearInterval(this.pinging)
    this.socket.destroy()
  }
}

const pause = (millis: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, millis))

const open = (port: number): Promise<Socket | undefined> =>
  new Promise((resolve) => {
    const socket = dial(port, "127.0.0.1", () => resolve(socket)).once("error", () => resolve(undefined))
  })

/** By the command `srvr`, as text. */
const leads = async (port: number): Promise<boolean> => {
  const socket = await open(port)
  if (socket === undefined) return false
  socket.write("srvr")
  let said = ""
  for await (const chunk of socket) said += String(chunk)
  return said.includes("Mode: leader")
}

const start = async (): Promise<{ readonly port: number; readonly stop: () => Promise<void> }> => {
  const folder = temporaryFolder("zookeeper")
  const ports = await freePorts(9)
  const [clients, quorum, election] = [ports.slice(0, 3), ports.slice(3, 6), ports.slice(6)]
  const members = clients.map((port, i) => {
    const data = join(folder, String(i + 1))
    mkdirSync(data, { recursive: true })
    writeFileSync(join(data, "myid"), String(i + 1))
    writeFileSync(
      join(data, "zoo.cfg"),
      [
        `dataDir=${data}`,
        `clientPort=${port}`,
        "clientPortAddress=127.0.0.1",
        "tickTime=1000",
        "initLimit=20",
        "syncLimit=10",
        "admin.enableServer=false",
        "4lw.commands.whitelist=srvr",
        ...clients.map((_, j) => `server.${j + 1}=127.0.0.1:${quorum[j]}:${election[j]}`)
      ].join("\n")
    )
    const main = "org.apache.zookeeper.server.quorum.QuorumPeerMain"
    return spawnLeashed("java", ["-Xmx256m", "-cp", "/usr/share/java/*", main, join(data, "zoo.cfg")])
  })
  let port: number | undefined
  while (port === undefined) {
    for (const one of clients) if (port === undefined && await leads(one)) port = one
    await pause(100)
  }
  return {
    port,
    stop: async () => {
      await Promise.all(members.map((member) => member.stop()))
      rmSync(folder, { recursive: true, force: true })
    }
  }
}

export const connect = async (): Promise<Client> => {
  const { port, stop } = await start()
  const connection = new Connection((await open(port))!)
  const create = (path: string, flags: number, done: Reply): void =>
    // everybody may do everything
    connection.ask(kinds.create, [text(path), int(0), int(1), int(31), text("world"), text("anyone"), int(flags)], done)
  const held = new Map<number, string>()
  const made = new Map<string, Promise<void>>()
  const folderOf = (name: string): Promise<void> => {
    const known = made.get(name) ?? new Promise((resolve) => create(`/${name}`, 0, () => resolve()))
    made.set(name, known)
    return known
  }
  const enter = (name: string, own: string, done: (error: Error | undefined, token: bigint) => void): void =>
    connection.ask(kinds.children, [text(`/${name}`), no], (error, body) => {
      if (error !== 0) return done(new Error(`ZooKeeper's error ${error}`), 0n)
      const nodes: Array<string> = []
      for (let at = 4, left = body.readInt32BE(0); left > 0; left--) {
        const node = textAt(body, at)
        nodes.push(node)
        at += 4 + Buffer.byteLength(node)
      }
      const before = nodes.toSorted()[nodes.toSorted().indexOf(own) - 1]
      if (before === undefined) return done(undefined, BigInt(own.slice(2)) + 1n)
      connection.onGone(`/${name}/${before}`, () => enter(name, own, done))
    })
  return {
    lock: (caller, name, done) =>
      void folderOf(name).then(() =>
        create(`/${name}/n-`, 3, (error, body) => { // ephemeral and sequential
          if (error !== 0) return done(new Error(`ZooKeeper's error ${error}`), 0n)
          const path = textAt(body, 0)
          held.set(caller, path)
          enter(name, path.slice(name.length + 2), done)
        })
      ),
    unlock: (caller, done) =>
      connection.ask(
        kinds.remove,
        [text(held.get(caller)!), int(-1)],
        (error) => done(error === 0 ? undefined : new Error(`ZooKeeper's error ${error}`))
      ),
    stop: () => {
      connection.close()
      return stop()
    }
  }
}
