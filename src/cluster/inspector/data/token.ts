/** The token lasts as long as its tab. It leaves the address at once, so a copied link does not have it. */
import { useState } from "preact/hooks"
import { base } from "./api.js"
import { useWindowEvent } from "./routes.js"

const name = `synod token ${base}`

/** What a header can carry. */
export const tokenPattern = "[!-~]+"

/** A browser may forbid storage. The token then lasts until the next load. */
const stored = <A>(use: (storage: Storage) => A): A | null => {
  try {
    return use(sessionStorage)
  } catch {
    return null
  }
}

const keep = (token: string | null): string | null => {
  stored((storage) => token === null ? storage.removeItem(name) : storage.setItem(name, token))
  return token
}

const takeFromAddress = (): string | null => {
  if (!location.hash.startsWith("#token=")) return null
  const token = new URLSearchParams(location.hash.slice(1).replaceAll("+", "%2B")).get("token")!
  history.replaceState(null, "", "#/")
  return new RegExp(`^${tokenPattern}$`).test(token) ? keep(token) : null
}

export const useToken = () => {
  const [token, setToken] = useState(() => takeFromAddress() ?? stored((storage) => storage.getItem(name)))
  useWindowEvent("hashchange", () => setToken((last) => takeFromAddress() ?? last))
  return [token, (next: string | null) => setToken(keep(next))] as const
}
