/** Decides which pages may use a gateway. A browser adds its cookies to the requests and sockets of any page. */

type Headers = Readonly<Record<string, string | undefined>>

/** Throws unless each entry is written as browsers send it. */
export const originsOf = (origins: ReadonlyArray<string> = []): ReadonlySet<string> => {
  for (const origin of origins) {
    const url = URL.parse(origin)
    if (!url?.host || origin.includes("*") || origin !== `${url.protocol}//${url.host}`) {
      throw new TypeError(
        `an origin looks like "https://shop.example", without a path or a wildcard; got ${JSON.stringify(origin)}`
      )
    }
  }
  return new Set(origins)
}

/** The browser's own verdict comes first, because a proxy may have changed `Host`. */
export const isSameOrigin = (origin: string, headers: Headers, isEncrypted: boolean): boolean => {
  const site = headers["sec-fetch-site"]
  if (site !== undefined) return site === "same-origin"
  const host = headers["host"]?.toLowerCase()
  const isSecure = isEncrypted || headers["x-forwarded-proto"] === "https"
  return host !== undefined && (origin === `https://${host}` || (!isSecure && origin === `http://${host}`))
}

export const corsHeaders = (origin: string) => ({
  "access-control-allow-origin": origin,
  "access-control-allow-credentials": "true",
  "access-control-expose-headers": "retry-after, synod-gateway, synod-version",
  vary: "origin"
})

export const preflightHeaders = (origin: string, headers: Headers) => ({
  ...corsHeaders(origin),
  "access-control-allow-methods": "GET, POST",
  "access-control-allow-headers": headers["access-control-request-headers"] ?? "",
  "access-control-max-age": "600"
})
