/** Reads the body of a request, with a maximum size. */
import { Buffer, isUtf8 } from "node:buffer"
import type * as Http from "node:http"
import { arriving } from "../../cluster/http/budget.js"

/** Why a body is not text. */
export type Unreadable = "TooLarge" | "NotUtf8" | "Incomplete" | "Overloaded"

/** Reads exact UTF-8. */
export const readText = (
  incoming: Http.IncomingMessage,
  maxBytes: number,
  onText: (text: string) => void,
  onUnreadable: (why: Unreadable) => void
): void =>
  readBytes(incoming, maxBytes, (bytes) => {
    if (isUtf8(bytes)) onText(bytes.toString("utf8"))
    else onUnreadable("NotUtf8")
  }, onUnreadable)

/**
 * Reads a body. Returns "TooLarge" as soon as there are more than `maxBytes`. The rest of such a body is read and
 * dropped, because closing the connection earlier would prevent the client from reading the response.
 */
export const readBytes = (
  incoming: Http.IncomingMessage,
  maxBytes: number,
  onBytes: (bytes: Buffer) => void,
  onUnreadable: (why: Unreadable) => void
): void => {
  if (Number(incoming.headers["content-length"] ?? 0) > maxBytes) return onUnreadable("TooLarge")
  const chunks: Array<Buffer> = []
  let size = 0
  const take = (chunk: Buffer) => {
    size += chunk.length
    arriving.take(chunk.length)
    if (size > maxBytes) return refuse("TooLarge")
    if (!arriving.admits(size, 0)) return refuse("Overloaded")
    chunks.push(chunk)
  }
  const end = () => {
    stop()
    onBytes(chunks.length === 1 ? chunks[0]! : Buffer.concat(chunks))
  }
  const fail = () => refuse("Incomplete")
  const refuse = (why: Unreadable) => {
    stop()
    incoming.resume()
    onUnreadable(why)
  }
  const stop = () => {
    arriving.take(-size)
    incoming.off("data", take).off("end", end).off("close", fail)
  }
  // an "error" without a listener would end the process; "close" follows it
  incoming.on("error", () => {}).on("data", take).on("end", end).on("close", fail)
}
