/**
 * Connections in memory between HTTP clients and the servers of simulated nodes. Both ends are those of `node:http`.
 *
 * A connection behaves like one of TCP: its bytes arrive in order, in any pieces, until it is reset. While a member is
 * cut off, they wait. The connections of a killed process are reset at once, or when the node starts again.
 */
import * as Effect from "effect/Effect"
import * as Queue from "effect/Queue"
import type * as Scope from "effect/Scope"
import type { Buffer } from "node:buffer"
import * as Http from "node:http"
import { Duplex } from "node:stream"
import type { Run } from "../../Workload.js"

/** Runs a function in one process, so that it pauses and dies with that process. */
type Host = (task: () => void) => void

const makeHost: Effect.Effect<Host, never, Scope.Scope> = Effect.gen(function*() {
  const tasks = yield* Queue.unbounded<() => void>()
  yield* Effect.forkScoped(Effect.forever(Effect.map(Queue.take(tasks), (task) => task())))
  return (task) => void Queue.offerUnsafe(tasks, task)
})

const errorOf = (code: string, syscall: string): Error =>
  Object.assign(new Error(`${syscall} ${code}`), { code, syscall })

/** One end of a connection, with the methods of a socket that `node:http` calls. */
class End extends Duplex {
  /** Sends a task to the other end. */
  send: (task: (other: End) => void) => void = () => {}
  private idleMillis = 0
  private idle: ReturnType<typeof setTimeout> | undefined

  /** `cut` returns where to divide a write of this length. */
  constructor(private readonly cut: (length: number) => number) {
    super({ allowHalfOpen: true })
  }

  override _read(): void {}

  override _write(bytes: Buffer, _: unknown, done: () => void): void {
    const at = this.cut(bytes.length)
    for (const piece of [bytes.subarray(0, at), bytes.subarray(at)]) {
      if (piece.length > 0) this.send((other) => other.receive(piece))
    }
    this.setTimeout(this.idleMillis)
    done()
  }

  override _final(done: () => void): void {
    this.send((other) => other.receive(null))
    done()
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    clearTimeout(this.idle)
    this.send((other) => other.receive(null))
    done(error)
  }

  /** `null` is the end of the stream. */
  private receive(bytes: Buffer | null): void {
    if (this.destroyed) return void (bytes !== null && this.send((other) => other.reset()))
    this.setTimeout(this.idleMillis)
    this.push(bytes)
  }

  reset(): void {
    this.destroy(errorOf("ECONNRESET", "read"))
  }

  setTimeout(millis: number): this {
    clearTimeout(this.idle)
    this.idleMillis = millis
    this.idle = millis > 0 && !this.destroyed ? setTimeout(() => this.emit("timeout"), millis) : undefined
    return this
  }

  destroySoon(): void {
    this.end(() => this.destroy())
  }

  setKeepAlive(): void {}
  ref(): void {}
  unref(): void {}
}

interface Listener {
  readonly host: Host
  readonly server: Pick<Http.Server, "emit">
  isAccepting: boolean
  readonly connections: Set<Connection>
}

interface Connection {
  readonly client: End
  readonly resetServer: () => void
}

export class Wires {
  static make(run: Run): Effect.Effect<Wires, never, Scope.Scope> {
    return Effect.tap(
      Effect.map(makeHost, (host) => new Wires(run, host)),
      ({ close }) => Effect.addFinalizer(() => close)
    )
  }

  private readonly listeners = new Map<string, Listener>()
  /** What waits for each member that is cut off. */
  private readonly held = new Map<string, Array<() => void>>()
  private readonly delay: number
  private readonly ends: Array<End> = []

  /** `node:http` keeps the parser of an open connection, and with it the whole run. A killed server closes none. */
  private readonly close: Effect.Effect<void> = Effect.suspend(() => {
    for (const end of this.ends) end.destroy()
    return Effect.sleep(1)
  })

  /** The clients run in `outside`. */
  private constructor(private readonly run: Run, private readonly outside: Host) {
    this.delay = run.draws.size(1, run.configuration.tempo / 15)
    run.onEvent(({ kind, node }) => {
      if (kind === "start" || kind === "stop" || kind === "fail" || (kind === "kill" && run.draws.chance(0.5))) {
        const connections = [...this.listeners.get(node)?.connections ?? []]
        this.listeners.delete(node)
        outside(() => setTimeout(() => connections.forEach(({ client }) => client.reset()), 2 * this.delay + 2))
      }
    })
  }

  /** Accepts the connections to a node, in its process, until the Scope closes. */
  listen(
    node: string,
    server: Pick<Http.Server, "closeAllConnections" | "emit" | "once">
  ): Effect.Effect<void, never, Scope.Scope> {
    return Effect.gen({ self: this }, function*() {
      const listener = { host: yield* makeHost, server, isAccepting: true, connections: new Set<Connection>() }
      server.once("close", () => listener.isAccepting = false)
      this.listeners.set(node, listener)
      yield* Effect.addFinalizer(() =>
        Effect.sync(() => {
          listener.isAccepting = false
          server.closeAllConnections()
        })
      )
    })
  }

  /** Returns an agent for which the name of a host is that of a node. */
  agent(keepAlive: boolean): Http.Agent {
    return Object.assign(new Http.Agent({ keepAlive }), {
      createConnection: ({ host }: { readonly host: string }) => this.connect(host)
    })
  }

  private connect(node: string): End {
    const { draws } = this.run
    const cut = (length: number) => draws.chance(0.05) ? draws.between(0, length) : length
    const [client, accepted] = [new End(cut), new End(cut)]
    this.ends.push(client, accepted)
    const listener = this.listeners.get(node)
    const toClient = this.lane(node, this.outside)
    if (listener?.isAccepting !== true) {
      toClient(() => client.destroy(errorOf("ECONNREFUSED", "connect")))
      return client
    }
    const toServer = this.lane(node, listener.host)
    const connection = { client, resetServer: () => toServer(() => accepted.reset()) }
    client.send = (task) => toServer(() => task(accepted))
    accepted.send = (task) => toClient(() => task(client))
    listener.connections.add(connection)
    client.once("close", () => listener.connections.delete(connection))
    accepted.on("error", () => {}) // a connection can be reset before it is accepted
    toServer(() => listener.isAccepting ? listener.server.emit("connection", accepted) : accepted.destroy())
    return client
  }

  /** One direction of a connection. It runs its tasks in order, after a delay outside of the nodes. */
  private lane(node: string, receiver: Host): Host {
    const tasks: Array<() => void> = []
    const deliver = (): void => {
      const held = this.held.get(node)
      if (held === undefined) receiver(tasks.shift()!)
      else held.push(deliver)
    }
    return (task) => {
      tasks.push(task)
      this.outside(() => setTimeout(deliver, this.run.draws.between(1, this.delay)))
    }
  }

  /** Resets the connections of a node. Data in flight may still arrive at the server. */
  reset(node: string): void {
    for (const { client, resetServer } of this.listeners.get(node)?.connections ?? []) {
      client.reset()
      resetServer()
    }
  }

  /** Holds back all data between the clients and a node. */
  cut(node: string): void {
    if (!this.held.has(node)) this.held.set(node, [])
  }

  heal(): void {
    const all = [...this.held.values()].flat()
    this.held.clear()
    for (const deliver of all) deliver()
  }
}
