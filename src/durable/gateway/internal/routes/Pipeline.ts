/** The unread responses of one connection to a server of Node.js. A client can send many requests before it reads any. */
import * as Effect from "effect/Effect"
import type { ServerResponse } from "node:http"
import type { Duplex } from "node:stream"
import * as Microtask from "../../../../fibers/Microtask.js"
import { type Holder, maxUnreadBytes } from "../links/Holdings.js"
import type { Gateway } from "../server/Server.js"

class Pipeline implements Holder {
  /** A proxy uses one connection for many users, one after another. */
  user: string | undefined = undefined
  private bytes = 0
  private readonly waiters = new Set<() => void>()

  constructor(private readonly raw: Duplex, private readonly server: Gateway) {
    // Node.js does not tell a response that waits behind another
    raw.once("close", () => this.close())
  }

  /** Counts bytes until the response has left. */
  hold(response: ServerResponse, bytes: number, user: string | undefined): void {
    if (this.raw.destroyed) return
    if (this.bytes > Math.min(maxUnreadBytes, this.server.limits.maxTransitBytes)) return this.evict()
    if (user !== undefined || this.bytes === 0) this.user = user
    this.bytes += bytes
    response.once("finish", () => this.raw.destroyed || this.release(bytes))
    this.server.holdings.take(this, bytes)
  }

  /** Waits until the earlier responses have left, or the connection has closed. */
  turnOf(response: ServerResponse): Effect.Effect<void> {
    return Microtask.callback<void>((resume) => {
      if (response.socket !== null || this.raw.destroyed) return resume(Effect.void)
      const wake = () => this.waiters.delete(wake) && resume(Effect.void)
      this.waiters.add(wake)
      response.once("socket", wake)
    })
  }

  evict(): void {
    this.server.counts.limited++
    this.raw.destroy()
    this.close()
  }

  private close(): void {
    this.release(this.bytes)
    for (const wake of this.waiters) wake()
  }

  private release(bytes: number): void {
    this.bytes -= bytes
    this.server.holdings.release(this, bytes)
  }
}

/** One connection can reach several gateways. */
const pipelines = new WeakMap<Duplex, Map<Gateway, Pipeline>>()

export const pipelineOf = (raw: Duplex, server: Gateway): Pipeline =>
  pipelines.getOrInsertComputed(raw, () => new Map()).getOrInsertComputed(server, () => new Pipeline(raw, server))
