/**
 * The token lasts as long as its tab, and a new tab gets it from an open one. It leaves the address at once, so a copied link does
 * not have it.
 */
import { useEffect, useState } from "preact/hooks"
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

/** Returns the token of a link that signs in. */
export const tokenInLink = (link: string): string | null => {
  const fragment = /^[^#]*#(token=.*)/.exec(link)?.[1]
  const token = new URLSearchParams(fragment?.replaceAll("+", "%2B")).get("token") ?? ""
  return new RegExp(`^${tokenPattern}$`).test(token) ? token : null
}

const takeFromAddress = (): string | null => {
  if (!location.hash.startsWith("#token=")) return null
  const token = tokenInLink(location.hash)
  history.replaceState(null, "", "#/")
  return token && keep(token)
}

/** What the tabs of one inspector tell each other. A token that is `dropped` was refused, or its user has signed out. */
type Word = { readonly kind: "wanted" } | { readonly kind: "offered" | "dropped"; readonly token: string }

const tabs = new BroadcastChannel(name)

// oxlint-disable-next-line unicorn/require-post-message-target-origin -- a channel has only its own origin
const tell = (word: Word): void => tabs.postMessage(word)

export const useToken = () => {
  const [token, setToken] = useState(() => takeFromAddress() ?? stored((storage) => storage.getItem(name)))
  // a tab that has signed out takes no token that is offered to another
  const [isAsking, setAsking] = useState(token === null)
  const change = (next: string | null) => {
    setAsking(false)
    setToken(keep(next))
  }
  useWindowEvent("hashchange", () => setToken((last) => takeFromAddress() ?? last))
  useEffect(() => {
    const listener = ({ data: word }: MessageEvent<Word>) => {
      if (word.kind === "wanted" && token !== null) tell({ kind: "offered", token })
      if (word.kind === "offered" && token === null && isAsking) change(word.token)
      if (word.kind === "dropped" && word.token === token) change(null)
    }
    tabs.addEventListener("message", listener)
    if (token === null && isAsking) tell({ kind: "wanted" })
    return () => tabs.removeEventListener("message", listener)
  }, [token, isAsking])
  const signOut = (dropped: string) => {
    tell({ kind: "dropped", token: dropped })
    change(null)
  }
  return { token, signIn: change, signOut }
}
