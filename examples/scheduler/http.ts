import type { IncomingMessage, ServerResponse } from "node:http"

export interface Reply {
  readonly status: number
  readonly body: unknown
}

export const reply = (status: number, body: unknown): Reply => ({ status, body })

export const maxBodyBytes = 16_384

/** Returns `undefined` for a body that is too large. The rest of it is discarded, so that the client gets its reply. */
export const readBody = async (request: IncomingMessage): Promise<string | undefined> => {
  const chunks: Array<Buffer> = []
  let bytes = 0
  for await (const chunk of request) {
    bytes += chunk.length
    if (bytes <= maxBodyBytes) chunks.push(chunk)
  }
  return bytes <= maxBodyBytes ? Buffer.concat(chunks).toString() : undefined
}

export const send = (response: ServerResponse, { body, status }: Reply): void => {
  response.writeHead(status, { "content-type": "application/json" }).end(`${JSON.stringify(body)}\n`)
}
