/** What the benchmarks use of ws, which comes without types. */
declare module "ws" {
  import { EventEmitter } from "node:events"
  import type { Server } from "node:http"

  export class WebSocket extends EventEmitter {
    constructor(url: string)
    send(text: string): void
    terminate(): void
  }

  export class WebSocketServer {
    constructor(options: { server: Server })
    readonly clients: Set<WebSocket>
  }
}
