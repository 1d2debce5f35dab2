/** What a body parser, such as those of Express, has left on a request that it has consumed. */
import { Buffer } from "node:buffer"

/** Returns undefined unless that still stands for the body. The fields of a form, for example, do not. */
export const parsedBody = (source: unknown, contentType = ""): Uint8Array | undefined => {
  const { body, rawBody }: { readonly body?: unknown; readonly rawBody?: unknown } = Object(source)
  const kept = rawBody ?? body
  if (kept instanceof Uint8Array) return kept
  if (typeof kept === "string") return Buffer.from(kept)
  if (body === undefined || !/^[^;]*[/+]json\s*(;|$)/i.test(contentType)) return undefined
  try {
    return Buffer.from(JSON.stringify(body))
  } catch {
    return undefined // it is nested too deeply, or a reviver has made a BigInt
  }
}
