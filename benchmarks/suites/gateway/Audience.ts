/**
 * Many watchers of counters. They send the frames of `ActorClient` over plain `ws`, so that they leave the processor to
 * the server. A watcher throws unless it gets each count once, in order.
 */
import type { Buffer } from "node:buffer"
import { once } from "node:events"
import { WebSocket } from "ws"

const request = (id: number, tag: string, payload: object): string =>
  JSON.stringify({ _tag: "Request", id: String(id), tag, payload, headers: [], ...tag === "Hello" && { version: 2 } })

/** `ActorClient` acknowledges a quarter of its window at once. */
export const ackLengthOfClient = 16_384

type OnEvent = (count: number) => void

export class Audience {
  /** The events that all watchers together have got. */
  events = 0
  private readonly sockets: Array<WebSocket> = []
  private goal: { readonly events: number; readonly resolve: () => void } | undefined

  /** A watcher acknowledges when it has received `ackLength` characters. */
  constructor(private readonly port: number, private readonly ackLength: number) {}

  /** Opens a socket that a bare server broadcasts to. */
  async listen(): Promise<void> {
    this.follow(await this.connect(), [0], () => {})
  }

  /** Opens a socket to a gateway, and waits for the view of each actor. */
  async watch(token: string, ids: ReadonlyArray<string>): Promise<void> {
    const socket = await this.greet(token, ids.length)
    for (const [i, id] of ids.entries()) {
      socket.send(request(i, "Watch", { type: "Counter", id, tag: "Count", json: "{}", isIncremental: true }))
    }
    let missing = ids.length
    await new Promise<void>((resolve) => this.follow(socket, [], () => --missing === 0 && resolve()))
  }

  /** Opens a socket to a gateway, and subscribes to the events of an actor that has not published yet. */
  async subscribe(token: string, type: string, id: string, onEvent: OnEvent): Promise<void> {
    const socket = await this.greet(token, 1)
    socket.send(request(0, "Events", { type, id }))
    this.follow(socket, [0], () => {}, onEvent)
    await once(socket, "message")
  }

  async until(events: number): Promise<void> {
    if (this.events < events) await new Promise<void>((resolve) => this.goal = { events, resolve })
  }

  close(): void {
    for (const socket of this.sockets) socket.off("close", lost).terminate()
  }

  private async connect(): Promise<WebSocket> {
    const socket = new WebSocket(`ws://127.0.0.1:${this.port}/actors/socket`).on("close", lost)
    this.sockets.push(socket)
    await once(socket, "open")
    return socket
  }

  private async greet(token: string, requestId: number): Promise<WebSocket> {
    const socket = await this.connect()
    socket.send(request(requestId, "Hello", { token }))
    await once(socket, "message")
    return socket
  }

  private follow(socket: WebSocket, counts: Array<number>, onView: () => void, onEvent?: OnEvent): void {
    const lengths: Array<number> = []
    socket.on("message", (frame: Buffer) => {
      const { requestId, values } = JSON.parse(frame.toString())
      for (const { _tag, events, json } of values) {
        if (_tag === "View" && counts[requestId] === undefined) {
          counts[requestId] = Number(json)
          onView()
        } else if (_tag === "Events" && events.every((event: string) => Number(event) === ++counts[requestId]!)) {
          this.events += events.length
          for (const event of events) onEvent?.(Number(event))
        } else throw new Error(`a watcher did not expect ${frame}`)
      }
      const length = (lengths[requestId] ?? 0) + frame.length
      lengths[requestId] = length < this.ackLength ? length : 0
      if (length >= this.ackLength) socket.send(`{"_tag":"Ack","requestId":"${requestId}","length":${length}}`)
      if (this.goal !== undefined && this.events >= this.goal.events) this.goal.resolve()
    })
  }
}

const lost = (code: number, reason: Buffer): never => {
  throw new Error(`the server has closed a socket: ${code} ${reason}`)
}
