/** The response to a request. It reports its end, contains the defects of its route, and counts its unsent bytes. */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Http from "node:http"
import process from "node:process"
import { toStandardError } from "../../fibers/Loggers.js"
import * as ObservedLog from "../../fibers/ObservedLog.js"
import { leaving, unreadOutcome, unreadRefusal } from "./budget.js"

type Headers = Http.OutgoingHttpHeaders | Array<Http.OutgoingHttpHeader>

/** Called with true if the response was sent, and with false if its connection was lost. */
type OnOver = (hasLeft: boolean) => void

/**
 * A response that reports its end. Node does not report it if the connection closed before the response was written, or
 * while it waited behind another one.
 */
export class Answer<Request extends Http.IncomingMessage = Http.IncomingMessage> extends Http.ServerResponse<Request> {
  /** Whether its request must wait for the responses before it on its connection. */
  isInTurn = false
  private hasLeft: boolean | undefined
  private readonly waiting: Array<OnOver> = []
  /** Its share of `leaving`. */
  private unsent = 0
  /** The refusal that is sent instead of a body that has no room. */
  private substitute: string | undefined

  /** Sets a callback that is called once. */
  whenOver(onOver: OnOver): void {
    if (this.hasLeft === undefined) this.waiting.push(onOver)
    else process.nextTick(onOver, this.hasLeft)
  }

  /** Reports the end. Only the first call counts. */
  over(hasLeft: boolean): void {
    if (this.hasLeft !== undefined) return
    this.hasLeft = hasLeft
    this.hold(-this.unsent)
    for (const onOver of this.waiting) onOver(hasLeft)
  }

  private hold(bytes: number): void {
    this.unsent += bytes
    leaving.take(bytes)
  }

  /** Refuses a large response while the clients of the process have too much left to read. */
  override writeHead(status: number, message?: string | Headers, headers?: Headers): this {
    if (typeof message === "string") return super.writeHead(status, message, headers)
    const bytes = Array.isArray(message) || this.req.method === "HEAD" ? 0 : Number(message?.["content-length"] ?? 0)
    if (leaving.admits(bytes)) {
      if (this.hasLeft === undefined) this.hold(bytes)
      return super.writeHead(status, message ?? headers)
    }
    const isRead = this.req.method === "GET"
    this.substitute = JSON.stringify(isRead ? unreadRefusal : unreadOutcome)
    return super.writeHead(isRead ? 503 : 504, {
      "content-type": "application/json",
      "content-length": this.substitute.length
    })
  }

  /** Breaks a stream off for the same reason. The client of a watch continues after its last event. */
  override write(chunk: Uint8Array | string, encoding?: unknown, callback?: unknown): boolean {
    if (this.hasLeft !== undefined || this.destroyed) return false
    const { length } = chunk
    if (!leaving.admits(this.unsent + length, length)) {
      this.destroy()
      return false
    }
    this.hold(length)
    const done = [encoding, callback].find((given) => typeof given === "function")
    return super.write(chunk, typeof encoding === "string" ? encoding as BufferEncoding : "utf8", (error) => {
      if (this.hasLeft === undefined) this.hold(-length)
      done?.(error)
    })
  }

  /** Returns a function that calls `f`. If `f` throws, only this response fails. */
  guard<Arguments extends ReadonlyArray<unknown>>(f: (...given: Arguments) => void): (...given: Arguments) => void {
    return (...given) => {
      try {
        f(...given)
      } catch (error) {
        this.fail(Cause.die(error))
      }
    }
  }

  /** Logs a defect, and answers 500. The defect is not shown to the client. */
  fail(cause: Cause.Cause<unknown>): void {
    Effect.runFork(ObservedLog.error("a request failed", cause).pipe(Effect.provide(toStandardError)))
    if (!this.headersSent) this.writeHead(500).end()
    else if (!this.writableEnded) this.destroy()
  }

  /** Sends the refusal of `writeHead`, if there is one. It takes no callback: use `whenOver`. */
  override end(chunk?: unknown, encoding?: unknown): this {
    return super.end(this.substitute ?? chunk, typeof encoding === "string" ? encoding as BufferEncoding : "utf8")
  }
}
