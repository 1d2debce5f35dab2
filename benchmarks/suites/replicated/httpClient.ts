/**
 * An HTTP/1.1 client with little overhead: it reuses connections, and writes requests as text. Both sides of a
 * comparison use it.
 */
import { once } from "node:events"
import { connect, type Socket } from "node:net"

type OnAnswer = (error: Error | undefined, body: string) => void

export interface Connections {
  /** Sends a whole request over a connection that is idle; there must be one. */
  readonly ask: (request: string, done: OnAnswer) => void
  readonly close: () => void
}

/** Ends an answer in chunks. Trailers may come between the last chunk and this line. */
const emptyLine = "\r\n\r\n"

/** A request with its length. `path` and `body` are ASCII, and each line of `headers` ends with CR LF. */
export const requestOf = (method: string, path: string, body = "", headers = ""): string =>
  `${method} ${path} HTTP/1.1\r\nHost: 127.0.0.1\r\n${headers}Content-Length: ${body.length}\r\n\r\n${body}`

/** `count` connections, spread over the ports in turn. */
export const open = (ports: ReadonlyArray<number>, count: number): Connections => {
  const all = Array.from({ length: count }, (_, i) => new Connection(ports[i % ports.length]!))
  const idle = [...all]
  return {
    ask: (request, done) => {
      const connection = idle.shift()!
      connection.ask(request, (error, body) => {
        idle.push(connection)
        done(error, body)
      })
    },
    close: () => all.forEach((connection) => connection.close())
  }
}

/** Sends a request whose answer is a stream, and returns its connection once the answer has begun. */
export const openStream = async (port: number, request: string): Promise<Socket> => {
  const socket = connect({ host: "127.0.0.1", port }).setEncoding("latin1")
  socket.write(request, "latin1")
  const [head] = await once(socket, "data") as [string]
  if (head.startsWith("HTTP/1.1 200 ")) return socket.on("error", () => {})
  socket.destroy()
  throw new Error(head)
}

/**
 * Dials for its first request, and again after the server closed an idle connection, even if the next request was
 * already on its way.
 */
class Connection {
  private socket: Socket | undefined
  private request = ""
  private isFresh = true
  private done: OnAnswer | undefined
  private answer = ""
  /** The last characters of the answer: to look for them in the whole of it would take longer with each piece. */
  private tail = ""
  /** Where the body begins, and where it ends unless it comes in chunks. */
  private body: { readonly start: number; readonly end: number | undefined } | undefined

  constructor(private readonly port: number) {}

  ask(request: string, done: OnAnswer): void {
    this.done = done
    this.request = request
    this.isFresh = this.socket === undefined
    this.socket ??= this.dial()
    this.socket.write(request, "latin1")
  }

  close(): void {
    this.socket?.destroy()
  }

  private dial(): Socket {
    const socket = connect({ host: "127.0.0.1", port: this.port, noDelay: true })
    const end = (error: Error): void => {
      if (this.socket !== socket) return
      this.socket = undefined
      if (this.done === undefined || this.isFresh || this.answer !== "") this.finish(error, "")
      else this.ask(this.request, this.done)
    }
    return socket.setEncoding("latin1").on("data", (text: string) => this.take(text)).on("error", end)
      .on("end", () => end(new Error("the server closed a connection with a request")))
  }

  private take(text: string): void {
    this.answer += text
    this.tail = (this.tail + text.slice(-emptyLine.length)).slice(-emptyLine.length)
    if (this.body === undefined) {
      const start = this.answer.indexOf("\r\n\r\n") + 4
      if (start < 4) return
      const head = this.answer.slice(0, start)
      const length = /\r\ncontent-length: (\d+)/i.exec(head)
      if (length === null && !/\r\ntransfer-encoding: chunked/i.test(head)) {
        return this.finish(new Error(`an answer without its length: ${head}`), "")
      }
      this.body = { start, end: length === null ? undefined : start + Number(length[1]) }
    }
    const { end, start } = this.body
    if (end === undefined ? this.tail !== emptyLine : this.answer.length < end) return
    const body = end === undefined ? joined(this.answer, start) : this.answer.slice(start)
    if (body === undefined) return
    if (this.answer.startsWith("HTTP/1.1 200 ")) this.finish(undefined, body)
    else this.finish(new Error(this.answer), "")
  }

  private finish(error: Error | undefined, body: string): void {
    const { done } = this
    this.answer = this.tail = ""
    this.body = undefined
    this.done = undefined
    done?.(error, body)
  }
}

/**
 * The chunks from `start` on, each of which follows its length in hexadecimal digits. Undefined while one is missing.
 */
const joined = (answer: string, start: number): string | undefined => {
  const chunks: Array<string> = []
  let at = start
  for (;;) {
    const from = answer.indexOf("\r\n", at) + 2
    if (from < 2) return undefined
    const length = Number.parseInt(answer.slice(at, from), 16)
    if (length === 0) return chunks.join("")
    chunks.push(answer.slice(from, from + length))
    at = from + length + 2
  }
}
