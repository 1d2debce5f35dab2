/** The calls of the page. It imports only the types of the contract, so its bundle has no Effect. */
import type { Input, Name, Output } from "../../contract/actors/api.js"
import { queryOf } from "./routes.js"

export type Address = Input<"describe">

/** The path of each route that the page uses is its name with hyphens. */
const pathOf = (name: Name) => name.replaceAll(/[A-Z]/g, "-$&").toLowerCase()

const readMillis = 15_000
const changeMillis = 60_000

/** An application may mount the page under a prefix. */
export const base = location.origin + location.pathname.replace(/\/?$/, "/")

export const messageOf = (error: unknown): string => error instanceof Error ? error.message : String(error)

export class Api {
  constructor(private readonly token: string, private readonly onRefused: (cause: string) => void) {}

  read<K extends Name>(route: K, query: Input<K>, signal: AbortSignal): Promise<Output<K>> {
    const init = { signal: AbortSignal.any([signal, AbortSignal.timeout(readMillis)]) }
    return this.request(`${pathOf(route)}${queryOf(query)}`, init, "The node does not answer.")
  }

  change<K extends Name>(route: K, body: Input<K>): Promise<Output<K>> {
    const init = { method: "POST", body: JSON.stringify(body), signal: AbortSignal.timeout(changeMillis) }
    return this.request(pathOf(route), init, "The node has not answered. The call may have taken effect.")
  }

  private async request<A>(path: string, init: RequestInit, silence: string): Promise<A> {
    const headers = { authorization: `Bearer ${this.token}`, "content-type": "application/json" }
    const response = await fetch(`${base}api/${path}`, { ...init, headers, cache: "no-store" }).catch(() => undefined)
    if (response === undefined) throw new Error(silence)
    if (response.status === 401) this.onRefused("The node has refused the token.")
    if (response.status === 403 && path === "session") {
      this.onRefused("The token needs the role read. A role that is limited to a key prefix does not count.")
    }
    const body: (A & { readonly message?: unknown }) | undefined = await response.json().catch(() => undefined)
    if (response.ok && body) return body
    // an answer without a message comes from a proxy
    throw new Error(typeof body?.message === "string" ? body.message : `${silence} (HTTP ${response.status})`)
  }
}
