/**
 * Three members of a store, each in a process that can be killed and started again.
 */
import type { Dialect } from "../replicated/dialects.js"

export interface Store {
  readonly dialect: Dialect
  /** For clients, one a member. */
  readonly ports: ReadonlyArray<number>
  readonly pid: (member: number) => number
  /** The leader and its term. */
  readonly standing: () => Promise<{ readonly leader: number; readonly term: number }>
  /** One call starts a measurement. The next returns the longest turn of any member's event loop, in CPU milliseconds. */
  readonly longestTurn?: () => Promise<number>
  readonly kill: (member: number) => Promise<void>
  /** Starts a killed member on its data. */
  readonly start: (member: number) => Promise<void>
  /** Starts a killed member on a blank disk, and lets it vote again as soon as its cluster allows. */
  readonly replace: (member: number) => Promise<void>
  readonly stop: () => Promise<void>
}

/** Asks again each 20 ms until there is an answer; a request that fails has none. */
export const until = async <A>(ask: () => Promise<A | undefined>): Promise<A> => {
  for (;;) {
    const answer = await ask().catch(() => undefined)
    if (answer !== undefined) return answer
    await new Promise((resolve) => setTimeout(resolve, 20))
  }
}

/** The JSON of an answer with status 200. */
export const json = async <A>(port: number, path: string, body?: unknown): Promise<A> => {
  const given = body === undefined ? {} : { method: "POST", body: JSON.stringify(body) }
  const answer = await fetch(`http://127.0.0.1:${port}${path}`, given)
  const text = await answer.text()
  if (!answer.ok) throw new Error(`${path}: ${answer.status} ${text}`)
  return JSON.parse(text) as A
}
