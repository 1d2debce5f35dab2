/** Responds to data that Node cannot read as an HTTP request. Node's own response has a status without a reason. */
import { Buffer } from "node:buffer"
import * as Http from "node:http"

/** Returns the complete response. The connection is closed after it. */
export const unreadable = (code: string | undefined): string => {
  const [status, message] = reasons[code ?? ""] ?? [400, `the request is not valid HTTP/1.1 (${code ?? "unknown"})`]
  const body = JSON.stringify({ _tag: "BadRequest", executed: false, message })
  return `HTTP/1.1 ${status} ${Http.STATUS_CODES[status]}\r\nConnection: close\r\nContent-Type: application/json\r\n` +
    `Content-Length: ${Buffer.byteLength(body)}\r\n\r\n${body}`
}

const reasons: { readonly [code: string]: readonly [number, string] } = {
  HPE_HEADER_OVERFLOW: [431, `the path and the headers have at most ${Http.maxHeaderSize} bytes together`],
  HPE_INVALID_URL: [400, "the path has a character that must be percent-encoded"],
  ERR_HTTP_REQUEST_TIMEOUT: [408, "the request did not arrive in time"]
}
