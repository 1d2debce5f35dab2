/** Finds the gateway's own part of a URL. */
import type { IncomingMessage } from "node:http"
import { originalUrlOf } from "../routes/NodeRequest.js"

/** Returns the prefix without a slash at its end, or throws. */
export const prefixOf = (prefix = ""): string => {
  if (typeof prefix === "string" && /^(\/[^/?#*:\s]+)*\/?$/.test(prefix)) return prefix.replace(/\/$/, "")
  throw new TypeError(`a prefix looks like "/actors", without parameters or wildcards; got ${JSON.stringify(prefix)}`)
}

/** The original URL comes first, because a type of actors may have the name of the prefix. */
export const urlBelow = (prefix: string, request: IncomingMessage): string | undefined =>
  prefix === ""
    ? request.url
    : [originalUrlOf(request), request.url].find((url) => url?.startsWith(`${prefix}/`))?.slice(prefix.length)
